//! The JSON schema of suites, with which editors complete keys and mark mistakes.
//!
//! `suite.yaml` beside this file has the keys and their types. Faults, planted bugs, ready-made targets, isolation
//! levels and the defaults of workloads are added from the catalogues that the program itself uses.
//!
//! The schema is not derived from the types: those span three crates, and many have parsers of their own that a derive
//! macro cannot see into. Instead `harness/tests/system/schema/` asks the parser for its keys and names at every place of the
//! schema, and fails if the two differ. The schema checks the form of a suite; what depends on other values, such as
//! `w` being at most `n`, is left to the parser.

use checker::Level;
use serde_json::{Map, Value, json};
use serde_yaml::with::singleton_map;
use workloads::WorkloadSpec;

use crate::plan::fault::{Entry, Parameter, catalogue};
use crate::plan::targets::READY_MADE;

/// The parameters of faults that have no default.
const REQUIRED: [&str; 3] = ["skews", "points", "trouble"];

/// Faults of a single node. They share their parser with `kill`, so that they accept `at-once: one`.
const OF_ONE_NODE: [&str; 5] = ["storm", "slow-start", "out-of-files", "wipe", "rollback"];

/// Returns the schema, in draft 7 of JSON Schema.
pub(crate) fn schema() -> Value {
    let mut schema: Value =
        serde_yaml::from_str(include_str!("suite.yaml")).expect("a test parses the schema");
    let definitions = &mut schema["definitions"];
    let [pace, parameters] =
        ["pace", "parameters"].map(|name| members(definitions).remove(name).unwrap_or_default());
    definitions["fault"] = faults(&pace, &parameters);
    definitions["bug"] = bugs();
    definitions["ready-made"] = json!({ "enum": READY_MADE.map(|target| target.name) });
    definitions["isolation-level"] = isolation_levels();
    for (kind, workload) in members(&mut definitions["workload"]["properties"]) {
        add_defaults(kind, workload);
    }
    refuse_unknown_keys(&mut schema);
    schema
}

fn members(value: &mut Value) -> &mut Map<String, Value> {
    value.as_object_mut().expect("suite.yaml has a map here")
}

/// Returns the schema of an entry of `faults`: a map from the name of one fault to its parameters.
fn faults(pace: &Value, types: &Value) -> Value {
    let kinds = catalogue().iter().map(|entry| (entry.kind.to_owned(), fault(entry, pace, types)));
    json!({
        "type": "object",
        "minProperties": 1,
        "maxProperties": 1,
        "properties": kinds.collect::<Map<_, _>>(),
    })
}

fn fault(entry: &Entry, pace: &Value, types: &Value) -> Value {
    let mut fault = pace.clone();
    fault["description"] = format!("{}\n\nExample: {}", entry.what, entry.example).into();
    for own in entry.parameters {
        fault["properties"][own.name] = parameter(own, types);
        if REQUIRED.contains(&own.name) {
            fault["required"].as_array_mut().expect("`lasting` is required").push(own.name.into());
        }
    }
    if OF_ONE_NODE.contains(&entry.kind) {
        fault["properties"]["at-once"] =
            json!({ "enum": ["one"], "description": "This fault affects one node at a time." });
    }
    fault
}

fn parameter(parameter: &Parameter, types: &Value) -> Value {
    let Parameter { name, takes, means } = parameter;
    let mut schema = if takes.contains("`leader`") {
        json!({ "$ref": "#/definitions/nodes-or-leader" })
    } else {
        let known = types.get(name).cloned();
        known.unwrap_or_else(|| panic!("`parameters` in suite.yaml lacks `{name}`"))
    };
    schema["description"] = format!("{takes}: {means}").into();
    schema
}

fn bugs() -> Value {
    let bug = |bug: &store::Bug| json!({ "enum": [bug.name()], "description": bug.story() });
    json!({ "anyOf": store::Bug::ALL.iter().map(bug).collect::<Value>() })
}

fn isolation_levels() -> Value {
    let names = Level::all().map(Level::name).chain(Level::all().flat_map(Level::aliases).copied());
    json!({ "enum": names.collect::<Value>() })
}

/// Adds to each option of the workload `kind` the value that the parser gives it if it is absent.
fn add_defaults(kind: &str, workload: &mut Value) {
    // A workload with a required option has no defaults to show.
    let Ok(spec) = singleton_map::deserialize::<WorkloadSpec, _>(json!({ kind: {} })) else {
        return;
    };
    let defaults = &json!(spec)[kind];
    for (name, option) in members(&mut workload["properties"]) {
        if let Some(default) = defaults.get(name) {
            option["default"] = default.clone();
        }
    }
}

/// Forbids other keys in every map whose keys are listed, as the parser does.
fn refuse_unknown_keys(schema: &mut Value) {
    match schema {
        Value::Array(items) => items.iter_mut().for_each(refuse_unknown_keys),
        Value::Object(keywords) => {
            keywords.values_mut().for_each(refuse_unknown_keys);
            if keywords.contains_key("properties") {
                keywords.insert("additionalProperties".to_owned(), false.into());
            }
        }
        _ => {}
    }
}
