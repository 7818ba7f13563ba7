//! Tests roles: start order, selection by role, and the private `/tmp`.

use plan::Plan;
use plan::suite::Suite;
use serde_json::{Value, json};

use super::{SERVE, assert_has, assert_refused, run, shell, suite, yaml};

const ROLES: &str = "[{ name: config, nodes: [n2, n3], clients: false, port: 9093 }, { name: router, nodes: [n1] }]";

fn with_roles(roles: &str, faults: &str) -> Value {
    let mut suite = suite(3, "mkdir /tmp/schism-role-test", faults);
    suite["cluster"]["target"]["roles"] = yaml(roles);
    suite["workloads"] =
        yaml("[{ workload: { register: {} }, clients: 2, rate: 50, timeout: 20s }]");
    suite
}

#[test]
#[ignore = "slow tier"]
fn roles_start_in_order_with_their_own_tmp_and_only_some_are_read() {
    let mut suite = with_roles(ROLES, "");
    let roles = &mut suite["cluster"]["target"]["roles"];
    roles[0]["setup"] = shell("echo {{role}} {{node}} >> order");
    // The working directory is usually below /tmp.
    roles[1]["start"] = shell(&format!("echo {{{{roles.config[1].port}}}} >> $PWD/order; {SERVE}"));
    let run = run(&suite, 0);
    assert_eq!(run.read("order"), "config n2\n9093\n");
    assert_eq!(run.list("runs/test/latest/nodes/n3/tmp"), ["schism-role-test"]);

    suite["cluster"]["target"]["roles"][0]["clients"] = json!(true);
    suite["workloads"][0]["placement"] = json!({ "role": "router" });
    suite["phases"]["quiesce"] = json!("200ms");
    suite["must-recover"] = json!(true);
    assert_has(&super::history(&super::run(&suite, 1)), "differ");
}

#[test]
fn faults_and_clients_select_nodes_by_role() {
    for fault in [
        "kill: { at-once: all",
        "partition: { shapes: [halves]",
        "command: { run: [x], at-once: all",
    ] {
        let suite = with_roles(
            ROLES,
            &format!("{fault}, nodes: [role:config], every: 50ms, lasting: 50ms }}"),
        );
        let plan = Plan::resolve(Suite::parse("suite.yaml", &suite.to_string()).unwrap(), 1);
        assert!(
            plan.faults.len() > 5
                && plan.faults.iter().all(|it| it.act.nodes.clone() == ["n2", "n3"]),
            "{plan:?}"
        );
        assert!(plan.clients.iter().all(|it| it.nodes == ["n1"]), "{plan:?}");
        assert_eq!(Plan::parse("plan.yaml", &serde_yaml::to_string(&plan).unwrap()).unwrap(), plan);
    }
}

#[test]
fn mistakes_in_roles_are_refused() {
    for (from, to, message) in [
        ("n2, n3", "n2", "n3 has no role"),
        ("[n1]", "[n1, n2]", "n2 already has a role"),
        ("[n1]", "[n1, n4]", "there is no node `n4`"),
        ("router", "config", "two roles are named"),
        ("[n1]", "[n1], clients: false", "no role serves clients"),
        ("[n1]", "[n1], setup: ['{{prot}}']", "roles[1].setup: there is no value `prot`"),
    ] {
        assert_refused(&with_roles(&ROLES.replace(from, to), ""), message);
    }
    let mut suite = with_roles(ROLES, "kill: { nodes: [role:shard], at: 0s, lasting: 1s }");
    assert_refused(&suite, "there is no role `shard`");
    suite["workloads"][0]["placement"] = json!({ "role": "config" });
    assert_refused(&suite, "n2 has a role with `clients: false`");
}

#[test]
#[ignore = "slow tier"]
fn a_private_tmp_protects_the_files_of_the_machine() {
    let outside = tempfile::tempdir_in("/tmp").unwrap();
    let file = outside.path().join("pid");
    std::fs::write(&file, "mine").unwrap();
    let script = format!(
        "cat {0} > $PWD/seen; echo 2 > {0} || true; find /dev/shm -mindepth 2 -maxdepth 2 >> seen || true",
        file.display()
    );
    let mut suite = suite(1, &script, "");
    suite["cluster"]["target"]["private-tmp"] = json!(true);
    assert_eq!(run(&suite, 0).read("seen"), "mine");
    assert_eq!(std::fs::read_to_string(file).unwrap(), "mine");
}
