//! The bundled store's events and request traces, and `ctl show`.

use std::collections::BTreeSet;
use std::fs;

use regex_lite::Regex;
use serde_json::Value;

use super::{up, workspace};
use crate::require;
use crate::workspace::{Workspace, assert_has, project};

fn fixture(name: &str) -> String {
    fs::read_to_string(project("harness/tests/system/live/mechanisms").join(name)).unwrap()
}

fn json_lines(text: &str) -> Vec<Value> {
    text.lines().map(|it| serde_json::from_str(it).unwrap()).collect()
}

/// Runs a script in the cluster of `cluster.yaml`.
fn play(script: &str) -> Workspace {
    require::program("redis-cli");
    let here = workspace();
    here.write("cluster.yaml", &fixture("cluster.yaml"));
    up(&here, "cluster.yaml", &(fixture("functions.sh") + &fixture(script)), 0);
    here
}

#[test]
#[ignore = "slow tier"]
fn events_agree_with_the_counters_also_across_a_kill() {
    let here = play("counters.sh");
    let events = json_lines(&here.read("events"));
    let counters = here.read("counters");
    for (mechanism, counter) in [
        ("hint-stored", "hints_taken:"),
        ("hint-handed-off", "hints_replayed:"),
        ("read-repair", "read_repairs:"),
        ("merkle-repair", "merkle_repairs:"),
    ] {
        let values = counters.lines().filter_map(|it| it.strip_prefix(counter));
        let expected: u64 = values.map(|it| it.parse::<u64>().unwrap()).sum();
        let recorded = events.iter().filter(|it| it["mechanism"] == mechanism);
        let recorded: u64 = recorded.map(|it| it["count"].as_u64().unwrap()).sum();
        assert!(expected > 0 && expected == recorded, "{mechanism}: {recorded} of {expected}");
    }
    let keys = |mechanism: &str| -> BTreeSet<Option<&str>> {
        events
            .iter()
            .filter(|it| it["mechanism"] == mechanism)
            .map(|it| it["key"].as_str())
            .collect()
    };
    let stored = keys("hint-stored");
    assert!(stored.contains(&None), "no hint was omitted");
    assert!(stored.contains(&Some(r"l:\xff\n0 sibling  panicked at")), "{stored:?}");
    assert!(stored.iter().flatten().eq(keys("hint-handed-off").iter().flatten()));
    assert!(keys("sibling").is_empty());
    assert!(!here.read("runs/mechanisms/latest/nodes/n1/node.log").contains("panicked at"));
}

#[test]
#[ignore = "slow tier"]
fn show_describes_every_policy_and_survives_silent_nodes() {
    let report: Value = serde_json::from_str(&play("show.sh").read("report")).unwrap();
    let nodes = &report["nodes"];
    assert_eq!(nodes["n1"]["record"]["values"][0]["value"], "new", "{report}");
    assert_eq!(nodes["n1"]["hints"]["n3"], nodes["n1"]["record"]);
    assert!(nodes["n2"]["error"].is_string() && nodes["n3"]["error"].is_string(), "{report}");
}

/// The name of each keyspace ends with its R and W, and n1 is partitioned from the others.
#[test]
#[ignore = "slow tier"]
fn traces_name_a_quorum_on_the_clients_side_of_a_partition() {
    let here = workspace();
    here.write("traces.yaml", &fixture("traces.yaml"));
    let (_, output) = here.try_schism("run traces.yaml");
    let history = here.history("traces");
    let fault = &history.faults()[0];
    let events = json_lines(&here.schism("logs runs/traces/latest --operations --json", 0).out);
    let pattern = Regex::new(r"ends: (\w+(\d)):.* \[(answered|acknowledged) by ([^;\]]*)").unwrap();
    let healed = events.iter().rfind(|it| it["kind"] == "fault").unwrap()["time"].as_u64();
    let mut traced = BTreeSet::new();
    let mut checked_sides = 0;
    for operation in history.operations().iter().filter(|it| it.is_ok()) {
        let is_end =
            |it: &&Value| it["kind"] == "operation" && it["time"].as_u64() == operation.ended;
        let text = events.iter().find(is_end).unwrap()["text"].as_str().unwrap();
        let Some(parts) = pattern.captures(text) else {
            let is_read = operation.f == checker::Function::Read;
            // Each node has one client of a keyspace, so no read is ambiguous before the first timeout.
            assert!(
                !is_read || operation.ended > fault.begin || has_timeout(&history, operation.began),
                "{text}"
            );
            continue;
        };
        let nodes: Vec<&str> = parts[4].split(", ").map(|it| &it[..2]).collect();
        assert!(nodes.len() >= parts[2].parse::<usize>().unwrap(), "{text}");
        if Some(operation.began) > fault.begin && operation.ended < healed {
            let is_isolated = operation.node.as_deref() == Some("n1");
            assert!(nodes.iter().all(|it| (*it == "n1") == is_isolated), "{text}");
            checked_sides += 1;
        }
        traced.insert(format!("{} {}", &parts[1], &parts[3]));
    }
    assert!(traced.len() == 10 && checked_sides > 0, "{traced:?}\n{output}");
    let texts = events.iter().filter(|it| it["kind"] == "operation").map(|it| &it["text"]);
    assert_has(&itertools::join(texts, "\n"), " for n1");
}

fn has_timeout(history: &checker::History, before: u64) -> bool {
    history.operations().iter().any(|it| !it.is_ok() && it.began < before)
}

#[test]
fn the_nodes_of_a_benchmark_record_nothing() {
    let here = Workspace::empty();
    here.try_schism("bench --records 1 --rates 10 --warm-up 0s --duration 100ms");
    let files = here.list("runs/bench/bench/latest/nodes/n1").join(" ");
    assert!(files.contains("node.log") && !files.contains("store-"), "{files}");
}
