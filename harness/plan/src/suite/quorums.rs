//! Checks the quorums that a workload sets for its requests.

use super::{Suite, ValidationError, steps};

/// Refuses `r` and `w` of a workload, unless the target's client applies them.
pub(super) fn validate(suite: &Suite) -> Result<(), ValidationError> {
    for (index, load) in suite.workloads.iter().enumerate() {
        let workload = load.workload.build();
        let options = workload.describe().client_options;
        for (key, level) in [("r", options.r), ("w", options.w)] {
            let Some(level) = level else { continue };
            let at = steps!["workloads", index, "workload", workload.describe().name, key];
            let target = suite.cluster.target();
            let quorums = &target.info.quorums;
            if !quorums.per_request {
                let message = "needs a target with `quorums.per-request`";
                return Err(ValidationError::at(at, message)
                    .help("the bundled store has its quorums in `keyspaces`"));
            }
            let replicas = target.replica_count(suite, workload.describe().keyspace);
            let replicas = if replicas == 0 { suite.cluster.nodes } else { replicas };
            if let Some(why) = quorums.refuse(level, replicas) {
                return Err(ValidationError::at(at, why));
            }
        }
    }
    Ok(())
}
