//! Tests `schism run --retries`: what it repeats, and what it must not.

use serde_json::json;

use crate::require;
use crate::workspace::{Workspace, assert_has};

/// Adds a fault to the suite `name` whose evidence is missing in its first two runs.
fn add_flaky_fault(here: &Workspace, name: &str) {
    let count = here.path("count").display().to_string();
    here.script("evidence", &format!("echo >>{count}; [ $(wc -l <{count}) -gt 2 ]"));
    let fault = json!({ "run": ["true"], "evidence": [here.path("evidence")], "at": "0s", "lasting": "100ms" });
    let file = format!("{name}.yaml");
    let suite = here.read(&file).replace("faults: 0s", "faults: 300ms");
    here.write(&file, &format!("{suite}faults: [{{ command: {fault} }}]\n"));
}

#[test]
#[ignore = "slow tier"]
fn a_fault_that_sometimes_has_no_effect_passes_as_flaky() {
    let here = Workspace::new();
    add_flaky_fault(&here, "good");
    let printed = here.schism("run good.yaml --seed 1 --retries 5 --results out", 0).out;
    assert_has(
        &printed,
        "Flaky: good, seed 1 passed after 2 unknown attempts: fault-without-effect.",
    );
    assert_eq!(here.list("out/good"), ["seed-1.attempt-1", "seed-1.attempt-2"]);
    assert_eq!(here.read("out/junit.xml").matches("<flakyError").count(), 2);
    assert_has(&here.schism("merge out", 0).out, "Flaky: good, seed 1");

    here.write("count", "");
    here.schism("run good.yaml --seed 1 --retries 1 --results few", 2);
    let record = here.record("few");
    assert_eq!(record["failures"][0]["reasons"], json!(["fault-without-effect"]));
    assert_eq!(record["calls"][0]["runs"][0]["retried"].as_array().unwrap().len(), 1);
}

#[test]
#[ignore = "slow tier"]
fn a_violation_is_never_retried() {
    let here = Workspace::new();
    add_flaky_fault(&here, "bad");
    here.schism("run bad.yaml --seed 1 --retries 5 --results out", 1);
    assert_eq!(here.list("out/bad"), ["seed-1"]);
    assert_eq!(here.record("out")["failures"][0]["anomalies"][0]["anomaly"], "failed test command");
}

#[test]
#[ignore = "slow tier"]
fn a_server_that_sometimes_never_recovers_does_not_pass() {
    require::programs(&["redis-server"]);
    for (failure, rule) in [
        ("sleep 600", ""),
        ("python3 -c '{SPIN}'", ""),
        ("python3 -c '{SPIN}'", "must-recover: true"),
    ] {
        let here = Workspace::empty();
        let spin = "import os\nfor _ in range(3): os.fork()\nwhile 1: pass";
        let starts = here.path("starts").display().to_string();
        // Only the restart in the first run fails.
        let script = format!(
            "echo >>{starts}\n[ $(wc -l <{starts}) != 2 ] || exec {}\n\
             exec redis-server --bind $1 --port $2 --dir $3 --appendonly yes --appendfsync always --protected-mode no",
            failure.replace("{SPIN}", spin)
        );
        here.script("start", &script);
        let start = json!([here.path("start"), "{{ip}}", "{{port}}", "{{data}}"]);
        let suite = format!(
            "suite: stuck
cluster: {{ nodes: 1, target: {{ start: {start}, port: 6379, client: redis }} }}
workloads: [{{ workload: {{ register: {{}} }}, clients: 2, rate: 50 }}]
phases: {{ warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 3s }}
timeouts: {{ startup: 5s, recovery: 3s, final-reads: 3s }}
faults: [{{ kill: {{ at: 0s, lasting: 200ms }} }}]
{rule}"
        );
        here.write("suite.yaml", &suite);
        let (code, printed) = here.try_schism("run suite.yaml --seed 1 --retries 3 --results out");
        assert!(matches!(code, Some(1 | 2)), "{failure}: {printed}");
        assert_eq!(here.list("out/stuck"), ["seed-1"], "{failure}: {printed}");
    }
}
