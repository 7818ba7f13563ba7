//! Converts the JSON of users to values of a history, exactly or not at all.

use checker::Value;
use serde_json::Value as Json;

/// Leaves room below the limits of the parsers of histories and plans, where a map takes two levels.
const DEPTH_MAX: usize = 16;

pub(crate) const EXACT: &str =
    "JSON of at most 16 levels whose numbers are 64-bit integers (write other numbers as strings)";

/// Returns `json` as a value, unless recording could change it: parsers round fractions.
pub(crate) fn exact(json: &Json) -> Option<Value> {
    is_exact(json, 0).then(|| serde::Deserialize::deserialize(json).ok())?
}

fn is_exact(json: &Json, depth: usize) -> bool {
    match json {
        _ if depth > DEPTH_MAX => false,
        Json::Number(number) => number.is_i64(),
        Json::Array(items) => items.iter().all(|it| is_exact(it, depth + 1)),
        Json::Object(entries) => entries.values().all(|it| is_exact(it, depth + 1)),
        _ => true,
    }
}
