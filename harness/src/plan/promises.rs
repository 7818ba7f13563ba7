//! Selects the checkers that judge a suite.

use checker::{Budget, Checker};

use super::configuration::Configuration;
use super::suite::Suite;

/// Returns the checkers for what `suite` promises. Only these may report a violation.
pub(crate) fn promises(suite: &Suite, budget: &Budget) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    let configuration = Configuration::initial(suite);
    let of_target = suite.cluster.definition().map(|it| it.client.replicas(suite.cluster.nodes));
    for load in &suite.workloads {
        let keyspace = load.workload.keyspace();
        let of_keyspace = || {
            let keyspace = suite.cluster.keyspaces.get(keyspace);
            keyspace.map_or(1, |it| configuration.replicas(it.n).iter().sum())
        };
        let replicas = of_target.unwrap_or_else(of_keyspace);
        checkers.extend(load.workload.build().checkers(replicas, budget));
    }
    checkers.push(Box::new(checker::Crashes));
    if of_target.is_some() {
        checkers.push(Box::<checker::Assertions>::default());
    }
    if suite.must_recover {
        checkers.push(Box::new(checker::Recovery));
    }
    checkers
}
