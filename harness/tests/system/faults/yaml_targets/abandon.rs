//! Tests abandoned updates, in suites, scripts and reports.

use std::fs;

use serde_json::{Value, json};

use super::{assert_has, assert_refused, history, yaml};
use crate::require;
use crate::workspace::{Workspace, project};

/// The client multiplexes, and is the child of a shell. Neither may keep its connection open.
fn suite(option: &str) -> Value {
    let target = json!({
        "start": ["python3", "uploads.py", "{{ip}}", "{{port}}", option],
        "client": { "command": ["sh", "-c", "python3 client.py; exit"] },
    });
    json!({
        "suite": "test",
        "cluster": { "nodes": 1, "target": target },
        "workloads": yaml("[{ workload: { register: { keys: 1, infos-per-key: 1000 } }, clients: 6, timeout: 1m, abandon: 1 }]"),
        "phases": yaml("{ warm-up: 0s, faults: 6s, recovery: 0s, quiesce: 1s }"),
    })
}

fn prepare(suite: &Value) -> Workspace {
    require::target(&["python3"]);
    let workspace = Workspace::new();
    for (folder, file) in [
        ("harness/tests/system/faults/yaml_targets", "uploads.py"),
        ("harness/templates/init", "client.py"),
        ("harness/targets/src/yaml/built-in/clients", "adapter.py"),
    ] {
        fs::copy(project(folder).join(file), workspace.path(file)).unwrap();
    }
    workspace.write("suite.yaml", &suite.to_string());
    workspace
}

fn run(suite: &Value, code: i32) -> Workspace {
    let workspace = prepare(suite);
    workspace.schism("run suite.yaml --seed 1", code);
    workspace
}

#[test]
#[ignore = "slow tier"]
fn a_cleanup_that_removes_the_old_value_is_found_and_named() {
    let run = run(&suite("--tombstone"), 1);
    assert_has(&run.schism("logs runs/test/latest --counterexample", 0).out, "→ abandoned");
}

/// The script is planned to end long before its first write returns.
#[test]
#[ignore = "slow tier"]
fn a_late_script_still_abandons_its_update() {
    let mut suite = suite("--tombstone");
    suite["workloads"][0]["clients"] = json!(1);
    suite["workloads"][0]["abandon"] = json!(0);
    suite["phases"] = yaml("{ warm-up: 0s, faults: 100ms, recovery: 0s, quiesce: 1s }");
    let workspace = prepare(&suite);
    let mut plan = yaml(&workspace.schism("run suite.yaml --seed 1 --plan-only", 0).out);
    plan["copies"] = json!(6);
    plan["script"] = yaml(
        "[{ at: 0s, client: 0, f: write, key: 'register:0', value: 1 },
          { at: 0s, client: 0, f: write, key: 'register:0', value: 2, abandon: true }]",
    );
    workspace.write("plan.yaml", &plan.to_string());
    assert_has(&workspace.schism("replay plan.yaml", 1).out, "write 2 → abandoned");
}

#[test]
#[ignore = "slow tier"]
fn a_cleanup_that_keeps_the_old_value_is_valid() {
    let run = run(&suite("--correct"), 0);
    assert_has(&history(&run), "abandoned by the client");
    assert_has(&run.read("runs/test/latest/report.md"), " abandoned update");
}

#[test]
fn a_run_that_abandons_nothing_is_unknown() {
    let mut suite = suite("--quick");
    suite["workloads"][0]["rate"] = json!(50);
    suite["phases"]["warm-up"] = json!("200ms");
    suite["workloads"][0]["abandon"] = json!(1e-9);
    suite["phases"]["faults"] = json!("1s");
    assert_has(&history(&run(&suite, 2)), "was abandoned");
}

#[test]
fn a_share_above_one_and_locks_are_refused() {
    let mut suite = suite("--correct");
    suite["workloads"][0]["workload"] = yaml("lock: {}");
    assert_refused(&suite, "does not work with locks");
    suite["workloads"][0]["abandon"] = json!(5);
    assert_refused(&suite, "must be from 0 to 1");
}
