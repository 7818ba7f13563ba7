//! Tests what a run reports of a server that stands still for a while: the latencies that its users would have seen.

use results::Summary;

use crate::workspace::Workspace;

/// One client each, at a hundred operations a second for ten seconds. Three of them the only node is paused.
const PAUSED: &str = "
suite: paused
cluster:
  nodes: 1
  sync: 1s
  keyspaces:
    even: { policy: register, n: 1, r: 1, w: 1 }
    random: { policy: register, n: 1, r: 1, w: 1 }
    waiting: { policy: register, n: 1, r: 1, w: 1 }
workloads:
  - { workload: { register: { keyspace: even } }, clients: 1, rate: 100, timeout: 10s }
  - { workload: { register: { keyspace: random } }, clients: 1, rate: 100, arrivals: poisson, timeout: 10s }
  - { workload: { register: { keyspace: waiting } }, clients: 1, rate: 100, arrivals: closed-loop, timeout: 10s }
phases: { warm-up: 0s, faults: 10s, recovery: 0s, quiesce: 20s }
faults:
  - pause: { nodes: [n1], at: 4s, lasting: 3s }
";

#[test]
#[ignore = "slow tier"]
fn a_pause_shows_in_the_percentiles_as_long_as_users_had_to_wait() {
    let workspace = Workspace::empty();
    workspace.run_suite(PAUSED, "--seed 1", 0);
    let summary: Summary =
        serde_json::from_str(&workspace.read("runs/paused/latest/summary.json")).unwrap();

    let fault = &summary.faults[0];
    let paused = (fault.end.unwrap() - fault.begin.unwrap()) as f64 / 1e9;
    for keyspace in ["even", "random"] {
        let workload = &summary.workloads[keyspace];
        let load = workload.load.expect("it is an open loop");
        assert!((80.0..120.0).contains(&load.due_per_second), "{load:?}");
        assert_eq!(load.shed, 0, "{load:?}");
        // An operation that was due during the pause waited for the rest of it: half of them more than half the pause.
        let paused_for = workload.under_faults["pause"].latency_us.unwrap();
        let read = workload.functions["read"];
        let latency = read.latency_us.unwrap();
        for (quantile, expected) in [
            (paused_for.p50, paused * 0.5),
            (paused_for.p90, paused * 0.9),
            (paused_for.max, paused),
            // Of ten seconds of operations, those of a tenth of a second waited longer than this.
            (latency.p99, paused - 0.1),
        ] {
            let waited = quantile as f64 / 1e6;
            // Only a lower bound, because a busy machine adds latency. Poisson arrivals need the margin.
            assert!(waited > expected * 0.7, "{keyspace}: {waited} s, expected {expected} s");
        }
        assert!(paused_for.p50 < paused_for.p90, "{paused_for:?}");
        // Only the one operation in flight has the pause in its service time.
        assert!(read.service_us.unwrap().p90 < paused_for.p50, "{read:?}");
    }
    let waiting = &summary.workloads["waiting"];
    assert_eq!((waiting.load, waiting.functions["read"].service_us), (None, None));
    assert!(waiting.operations.total() < summary.workloads["even"].load.unwrap().due - 200);
}
