//! Lists the optional keys of the schema, and those that the maps of one suite can have.

use serde_json::{Value, json};

/// An optional key.
pub(super) struct Key<'s> {
    /// Its definition and the keys below that, such as `Fault.kill.nodes`.
    pub(super) path: String,
    pub(super) name: &'s str,
    schema: &'s Value,
}

impl Key<'_> {
    /// Whether `pattern` is its path. A part can be `*`, or alternatives such as `at|every`.
    pub(super) fn matches(&self, pattern: &str) -> bool {
        let mut parts = self.path.split('.');
        let accepts = |choices: &str, part| choices.split('|').any(|it| it == "*" || it == part);
        pattern.split('.').all(|choices| parts.next().is_some_and(|part| accepts(choices, part)))
            && parts.next().is_none()
    }

    pub(super) fn mentions_default(&self) -> bool {
        let description = self.schema["description"].as_str().unwrap_or_default().to_lowercase();
        self.schema.get("default").is_some() || description.contains("default")
    }

    /// Returns its default or only value in the schema, or else the empty value of a flag, list or map.
    pub(super) fn default(&self) -> Option<Value> {
        let types = &self.schema["type"];
        self.schema.get("default").or(self.schema.get("const")).cloned().or_else(|| {
            match types.get(0).unwrap_or(types).as_str()? {
                "boolean" => Some(json!(false)),
                "array" => Some(json!([])),
                "object" => Some(json!({})),
                _ => None,
            }
        })
    }
}

/// Returns every optional key of the schema `root`.
pub(super) fn all(root: &Value) -> Vec<Key<'_>> {
    let mut keys = below(root, "Suite");
    keys.extend(entries(&root["definitions"]).flat_map(|(name, schema)| below(schema, name)));
    keys
}

/// Returns the optional keys of each map in `suite`, with the JSON pointer of that map.
pub(super) fn of_suite<'s>(root: &'s Value, suite: &Value) -> Vec<(String, Key<'s>)> {
    let mut search = Search { root, found: Vec::new() };
    search.visit(root, "Suite", suite, "");
    search.found
}

fn below<'s>(schema: &'s Value, path: &str) -> Vec<Key<'s>> {
    let properties = entries(&schema["properties"]);
    let properties = properties.flat_map(|(name, it)| below(it, &format!("{path}.{name}")));
    let contents = ["items", "additionalProperties"].into_iter().filter_map(|it| schema.get(it));
    let others = branches(schema).chain(contents).flat_map(|it| below(it, path));
    optional_keys(schema, path).into_iter().chain(properties).chain(others).collect()
}

struct Search<'s> {
    root: &'s Value,
    found: Vec<(String, Key<'s>)>,
}

impl<'s> Search<'s> {
    fn visit(&mut self, schema: &'s Value, path: &str, value: &Value, pointer: &str) {
        if let Some(name) = schema["$ref"].as_str().and_then(|it| it.rsplit('/').next()) {
            self.visit(&self.root["definitions"][name], name, value, pointer);
        }
        for branch in branches(schema) {
            self.visit(branch, path, value, pointer);
        }
        if let Some(item_schema) = schema.get("items") {
            for (index, item) in value.as_array().into_iter().flatten().enumerate() {
                self.visit(item_schema, path, item, &format!("{pointer}/{index}"));
            }
        }
        if !value.is_object() || required(schema).any(|it| value.get(it).is_none()) {
            return;
        }
        let keys = optional_keys(schema, path);
        self.found.extend(keys.into_iter().map(|key| (pointer.to_owned(), key)));
        for (name, entry) in entries(value) {
            let pointer = format!("{pointer}/{name}");
            if let Some(property) = schema["properties"].get(name) {
                self.visit(property, &format!("{path}.{name}"), entry, &pointer);
            } else {
                let patterns = entries(&schema["patternProperties"]).map(|(_, it)| it);
                for other in patterns.chain(schema.get("additionalProperties")) {
                    self.visit(other, path, entry, &pointer);
                }
            }
        }
    }
}

fn optional_keys<'s>(schema: &'s Value, path: &str) -> Vec<Key<'s>> {
    // The only key of such a map selects a kind of fault or workload.
    let is_choice = schema["maxProperties"] == 1;
    entries(&schema["properties"])
        .filter(|(name, _)| !is_choice && required(schema).all(|it| it != *name))
        .map(|(name, schema)| Key { path: format!("{path}.{name}"), name, schema })
        .collect()
}

fn required(schema: &Value) -> impl Iterator<Item = &str> {
    schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn branches(schema: &Value) -> impl Iterator<Item = &Value> {
    ["allOf", "anyOf", "oneOf"].into_iter().filter_map(|it| schema[it].as_array()).flatten()
}

fn entries(map: &Value) -> impl Iterator<Item = (&String, &Value)> {
    map.as_object().into_iter().flatten()
}
