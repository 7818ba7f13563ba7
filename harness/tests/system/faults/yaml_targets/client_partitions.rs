//! Tests the fault `client-partition`.

use super::{Workspace, assert_has, history, require};

#[test]
fn packets_of_clients_are_dropped_in_the_chosen_direction() {
    require::namespaces();
    let run = Workspace::new();
    let suite = "
suite: test
cluster: { nodes: 3, keyspaces: { register: { policy: register, n: 3, r: 2, w: 2 } } }
workloads: [{ workload: { register: {} }, clients: 3, rate: 60, timeout: 1s }]
phases: { warm-up: 2s, faults: 2s, recovery: 2s, quiesce: 60s }
faults:
  - client-partition: { nodes: [n1], drop: replies, at: 0s, lasting: 2s }
  - client-partition: { nodes: [n2], drop: requests, at: 0s, lasting: 2s }";
    run.write("suite.yaml", suite);
    run.schism("run suite.yaml --seed 1", 0);
    for link in ["n1 → clients", "clients → n2"] {
        let evidence = format!("\"by link\":{{\"{link}\":");
        assert_has(&history(&run), &evidence);
        assert!(!history(&run).contains(&format!("{evidence}0")), "{link} dropped nothing");
    }
    assert_has(
        &run.schism("run suite.yaml --network-mode relays", 255).err,
        "needs network namespaces",
    );
}

#[test]
fn it_overlaps_with_faults_of_the_same_node() {
    let faults = "pause: { at: 0s, lasting: 1s }, client-partition: { at: 0s, lasting: 1s }";
    let plan = super::prepare(&super::suite(1, "", faults)).schism("run suite.yaml --plan-only", 0);
    assert_has(&plan.out, "fault: 2");
}
