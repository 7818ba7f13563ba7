//! Tests that a suite which names `convergence` needs a client with local reads.

use plan::Plan;
use plan::suite::Suite;

fn parse(target: &str, options: &str, rest: &str) -> Result<Suite, String> {
    let text = format!(
        "suite: s\ncluster: {{ nodes: 3, target: {{ start: [x], client: s3, {target} }} }}\n\
             workloads: [{{ workload: {{ register: {{ {options} }} }}, clients: 1 }}]\n\
             phases: {{ warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 1s }}\n{rest}"
    );
    Suite::parse("suite.yaml", &text).map_err(|it| it.to_string())
}

#[test]
fn only_a_named_convergence_needs_local_reads() {
    let named = "checkers: [linearizability, stale-reads, lost-writes, convergence]";
    assert!(parse("", named, "").unwrap_err().contains("has no local reads"));
    parse("replicas: 3, isolated-reads: read", named, "").unwrap();
    parse("", named, "waive: [{ gap: no-local-reads, reason: S3 }]").unwrap();
    let plan = Plan::resolve(parse("", "", "").unwrap(), 1);
    let text = serde_yaml::to_string(&plan).unwrap();
    let replayed = Plan::parse("plan.yaml", &text).unwrap();
    assert!(!replayed.suite.workloads[0].workload.demands_local_reads());
}
