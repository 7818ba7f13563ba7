//! Tests a real cluster whose configuration or members are changed: the checkers must expect the
//! cluster as it is after the change.

use std::io::BufReader;
use std::process::Command;

use checker::{Function, History};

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
  - disk: { nodes: [n1], trouble: { slow-syncs: 1500ms }, at: 500ms, lasting: 11s }
  - leave: { nodes: [n3], at: 1s, lasting: 4s }
";

/// Runs the `suite` of this `name`, asserts that it is valid, and returns its history.
fn valid_run(name: &str, suite: &str) -> History {
    let scratch = tempfile::tempdir().expect("a scratch directory");
    std::fs::write(scratch.path().join("suite.yaml"), suite).expect("a suite");
    let output = Command::new(env!("CARGO_BIN_EXE_schism"))
        .args(["run", "suite.yaml", "--seed", "1"])
        .current_dir(scratch.path())
        .env("SCHISM_RUN", "reconfigure-test")
        .output()
        .expect("the binary can be started");
    let said =
        [output.stderr, output.stdout].map(|said| String::from_utf8_lossy(&said).into_owned());
    assert_eq!(output.status.code(), Some(0), "{}", said.concat());

    let run = scratch.path().join(format!("runs/{name}/latest"));
    let history = std::fs::File::open(run.join("history.jsonl")).expect("a history");
    History::parse(BufReader::new(history)).expect("well-formed")
}

#[test]
fn a_change_whose_request_timed_out_is_followed_to_its_end() {
    let faults = valid_run("late-leave", LATE_LEAVE).faults();
    assert!(faults.iter().any(|fault| fault.kind == "leave" && fault.bit), "{faults:?}");
}

#[test]
fn a_run_is_judged_by_the_configuration_that_its_nodes_were_given() {
    // If three copies of each key were expected, the checkers of lost writes and convergence would
    // return unknown.
    let history = valid_run("shrunk", SHRUNK);
    let faults = history.faults();
    assert!(faults.len() == 1 && faults[0].bit, "{faults:?}");
    let replica_reads =
        history.operations().iter().filter(|operation| operation.f == Function::ReadReplica);
    let held = replica_reads.filter(|read| read.is_ok() && read.node.as_deref() == Some("n4"));
    assert_eq!(held.count(), 0, "n4 must hold no keys");
}
