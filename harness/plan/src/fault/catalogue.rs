//! The catalogue of faults shown to users: effect, parameters, evidence and an example of each.
//! `schism faults` prints it, and `docs/reference/faults.md` is generated from it. Tests check that each example works.

use std::sync::LazyLock;

use itertools::Itertools as _;
use schemars::SchemaGenerator;
use serde_json::Value;

use super::{FaultInfo, FaultKind, schema};
use crate::registry;

/// The description of one fault.
#[derive(Debug)]
pub struct CatalogueEntry {
    /// Name in plans and histories. Suites accept it too.
    pub kind: &'static str,
    /// What the fault does, and how it is undone.
    pub effect: &'static str,
    /// The fault's parameters, except for its start time and duration.
    pub parameters: &'static [FaultParameter],
    /// What the run observes to confirm that the fault took effect.
    pub evidence: &'static str,
    /// An example entry of a suite.
    pub example: &'static str,
}

/// A parameter of a fault.
#[derive(Debug)]
pub struct FaultParameter {
    /// Key in the suite.
    pub name: &'static str,
    /// Type of the value, with its unit.
    pub value_type: &'static str,
    /// Meaning, and the default if the key is absent.
    pub description: &'static str,
}

/// Returns every built-in fault, the most common ones first.
pub fn catalogue() -> &'static [CatalogueEntry] {
    static ENTRIES: LazyLock<Vec<CatalogueEntry>> = LazyLock::new(|| {
        registry::built_in_faults().iter().map(FaultKind::catalogue_entry).collect()
    });
    &ENTRIES
}

impl FaultKind {
    /// Builds the catalogue entry from the JSON schema of the fault's options. This leaks strings, so cache the result.
    pub fn catalogue_entry(&self) -> CatalogueEntry {
        let mut generator = SchemaGenerator::default();
        let options = schema::options_schema(self, &mut generator);
        let properties = options["properties"].as_object().into_iter().flatten();
        // Leave out the keys that say when and for how long a fault runs, and keys with only one possible value.
        let own_keys = properties.filter(|(name, spec)| {
            *name != "lasting"
                && !schema::TRIGGER_KEYS.contains(&name.as_str())
                && spec.get("const").is_none()
        });
        // `false` sorts first, so the list begins with `nodes` and then `at-once` (how many nodes are affected).
        let nodes_first =
            own_keys.sorted_by_key(|(name, _)| (*name != "nodes", *name != "at-once"));
        let parameters = nodes_first.map(|(name, spec)| FaultParameter {
            name: name.clone().leak(),
            value_type: describe_type(spec, &generator).leak(),
            description: spec["description"].as_str().unwrap_or_default().replace('\n', " ").leak(),
        });
        let FaultInfo { name: kind, about: effect, evidence, example, .. } = self.info;
        let parameters = parameters.collect_vec().leak();
        CatalogueEntry { kind, effect, parameters, evidence, example }
    }
}

/// Describes the values that `schema` accepts, such as `list of halves, isolate`.
fn describe_type(schema: &Value, generator: &SchemaGenerator) -> String {
    let describe = |inner| describe_type(inner, generator);
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()) {
        return match name {
            "DurationText" => "duration".to_owned(),
            "Selectors" => "node selectors".to_owned(),
            _ => describe(&generator.definitions()[name]),
        };
    }
    if let Some(choices) = ["oneOf", "anyOf", "enum"].iter().find_map(|key| schema[key].as_array())
    {
        return choices.iter().filter(|choice| choice["type"] != "null").map(describe).join(", ");
    }
    if let Some(keys) = schema["properties"].as_object() {
        return format!("{{ {} }}", keys.keys().join(", "));
    }
    if let Some(literal) = schema.as_str().or(schema["const"].as_str()) {
        return literal.to_owned();
    }
    match schema["type"].as_str().or(schema["type"][0].as_str()) {
        Some("array") => format!("list of {}", describe(&schema["items"])),
        Some("boolean") => "true or false".to_owned(),
        Some("integer" | "number") => "number".to_owned(),
        Some("string") => "text".to_owned(),
        _ => "map".to_owned(),
    }
}
