//! Tests `must-elect-within` on the example server of `schism init`, whose primary is always n1.

use serde_json::{Value, json};

use crate::require;
use crate::workspace::{Workspace, assert_has};

/// Returns a suite in which the nodes that match the shell pattern `leaders` claim to lead.
fn suite(leaders: &str) -> Value {
    let check = format!("case $0 in {leaders}) ;; *) false; esac");
    json!({
        "suite": "elections",
        "must-elect-within": "3s",
        "cluster": { "nodes": 3, "target": {
            "start": ["python3", "server.py", "{{ip}}:7000", "{{members[0].ip}}:7000", "{{data}}"],
            "client": { "command": ["python3", "client.py"] },
            "leader": { "command": ["sh", "-c", check, "{{node}}"] },
        } },
        "workloads": [{ "workload": { "register": {} }, "clients": 3, "rate": 10 }],
        "phases": { "warm-up": "2s", "faults": "0s", "recovery": "0s", "quiesce": "30s" },
    })
}

fn run(suite: &Value, code: i32) -> String {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init", 0);
    here.write("suite.yaml", &suite.to_string());
    let output = here.schism("run suite.yaml --seed 1", code).out;
    if code == 1 {
        assert_has(&here.schism("check runs/elections/latest/history.jsonl", 1).out, "A majority");
    }
    output.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
#[ignore = "slow tier"]
fn a_fault_of_the_leader_lasts_until_the_majority_has_missed_its_deadline() {
    let mut suite = suite("n1");
    suite["phases"]["faults"] = json!("3s");
    suite["faults"] = json!([{ "kill": { "nodes": "leader", "at": "0s", "lasting": "3s" } }]);
    assert_has(&run(&suite, 1), "A majority (n2, n3) was running and connected, but none of them");
}

#[test]
#[ignore = "slow tier"]
fn no_election_is_due_while_the_leader_reaches_its_followers_in_one_direction() {
    let mut suite = suite("n1");
    suite["must-elect-within"] = json!("500ms");
    suite["phases"]["faults"] = json!("3s");
    suite["faults"] =
        json!([{ "hold": { "nodes": "n1", "direction": "inbound", "at": "0s", "lasting": "3s" } }]);
    run(&suite, 0);
}

#[test]
#[ignore = "slow tier"]
fn two_lasting_leaders_are_a_violation_only_with_a_deadline() {
    let mut suite = suite("n1|n3");
    assert_has(&run(&suite, 1), "but n1 and n3 each claimed to lead for");
    suite.as_object_mut().unwrap().remove("must-elect-within");
    suite["phases"]["warm-up"] = json!("15s");
    assert_has(&run(&suite, 0), "two leaders: n1 and n3 each claimed to lead for");
}

#[test]
#[ignore = "slow tier"]
fn a_leader_check_that_never_passes_does_not_accuse_the_server() {
    assert_has(&run(&suite("none"), 2), "no node ever passed");
}
