//! Rejects a suite that checks `convergence` with the S3 client. That check needs *local reads*, which return one
//! node's own copy of a key. With S3, they are possible only by partitioning the node off (`isolated-reads`).

use checker::Reason;
use workloads::Protocol;

use super::{Suite, ValidationError, ValidationResult, yaml_path};

/// Passes if the suite waives the missing check. A subprocess client's support is known only at run time.
pub fn validate(suite: &Suite) -> ValidationResult {
    let target = suite.cluster.target();
    let can_compare = !matches!(target.info.protocol, Some(Protocol::S3))
        || target.info.isolated_reads.is_some() && suite.member_names().len() > 1;
    if can_compare || suite.waive.iter().any(|waiver| waiver.gap == Reason::NoLocalReads) {
        return Ok(());
    }
    let index = suite.workloads.iter().position(|entry| entry.workload.demands_local_reads());
    let Some(index) = index else { return Ok(()) };
    let message = "checks `convergence`, but the client `s3` has no local reads";
    Err(ValidationError::at(yaml_path!["workloads", index, "workload"], message)
        .help("take it out of `checkers`, or give a target with several nodes `isolated-reads`"))
}
