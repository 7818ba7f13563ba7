//! Refuses a suite that names `convergence` for a client that is known to have no local reads.

use checker::Reason;
use workloads::Protocol;

use super::{Suite, ValidationError, steps};

/// Whether a subprocess client has local reads shows only in the run.
pub(super) fn validate(suite: &Suite) -> Result<(), ValidationError> {
    let target = suite.cluster.target();
    let can_compare = !matches!(target.info.protocol, Some(Protocol::S3))
        || target.info.isolated_reads.is_some() && suite.member_names().len() > 1;
    if can_compare || suite.waive.iter().any(|it| it.gap == Reason::NoLocalReads) {
        return Ok(());
    }
    match suite.workloads.iter().position(|it| it.workload.demands_local_reads()) {
        None => Ok(()),
        Some(index) => Err(ValidationError::at(
            steps!["workloads", index, "workload"],
            "checks `convergence`, but the client `s3` has no local reads",
        )
        .help("take it out of `checkers`, or give a target with several nodes `isolated-reads`")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;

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
}
