//! Selects the checkers that judge a suite.

use checker::{Budget, Checker};

use super::suite::Suite;

/// Returns the checkers for what `suite` promises. Only these may report a violation.
pub(crate) fn promises(suite: &Suite, budget: &Budget) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    let target = suite.cluster.database();
    for load in &suite.workloads {
        let replicas = target.replicas(suite, load.workload.keyspace());
        checkers.extend(load.workload.checkers(replicas, budget));
    }
    checkers.push(Box::new(checker::Crashes));
    if target.is_sandboxed() || !suite.cluster.own_target().fail_on_log.is_empty() {
        checkers.push(Box::<checker::Assertions>::default());
    }
    if suite.must_recover {
        checkers.push(Box::new(checker::Recovery));
    }
    checkers
}
