//! The JSON schema of a suite's faults: the derived schema of each one's options, with its documentation.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::{Value, json};

use super::catalogue::{AT_ONCE, Entry, Parameter};
use super::registry::{self, FaultSpec, Registered};

/// A fault has exactly one of these keys.
const TRIGGERS: [&str; 3] = ["every", "at", "after-operations"];

impl JsonSchema for FaultSpec {
    fn schema_name() -> Cow<'static, str> {
        "Fault".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let faults: Value = registry::all().map(|it| (it.name, options(it, generator))).collect();
        json_schema!({
            "type": "object",
            "minProperties": 1,
            "maxProperties": 1,
            "properties": faults,
            "additionalProperties": false,
        })
    }
}

fn options(fault: &Registered, generator: &mut SchemaGenerator) -> Value {
    let Entry { what, parameters, example, .. } = fault.entry;
    let mut schema = (fault.schema)(generator).to_value();
    schema["description"] = if example.is_empty() {
        what.into()
    } else {
        format!("{what}\n\nExample: {example}").into()
    };
    schema["oneOf"] = TRIGGERS.map(|key| json!({ "required": [key] })).into();
    for Parameter { name, takes, means } in parameters {
        schema["properties"][name]["description"] = format!("{takes}: {means}").into();
    }
    // Faults of a single node share their options with `kill`.
    if parameters.iter().all(|it| it.name != AT_ONCE.name)
        && let Some(at_once) = schema["properties"].get_mut(AT_ONCE.name)
    {
        *at_once =
            json!({ "const": "one", "description": "This fault affects one node at a time." });
    }
    schema
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_fault_documents_exactly_the_keys_that_it_parses() {
        for fault in registry::all() {
            let schema = (fault.schema)(&mut SchemaGenerator::default()).to_value();
            let parsed = schema["properties"].as_object().unwrap().keys().map(String::as_str);
            let parsed: BTreeSet<_> = parsed.chain([AT_ONCE.name]).collect();
            let documented = fault.entry.parameters.iter().map(|it| it.name).chain(TRIGGERS);
            assert_eq!(
                parsed,
                documented.chain(["lasting", AT_ONCE.name]).collect(),
                "{}",
                fault.name
            );
        }
    }
}
