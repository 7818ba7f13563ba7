//! Rejects a suite that checks `convergence` with the S3 client. That check needs *local reads*, which return one
//! node's own copy of a key. With S3, they are possible only by partitioning the node off (`isolated-reads`).

use checker::Reason;
use workloads::Protocol;

use super::{Suite, ValidationError, steps};

/// Passes if the suite waives the missing check. A subprocess client's support is known only at run time.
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
