//! Reads `ci/calibration/table.yaml`, and derives the runs that each row requires.

use std::collections::BTreeMap;
use std::fs;

use itertools::Itertools as _;
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::case::{Case, VARIABLES};
use crate::workspace::project;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Table {
    base: Value,
    launches: BTreeMap<String, Value>,
    pub(super) rows: Vec<Row>,
}

/// A defect and the fault that exposes it. The table's comments describe the fields.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Row {
    pub(super) fault: Option<String>,
    #[serde(default)]
    options: Map<String, Value>,
    seconds: Option<usize>,
    pub(super) defect: String,
    pub(super) found_by: String,
    pub(super) survives: Option<String>,
    #[serde(default = "native_launches")]
    pub(super) launches: Vec<String>,
    suite: Option<Value>,
}

impl Row {
    /// Returns the words that select a launch of this row.
    pub(super) fn names<'a>(&'a self, launch: &'a str) -> [&'a str; 3] {
        [self.fault.as_deref().unwrap_or("none"), &self.defect, launch]
    }

    /// Returns the names and the options, in which alone some rows differ.
    pub(super) fn title(&self, launch: &str) -> String {
        let names = self.names(launch).join(" ");
        if self.options.is_empty() { names } else { format!("{names} {}", json!(self.options)) }
    }
}

/// Returns the ways to start the C server.
pub(super) fn native_launches() -> Vec<String> {
    ["dynamic", "static", "image", "compose"].map(String::from).into()
}

impl Table {
    pub(super) fn read() -> Table {
        let text = fs::read_to_string(project("ci/calibration/table.yaml")).unwrap();
        serde_yaml::from_str(&text).unwrap()
    }

    /// Returns the case that must expose the defect, and its controls, each with a label.
    pub(super) fn cases(&self, row: &Row, launch: &str) -> Vec<(String, Case)> {
        let mut correct = self.base.clone();
        for patch in [&self.launches[launch]].into_iter().chain(&row.suite) {
            merge(&mut correct, patch);
        }
        let nodes = correct["cluster"]["nodes"].as_u64().unwrap();
        if let Some(compose) = correct.pointer_mut("/cluster/target/compose") {
            compose["without"] = (nodes + 1..=3).map(|it| format!("n{it}")).collect();
            correct[VARIABLES]["MEMBERS"] =
                json!((1..=nodes).map(|it| format!("172.30.0.1{it} ")).join(""));
        }
        let mut defective = correct.clone();
        match defective.pointer_mut("/cluster/target/start") {
            Some(Value::Array(start)) => start.push(json!(format!("--defect={}", row.defect))),
            _ if launch == "compose" => defective[VARIABLES]["DEFECT"] = json!(row.defect),
            _ => defective["bug"] = json!(row.defect),
        }
        let case = |suite: &Value, fault, found_by| Case {
            suite: suite.clone(),
            fault,
            seconds: row.seconds.unwrap_or(1),
            found_by,
        };
        let fault = row.fault.clone().map(|kind| (kind, row.options.clone()));
        let mut cases = vec![
            ("defect".into(), case(&defective, fault.clone(), Some(row.found_by.clone()))),
            ("correct".into(), case(&correct, fault, None)),
        ];
        if row.fault.is_some() {
            cases.push(("no fault".into(), case(&defective, None, None)));
        }
        // This control shows a property of the defect, so one launch suffices.
        if let Some(kind) = row.survives.clone().filter(|_| launch == row.launches[0]) {
            cases.push((kind.clone(), case(&defective, Some((kind, Map::new())), None)));
        }
        cases
    }
}

fn merge(value: &mut Value, patch: &Value) {
    match patch.as_object() {
        Some(fields) if value.is_object() => {
            for (key, field) in fields {
                merge(&mut value[key], field);
            }
        }
        _ => value.clone_from(patch),
    }
}
