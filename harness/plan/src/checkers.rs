//! Selects the checkers that apply to a suite.

use checker::{Budget, Checker, ReplicaReads};

use super::suite::Suite;

/// Returns the checkers of the properties that `suite` claims. Only these may report a violation.
pub fn suite_checkers(suite: &Suite, budget: &Budget) -> Vec<Box<dyn Checker>> {
    applicable_checkers(suite, budget, &[])
}

/// Returns those of [`suite_checkers`] that can be checked if some keyspaces have no local reads. There an
/// ordinary read through any node shows the final state, and says nothing about convergence.
pub fn applicable_checkers(
    suite: &Suite,
    budget: &Budget,
    without_local_reads: &[String],
) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    let target = suite.cluster.target();
    for load in &suite.workloads {
        let keyspace = load.workload.keyspace();
        if without_local_reads.iter().any(|it| it == keyspace) {
            let all = load.workload.checkers(1, budget);
            checkers
                .extend(all.into_iter().filter(|it| it.needs().replicas != ReplicaReads::AllLocal));
        } else {
            checkers.extend(load.workload.checkers(target.replica_count(suite, keyspace), budget));
        }
    }
    checkers.push(Box::new(checker::Crashes));
    if target.info.needs_sandbox || !suite.cluster.own_target().fail_on_log.is_empty() {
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
