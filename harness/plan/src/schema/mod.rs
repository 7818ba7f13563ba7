//! The JSON schema of suites, with which editors complete keys and mark errors.
//!
//! It is derived from the types that parse a suite, and their doc comments become its descriptions. Rules that relate
//! several values, such as `w` being at most `n`, are not in the schema; the validation of a suite checks them.
pub mod values;

use regex_lite::Regex;
use schemars::Schema;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use serde_json::{Value, json};

use crate::suite::Suite;

/// Returns the schema, in draft 7 of JSON Schema.
pub fn schema() -> Value {
    let rustdoc_link = Regex::new(r"\[(`[^`]+`)\](\([^)]*\))?").expect("the pattern is valid");
    let settings =
        SchemaSettings::draft07().with_transform(RecursiveTransform(move |schema: &mut Schema| {
            accept_scalars_as_text(schema);
            remove_rust_terms(schema, &rustdoc_link);
        }));
    settings.into_generator().into_root_schema_for::<Suite>().to_value()
}

/// Lets free-form strings also be numbers or booleans, because the parser accepts an unquoted `6379` or `true` as text.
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

/// Removes Rust details: formats such as `uint32`, null defaults, and rustdoc's links, line breaks and `None`.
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
