//! Tests what a run demands of a cluster after its faults, and what clients can report, with `outages.py`.

use serde_json::{Value, json};

use super::evidence::{run, suite, workspace};
use crate::require;
use crate::workspace::assert_has;

/// Gives `suite` a second node, and a client on each.
fn with_two_nodes(mut suite: Value) -> Value {
    suite["cluster"]["nodes"] = json!(2);
    suite["workloads"][0]["clients"] = json!(2);
    suite["workloads"][0]["placement"] = json!("per-node");
    suite
}

/// Expects `missing` in an unknown verdict, and `outage` in an invalid one under `must-recover`.
fn assert_outage(mut suite: Value, timeout: &str, missing: &str, outage: &str) {
    suite["phases"]["warm-up"] = json!("3s");
    suite["timeouts"] = json!({"recovery": timeout});
    assert_has(&run(&suite, 2), missing);
    suite["must-recover"] = json!(true);
    assert_has(&run(&suite, 1), outage);
}

#[test]
#[ignore = "slow tier"]
fn writes_are_checked_after_an_outage_that_outlasts_the_recovery_phase() {
    for (habit, code) in [("keeps-writes", 0), ("drops-writes", 1)] {
        let mut suite = suite("register", &["later:write:3", habit]);
        suite["phases"]["recovery"] = json!("500ms");
        assert_eq!(run(&suite, code).contains("lost acknowledged write"), code == 1);
    }
}

/// The slow fsync keeps the only client waiting when the power is cut, and no packet tells it so.
#[test]
#[ignore = "slow tier"]
fn a_client_on_a_half_open_connection_does_not_use_up_the_recovery_timeout() {
    require::fuse();
    let mut suite = suite("register", &[]);
    let disk =
        json!({"error": {"slow-syncs": "1s"}, "power-loss": true, "at": "0s", "lasting": "1s"});
    suite["faults"] = json!([{"disk": disk}]);
    suite["phases"] =
        json!({"warm-up": "500ms", "faults": "1s", "recovery": "100ms", "quiesce": "5s"});
    suite["timeouts"] = json!({"recovery": "4s"});
    suite["must-recover"] = json!(true);
    let here = workspace(&suite);
    here.schism("run suite.yaml --seed 1", 0);
}

#[test]
#[ignore = "slow tier"]
fn a_function_that_worked_must_work_again() {
    let mut broken = suite("cas-register", &["later:cas:inf"]);
    // The probe of updates must draw a write in time. Otherwise the outage is reported as one of all updates.
    broken["workloads"][0]["workload"]["cas-register"] = json!({"keys": 1, "cas-ratio": 0.3});
    assert_outage(
        broken,
        "10s",
        "no `cas` succeeded after the last fault",
        "every `cas` through n1 failed",
    );
    let mut slow = suite("cas-register", &["later:cas:3"]);
    slow["must-recover"] = json!(true);
    run(&slow, 0);
}

#[test]
#[ignore = "slow tier"]
fn a_node_that_served_beside_another_must_recover() {
    let broken = with_two_nodes(suite("queue", &["later:enqueue:inf"]));
    assert_outage(broken, "2s", "no update through n1 succeeded", "every update through n1 failed");
}

#[test]
#[ignore = "slow tier"]
fn a_follower_may_refuse_but_must_answer() {
    let follower = "later:read|write:{{ 0 if number == 1 else 'inf' }}";
    let suite = |habit| {
        let habits = [&follower.replace("later", "first"), follower, "no-local-reads", habit];
        let mut suite = suite("register", &habits);
        suite["cluster"]["nodes"] = json!(2);
        suite["workloads"][0]["clients"] = json!(3);
        suite["workloads"][0]["placement"] = json!("per-node");
        suite["workloads"][0]["timeout"] = json!("1s");
        suite["faults"][0]["kill"]["nodes"] = json!(["n2"]);
        suite["timeouts"] = json!({"recovery": "3s", "final-reads": "5s"});
        suite
    };
    run(&suite("answers"), 0);
    let mut hung = suite("hangs");
    assert_has(&run(&hung, 2), "n2 answered earlier in the run, but answered no read at the end");
    hung["waive"] = json!([{"gap": "silent-node", "nodes": ["n2"], "reason": "a standby"}]);
    run(&hung, 0);
    hung["must-recover"] = json!(true);
    assert_has(&run(&hung, 1), "every read through n2 failed");
}

