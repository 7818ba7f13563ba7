//! JSON schemas of the settings that have a parser of their own.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use super::level::NAMES;
use crate::Level;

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
