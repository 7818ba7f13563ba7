//! Tests that faults reach the nodes that their selectors mean when they are injected.

use checker::{FaultWindow, History};
use serde_json::json;

use super::{Workspace, assert_has, assert_refused, history, require, run, shell, suite, yaml};

fn faults(history: &str) -> Vec<FaultWindow> {
    History::parse(history.as_bytes()).unwrap().faults()
}

#[test]
#[ignore = "slow tier"]
fn each_role_has_its_own_leader_and_its_own_members() {
    let entries = "pause: { nodes: leader:a, at: 0s, lasting: 2s }, pause: { nodes: followers:b, at: 2s, lasting: 2s }, \
                   replace: { nodes: leader:b, at: 4s, lasting: 4s }";
    let mut suite = suite(6, "", entries);
    (suite["cluster"]["spares"], suite["phases"]["faults"]) = (json!(1), json!("8s"));
    suite["faults"][1]["pause"]["at-once"] = json!("all");
    let target = &mut suite["cluster"]["target"];
    target["private-tmp"] = json!(false);
    target["leader"] = json!({ "command": shell("test {{node}} = n2 -o {{node}} = n4") });
    target["setup"] = shell("mkdir b; touch b/n3 b/n4 b/n5");
    target["roles"] = yaml("[{ name: a, nodes: [n1, n2] }, { name: b, nodes: [n3, n4, n5, n6] }]");
    target["roles"][1]["membership"] = yaml(
        "{ list: [ls, b], add: [touch, 'b/{{subject.node}}'], remove: [rm, 'b/{{subject.node}}'] }",
    );
    let history = history(&run(&suite, 0));
    let nodes: Vec<_> = faults(&history).iter().map(|it| it.nodes.join(" ")).collect();
    assert_eq!(nodes, ["n2", "n3 n5", "n4 n6"]);
    assert_has(&history, r#""members after":"n3 n5 n6""#);

    suite["faults"][2]["replace"]["nodes"] = json!("leader:a");
    assert_refused(&suite, "role has no `membership`");
}

#[test]
#[ignore = "slow tier"]
fn the_leader_of_etcd_is_skewed_restarted_and_removed() {
    check_etcd("etcd-leader");
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_under_resets_and_a_partition_of_its_peer_port() {
    check_etcd("etcd-connections");
}

fn check_etcd(suite: &str) {
    require::target(&["etcd", "curl"]);
    assert_has(
        &Workspace::new().schism(&format!("run {suite} --seed 1"), 0).out,
        "3 faults, 3 with evidence",
    );
}

#[test]
#[ignore = "slow tier"]
fn a_network_fault_without_matching_traffic_is_unknown() {
    for (entry, reason) in [
        ("reset: { at: 0s, lasting: 1s }", "no matching TCP connection"),
        ("port-partition: { port: 7000, at: 0s, lasting: 1s }", "nothing on port 7000"),
    ] {
        assert_has(&history(&run(&suite(2, "", entry), 2)), reason);
    }
}

#[test]
fn a_workload_needs_the_operations_that_the_client_declares() {
    let mut suite = suite(1, "", "");
    suite["workloads"][0]["workload"] = yaml("append: {}");
    for (target, message) in [
        ("rabbitmq", "`append` needs `txn`"),
        (
            "{ like: zookeeper, client: { command: [python3, '{{clients}}/zookeeper_client.py', --reads=sync] } }",
            "`append` needs `txn`",
        ),
        ("{ like: rabbitmq, operations: { queues: [enqueue] } }", "is not a datatype"),
    ] {
        suite["cluster"]["target"] = yaml(target);
        assert_refused(&suite, message);
    }
}

#[test]
#[ignore = "slow tier"]
fn log_patterns_and_actions_apply_to_the_bundled_store() {
    let mut suite = suite(1, "", "command: { action: complain, at: 0s, lasting: 500ms }");
    suite["cluster"]["target"] = json!({ "like": "schism", "fail-on-log": ["out of luck"] });
    for (line, code) in [("all is well", 0), ("out of luck", 1)] {
        suite["cluster"]["target"]["actions"]["complain"] =
            shell(&format!("echo {line} >> {{{{home|quote}}}}/node.log"));
        run(&suite, code);
    }
}

#[test]
#[ignore = "slow tier"]
fn followers_are_the_members_at_the_injection() {
    let entries = "join: { at: 0s, lasting: 5s }, \
                   slow-start: { nodes: followers, at-once: all, at: 5s, lasting: 2s }";
    let mut suite = suite(3, "", entries);
    (suite["cluster"]["spares"], suite["phases"]["faults"]) = (json!(1), json!("7s"));
    let target = &mut suite["cluster"]["target"];
    target["leader"] = json!({ "command": shell("test {{node}} = n2") });
    target["setup"] = shell("mkdir m; touch m/n1 m/n2");
    target["membership"] = yaml("{ list: [ls, m], add: [touch, m/n3], remove: ['false'] }");
    let mut nodes: Vec<_> =
        faults(&history(&run(&suite, 0)))[1..].iter().map(|it| it.nodes.join(" ")).collect();
    nodes.sort();
    assert_eq!(nodes, ["n1", "n3"]);
}

#[test]
#[ignore = "slow tier"]
fn the_leader_of_another_role_is_neither_a_follower_nor_a_new_leader() {
    let steps = "start: { pause: { nodes: followers, at-once: all } }, await: new-leader";
    let mut suite = suite(4, "", &format!("scenario: {{ steps: [{steps}], at: 0s, lasting: 4s }}"));
    suite["phases"]["faults"] = json!("4s");
    let target = &mut suite["cluster"]["target"];
    target["leader"] = json!({ "command": shell("test {{node}} = n1 -o {{node}} = n3") });
    target["roles"] = yaml("[{ name: a, nodes: [n1, n2] }, { name: b, nodes: [n3, n4] }]");
    let paused = faults(&history(&run(&suite, 2)))[1].nodes.join(" ");
    assert!(paused == "n2" || paused == "n4", "{paused}");
}
