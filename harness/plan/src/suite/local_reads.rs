//! Refuses a suite that names `convergence` for a client that is known to have no local reads.

use checker::Reason;
use workloads::Protocol;

use super::{Suite, ValidationError, steps};

/// Whether a subprocess client has local reads shows only in the run.
pub fn validate(suite: &Suite) -> Result<(), ValidationError> {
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
