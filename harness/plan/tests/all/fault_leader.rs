//! Tests faults that target the leader: its placeholder in the plan, and the nodes that they reserve.

use std::time::Duration;

use plan::Plan;
use plan::suite::Suite;

fn suite(faults: &str) -> Result<Suite, String> {
    let text = format!(
        "suite: x\ncluster: {{ nodes: 5, target: etcd }}\nworkloads:\n  - workload: {{ register: \
             {{ keyspace: register }} }}\n    clients: 1\nphases: {{ warm-up: 1s, faults: 60s, \
             recovery: 1s, quiesce: 1s }}\nfaults:\n{faults}"
    );
    Suite::parse("x.yaml", &text).map_err(|error| error.to_string())
}

#[test]
fn whoever_leads_takes_the_place_of_the_node_that_stands_for_it() {
    let faults = "  - kill: { nodes: leader, at-once: minority, every: 3s, lasting: 1s }\n  \
                      - partition: { shapes: [halves], nodes: leader, every: 3s, lasting: 1s }\n  \
                      - wipe: { nodes: leader, every: 9s, lasting: 1s }\n  \
                      - corruption: { nodes: leader, every: 9s, lasting: 1s }\n";
    let plan = Plan::resolve(suite(faults).expect("a suite"), 1);
    assert!(plan.faults.len() > 10);
    for fault in &plan.faults {
        let placeholder = fault.leader.as_ref().expect("each is one of the leader");
        for leader in plan.suite.node_names() {
            let aimed = fault.with_leader(&leader);
            match &aimed.act {
                act if matches!(act.kind(), "wipe" | "corruption") => {
                    assert_eq!(act.nodes, [leader.as_str()]);
                }
                act if act.kind() == "kill" => {
                    assert!(act.nodes.contains(&leader) && act.nodes.len() == 2);
                }
                act => {
                    let sides = act.sides().expect("halves");
                    let minority = sides.iter().find(|side| side.len() == 2).expect("two of five");
                    assert!(minority.contains(&leader.as_str()), "{act}");
                }
            }
            assert_eq!(aimed.act.with_nodes_swapped(placeholder, &leader), fault.act);
        }
    }
}

#[test]
fn no_other_fault_holds_a_process_while_the_leader_may_be_any() {
    let faults = "  - kill: { nodes: leader, every: 2s, lasting: 1s }\n  \
                      - pause: { every: 2s, lasting: 1s }\n";
    let plan = Plan::resolve(suite(faults).expect("a suite"), 1);
    let (kills, pauses): (Vec<_>, Vec<_>) =
        plan.faults.iter().partition(|fault| fault.leader.is_some());
    assert!(!kills.is_empty() && !pauses.is_empty());
    for kill in kills {
        assert!(pauses.iter().all(|it| it.at >= kill.end() || it.end() <= kill.at));
        assert!(kill.lasting > Duration::ZERO);
    }
}

#[test]
fn a_leader_that_nobody_knows_is_refused() {
    let fault = "  - kill: { nodes: leader, every: 2s, lasting: 1s }\n";
    let error = plan::suite::smoke_suite_with("", &[fault.trim_start_matches("  - ").trim()]);
    assert!(error.expect_err("a mistake").contains("needs a target with a leader"));
    let error = suite("  - partition: { shapes: [swizzle], nodes: leader, at: 1s, lasting: 1s }\n");
    assert!(error.expect_err("a mistake").contains("swizzle"));
    let error = suite("  - kill: { nodes: 7, at: 1s, lasting: 1s }\n").expect_err("a mistake");
    assert!(error.contains("a list of nodes, or `leader`"), "{error}");
}
