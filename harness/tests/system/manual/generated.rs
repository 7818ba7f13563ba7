//! Generates the reference from the registries and the schema of suites. `SCHISM_UPDATE_DOCS=1` rewrites it.
//!
//! A page has a generated passage between `<!-- generated: SUBJECT -->` and `<!-- end -->`:
//!
//! | Subject | Passage |
//! |---|---|
//! | `keys TYPE` | the keys of this definition in the schema |
//! | `workload NAME` | its summary, default checkers and own options |
//! | `support` | the targets of each workload and fault |
//! | `reasons` | the reasons for Unknown |
//!
//! `without a,b` omits keys that are described elsewhere. A key that the page has made a link stays one.

use std::path::Path;
use std::{env, fs};

use checker::Reason;
use itertools::Itertools as _;
use regex_lite::{Captures, Regex};
use serde_json::Value;

use super::{Page, check_pages};
use crate::workspace::{Workspace, project};

/// The options that the page on workloads describes once for all.
const COMMON_OPTIONS: [&str; 4] = ["keyspace", "checkers", "check-command", "check-seconds"];

/// A higher maximum only guards against overflows, and is not worth a reader's time.
const NOTABLE_MAXIMUM: u64 = 10_000;

fn schema(here: &Workspace) -> Value {
    serde_json::from_str(&here.schism("schema", 0).out).unwrap()
}

/// Formats a value as a suite would have it.
fn yaml(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(items) => format!("[{}]", items.iter().map(yaml).join(", ")),
        other => other.to_string(),
    }
}

fn default_of(key: &Value) -> Option<String> {
    key.get("default").map(yaml).filter(|it| !["", "[]", "{}"].contains(&it.as_str()))
}

/// Returns a key's description, range and default.
fn meaning(key: &Value) -> String {
    let description = key["description"].as_str().expect("every key has a doc comment");
    let maximum = key["maximum"].as_u64().filter(|it| (2..=NOTABLE_MAXIMUM).contains(it));
    let range = maximum.map(|it| format!("From {} to {it}.", key["minimum"]));
    let is_stated = description.to_lowercase().contains("default");
    let default = default_of(key).filter(|_| !is_stated).map(|it| format!("Default: `{it}`."));
    let sentences = [Some(description.replace("\n\n", " ")), range, default];
    sentences.into_iter().flatten().join(" ").replace('|', "\\|")
}

/// Returns the table of an object's keys, the required ones first, with the links of the `previous` one.
fn key_table(object: &Value, omitted: &[&str], previous: &str) -> String {
    let is_required =
        |name: &str| object["required"].as_array().into_iter().flatten().any(|it| *it == name);
    let row = |(name, key): (&String, &Value)| {
        let link = previous.split('|').find(|it| it.starts_with(&format!(" [`{name}`](")));
        let cell = link.map_or_else(|| format!("`{name}`"), |it| it.trim().to_owned());
        let required = if is_required(name) { " Required." } else { "" };
        format!("| {cell} | {}{required} |", meaning(key))
    };
    let keys = object["properties"].as_object().expect("the schema has this object").iter();
    let rows = keys
        .filter(|(name, _)| !omitted.contains(&name.as_str()))
        .sorted_by_key(|(name, _)| (!is_required(name), (*name).clone()))
        .map(row)
        .join("\n");
    if rows.is_empty() { rows } else { format!("| key | meaning |\n|---|---|\n{rows}") }
}

fn workload(options: &Value, omitted: &[&str], previous: &str) -> String {
    let checkers = default_of(&options["properties"]["checkers"]);
    format!(
        "{}{}\n\n{}",
        yaml(&options["description"]),
        checkers.map_or_default(|it| format!(" Default checkers: `{it}`.")),
        key_table(options, &[omitted, &COMMON_OPTIONS[..]].concat(), previous),
    )
}

