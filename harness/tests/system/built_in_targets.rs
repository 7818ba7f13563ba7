//! Control runs of the built-in targets: a correct server must be valid.

use serde_json::{Value, json};

use crate::require;
use crate::workspace::{Workspace, assert_has};

/// Returns a suite without faults in which every link has a delay, so that replicas lag behind.
fn suite(target: &Value, nodes: usize, workloads: &[&str], clients: usize) -> Value {
    let sites = (1..=nodes).map(|it| (format!("site{it}"), json!([format!("n{it}")])));
    let load = |name: &&str| json!({ "workload": { *name: {} }, "clients": clients, "rate": 200, "timeout": "5s" });
    json!({
        "suite": "control",
        "cluster": {
            "nodes": nodes,
            "target": target,
            "datacentres": sites.collect::<Value>(),
            "wan": { "delay": "5ms" },
        },
        "timeouts": { "startup": "2m", "setup": "2m", "connect": "5s", "final-reads": "2m" },
        "workloads": workloads.iter().map(load).collect::<Value>(),
        "phases": { "warm-up": "4s", "faults": "0s", "recovery": "0s", "quiesce": "60s" },
    })
}

/// Returns the directory of the run.
fn assert_valid(suite: &Value) -> Workspace {
    let workspace = Workspace::new();
    workspace.write("suite.yaml", &suite.to_string());
    workspace.schism("run suite.yaml --seed 1", 0);
    workspace
}

/// Returns the printed definition of a target, with the number after `setting` ten times larger.
/// With their short timeouts, Redis servers fail over on a busy machine, and really lose writes.
fn with_longer(target: &str, setting: &str) -> Value {
    let definition = Workspace::new().schism(&format!("targets {target}"), 0).out;
    let line = definition.lines().find(|line| line.contains(setting)).unwrap();
    serde_yaml::from_str(&definition.replace(line, &format!("{line}0"))).unwrap()
}

#[test]
fn a_printed_definition_is_a_target() {
    let workspace = Workspace::new();
    for name in ["etcd", "nats", "postgres", "redis", "redis-cluster"] {
        let target = serde_yaml::from_str(&workspace.schism(&format!("targets {name}"), 0).out);
        workspace.write("suite.yaml", &suite(&target.unwrap(), 6, &["set"], 1).to_string());
        workspace.schism("run suite.yaml --plan-only", 0);
    }
    assert_has(&workspace.schism("targets postgress", 254).err, "redis-cluster");
}

#[test]
fn templates_number_and_list_ten_nodes_in_order() {
    require::namespaces();
    let files = json!({ "seat": "{{number}}:{% for m in members %} {{m.node}}{% endfor %}" });
    let target = json!({ "start": ["false"], "client": "redis", "files": files });
    let workspace = Workspace::new();
    workspace.write("suite.yaml", &suite(&target, 10, &["set"], 1).to_string());
    workspace.schism("run suite.yaml", 255);
    for number in [2, 10] {
        let seat = workspace.read(&format!("runs/control/latest/nodes/n{number}/seat"));
        assert_eq!(seat, format!("{number}: n1 n2 n3 n4 n5 n6 n7 n8 n9 n10"));
    }
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_without_faults() {
    require::target(&["etcd"]);
    assert_valid(&suite(&json!("etcd"), 3, &["register", "set", "append"], 30));
}

#[test]
#[ignore = "slow tier"]
fn etcd_is_valid_when_it_reaches_its_quota() {
    require::target(&["etcd"]);
    let target = json!({ "like": "etcd", "environment": { "ETCD_QUOTA_BACKEND_BYTES": "40960" } });
    let mut suite = suite(&target, 3, &["set"], 30);
    // With long keys a few writes reach the quota.
    suite["workloads"][0]["workload"]["set"] = json!({ "keyspace": "k".repeat(1000) });
    suite["waive"] = json!([{ "gap": "low-load", "reason": "a full etcd refuses writes" }]);
    suite["expect-recovery"] = json!(false);
    let run = assert_valid(&suite);
    assert_has(&run.read("runs/control/latest/history.jsonl"), "database space exceeded");
}

#[test]
#[ignore = "slow tier"]
fn postgres_is_valid_without_faults() {
    require::target(&["postgres"]);
    assert_valid(&suite(&json!("postgres"), 3, &["register", "set", "append"], 20));
}

#[test]
#[ignore = "slow tier"]
fn a_slow_postgres_primary_is_not_replaced() {
    require::target(&["postgres"]);
    // The `leader` check is part of each answer to the failover, and on n1 it times out.
    let check = json!({ "command": ["sh", "-c", "test {{node}} != n1 || sleep 6; false"] });
    let mut suite = suite(&json!({ "like": "postgres", "leader": check }), 3, &["set"], 3);
    suite["phases"]["warm-up"] = json!("7s");
    suite["timeouts"]["command"] = json!("1s");
    assert!(!assert_valid(&suite).read("runs/control/latest/history.jsonl").contains("failover"));
}

#[test]
#[ignore = "slow tier"]
fn redis_is_valid_without_faults() {
    require::target(&["redis-server"]);
    let target = with_longer("redis", "down-after-milliseconds");
    assert_valid(&suite(&target, 3, &["register", "set", "append"], 30));
}

#[test]
#[ignore = "slow tier"]
fn redis_cluster_is_valid_without_faults() {
    require::target(&["redis-server"]);
    let target = with_longer("redis-cluster", "cluster-node-timeout");
    assert_valid(&suite(&target, 6, &["register", "set"], 30));
}

#[test]
#[ignore = "slow tier"]
fn redis_cluster_is_set_up_by_the_valkey_cli_beside_its_program() {
    require::target(&["redis-server"]);
    let bin = Workspace::new();
    bin.script("valkey-server", "exec redis-server \"$@\"");
    bin.script("valkey-cli", "echo valkey-cli was called >&2; false");
    let target = json!({ "like": "redis-cluster", "program": bin.path("valkey-server") });
    bin.write("suite.yaml", &suite(&target, 2, &["set"], 1).to_string());
    assert_has(&bin.schism("run suite.yaml", 255).err, "valkey-cli was called");
}

#[test]
#[ignore = "slow tier"]
fn nats_is_valid_without_faults_and_with_more_servers_than_replicas() {
    require::target(&["nats-server"]);
    assert_valid(&suite(&json!("nats"), 6, &["set"], 600));
}
