//! Builds the JSON schema of an entry in a suite's `faults`, which has the form `FAULT_NAME: { OPTIONS }`.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde_json::{Value, json};

use super::{FaultInfo, FaultKind, FaultSpec, NodeSelection};
use crate::registry;

/// The keys that say when a fault begins. Every entry has exactly one of them.
pub const TRIGGER_KEYS: [&str; 3] = ["every", "at", "after-operations"];

impl JsonSchema for FaultSpec {
    fn schema_name() -> Cow<'static, str> {
        "Fault".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let faults: Value = registry::faults()
            .map(|kind| (kind.info.name, options_schema(kind, generator)))
            .collect();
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

pub(crate) fn options_schema(fault: &FaultKind, generator: &mut SchemaGenerator) -> Value {
    let FaultInfo { about, example, .. } = fault.info;
    let mut schema = (fault.schema)(generator).to_value();
    schema["description"] = if example.is_empty() {
        about.into()
    } else {
        format!("{about}\n\nExample: {example}").into()
    };
    schema["oneOf"] = TRIGGER_KEYS.map(|key| json!({ "required": [key] })).into();
    let properties = &mut schema["properties"];
    properties["nodes"]["description"] = fault.info.nodes_help.into();
    // The option `nodes` says which nodes a fault may affect, and `at-once` how many. Some faults allow no choice.
    if !matches!(fault.info.node_selection, NodeSelection::Several) {
        properties["at-once"] = json!({ "const": "one", "description": "This fault decides how many nodes it affects." });
    }
    if let NodeSelection::Nothing(_) = fault.info.node_selection {
        properties["nodes"] =
            json!({ "const": [], "description": "This fault selects its nodes itself." });
    }
    schema
}
