//! JSON schemas of the settings that have a parser of their own.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use super::level::NAMES;
use crate::{Bug, Level, Sync};

impl JsonSchema for Sync {
    fn schema_name() -> Cow<'static, str> {
        "Sync".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let interval = json_schema!({ "type": "string", "pattern": "^0*[1-9][0-9]* *(ms|s|m)$" });
        json_schema!({ "anyOf": [{ "enum": ["always", "never"] }, interval] })
    }
}

impl JsonSchema for Level {
    fn schema_name() -> Cow<'static, str> {
        "Level".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let names = NAMES.map(|(_, name)| name);
        let pattern = format!("^([1-9][0-9]*|{})$", names.join("|").to_lowercase());
        let other =
            json_schema!({ "type": ["integer", "string"], "minimum": 1, "pattern": pattern });
        json_schema!({ "anyOf": [{ "enum": names }, other] })
    }
}

impl JsonSchema for Bug {
    fn schema_name() -> Cow<'static, str> {
        "Bug".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let schema = |bug: &Bug| json_schema!({ "const": bug.name(), "description": bug.story() });
        json_schema!({ "anyOf": Bug::ALL.iter().map(schema).collect::<Vec<_>>() })
    }
}
