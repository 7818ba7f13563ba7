//! Overlaps each pair of faults of one family in `faults.yaml`, heals them in both orders, and measures their effect
//! from inside the nodes. `driver.py` runs the pairs, and each family has a module that measures and a probe server.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use plan::fault::catalogue;
use serde_json::{Value, json};

use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has, expect, project};

/// The faults of each family, as a scenario's `start` spells them.
fn table() -> BTreeMap<String, Vec<Value>> {
    serde_yaml::from_str(include_str!("faults.yaml")).unwrap()
}

fn workspace() -> Workspace {
    require::target(&["python3"]);
    let workspace = Workspace::empty();
    for entry in fs::read_dir(project("harness/tests/system/faults/pairs")).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            fs::copy(&path, workspace.path("").join(path.file_name().unwrap())).unwrap();
        }
    }
    workspace.write("faults.json", &json!(table()).to_string());
    workspace
}

fn external(nodes: usize, start: &[&str]) -> Value {
    let ready = json!({ "tcp": "{{ip}}:{{port}}" });
    let target = json!({ "start": start, "ready": ready, "client": { "command": ["true"] } });
    json!({ "nodes": nodes, "target": target })
}

/// Runs `script` of a family with `arguments` in a cluster, which is not prepared for the faults `without`.
fn run(workspace: &Workspace, cluster: &Value, without: &str, script: &[&str]) {
    let suite = json!({ "suite": "pairs", "cluster": cluster, "timeouts": { "startup": "2m" } });
    workspace.write("suite.yaml", &suite.to_string());
    let mut command = workspace.command(&format!("up suite.yaml --without {without} -- python3"));
    command.args(script).env("SCHISM", SCHISM).env("SCHISM_SOCKETS", workspace.path("sockets"));
    assert_has(&expect(&mut command, 0).out, " cases passed");
}

#[test]
fn the_table_of_pairs_has_every_fault_and_every_kind_of_skew_and_disk_error() {
    let table = table();
    let kind = |fault: &Value| {
        fault
            .as_str()
            .unwrap_or_else(|| fault.as_object().unwrap().keys().next().unwrap())
            .to_owned()
    };
    let listed: BTreeSet<_> = table.values().flatten().map(kind).collect();
    assert_eq!(listed, catalogue().iter().map(|it| it.kind.to_owned()).collect());
    for (family, fault, key) in [("clocks", "clock", "skews"), ("disks", "disk", "error")] {
        let entry = catalogue().iter().find(|it| it.kind == fault).unwrap();
        let choices = entry.parameters.iter().find(|it| it.name == key).unwrap().value_type;
        for choice in choices.trim_start_matches("list of ").split(", ") {
            let name = choice.trim_matches(['{', ' ', '}']);
            assert_has(&json!(table[family]).to_string(), &format!("\"{name}\""));
        }
    }
}

#[test]
#[ignore = "slow tier"]
fn healing_a_link_fault_leaves_exactly_the_other() {
    let cluster = external(12, &["python3", "link_probe.py", "{{node}}", "{{ip}}", "{{port}}"]);
    run(&workspace(), &cluster, "clock,disk", &["links.py"]);
}

#[test]
#[ignore = "slow tier"]
fn healing_a_disk_fault_leaves_exactly_the_other() {
    require::fuse();
    let cluster =
        external(8, &["python3", "-S", "disk_probe.py", "{{ip}}", "{{port}}", "{{data}}"]);
    run(&workspace(), &cluster, "clock", &["disks.py"]);
}

#[test]
#[ignore = "slow tier"]
fn healing_a_skew_of_the_bundled_store_leaves_exactly_the_other() {
    const HOUR_MS: f64 = 3_600_000.0;
    let workspace = workspace();
    let keyspaces = json!({ "register": { "policy": "register", "n": 1, "r": 1, "w": 1 } });
    let cluster = json!({ "nodes": 3, "sync": "1s", "keyspaces": keyspaces });
    run(&workspace, &cluster, "disk", &["clocks.py", "asked"]);
    let history = workspace.history("pairs");
    let faults = history.faults();
    let offsets: Vec<_> = faults.iter().filter(|it| it.description.ends_with(": +100h")).collect();
    let readings = offsets.iter().filter_map(|it| it.evidence.get("clock at last")?.as_str());
    let readings: Vec<_> = readings.collect();
    assert!(!readings.is_empty());
    for reading in readings {
        let (error, margin) = reading.split_once(", give or take ").unwrap();
        let [error, margin] =
            [error, margin].map(|it| it.replace("ms", "").parse::<f64>().unwrap());
        assert!((error - 100.0 * HOUR_MS).abs() <= margin + 1.0, "+100h was read as {reading}");
    }
    let is_sum = |ms: &Value| ms.as_f64() == Some(200.0 * HOUR_MS);
    assert!(offsets.iter().any(|it| is_sum(&it.evidence[checker::FaultWindow::AHEAD_MS])));
}

fn skew_a_program(linkage: &str) {
    let workspace = workspace();
    let mut compiler = workspace.program(require::program("cc"));
    expect(compiler.args([linkage, "-fPIE", "-o", "probe", "clock_probe.c"]), 0);
    run(&workspace, &external(3, &["./probe", "{{port}}"]), "disk", &["clocks.py", "counted"]);
}

#[test]
#[ignore = "slow tier"]
fn healing_a_skew_of_a_dynamic_program_leaves_exactly_the_other() {
    skew_a_program("-pie");
}

#[test]
#[ignore = "slow tier"]
fn healing_a_skew_of_a_static_program_leaves_exactly_the_other() {
    skew_a_program("-static");
}
