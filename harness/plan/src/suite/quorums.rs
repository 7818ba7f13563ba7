//! Validates a workload's per-request read and write quorums (`r` and `w`) against the database under test.

use super::{Suite, ValidationError, ValidationResult, yaml_path};

/// Rejects `r` and `w` if the target's client cannot set them per request, or does not support their values.
pub(super) fn validate(suite: &Suite) -> ValidationResult {
    for (index, entry) in suite.workloads.iter().enumerate() {
        let workload = entry.workload.build();
        let options = workload.describe().client_options;
        for (key, level) in [("r", options.r), ("w", options.w)] {
            let Some(level) = level else { continue };
            let path = yaml_path!["workloads", index, "workload", workload.describe().name, key];
            let target = suite.cluster.target();
            let quorums = &target.info.quorums;
            if !quorums.per_request {
                let message = "needs a target with `quorums.per-request`";
                return Err(ValidationError::at(path, message)
                    .help("the bundled store has its quorums in `keyspaces`"));
            }
            let replicas = target.replica_count(suite, workload.describe().keyspace);
            // Zero means that the replication factor is unknown. The number of nodes is then its upper bound.
            let replicas = if replicas == 0 { suite.cluster.nodes } else { replicas };
            if let Some(why) = quorums.unsupported_reason(level, replicas) {
                return Err(ValidationError::at(path, why));
            }
        }
    }
    Ok(())
}
