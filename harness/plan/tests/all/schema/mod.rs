//! Tests that writing the default of any key in the schema leaves the plan as it is.
//!
//! A key's default comes from `defaults.yaml`, or else from the schema, or else is the empty value of its type. Every
//! other optional key must be listed in that file, and every key with a default must occur in one of its samples.

mod keys;

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use plan::Plan;
use plan::suite::{Load, Suite};
use serde::Deserialize;
use serde_json::{Value, json};

use self::keys::Key;

/// The contents of `defaults.yaml`, which describes each field.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    samples: Vec<Sample>,
    defaults: BTreeMap<String, Value>,
    kept: Vec<String>,
    unwritable: BTreeMap<String, String>,
    without_default: Vec<String>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Sample {
    suite: Value,
    #[serde(default)]
    defaults: BTreeMap<String, Value>,
}

impl Table {
    fn read() -> Table {
        let text = std::fs::read_to_string("tests/all/schema/defaults.yaml").unwrap();
        serde_yaml::from_str(&text).unwrap()
    }

    fn is_unwritable(&self, key: &Key<'_>) -> bool {
        self.unwritable.keys().any(|it| key.matches(it))
    }

    fn has_no_default(&self, key: &Key<'_>) -> bool {
        self.is_unwritable(key)
            || !key.mentions_default() && self.without_default.iter().any(|it| key.matches(it))
    }

    fn default_of(&self, key: &Key<'_>, sample: &Sample) -> Option<Value> {
        let listed = sample.defaults.iter().chain(&self.defaults).find(|(it, _)| key.matches(it));
        let depends_on_sample =
            self.samples.iter().flat_map(|it| it.defaults.keys()).any(|it| key.matches(it));
        match listed {
            Some((_, value)) => Some(value.clone()),
            None if depends_on_sample || self.has_no_default(key) => None,
            None => key.default(),
        }
    }

    /// Returns the listed samples, and one for each workload and fault, in the first of them that accepts it.
    fn all_samples(&self, schema: &Value) -> Vec<Sample> {
        let workloads = schema["definitions"]["Workload"]["properties"].as_object().unwrap().keys();
        let workloads =
            workloads.map(|it| ("workloads", json!({ "workload": { it: {} }, "clients": 2 })));
        let faults = plan::fault::catalogue()
            .iter()
            .map(|it| ("faults", serde_yaml::from_str(it.example).unwrap()));
        let derived = workloads.chain(faults).filter_map(|(list, entry)| {
            self.samples.iter().cloned().find_map(|mut sample| {
                sample.suite[list] = json!([entry]);
                plan(&sample.suite).is_ok().then(|| Sample { defaults: BTreeMap::new(), ..sample })
            })
        });
        self.samples.iter().cloned().chain(derived).collect()
    }
}

fn plan(suite: &Value) -> Result<Value, String> {
    let suite = Suite::parse("suite.yaml", &suite.to_string()).map_err(|it| it.to_string())?;
    let arrivals = suite.workloads.iter().map(Load::arrival_process);
    let arrivals = arrivals.collect_vec();
    let mut plan = serde_json::to_value(Plan::resolve(suite, 1)).unwrap();
    plan["arrivals"] = json!(arrivals);
    Ok(plan)
}

/// Returns `suite` with `key` of the map at `pointer` set to `value`, or removed.
fn with_key(suite: &Value, pointer: &str, key: &str, value: Option<Value>) -> Value {
    let mut suite = suite.clone();
    let map = suite.pointer_mut(pointer).and_then(Value::as_object_mut).unwrap();
    match value {
        Some(value) => map.insert(key.to_owned(), value),
        None => map.remove(key),
    };
    suite
}

fn remove_everywhere(value: &mut Value, key: &str) {
    match value {
        Value::Object(map) => {
            map.remove(key);
            map.values_mut().for_each(|it| remove_everywhere(it, key));
        }
        Value::Array(items) => items.iter_mut().for_each(|it| remove_everywhere(it, key)),
        _ => {}
    }
}

/// Returns the path of the first difference.
fn difference(left: &Value, right: &Value) -> Option<String> {
    match (left, right) {
        _ if left == right => None,
        (Value::Object(left_map), Value::Object(right_map)) => {
            let mut keys = left_map.keys().chain(right_map.keys());
            keys.find_map(|it| Some(format!(".{it}{}", difference(&left[it], &right[it])?)))
                .or(Some(String::new()))
        }
        _ => Some(String::new()),
    }
}

/// Describes how the suite `written` differs from the plan `absent`. With `is_kept`, the key itself may differ.
fn change(key: &Key<'_>, mut absent: Value, written: &Value, is_kept: bool) -> Option<String> {
    let mut written = match plan(written) {
        Ok(plan) => plan,
        Err(error) => return Some(format!("is refused: {}", error.lines().next()?)),
    };
    if is_kept {
        remove_everywhere(&mut absent["suite"], key.name);
        remove_everywhere(&mut written["suite"], key.name);
    }
    difference(&absent, &written).map(|path| format!("changes plan{path}"))
}

#[test]
fn a_default_that_is_written_down_changes_nothing() {
    let (schema, table) = (plan::schema::schema(), Table::read());
    let (mut checked, mut failures) = (BTreeSet::new(), Vec::new());
    for (index, sample) in table.all_samples(&schema).iter().enumerate() {
        let original = plan(&sample.suite).unwrap_or_else(|it| panic!("sample {index}: {it}"));
        for (pointer, key) in keys::of_suite(&schema, &sample.suite) {
            let is_derived = index >= table.samples.len();
            let Some(default) = table.default_of(&key, sample) else { continue };
            if is_derived && checked.contains(&key.path) {
                continue;
            }
            let absent = with_key(&sample.suite, &pointer, key.name, None);
            let absent = if absent == sample.suite { Ok(original.clone()) } else { plan(&absent) };
            let Ok(absent) = absent else { continue };
            let written = with_key(&sample.suite, &pointer, key.name, Some(default.clone()));
            let is_kept = table.kept.iter().any(|it| key.matches(it));
            let (suite, path) = (&sample.suite["suite"], &key.path);
            let change = change(&key, absent, &written, is_kept);
            failures.extend(change.map(|it| format!("in {suite}, {path}: {default} {it}")));
            checked.insert(key.path);
        }
    }
    let unchecked = keys::all(&schema)
        .into_iter()
        .filter(|it| !checked.contains(&it.path) && !table.has_no_default(it));
    failures.extend(unchecked.map(|it| format!("{} needs a sample or an entry", it.path)));
    assert!(failures.is_empty(), "see defaults.yaml:\n{}", failures.iter().unique().join("\n"));
}

#[test]
fn every_entry_of_the_table_names_a_key() {
    let (schema, table) = (plan::schema::schema(), Table::read());
    let keys = keys::all(&schema);
    let of_samples = table.samples.iter().flat_map(|it| it.defaults.keys());
    let patterns = of_samples.chain(table.defaults.keys()).chain(table.unwritable.keys());
    let patterns = patterns.chain(&table.kept).chain(&table.without_default);
    let unused = patterns.filter(|pattern| !keys.iter().any(|it| it.matches(pattern)));
    assert_eq!(unused.collect_vec(), [""; 0]);
}
