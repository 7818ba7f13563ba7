//! Lists every place at which the schema allows a value, each with the smallest suite that has one there.

use serde_json::{Map, Value, json};

use super::validator::{Schema, list};

/// A place in a suite.
pub(crate) struct Place<'a> {
    /// The JSON pointer to it: `/faults/0/kill/nodes`.
    pub(crate) pointer: String,
    /// What the schema allows there; one of the alternatives if it has several.
    pub(crate) schema: &'a Value,
    /// A suite with an example there, and only required keys besides.
    pub(crate) suite: Value,
}

/// Returns `suite` with `value` at `pointer`.
pub(crate) fn with(suite: &Value, pointer: &str, value: Value) -> Value {
    let mut suite = suite.clone();
    *suite.pointer_mut(pointer).expect(pointer) = value;
    suite
}

pub(crate) fn places(of: &Schema) -> Vec<Place<'_>> {
    let mut places = Vec::new();
    add(of, &of.root, "", &Value::Null, &mut places);
    places
}

fn add<'a>(of: &'a Schema, schema: &'a Value, at: &str, around: &Value, all: &mut Vec<Place<'a>>) {
    let schema = of.resolved(schema);
    if let Some(alternatives) = schema["anyOf"].as_array() {
        for alternative in alternatives {
            add(of, alternative, at, around, all);
        }
        return;
    }
    let suite = with(around, at, example(of, schema));
    all.push(Place { pointer: at.to_owned(), schema, suite });
    let mut enter = |step: &str, inner: &'a Value, container: Value| {
        add(of, inner, &format!("{at}/{step}"), &with(around, at, container), all);
    };
    for (key, inner) in schema["properties"].as_object().into_iter().flatten() {
        enter(key, inner, map_with(of, schema, Some(key)));
    }
    if schema["additionalProperties"].is_object() {
        let key = schema.get("propertyNames").map_or(json!("any"), |names| example(of, names));
        let key = key.as_str().unwrap();
        enter(key, &schema["additionalProperties"], json!({ key: null }));
    }
    if let Some(item) = schema.get("items") {
        enter("0", item, json!([null]));
    }
}

/// Returns a small value that `schema` allows.
fn example(of: &Schema, schema: &Value) -> Value {
    let schema = of.resolved(schema);
    if let Some(first) = schema["anyOf"].get(0) {
        return example(of, first);
    }
    if let Some(first) = schema["enum"].get(0).or(schema["examples"].get(0)) {
        return first.clone();
    }
    match list(&schema["type"])[0].as_str().unwrap() {
        "object" => map_with(of, schema, None),
        "array" => json!([example(of, &schema["items"])]),
        "string" => json!("any"),
        "boolean" => json!(true),
        _ => json!(1),
    }
}

/// Returns a map that `schema` allows, with `key` and as few others as possible.
fn map_with(of: &Schema, schema: &Value, key: Option<&str>) -> Value {
    let mut keys: Vec<&str> = list(&schema["required"]).iter().filter_map(Value::as_str).collect();
    keys.extend(key);
    let one_of = list(&schema["oneOf"]).iter().filter_map(|it| it["required"][0].as_str());
    let one_of: Vec<&str> = one_of.collect();
    if !one_of.iter().any(|it| keys.contains(it)) {
        keys.extend(one_of.first());
    }
    if keys.is_empty() && schema.get("minProperties").is_some() {
        keys.extend(schema["properties"].as_object().unwrap().keys().next().map(String::as_str));
    }
    let member = |key: &str| (key.to_owned(), example(of, &schema["properties"][key]));
    keys.into_iter().map(member).collect::<Map<_, _>>().into()
}
