//! Schemas for `#[schemars(with = "…")]`, where a field's Rust type does not describe its YAML.

use std::borrow::Cow;

pub(crate) use sandbox::schema::DurationText;
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::plan::configuration::WEIGHT_MAX;

macro_rules! schemas {
    (|$generator:ident| $($name:ident = $schema:tt)*) => {$(
        pub(crate) struct $name;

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

schemas! { |generator|
    RateRamp = {
        "type": "object",
        "propertyNames": generator.subschema_for::<DurationText>(),
        "additionalProperties": { "type": "number", "minimum": 0 },
    }
    NodeName = { "type": "string", "pattern": "^n[1-9][0-9]*$", "examples": ["n1"] }
    NodeOrRole = {
        "type": "string",
        "pattern": "^(n[1-9][0-9]*|role:[A-Za-z0-9_-]+)$",
        "examples": ["n1", "role:router"],
    }
    NodesOrLeader = {
        "anyOf": [
            generator.subschema_for::<Vec<NodeOrRole>>(),
            generator.subschema_for::<NodeOrRole>(),
            { "const": "leader" },
            { "type": "array", "items": { "const": "leader" } },
        ],
    }
    Selectors = {
        "anyOf": [{ "type": "string" }, { "type": "array", "items": { "type": "string" } }],
        "examples": ["leader", "follower", "new-leader", "first", "second", "others", "all"],
    }
    NodeGroups = {
        "type": "object",
        "additionalProperties": generator.subschema_for::<Vec<NodeName>>(),
    }
    NodeWeights = {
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
    HostOrCommand = {
        "anyOf": [generator.subschema_for::<HostName>(), generator.subschema_for::<Vec<String>>()],
    }
    TargetName = { "enum": crate::targets::registry::names() }
}