/// Condenses the matrix of `targets --support` to one row for each kind and set of targets.
fn support(here: &Workspace) -> String {
    let matrix = here.schism("targets --support", 0).out;
    let lines = matrix.lines().filter_map(|line| line.strip_prefix('|'));
    let rows = lines.map(|line| line.split('|').map(str::trim).collect_vec()).collect_vec();
    let groups = rows[2..].iter().map(|row| {
        let targets_with = |answer: &str| {
            rows[0].iter().zip(row).filter(|it| *it.1 == answer).map(|it| *it.0).collect_vec()
        };
        let targets = match targets_with("no").as_slice() {
            [] => "all".to_owned(),
            few if few.len() <= 3 => format!("all except {}", few.join(", ")),
            _ => targets_with("yes").join(", "),
        };
        let (kind, name) = row[0].split_once(' ').unwrap();
        ((kind, targets), name)
    });
    let groups = groups.into_group_map().into_iter().sorted();
    let mut table = groups
        .map(|((kind, targets), names)| format!("| {kind} | {} | {targets} |", names.join(", ")));
    format!("| kind | names | targets |\n|---|---|---|\n{}", table.join("\n"))
}

/// Returns a table for each section of the reasons for Unknown.
fn reasons() -> String {
    let row = |it: &Reason| {
        let meaning = format!("{} {}", it.meaning(), it.cases());
        format!("| `{it}` | {} | {} | {} |", it.kind().name(), meaning.trim_end(), it.remedy())
    };
    let table = |section: &[Reason]| {
        let (heading, rows) = (section[0].section(), section.iter().map(row).join("\n"));
        format!("## {heading}\n\n| gap | kind | meaning | remedy |\n|---|---|---|---|\n{rows}")
    };
    Reason::ALL.chunk_by(|a, b| a.section() == b.section()).map(table).join("\n\n")
}

fn passage(here: &Workspace, schema: &Value, subject: &str, previous: &str) -> String {
    let (subject, omitted) = subject.split_once(" without ").unwrap_or((subject, ""));
    let omitted = omitted.split(',').collect_vec();
    let definitions = &schema["definitions"];
    match subject.split_once(' ') {
        Some(("keys", "Suite")) => key_table(schema, &omitted, previous),
        Some(("keys", name)) => key_table(&definitions[name], &omitted, previous),
        Some(("workload", name)) => {
            workload(&definitions["Workload"]["properties"][name], &omitted, previous)
        }
        None if subject == "support" => support(here),
        None if subject == "reasons" => reasons(),
        _ => panic!("cannot generate `{subject}`"),
    }
}

/// Returns an error if the file does not hold `text`, unless it may be rewritten.
fn compare_or_update(path: &Path, text: &str) -> Option<String> {
    if fs::read_to_string(path).unwrap() == text {
        return None;
    }
    if env::var_os("SCHISM_UPDATE_DOCS").is_none() {
        return Some("outdated: set SCHISM_UPDATE_DOCS=1".to_owned());
    }
    fs::write(path, text).unwrap();
    None
}

#[test]
fn the_page_of_faults_is_current() {
    let text = Workspace::new().schism("faults --markdown", 0).out;
    assert_eq!(compare_or_update(&project("docs/reference/faults.md"), &text), None);
}

#[test]
fn the_generated_passages_are_current() {
    let here = Workspace::new();
    let schema = schema(&here);
    let marked = Regex::new(r"(?s)<!-- generated: (.*?) -->(.*?)<!-- end -->").unwrap();
    check_pages(|page| {
        if !page.prose.contains("<!-- generated: ") {
            return Vec::new();
        }
        let text = fs::read_to_string(&page.path).unwrap();
        let text = marked.replace_all(&text, |found: &Captures<'_>| {
            let passage = passage(&here, &schema, &found[1], &found[2]);
            format!("<!-- generated: {} -->\n\n{}\n\n<!-- end -->", &found[1], passage.trim_end())
        });
        compare_or_update(&page.path, &text).into_iter().collect()
    });
}

#[test]
fn every_workload_is_described_once() {
    let manual: String = Page::all().into_iter().map(|page| page.prose).collect();
    let listed = Workspace::new().schism("workloads", 0).out;
    for entry in workloads::registry::all() {
        let name = entry.name();
        let marker = format!("<!-- generated: workload {name} ");
        assert_eq!(manual.matches(&marker).count(), 1, "{marker}");
        assert!(listed.lines().any(|line| line.starts_with(&format!("{name} "))), "{name}");
    }
}
