//! A validator for the keywords of JSON Schema that the schema of suites uses. It panics at any other keyword, so that
//! none is ignored. It spares each build of the tests a validator crate and its dependencies.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::process::Command;

use regex_lite::Regex;
use serde_json::Value;

use crate::workspace::SCHISM;

/// The keywords that refuse no value.
const ANNOTATIONS: [&str; 7] = [
    "$schema",
    "title",
    "description",
    "default",
    "examples",
    "definitions",
    "patternErrorMessage",
];

/// The schema that `schism schema` prints.
pub(crate) struct Schema {
    pub(crate) root: Value,
    patterns: RefCell<BTreeMap<String, Regex>>,
}

impl Schema {
    pub(crate) fn printed() -> Schema {
        let output = Command::new(SCHISM).arg("schema").output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        let root = serde_json::from_slice(&output.stdout).unwrap();
        Schema { root, patterns: RefCell::default() }
    }

    pub(crate) fn accepts(&self, suite: &Value) -> bool {
        self.allows(&self.root, suite)
    }

    /// Returns the definition that `schema` refers to, or else `schema`.
    fn resolved<'a>(&'a self, schema: &'a Value) -> &'a Value {
        match schema["$ref"].as_str() {
            Some(reference) => self.root.pointer(&reference[1..]).expect(reference),
            None => schema,
        }
    }

    fn allows(&self, schema: &Value, value: &Value) -> bool {
        let schema = self.resolved(schema);
        let Some(keywords) = schema.as_object() else { return schema.as_bool().unwrap() };
        keywords.keys().all(|keyword| self.keeps(schema, keyword, value))
    }

    fn keeps(&self, schema: &Value, keyword: &str, value: &Value) -> bool {
        let rule = &schema[keyword];
        let size = || rule.as_u64().unwrap() as usize;
        let allowing = || list(rule).iter().filter(|it| self.allows(it, value));
        let mut members = value.as_object().into_iter().flatten();
        match keyword {
            _ if ANNOTATIONS.contains(&keyword) => true,
            "type" => list(rule).iter().any(|name| has_type(value, name.as_str().unwrap())),
            "enum" => list(rule).contains(value),
            "const" => rule == value,
            "allOf" => allowing().count() == list(rule).len(),
            "anyOf" => allowing().next().is_some(),
            "oneOf" => allowing().count() == 1,
            "minimum" => value.as_f64().is_none_or(|it| it >= rule.as_f64().unwrap()),
            "maximum" => value.as_f64().is_none_or(|it| it <= rule.as_f64().unwrap()),
            "pattern" => value.as_str().is_none_or(|it| self.matches(rule.as_str().unwrap(), it)),
            "items" => value.as_array().into_iter().flatten().all(|it| self.allows(rule, it)),
            "minItems" => value.as_array().is_none_or(|it| it.len() >= size()),
            "minProperties" => value.as_object().is_none_or(|it| it.len() >= size()),
            "maxProperties" => value.as_object().is_none_or(|it| it.len() <= size()),
            "required" => value.as_object().is_none_or(|it| {
                list(rule).iter().all(|key| it.contains_key(key.as_str().unwrap()))
            }),
            "propertyNames" => members.all(|(key, _)| self.allows(rule, &key.as_str().into())),
            "properties" => {
                members.all(|(key, it)| rule.get(key).is_none_or(|own| self.allows(own, it)))
            }
            "patternProperties" => members
                .all(|(key, it)| self.by_pattern(schema, key).all(|own| self.allows(own, it))),
            "additionalProperties" => members.all(|(key, it)| {
                schema["properties"].get(key).is_some()
                    || self.by_pattern(schema, key).next().is_some()
                    || self.allows(rule, it)
            }),
            other => panic!("the validator does not know the keyword `{other}`"),
        }
    }

    /// Returns the schemas in `patternProperties` that apply to `key`.
    fn by_pattern<'a>(&self, schema: &'a Value, key: &str) -> impl Iterator<Item = &'a Value> {
        let all = schema["patternProperties"].as_object().into_iter().flatten();
        all.filter(move |(pattern, _)| self.matches(pattern, key)).map(|(_, own)| own)
    }

    fn matches(&self, pattern: &str, text: &str) -> bool {
        let mut patterns = self.patterns.borrow_mut();
        let known = patterns.entry(pattern.to_owned());
        known.or_insert_with(|| Regex::new(pattern).unwrap()).is_match(text)
    }
}

/// Returns the items of a list, nothing for null, and any other value as the only item.
fn list(value: &Value) -> &[Value] {
    match value {
        Value::Array(items) => items,
        Value::Null => &[],
        only => std::slice::from_ref(only),
    }
}

fn has_type(value: &Value, name: &str) -> bool {
    match name {
        "object" => value.is_object(),
        "array" => value.is_array(),
        "string" => value.is_string(),
        "integer" => value.is_i64() || value.is_u64(),
        "number" => value.is_number(),
        "boolean" => value.is_boolean(),
        "null" => value.is_null(),
        other => panic!("there is no type `{other}`"),
    }
}
