//! JSON Schemas for values in a suite whose Rust type does not describe their YAML form. Each `Name = { … }` below
//! becomes a marker type, which a field selects with `#[schemars(with = "Name")]`.

use std::borrow::Cow;

use checker::Reason;
pub use sandbox::schema::DurationText;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::configuration::WEIGHT_MAX;
use crate::registry;

macro_rules! schemas {
    (|$generator:ident| $($name:ident = $schema:tt)*) => {$(
        #[doc = concat!("The schema that is published as `", stringify!($name), "`.")]
        pub struct $name;

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }

            #[allow(unused_variables, reason = "only some schemas refer to others")]
            fn json_schema($generator: &mut SchemaGenerator) -> Schema {
                json_schema!($schema)
            }
        }
    )*};
}

schemas! { |generator| // The schemas use `generator` to refer to each other.
    RateRamp = { // Request rates by time. Between two times, the rate changes linearly.
        "type": "object",
        "propertyNames": generator.subschema_for::<DurationText>(),
        "additionalProperties": { "type": "number", "minimum": 0 },
    }
    NodeName = { "type": "string", "pattern": "^[A-Za-z0-9._-]+$", "examples": ["n1"] }
    Selector = { // Selects nodes by name, by role, or by whether they lead.
        "type": "string",
        "pattern": "^((role|leader|followers?|others):)?[A-Za-z0-9._-]+$",
        "examples": ["n1", "leader", "follower", "followers", "role:router", "leader:shard1"],
    }
    Selectors = {
        "anyOf": [generator.subschema_for::<Selector>(), generator.subschema_for::<Vec<Selector>>()],
    }
    NodeGroups = { // The nodes of each data centre or rack.
        "type": "object",
        "additionalProperties": generator.subschema_for::<Vec<NodeName>>(),
    }
    NodeWeights = { // Each node's relative share of the keys.
        "type": "object",
        "propertyNames": generator.subschema_for::<NodeName>(),
        "additionalProperties": { "type": "integer", "minimum": 0, "maximum": WEIGHT_MAX },
    }
    HostName = {
        "type": "string",
        "pattern": "^(ssh://|docker:|kubectl:)[^-/ ][^ ]*$",
        "patternErrorMessage": "Expected ssh://[USER@]HOST[:PORT], docker:CONTAINER or kubectl:POD.",
        "examples": ["ssh://me@10.0.0.11", "docker:db1", "kubectl:pod/db-0"],
    }
    HostOrCommand = { // How to reach a remote host: its address, or a command with its arguments.
        "anyOf": [generator.subschema_for::<HostName>(), generator.subschema_for::<Vec<String>>()],
    }
    // A waiver lets a run pass despite a *gap*: missing evidence that would make the verdict unknown.
    Waiver = {
        "type": "object",
        "additionalProperties": false,
        "required": ["gap", "reason"],
        "properties": {
            "gap": {
                "description": "The name of the gap, as the report prints it.",
                "enum": Reason::ALL.iter().filter(|reason| reason.can_be_waived()).collect::<Vec<_>>(),
            },
            "nodes": {
                "description": "Limits the waiver to the gaps of these nodes.",
                "type": "array",
                "items": generator.subschema_for::<NodeName>(),
            },
            "reason": { "description": "Why the gap is acceptable.", "type": "string" },
        },
    }
    TargetName = { "enum": registry::target_names() }
    TargetNameOrFile = {
        "anyOf": [generator.subschema_for::<TargetName>(), { "type": "string", "pattern": "[/.]|\\{\\{" }],
    }
}
