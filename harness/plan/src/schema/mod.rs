//! The JSON schema of suites, with which editors complete keys and mark errors.
//!
//! It is derived from the types that parse a suite, and their doc comments are its descriptions. What
//! depends on other values, such as `w` being at most `n`, is left to validation.
pub mod values;

use regex_lite::Regex;
use schemars::Schema;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use serde_json::{Value, json};

use crate::suite::Suite;

/// Returns the schema, in draft 7 of JSON Schema.
pub fn schema() -> Value {
    let link = Regex::new(r"\[(`[^`]+`)\](\([^)]*\))?").expect("the pattern is valid");
    let settings =
        SchemaSettings::draft07().with_transform(RecursiveTransform(move |schema: &mut Schema| {
            accept_scalars_as_text(schema);
            remove_rust_terms(schema, &link);
        }));
    settings.into_generator().into_root_schema_for::<Suite>().to_value()
}

/// YAML reads `6379` or `true` as text where the parser asks for text.
fn accept_scalars_as_text(schema: &mut Schema) {
    if ["pattern", "enum", "const"].iter().any(|keyword| schema.get(*keyword).is_some()) {
        return;
    }
    match schema.get_mut("type") {
        Some(types) if *types == "string" => *types = json!(["string", "number", "boolean"]),
        Some(types) if *types == json!(["string", "null"]) => {
            *types = json!(["string", "number", "boolean", "null"]);
        }
        _ => {}
    }
}

/// Removes formats such as `uint32`, `None`, and the links and line breaks of doc comments.
fn remove_rust_terms(schema: &mut Schema, link: &Regex) {
    schema.remove("format");
    if schema.get("default") == Some(&Value::Null) {
        schema.remove("default");
    }
    if let Some(Value::String(text)) = schema.get_mut("description") {
        let paragraphs: Vec<_> = text.split("\n\n").map(|part| part.replace('\n', " ")).collect();
        *text = link.replace_all(&paragraphs.join("\n\n"), "$1").replace("`None`", "Absent");
    }
}