#[test]
#[ignore = "slow tier"]
fn a_few_failed_probes_of_a_cluster_that_has_served_are_no_outage() {
    let mut suite = suite("register", &["stumbles"]);
    suite["faults"] = json!([{"pause": {"at": "0s", "lasting": "100ms"}}]);
    suite["phases"]["recovery"] = json!("4s");
    suite["timeouts"] = json!({"recovery": "100ms"});
    suite["must-recover"] = json!(true);
    run(&suite, 0);
}

#[test]
#[ignore = "slow tier"]
fn an_outage_of_a_starved_node_is_no_violation() {
    let mut suite = suite("register", &["later:write:inf", "starves"]);
    suite["timeouts"] = json!({"recovery": "3s"});
    suite["must-recover"] = json!(true);
    assert_has(&run(&suite, 2), "missed its deadline, but its nodes waited for a CPU during");
}

#[test]
#[ignore = "slow tier"]
fn without_local_reads_convergence_is_not_checked_but_a_loss_is_found() {
    let follower = "first:read|add:{{ 0 if number == 1 else 'inf' }}";
    for (memory, code) in [("remembers", 0), ("forgets", 1)] {
        let mut suite = with_two_nodes(suite("set", &[follower, "no-local-reads", memory]));
        suite["cluster"]["target"]["leader"] = json!({"command": ["test", "{{node}}", "=", "n1"]});
        let output = run(&suite, code);
        assert_has(&output, "set: convergence, because the client has no local reads");
        assert_has(&output, "Exercised: no leader change");
        assert_eq!(output.contains("Invalid lost-writes"), code == 1, "{output}");
    }
}

#[test]
#[ignore = "slow tier"]
fn without_local_reads_a_workload_that_names_convergence_is_unknown() {
    let mut suite = suite("register", &["no-local-reads"]);
    let checkers = json!({"checkers": ["lost-writes", "convergence"]});
    suite["workloads"][0]["workload"]["register"] = checkers;
    assert_has(&run(&suite, 2), "gap: no-local-reads");
    suite["workloads"][0]["workload"]["register"] = json!({"checkers": ["convergence"]});
    assert_has(&run(&suite, 2), "nothing was checked in register");
}

#[test]
#[ignore = "slow tier"]
fn a_write_has_the_time_of_quiesce_to_become_visible() {
    for (workload, reads) in [("register", "local-reads"), ("set", "no-local-reads")] {
        let mut suite = suite(workload, &["lags", reads]);
        suite["workloads"][0]["workload"][workload] = json!({"checkers": ["lost-writes"]});
        suite["faults"] = json!([]);
        suite["phases"]["quiesce"] = json!("4s");
        run(&suite, 0);
    }
}

#[test]
#[ignore = "slow tier"]
fn losses_are_found_and_those_before_the_last_fault_without_a_wait() {
    for (workload, habit) in [("register", "drops-writes"), ("set", "forgets")] {
        let mut suite = suite(workload, &[habit]);
        suite["workloads"][0]["workload"][workload] =
            json!({"keys": 1, "checkers": ["lost-writes"]});
        suite["phases"]["recovery"] = json!("2s");
        suite["phases"]["quiesce"] = json!("5s");
        let output = workspace(&suite).schism("run suite.yaml --seed 1", 1).both();
        assert_has(&output, "lost acknowledged write");
        assert!(habit != "forgets" || !output.contains("lack recent writes"), "{output}");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_corrupt_value_is_a_violation_even_if_only_a_probe_sees_it() {
    let output = run(&suite("register", &["corrupts"]), 1);
    assert_has(&output, "corrupt value of register:");
    assert_has(&output, "#junk");
}
