//! Keeps secrets, such as passwords, out of saved plans and suites. On disk a secret is replaced by a *reference* to an
//! environment variable; in memory it has its value. A reference whose variable is unset stays in place, because
//! checking a recorded history needs no secrets.

use std::borrow::Cow;

use anyhow::{Result, ensure};
use itertools::Itertools as _;
use serde::Serialize;
use serde_yaml::Value;

use super::suite::Suite;
use super::suite::variables::VariableValues;

/// Returns `document` as YAML, with references in place of secrets.
pub fn to_yaml(document: &impl Serialize) -> serde_yaml::Result<String> {
    let text = serde_yaml::to_string(document)?;
    let original: Value = serde_yaml::from_str(&text)?;
    let mut document = original.clone();
    secrets::insert_references(&mut document);
    if document == original { Ok(text) } else { serde_yaml::to_string(&document) }
}

/// Returns `text` with secrets in place of references. Invalid YAML is returned as it is, for the caller to report.
pub fn resolve(text: &str, bytes_max: usize) -> Cow<'_, str> {
    if secrets::references(text).is_empty() {
        return text.into();
    }
    let resolved = yaml::parse_within(text.as_bytes(), bytes_max).and_then(|mut document| {
        secrets::resolve_references(&mut document);
        serde_yaml::to_string(&document)
    });
    resolved.map_or(text.into(), Cow::Owned)
}

/// Registers the secrets in a suite's `text`, so that all output masks them. `file` is the suite's path, if it has one.
pub fn register(file: Option<&str>, text: &str) {
    match yaml::parse::<Value>(text) {
        Ok(document) => {
            if let Some(file) = file {
                secrets::add_yaml_file(file.as_ref());
            }
            secrets::add_document(&document);
        }
        // A text past the size limit is not quoted.
        Err(_) if text.len() > yaml::BYTES_MAX => {}
        Err(_) => secrets::add_malformed_yaml(text),
    }
}

pub(crate) fn resolve_values(values: &VariableValues) -> VariableValues {
    let resolve = |(name, text): (&String, &String)| {
        let mut value = Value::from(&**text);
        secrets::resolve_references(&mut value);
        (name.clone(), value.as_str().unwrap_or(text).to_owned())
    };
    values.iter().map(resolve).collect()
}

/// Returns an error that lists the unresolved references in `suite`, if there are any.
pub fn require_secrets(suite: &Suite) -> Result<()> {
    let missing = secrets::references(&serde_yaml::to_string(suite)?);
    ensure!(
        missing.is_empty(),
        "the plan needs secrets that are not set: {}; export them as environment variables",
        missing.iter().join(", ")
    );
    Ok(())
}

/// Keeps the names of a suite and its nodes visible even if one equals a secret, because results are looked up by name.
pub(super) fn exempt_names_from_masking(suite: &Suite) {
    for name in suite.node_names().iter().chain(&suite.support_node_names()).chain([&suite.suite]) {
        secrets::add_public_name(name);
    }
}
