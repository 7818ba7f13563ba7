//! Validates a suite's options for the bundled store (schism's own Dynamo-style database) before any node starts.
//! A *sloppy* quorum also counts fallback nodes. The policy `siblings` keeps concurrent writes side by side.

use std::time::Duration;

use checker::Function;
use plan::configuration::{Configuration, validate_weights};
use plan::suite::{DURATION_MAX, Suite, ValidationError, yaml_path};
use store::Policy;
use store::config::Quorum;
use store::peer::gossip::GOSSIP_EVERY_MS;
use workloads::{Datatype, WorkloadSpec};

/// The minimum of `hint-age` (how long a write is kept for an unreachable replica) and of `reap-every` (how often
/// tombstones are collected, which contacts every node).
const TIMER_MIN: Duration = Duration::from_millis(10);

pub(super) fn validate_store_options(suite: &Suite) -> Result<(), ValidationError> {
    let cluster = &suite.cluster;
    if cluster.timeout.is_zero() {
        return Err(ValidationError::at(
            yaml_path!["cluster", "timeout"],
            "must be greater than zero",
        ));
    }
    for (key, time) in [("reap-every", cluster.reap_every), ("hint-age", cluster.hint_age)] {
        if let Some(time) = time.filter(|time| !(TIMER_MIN..=DURATION_MAX).contains(time)) {
            let message = format!("must be between {TIMER_MIN:?} and a week, not {time:?}");
            return Err(ValidationError::at(yaml_path!["cluster", key], message));
        }
    }
    if let Some(interval) = cluster.gossip_every
        && !GOSSIP_EVERY_MS.contains(&(interval.as_millis() as u64))
    {
        let (min, max) = GOSSIP_EVERY_MS.into_inner();
        let message = format!("must be from {min}ms to {max}ms, not {interval:?}");
        return Err(ValidationError::at(yaml_path!["cluster", "gossip-every"], message));
    }
    if cluster.memtable_bytes == Some(0) {
        return Err(ValidationError::at(
            yaml_path!["cluster", "memtable-bytes"],
            "must be at least 1",
        ));
    }
    validate_weights(suite, &cluster.weights, yaml_path!["cluster", "weights"])?; // Each node's share of the keys.
    for (name, keyspace) in &cluster.keyspaces {
        if name.is_empty() || name.contains(':') {
            let message =
                format!("a keyspace's name is a prefix of keys, without `:`, not `{name}`");
            return Err(ValidationError::at(yaml_path!["cluster", "keyspaces"], message));
        }
        if let Some((field, reason)) = keyspace.contradictions().into_iter().next() {
            let path = yaml_path!["cluster", "keyspaces", name.as_str(), field];
            return Err(ValidationError::at(path, reason));
        }
    }
    validate_atomicity(suite)?;
    validate_expiry(suite)?;
    let quorum_check = Configuration::initial(suite).check(); // Checks that N, R and W fit the initial members.
    quorum_check.map_err(|reason| reason.into_validation_error(yaml_path!["cluster", "keyspaces"]))
}

/// Rejects the workload option `expiry` (keys with a time to live) on a keyspace that does not support it.
fn validate_expiry(suite: &Suite) -> Result<(), ValidationError> {
    for entry in &suite.workloads {
        // `without_command` unwraps a workload that has an external command attached.
        if let WorkloadSpec::Register(options) = entry.workload.without_check_command()
            && options.expiry
            && let Some(keyspace) = suite.cluster.keyspaces.get(&options.keyspace)
            && (keyspace.quorum == Quorum::Sloppy || keyspace.policy == Policy::Siblings)
        {
            return Err(ValidationError::at(
                yaml_path!["cluster", "keyspaces", options.keyspace.as_str()],
                "`expiry` needs strict quorums and a policy other than `siblings`",
            ));
        }
    }
    Ok(())
}

/// Rejects a workload that needs atomic updates, such as compare-and-set, on a keyspace that does not support them.
fn validate_atomicity(suite: &Suite) -> Result<(), ValidationError> {
    for entry in &suite.workloads {
        let workload = entry.workload.build();
        let info = workload.describe();
        let needs_atomicity = match info.datatype {
            Datatype::Register => info.operations.contains(&Function::Cas),
            other => matches!(other, Datatype::Counter | Datatype::Lock),
        };
        // A single node needs no consensus, unless its policy is `siblings`.
        let is_atomic = suite.cluster.keyspaces.get(info.keyspace).is_none_or(|keyspace| {
            keyspace.policy == Policy::Consensus
                || (suite.cluster.nodes == 1 && keyspace.policy != Policy::Siblings)
        });
        if needs_atomicity && !is_atomic {
            let message = format!("`{}` needs policy `consensus`", info.name);
            let path = yaml_path!["cluster", "keyspaces", info.keyspace, "policy"];
            return Err(ValidationError::at(path, message));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use plan::suite::Suite;

    #[test]
    fn a_workload_whose_commands_would_be_rejected_is_refused() {
        for (workload, expected) in [
            ("counter: { keyspace: k }", "needs policy `consensus`"),
            ("register: { keyspace: k, expiry: true }", "needs strict quorums"),
        ] {
            let keyspace = "k: { policy: lww, n: 3, r: 2, w: 2, quorum: sloppy }";
            let cluster = format!("cluster: {{ nodes: 3, keyspaces: {{ {keyspace} }} }}");
            let loads = format!("workloads: [{{ workload: {{ {workload} }}, clients: 1 }}]");
            let phases = "phases: { warm-up: 1s, faults: 1s, recovery: 1s, quiesce: 9s }";
            let text = format!("suite: s\n{cluster}\n{loads}\n{phases}");
            let error = Suite::parse("s.yaml", &text).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
