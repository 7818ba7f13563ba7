//! Tests the project of `schism init --guarantee eventual`, and variations of its server.

use itertools::Itertools as _;
use serde_json::{Value, json};

use crate::require;
use crate::workspace::{Workspace, assert_has};

const LOCAL_READ: &str =
    r#"return data.get(key, MISSING)[1] if ME in replicas(key) else "NOTREPLICA""#;
/// Returns the newest copy that the node can reach.
const READ_OF_ANY_REPLICA: &str = r#"replies = await asyncio.gather(*(call(it, ["read", key]) for it in replicas(key)))
        return max((tuple(it) for reply in replies for it in reply), default=(0, "NOTREPLICA"))[1]"#;
const ANTI_ENTROPY: &str = "    while True:\n";
const REPAIR_ON_DEMAND: &str = r#"    while not os.path.exists(f"{DIRECTORY}/../repair"):
        await asyncio.sleep(0.1)
    while True:
"#;

fn project() -> Workspace {
    require::target(&["python3"]);
    let here = Workspace::new();
    here.schism("init --guarantee eventual", 0);
    here
}

#[track_caller]
fn patch(here: &Workspace, file: &str, from: &str, to: &str) {
    assert_has(&here.read(file), from);
    here.write(file, &here.read(file).replace(from, to));
}

/// Runs the example through one partition, with further keys of its `target`. Returns the output in one line.
#[track_caller]
fn run(here: &Workspace, target: &Value, code: i32) -> String {
    let generated: Value = serde_yaml::from_str(&here.read("suite.yaml")).unwrap();
    let mut cluster = generated["cluster"].clone();
    cluster["target"].as_object_mut().unwrap().extend(target.as_object().unwrap().clone());
    let register = json!({
        "keys": 4, "ops-per-key": 6, "read-ratio": 0.1, "delete-ratio": 0.3,
        "checkers": ["lost-writes", "convergence"],
    });
    let suite = json!({
        "suite": "short",
        "cluster": cluster,
        "workloads": [{ "workload": { "register": register }, "clients": 10, "placement": "per-node", "rate": 20, "timeout": "10s" }],
        "phases": { "warm-up": "1s", "faults": "3s", "recovery": "1s", "quiesce": "6s" },
        "faults": [{ "partition": { "groups": [["n1", "n2", "n3", "n4"], ["n5"]], "at": "0s", "lasting": "3s" } }],
    });
    here.write("short.yaml", &suite.to_string());
    let output = here.schism("run short.yaml --seed 1", code).out;
    here.schism("check runs/short/latest", code);
    output.split_whitespace().join(" ")
}

#[test]
fn init_asks_how_conflicts_are_resolved_only_for_an_eventual_guarantee() {
    let here = Workspace::new();
    assert_has(&here.schism("init --conflicts session", 254).err, "--guarantee eventual");
    here.schism("init --guarantee eventual --conflicts session", 0);
    assert_has(&here.schism("run suite.yaml --plan-only", 0).out, "conflicts: session");
    patch(&here, "suite.yaml", "replicas: 3", "isolated-reads: read");
    assert_has(&here.schism("run suite.yaml --plan-only", 254).err, "needs `replicas`");
}

#[test]
#[ignore = "slow tier"]
fn a_sharded_store_is_valid_only_if_other_nodes_refuse_local_reads() {
    let here = project();
    assert!(!run(&here, &json!({}), 0).contains("deletes"));
    patch(&here, "client.py", "def delete(", "def unused(");
    patch(&here, "client.py", "raise NotReplica()", "reply = 'null'");
    let output = run(&here, &json!({}), 2);
    assert_has(&output, "5 nodes answered the local reads");
    assert_has(&output, "operation-unused");
}

#[test]
#[ignore = "slow tier"]
fn isolated_reads_show_the_replica_that_only_a_repair_fills() {
    let here = project();
    patch(&here, "server.py", LOCAL_READ, READ_OF_ANY_REPLICA);
    patch(&here, "server.py", ANTI_ENTROPY, REPAIR_ON_DEMAND);
    let target = |repair: &[&str]| json!({ "isolated-reads": "read-replica", "repair": repair });
    assert_has(&run(&here, &target(&[]), 1), "divergent replicas");
    run(&here, &target(&["touch", "{{home}}/repair"]), 0);
}

#[test]
#[ignore = "slow tier"]
fn replicas_are_not_accused_if_the_repair_fails() {
    let here = project();
    patch(&here, "server.py", ANTI_ENTROPY, REPAIR_ON_DEMAND);
    let suite = here.read("suite.yaml");
    let (head, _) = suite.split_once("\nphases:").unwrap();
    let rest = "
phases: { warm-up: 2s, faults: 0s, recovery: 0s, quiesce: 5s }
timeouts: { recovery: 5s }";
    let repair = "repair: [sh, -c, 'echo out of order; false'] #";
    let output = here.run_suite(&(head.replace("# repair:", repair) + rest), "--seed 1", 2);
    assert_has(&output, "out of order");
    assert_has(&output, "repair-failed");
}
