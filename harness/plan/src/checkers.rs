//! Selects the checkers that may report a violation of a suite: those of its workloads and of the cluster's health.

use checker::{Budget, Checker, ReplicaReads};

use super::suite::Suite;

/// Returns the checkers of the properties that `suite` claims to hold. `budget` limits the work of each checker.
pub fn suite_checkers(suite: &Suite, budget: &Budget) -> Vec<Box<dyn Checker>> {
    applicable_checkers(suite, budget, &[])
}

/// Like [`suite_checkers`], but omits the checkers that compare replicas for the keyspaces in `without_local_reads`.
/// Such checkers need *local reads*, each of which returns one node's own copy of a key.
pub fn applicable_checkers(
    suite: &Suite,
    budget: &Budget,
    without_local_reads: &[String],
) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    let target = suite.cluster.target();
    for entry in &suite.workloads {
        let keyspace = entry.workload.keyspace();
        if without_local_reads.iter().any(|name| name == keyspace) {
            let mut applicable = entry.workload.checkers(/* replicas */ 1, budget);
            applicable.retain(|checker| checker.needs().replicas != ReplicaReads::AllLocal);
            checkers.extend(applicable);
        } else {
            checkers.extend(entry.workload.checkers(target.replica_count(suite, keyspace), budget));
        }
    }
    checkers.push(Box::new(checker::Crashes));
    // `Assertions` reports failures that servers log. It applies to external servers (those that need a sandbox), and
    // to any server for which the suite sets `fail-on-log`, the patterns of log lines that fail a run.
    if target.info.needs_sandbox || !suite.cluster.target_overrides().fail_on_log.is_empty() {
        checkers.push(Box::<checker::Assertions>::default());
    }
    if suite.election_deadline().is_some() {
        checkers.push(Box::<checker::Elections>::default());
    }
    if suite.must_recover {
        checkers.push(Box::new(checker::Recovery));
    }
    checkers
}
