//! Rejects a suite that checks `convergence` with the S3 client. That check needs *local reads*, which return one
//! node's own copy of a key. S3 has none, unless the target allows reads from a partitioned node (`isolated-reads`).

use checker::Reason;
use workloads::Protocol;

use super::{Suite, ValidationError, ValidationResult, yaml_path};

/// A suite may accept the missing check under `waive`. Other clients are not rejected here: whether one that runs as a
/// subprocess has local reads is known only at run time.
pub fn validate(suite: &Suite) -> ValidationResult {
    let target = suite.cluster.target();
    let has_local_reads = !matches!(target.info.protocol, Some(Protocol::S3))
        || target.info.isolated_reads.is_some() && suite.member_names().len() > 1;
    if has_local_reads || suite.waive.iter().any(|waiver| waiver.gap == Reason::NoLocalReads) {
        return Ok(());
    }
    let index = suite.workloads.iter().position(|entry| entry.workload.demands_local_reads());
    let Some(index) = index else { return Ok(()) };
    let message = "checks `convergence`, but the client `s3` has no local reads";
    Err(ValidationError::at(yaml_path!["workloads", index, "workload"], message)
        .help("take it out of `checkers`, or give a target with several nodes `isolated-reads`"))
}
