//! Tests that `schism schema` accepts the suites that the parser accepts, and refuses typical mistakes.

mod validator;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use plan::suite::Suite;
use serde_json::Value;

use self::validator::Schema;

fn parser_accepts(suite: &Value) -> bool {
    Suite::parse("suite.yaml", &suite.to_string()).is_ok()
}

/// Returns values of every type.
fn odd_values() -> Vec<Value> {
    serde_json::from_str(r#"[0, 2, -1, 0.5, 100000, true, "odd", "2s", [], {}, ["odd"]]"#).unwrap()
}

/// Returns the suites of the repository: all YAML files with `workloads`, except the tables of `schism matrix`.
fn suites() -> Vec<(PathBuf, Value)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut open: Vec<_> = ["../ci/suites", "../ci/examples"].map(|it| root.join(it)).into();
    let mut suites = Vec::new();
    while let Some(path) = open.pop() {
        if path.ends_with("examples/library") || path.ends_with("examples/kubernetes") {
            // The suites of one name a target, a workload and a fault of its crate. The other has manifests.
            continue;
        }
        if path.is_dir() {
            open.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|it| it == "yaml") && !path.ends_with("matrix.yaml")
        {
            let value: Value = serde_yaml::from_slice(&fs::read(&path).unwrap()).unwrap();
            suites.extend(value.get("workloads").is_some().then_some((path, value)));
        }
    }
    suites.sort_by(|one, other| one.0.cmp(&other.0));
    assert!(suites.len() > 100, "only {} suites were found", suites.len());
    suites
}

#[test]
fn every_suite_of_the_repository_is_valid_also_as_a_plan_writes_it() {
    let schema = Schema::printed();
    for (path, suite) in suites() {
        assert!(schema.accepts(&suite), "{}", path.display());
        let parsed: Suite = serde_yaml::from_str(&suite.to_string()).unwrap();
        let written = serde_yaml::to_string(&parsed).unwrap();
        assert!(schema.accepts(&serde_yaml::from_str(&written).unwrap()), "{written}");
    }
}

/// Adds the pointers to `value` and to all values in it.
fn add_pointers(value: &Value, at: &str, pointers: &mut Vec<String>) {
    pointers.push(at.to_owned());
    for (key, inner) in value.as_object().into_iter().flatten() {
        add_pointers(inner, &format!("{at}/{}", key.replace('/', "~1")), pointers);
    }
    for (index, inner) in value.as_array().into_iter().flatten().enumerate() {
        add_pointers(inner, &format!("{at}/{index}"), pointers);
    }
}

#[test]
#[ignore = "slow tier"]
fn the_schema_refuses_no_changed_suite_that_the_parser_accepts() {
    let schema = Schema::printed();
    let mut seen = BTreeSet::new();
    for (path, suite) in suites() {
        let mut pointers = Vec::new();
        add_pointers(&suite, "", &mut pointers);
        pointers.retain(|pointer| seen.insert(pointer.replace(char::is_numeric, "")));
        for pointer in pointers {
            for value in odd_values() {
                let mut changed = suite.clone();
                *changed.pointer_mut(&pointer).unwrap() = value.clone();
                let is_refused_wrongly = !schema.accepts(&changed) && parser_accepts(&changed);
                assert!(!is_refused_wrongly, "{value} at {pointer} of {}", path.display());
            }
        }
    }
}

const SUITE: &str = "
suite: accounts
cluster: { nodes: 3, sync: 100ms, keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } } }
workloads: [{ workload: { register: { checkers: [stale-reads] } }, clients: 4, rate: 50 }]
phases: { warm-up: 1s, faults: 20s, recovery: 2s, quiesce: 30s }
faults: [{ kill: { nodes: [n1], every: 4s, lasting: 1s } }]
";

/// Returns whether the schema and the parser accept [`SUITE`] with `to` in the place of `from`.
fn verdicts(schema: &Schema, from: &str, to: &str) -> [bool; 2] {
    assert!(SUITE.contains(from), "{from}");
    let text = SUITE.replace(from, to);
    let by_parser = Suite::parse("suite.yaml", &text).is_ok();
    [schema.accepts(&serde_yaml::from_str(&text).unwrap()), by_parser]
}

#[test]
fn typical_mistakes_are_refused_by_both() {
    let schema = Schema::printed();
    for (from, to) in [
        ("suite: accounts", "suite: my accounts"),
        ("suite: accounts", "name: accounts"),
        ("nodes: 3", "nodes: 51"),
        ("nodes: 3", "nodes: [n1, n2, n3]"),
        ("nodes: 3", "nodes: 3, target: oracle"),
        ("sync: 100ms", "sync: true"),
        ("sync: 100ms", "weights: { n1: 1001 }"),
        ("sync: 100ms", "hosts: { n1: db1 }"),
        ("sync: 100ms", "target: { schism: { timeout: 5 } }"),
        ("clients: 4", "clients: 0"),
        ("kill: { nodes: [n1]", "impair: { how: { loss: 2 }"),
        ("kill", "clock"),
        ("r: 2", "r: MOST"),
        ("policy: register", "policy: linearizable"),
        ("stale-reads", "stale-read"),
        ("checkers:", "check-command: [], checkers:"),
        ("stale-reads", "serializable"),
        ("clients: 4, ", ""),
        ("rate: 50", "rate: 50/s"),
        ("warm-up", "warm_up"),
        ("30s", "30"),
        ("30s", "1d"),
        ("30s", "-30s"),
        ("kill", "crash"),
        ("kill: { nodes", "wipe: { at-once: all, nodes"),
        ("[n1]", "[node:1]"),
        ("every: 4s, ", ""),
        ("every: 4s", "every: 4s, at: 1s"),
        ("1s } }]", "1s }, pause: { at: 1s, lasting: 1s } }]"),
    ] {
        assert_eq!(verdicts(&schema, from, to), [false; 2], "{to} for {from}");
    }
}

#[test]
fn other_spellings_are_accepted_by_both() {
    let schema = Schema::printed();
    let durations =
        ["1m 30s", "1m30s", "1.5s", "2 minutes", "1 hr 5 min", "250us", "0:01:30", "PT1M"];
    let others = [
        ("stale-reads", "linearizable"),
        ("checkers:", "check-command: [./check, 1], check-seconds: 5, checkers:"),
        ("r: 2", "r: QUORUM"),
        ("r: 2", "r: quorum"),
        ("rate: 50", "rate: { 0s: 10, 5s: 50.5 }"),
        ("[n1]", "n1"),
        ("sync: 100ms", "target: { schism: { timeout: 1s } }"),
        ("sync: 100ms", "hosts: { n1: 'docker:a', n2: { via: 'docker:b' }, n3: { via: [env] } }"),
        ("suite: accounts", "suite: accounts\nabout: 2024"),
        ("{ checkers: [stale-reads] }", ""),
        ("[{ kill: { nodes: [n1], every: 4s, lasting: 1s } }]", ""),
    ];
    for (from, to) in durations.map(|it| ("30s", it)).into_iter().chain(others) {
        assert_eq!(verdicts(&schema, from, to), [true; 2], "{to} for {from}");
    }
}

#[test]
fn the_defaults_of_workloads_are_those_of_the_parser() {
    let workloads = &Schema::printed().root["definitions"]["Workload"]["properties"];
    let default = workloads::RegisterOptions::default();
    assert_eq!(workloads["register"]["properties"]["keys"]["default"], default.keys);
    assert_eq!(workloads["bank"]["properties"]["keyspace"]["default"], "bank");
}
