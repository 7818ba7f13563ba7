//! Tests that a valid run had something to lose and was served afterwards, with `outages.py`.

use std::fs;

use itertools::Itertools as _;
use serde_json::{Value, json};

use crate::require;
use crate::workspace::{Workspace, assert_has, project};

/// Returns a suite that kills n1 once. Its clients stop before n1 is back.
pub(super) fn suite(workload: &str, habits: &[&str]) -> Value {
    let start = [&["python3", "-S", "outages.py", "{{ip}}", "{{data}}"], habits].concat();
    json!({
        "suite": "outages",
        "cluster": {"nodes": 1, "target": {"start": start, "client": {"command": ["python3", "-S", "client.py"]}}},
        "workloads": [{"workload": {workload: {}}, "clients": 1, "rate": 60, "timeout": "10s", "placement": {"nodes": ["n1"]}}],
        "phases": {"warm-up": "500ms", "faults": "300ms", "recovery": "0s", "quiesce": "1s"},
        "faults": [{"kill": {"nodes": ["n1"], "at": "200ms", "lasting": "100ms"}}],
    })
}

pub(super) fn workspace(suite: &Value) -> Workspace {
    require::target(&["python3"]);
    let here = Workspace::new();
    fs::copy(project("ci/calibration/client.py"), here.path("client.py")).unwrap();
    here.write("outages.py", include_str!("outages.py"));
    here.write("suite.yaml", &suite.to_string());
    here
}

/// Runs `suite`, and returns its output without line breaks.
#[track_caller]
pub(super) fn run(suite: &Value, code: i32) -> String {
    workspace(suite).schism("run suite.yaml --seed 1", code).out.split_whitespace().join(" ")
}

#[test]
#[ignore = "slow tier"]
fn a_store_that_never_serves_again_is_not_valid_unless_the_suite_expects_that() {
    for (habit, missing) in [("later:write:inf", "no update"), ("later:read:inf", "no read")] {
        let mut suite = suite("register", &[habit]);
        suite["timeouts"] = json!({"recovery": "1s"});
        let output = run(&suite, 2);
        assert_has(&output, missing);
        assert_has(&output, "after the last fault (n1: error 11: OUTAGE)");
        suite["must-recover"] = json!(true);
        assert_has(&run(&suite, 1), "post-recovery outage");
        (suite["must-recover"], suite["expect-recovery"]) = (json!(false), json!(false));
        assert_has(&run(&suite, 0), "whether the cluster recovers");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_slow_store_is_waited_for_and_its_losses_are_found() {
    for (workload, errors) in [("register", "clear"), ("queue", "vague"), ("unique-ids", "clear")] {
        for (memory, code) in [("remembers", 0), ("forgets", 1)] {
            let mut suite = suite(workload, &["first:.*:1.5", "later:.*:3", memory, errors]);
            suite["must-recover"] = json!(true);
            if workload == "queue" {
                suite["workloads"][0]["workload"]["queue"]["read-ratio"] = json!(0);
            }
            let output = run(&suite, code);
            assert!(!output.contains("post-recovery outage"), "{output}");
        }
    }
}

#[test]
#[ignore = "slow tier"]
fn a_fault_before_the_first_write_proves_nothing_unless_the_suite_asks_for_it() {
    let mut suite = suite("set", &["first:.*:inf", "forgets"]);
    (suite["timeouts"], suite["phases"]["recovery"]) = (json!({"warm-up": "500ms"}), json!("5s"));
    assert_has(&run(&suite, 2), "nothing to lose (n1: error 11: OUTAGE)");
    suite["phases"]["warm-up"] = json!("0s");
    assert_has(&run(&suite, 0), "before any acknowledged update");
}

#[test]
#[ignore = "slow tier"]
fn a_follower_that_refuses_the_drain_hides_no_loss() {
    for (memory, code) in [("remembers", 0), ("forgets", 1)] {
        let mut suite = suite("queue", &["first:.*:{{ 0 if number == 1 else 'inf' }}", memory]);
        (suite["cluster"]["nodes"], suite["must-recover"]) = (json!(2), json!(true));
        suite["workloads"][0]["workload"]["queue"]["read-ratio"] = json!(0);
        assert_eq!(run(&suite, code).contains("lost element"), code == 1);
    }
}

#[test]
#[ignore = "slow tier"]
fn files_of_the_first_start_are_durable_except_in_old_plans_and_on_request() {
    require::fuse();
    let mut suite = suite("set", &["needs-config"]);
    suite["faults"] = json!([{"power-loss": {"at": "200ms", "lasting": "100ms"}}]);
    let here = workspace(&suite);
    here.schism("run suite.yaml --seed 1", 0);
    let plan = here.read("runs/outages/latest/plan.yaml");
    here.write("old.yaml", &plan.replace("    settle: true\n", "").replace("format: 2\n", ""));
    assert_has(&here.schism("replay old.yaml", 1).out, "node crash");
    assert_has(
        &here.schism("crash-points suite.yaml --depth 1 --no-call-stacks", 1).out,
        "did not start",
    );
    suite["cluster"]["settle"] = json!(false);
    assert_has(&run(&suite, 1), "node crash");
}

#[test]
#[ignore = "slow tier"]
fn crash_points_cuts_the_power_and_demands_recovery_by_default() {
    require::fuse();
    let mut suite = suite("set", &["later:add:inf"]);
    suite["timeouts"] = json!({"recovery": "1s"});
    suite["faults"] = json!([{"crash-point": {"at": "0s", "lasting": "300ms"}}]);
    let output =
        workspace(&suite).schism("crash-points suite.yaml --depth 1 --no-call-stacks", 1).out;
    assert_has(&output, "power loss");
    assert_has(&output, "OUTAGE");
}

#[test]
#[ignore = "slow tier"]
fn a_client_leaves_a_follower_that_redirects_it() {
    for leader in 1..=2 {
        let outage = format!("first:.*:{{{{ 0 if number == {leader} else 'inf' }}}}");
        let mut suite = suite("unique-ids", &[&outage, "redirects"]);
        (suite["cluster"]["nodes"], suite["workloads"][0]["placement"]) = (json!(2), json!("any"));
        suite["faults"] = json!([{"pause": {"at": "0s", "lasting": "100ms"}}]);
        run(&suite, 0);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_refusal_by_design_is_no_outage() {
    let mut suite = suite("custom", &["writes-once"]);
    suite["must-recover"] = json!(true);
    suite["workloads"][0]["workload"]["custom"] = json!({
        "operations": [{"name": "write", "value": "$unique"}, {"name": "read", "final": true}],
        "keys": 1, "ops-per-key": 2000, "checkers": ["linearizability"],
    });
    run(&suite, 0);
}
