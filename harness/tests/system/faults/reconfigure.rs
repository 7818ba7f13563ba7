//! Tests a real cluster whose configuration or members are changed: the checkers must expect the
//! cluster as it is after the change.

use checker::History;

use crate::workspace::Workspace;

/// The change removes one replica of each key, and one node never holds keys. With R = W = 2, every
/// read of the new replicas overlaps with every write that the old ones acknowledged.
const SHRUNK: &str = "
suite: shrunk
cluster:
  nodes: 4
  weights: { n4: 0 }
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register, keys: 20 } }
    clients: 6
    rate: 200
phases: { warm-up: 500ms, faults: 2s, recovery: 500ms, quiesce: 60s }
faults:
  - reconfigure: { keyspaces: { register: { n: 2 } }, at: 500ms, lasting: 200ms }
";

/// The request to let n3 leave goes to n1 first, whose disk is too slow to have it decided in time.
const LATE_LEAVE: &str = "
suite: late-leave
cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 2, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 30
phases: { warm-up: 1s, faults: 12s, recovery: 3s, quiesce: 60s }
faults:
  - disk: { nodes: [n1], error: { slow-syncs: 1500ms }, at: 500ms, lasting: 11s }
  - leave: { nodes: [n3], at: 1s, lasting: 4s }
";

/// The disk of n3 fills up just after it has begun to leave. It cannot store the next map, and ends with an error.
const FULL_DISK: &str = "
suite: full-disk
cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 1, r: 1, w: 1 }
workloads:
  - workload: { register: { keyspace: register, ops-per-key: 6 } }
    clients: 3
    rate: 100
must-recover: true
phases: { warm-up: 2s, faults: 9s, recovery: 1s, quiesce: 30s }
faults:
  - leave: { nodes: [n3], at: 100ms, lasting: 8s }
  - disk: { nodes: [n3], error: full, at: 250ms, lasting: 3s }
";

/// To rebuild the west takes four changes over a slow link, which outlast the clients.
const LATE_REBUILD: &str = "
suite: late-rebuild
cluster:
  nodes: 7
  datacentres: { east: [n1, n2, n3, n4], west: [n5, n6, n7] }
  wan: { delay: 20ms }
  timeout: 2s
  keyspaces:
    register: { policy: register, n: 1, r: ALL, w: ALL }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 10
    timeout: 4s
must-recover: true
phases: { warm-up: 2s, faults: 2s, recovery: 0s, quiesce: 300s }
faults:
  - lose-datacentre: { at: 0s, lasting: 2s }
";

/// With n4, keys would have four replicas, of which two are no majority.
const REFUSED_JOIN: &str = "
suite: refused-join
cluster:
  nodes: 4
  spares: 1
  datacentres: { east: [n1, n2, n3], west: [n4] }
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 3
    rate: 10
must-recover: true
phases: { warm-up: 1s, faults: 3s, recovery: 0s, quiesce: 8s }
faults:
  - join: { at: 0s, lasting: 3s }
";

/// Runs the `suite` of this `name`, asserts that it is valid, and returns its history.
fn valid_run(name: &str, suite: &str) -> History {
    run(name, suite, 0).0
}

/// Runs the `suite` of this `name`, asserts its exit code, and returns its history and output.
fn run(name: &str, suite: &str, code: i32) -> (History, String) {
    let workspace = Workspace::empty();
    let output = workspace.run_suite(suite, "--seed 1", code);
    (workspace.history(name), output)
}

#[test]
#[ignore = "slow tier"]
fn a_leaving_node_whose_disk_failed_is_restarted_and_hands_over_its_keys() {
    let faults = valid_run("full-disk", FULL_DISK).faults();
    assert!(faults[0].evidence.contains_key("ms until it was complete"), "{faults:?}");
}

#[test]
#[ignore = "slow tier"]
fn the_smaller_of_two_data_centres_is_rebuilt_after_the_clients_have_stopped() {
    let faults = valid_run("late-rebuild", LATE_REBUILD).faults();
    assert!(faults[0].evidence.contains_key("ms until it was rebuilt"), "{faults:?}");
}

#[test]
#[ignore = "slow tier"]
fn a_join_that_is_rightly_refused_leaves_the_run_unknown_with_the_reason() {
    let (_, output) = run("refused-join", REFUSED_JOIN, 2);
    let output = output.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(output.contains("(join n4) was not completed: failed to join"), "{output}");
    assert!(output.contains("keyspace `register` has 4 replicas"), "{output}");
}

#[test]
#[ignore = "slow tier"]
fn a_change_whose_request_timed_out_is_followed_to_its_end() {
    let faults = valid_run("late-leave", LATE_LEAVE).faults();
    assert!(faults.iter().any(|fault| fault.kind == "leave" && fault.took_effect), "{faults:?}");
}

#[test]
fn a_run_is_judged_by_the_configuration_that_its_nodes_were_given() {
    // If three copies of each key were expected, the checkers of lost writes and convergence would
    // return unknown.
    let history = valid_run("shrunk", SHRUNK);
    let faults = history.faults();
    assert!(faults.len() == 1 && faults[0].took_effect, "{faults:?}");
    let replica_reads = history.operations().iter().filter(|operation| operation.is_local_read());
    let held = replica_reads.filter(|read| read.is_ok() && read.node.as_deref() == Some("n4"));
    assert_eq!(held.count(), 0, "n4 must hold no keys");
}
