//! Tests membership changes and upgrades of YAML targets.

use serde_json::{Value, json};

use super::{assert_has, assert_refused, history, prepare, require, run, shell, suite, yaml};

/// Returns a suite whose members are the files in a directory.
fn with_membership(fault: &str) -> Value {
    let mut suite = suite(4, "", fault);
    suite["cluster"]["spares"] = json!(1);
    suite["phases"]["faults"] = json!("3s");
    let target = &mut suite["cluster"]["target"];
    target["setup"] =
        shell("mkdir members; touch {% for m in members %} members/{{m.ip}}{% endfor %}");
    target["membership"] = yaml(
        "{ list: [ls, members], add: [touch, 'members/{{subject.ip}}'], remove: [rm, 'members/{{subject.ip}}'] }",
    );
    suite
}

#[test]
#[ignore = "slow tier"]
fn a_member_is_replaced_by_the_commands_of_the_target() {
    let run = run(&with_membership("replace: { nodes: [n2], at: 0s, lasting: 3s }"), 0);
    assert_has(&history(&run), r#""members after":"n1 n3 n4""#);
}

#[test]
#[ignore = "slow tier"]
fn a_wrong_list_of_members_does_not_pass_for_a_change() {
    let mut suite = with_membership("leave: { nodes: [n2], at: 0s, lasting: 3s }");
    suite["cluster"]["target"]["membership"]["list"] = json!(["echo", "n1", "n3"]);
    assert_has(&history(&run(&suite, 2)), "which are not the members");
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_when_a_member_is_replaced_and_a_clock_is_skewed() {
    require::target(&["etcd", "curl"]);
    let faults = "replace: { nodes: [n2], at: 0s, lasting: 5s }, \
        clock: { nodes: [n1], skews: [{ offset: { by: 1h } }], at: 0s, lasting: 5s }";
    let mut suite = suite(4, "", faults);
    suite["cluster"] = yaml("{ nodes: 4, spares: 1, target: etcd }");
    suite["workloads"] =
        yaml("[{ workload: { register: {} }, clients: 3, rate: 30, timeout: 5s }]");
    suite["phases"] = yaml("{ warm-up: 1s, faults: 5s, recovery: 1s, quiesce: 60s }");
    assert_has(&history(&run(&suite, 0)), r#""members after":"n1 n3 n4""#);
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_when_a_data_centre_is_lost_and_rebuilt() {
    require::target(&["etcd", "curl"]);
    let mut suite = suite(3, "", "lose-datacentre: { datacentres: [west], at: 0s, lasting: 5s }");
    suite["cluster"] =
        yaml("{ nodes: 3, target: etcd, datacentres: { east: [n1], west: [n2], north: [n3] } }");
    suite["workloads"] =
        yaml("[{ workload: { register: {} }, clients: 3, rate: 30, timeout: 5s }]");
    suite["phases"] = yaml("{ warm-up: 1s, faults: 5s, recovery: 1s, quiesce: 60s }");
    assert_has(&history(&run(&suite, 0)), "ms until it was rebuilt");
}

#[test]
#[ignore = "slow tier"]
fn a_restart_switches_to_another_program_and_back() {
    require::target(&["python3"]);
    let faults =
        "restart: { program: ./new, at: 0s, lasting: 1s }, restart: { at: 4s, lasting: 1s }";
    let mut suite = suite(1, "sh {{home|quote}}/start.sh", faults);
    suite["phases"]["faults"] = json!("5s");
    suite["cluster"]["target"]["program"] = json!("./old");
    assert_refused(&suite, "starts it as `{{program}}`");
    suite["cluster"]["target"]["files"] = json!({ "start.sh": "{{program}}" });
    let workspace = prepare(&suite);
    workspace.script("old", "echo old >> versions");
    assert_has(&workspace.schism("run suite.yaml", 255).err, "there is no program ./new");
    workspace.script("new", "echo new >> versions");
    workspace.write("versions", "");
    workspace.schism("run suite.yaml", 0);
    assert_eq!(workspace.read("versions"), "old\nnew\nold\n");
}

#[test]
#[ignore = "slow tier"]
fn a_segmentation_fault_of_a_leaving_node_is_a_crash() {
    let mut suite = with_membership("leave: { nodes: [n2], at: 0s, lasting: 3s }");
    suite["phases"]["quiesce"] = json!("200ms");
    let target = &mut suite["cluster"]["target"];
    let bug = "ulimit -c 0; (until [ -e {{node}} ]; do sleep 0.1; done; kill -SEGV $$) &";
    target["start"] = shell(&format!("{bug} {}", super::SERVE));
    target["membership"]["leave"] = json!(["touch", "{{subject.node}}"]);
    assert_has(&history(&run(&suite, 1)), "SIGSEGV");
}
