//! The JSON schema of a suite's faults: the derived schema of each one's options, with its documentation.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

use super::definition::{Manual, Selects};
use super::registry::{self, FaultSpec, Registered};

/// A fault has exactly one of these keys.
pub(super) const TRIGGERS: [&str; 3] = ["every", "at", "after-operations"];

impl JsonSchema for FaultSpec {
    fn schema_name() -> Cow<'static, str> {
        "Fault".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let faults: Value = registry::all().map(|it| (it.name, options(it, generator))).collect();
        let schema = json!({
            "type": "object",
            "minProperties": 1,
            "maxProperties": 1,
            "properties": faults,
            "additionalProperties": false,
        });
        schema.try_into().expect("an object is a schema")
    }
}

pub(super) fn options(fault: &Registered, generator: &mut SchemaGenerator) -> Value {
    let Manual { what, example, .. } = fault.manual;
    let mut schema = (fault.schema)(generator).to_value();
    schema["description"] = if example.is_empty() {
        what.into()
    } else {
        format!("{what}\n\nExample: {example}").into()
    };
    schema["oneOf"] = TRIGGERS.map(|key| json!({ "required": [key] })).into();
    let keys = &mut schema["properties"];
    keys["nodes"]["description"] = fault.nodes_help.into();
    if !matches!(fault.selects, Selects::Several) {
        keys["at-once"] = json!({ "const": "one", "description": "This fault decides how many nodes it affects." });
    }
    if let Selects::Nothing(_) = fault.selects {
        keys["nodes"] =
            json!({ "const": [], "description": "This fault selects its nodes itself." });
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
            let parsed: BTreeSet<_> = parsed.chain(["at-once", "nodes"]).collect();
            let documented = fault.entry().parameters.iter().map(|it| it.name).chain(TRIGGERS);
            assert_eq!(
                parsed,
                documented.chain(["lasting", "at-once", "nodes"]).collect(),
                "{}",
                fault.name
            );
        }
    }
}
