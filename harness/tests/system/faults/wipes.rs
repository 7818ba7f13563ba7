//! Tests on a real cluster what may follow the loss of a disk, whatever the plan says: no second
//! loss before the node has caught up, and no swap before it has claimed its new disk.

use checker::FaultWindow;

use crate::workspace::Workspace;

/// Two nodes that are to lose their disks repeatedly, at the same time.
const TWO_AT_ONCE: &str = "
suite: two-at-once
cluster:
  nodes: 3
  sync: always
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
    set: { policy: siblings, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 4
    rate: 150
  - workload: { set: { keyspace: set, checkers: [lost-writes, convergence] } }
    clients: 2
    rate: 50
phases: { warm-up: 500ms, faults: 8s, recovery: 500ms, quiesce: 60s }
faults:
  - wipe: { nodes: [n1], every: 100ms, lasting: 500ms }
  - wipe: { nodes: [n2], every: 100ms, lasting: 500ms }
";

/// A swap that is due just when a wiped node is started again.
const SWAP_AFTER_WIPE: &str = "
suite: swap-after-wipe
cluster:
  nodes: 3
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 4
    rate: 150
phases: { warm-up: 500ms, faults: 6s, recovery: 500ms, quiesce: 60s }
faults:
  - wipe: { nodes: [n3], at: 1s, lasting: 3s }
  - swap-disks: { nodes: [n1, n3], at: 4s, lasting: 500ms }
";

/// Runs the suite, which must be valid, and returns its faults and the output.
fn faults(suite: &str, seed: &str) -> (Vec<FaultWindow>, String) {
    let workspace = Workspace::empty();
    let output = workspace.run_suite(suite, &format!("--seed {seed}"), 0);
    let name = suite.lines().find_map(|line| line.strip_prefix("suite: ")).expect("a name");
    (workspace.history(name).faults(), output)
}

#[test]
#[ignore = "slow tier"]
fn no_second_disk_is_lost_before_the_first_is_made_good() {
    let (wipes, output) = faults(TWO_AT_ONCE, "3");
    let mut struck: Vec<&FaultWindow> = wipes.iter().filter(|wipe| wipe.begin.is_some()).collect();
    struck.sort_by_key(|wipe| wipe.begin);
    assert!(struck.len() >= 3, "only {} disks were lost:\n{output}", struck.len());
    for pair in struck.windows(2) {
        assert!(pair[0].end.is_some_and(|end| Some(end) <= pair[1].begin), "{pair:?}\n{output}");
        assert!(pair[0].took_effect, "{pair:?}");
    }
    let planned_together =
        wipes.windows(2).any(|pair| pair[1].asked < pair[0].end && pair[0].nodes != pair[1].nodes);
    assert!(planned_together, "the plan must have overlapping wipes of different nodes: {wipes:?}");
    let held_back = wipes.iter().any(|wipe| wipe.cancellation().is_some());
    assert!(held_back, "a wipe must have been called off:\n{output}");
}

#[test]
fn an_empty_disk_is_swapped_only_after_its_node_has_claimed_it() {
    let (faults, output) = faults(SWAP_AFTER_WIPE, "1");
    let swap = faults.iter().find(|fault| fault.kind == "swap-disks").expect("it is planned");
    let starts = swap.evidence["with the other's disk"].to_string();
    assert_eq!(starts.matches("refused to start").count(), 2, "{starts}\n{output}");
}
