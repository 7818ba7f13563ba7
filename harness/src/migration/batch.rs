//! Migrates `batch.json`.
//!
//! Format 2 added calls without a selection, errors and known failures, format 3 the status `passed`, and format 4
//! the shards of explorations and the variables of a batch. These fields have defaults. Format 5 renamed faults and
//! anomalies, which `results` migrates.

use checker::migration::objects;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

/// Parses a record of formats 1 to 4.
pub(crate) fn parse<Record: DeserializeOwned>(text: &str) -> serde_json::Result<Record> {
    let mut record: Value = serde_json::from_str(text)?;
    // Calls without arguments did not record what they had not checked. Their empty lists must not pass
    // `--fail-on-not-checked`.
    for call in objects(record.get_mut("calls")) {
        if call.contains_key("suites") && call.get("arguments").is_none_or(|it| it == "") {
            for run in objects(call.get_mut("runs")) {
                let reason = "unknown, because an earlier release wrote this result";
                run.insert("not_checked".to_owned(), json!([reason]));
            }
        }
    }
    serde_json::from_value(record)
}
