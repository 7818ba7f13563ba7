//! JSON schemas of durations, for `#[schemars(with = "…")]`.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

/// The forms of an unsigned duration that `jiff` parses: `1m 30s`, `0:01:30`, `PT1M30S`.
const DURATION: &str = "(([0-9]+([.,][0-9]+)? *(h(ours?|rs?)?|m(in(ute)?s?)?|s(ec(ond)?s?)?|[muµn]s(ecs?)?|(milli|micro|nano)(s(ec(ond)?s?)?)?)(, +| *))+|[0-9]+:[0-9]{2}:[0-9]{2}([.,][0-9]+)?|[Pp][Tt]([0-9]+([.,][0-9]+)?[HMShms])+)";

/// A duration such as `1m 30s`.
pub struct DurationText;

impl JsonSchema for DurationText {
    fn schema_name() -> Cow<'static, str> {
        "DurationText".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "pattern": format!(r"^\+?{DURATION}$"),
            "patternErrorMessage": "Expected a duration, such as 500ms, 2s or 1m 30s.",
            "examples": ["1s", "500ms", "1m 30s"],
        })
    }
}

/// A duration such as `-2s`.
pub(crate) struct SignedDurationText;

impl JsonSchema for SignedDurationText {
    fn schema_name() -> Cow<'static, str> {
        "SignedDurationText".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "pattern": format!("^[-+]?{DURATION}( ago)?$"),
            "patternErrorMessage": "Expected a duration, such as 500ms or -2s.",
            "examples": ["500ms", "-2s"],
        })
    }
}
