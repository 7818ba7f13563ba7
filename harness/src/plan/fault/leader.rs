//! Faults that target the current leader.
//!
//! A plan is made before any node runs. So such a fault is drawn for a node that stands for the
//! leader, and when it begins the two change places.

use serde::{Deserialize, Deserializer};

use super::Act;
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::{Mistake, Step, Suite};
use crate::plan::targets::Capability;

/// The word for whoever leads, in place of the names of nodes.
pub(crate) const LEADER: &str = "leader";

/// Returns whether `nodes` is the word for whoever leads.
pub(crate) fn is_leader(nodes: &[String]) -> bool {
    nodes == [LEADER]
}

/// Checks that the servers of `suite` have a leader.
pub(crate) fn has_leader(suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
    if suite.cluster.supports(Capability::Leader) {
        return Ok(());
    }
    Err(Mistake::at(at, crate::faults::registry::lacks(suite, Capability::Leader))
        .help("a target of your own needs `leader: { command: [PROGRAM, …] }`, or http, or tcp"))
}

/// Reads a list of nodes, or `leader`.
pub(crate) fn nodes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a list of nodes, or `leader`")]
    enum Nodes {
        Named(Vec<String>),
        Word(String),
    }
    Ok(match Nodes::deserialize(deserializer)? {
        Nodes::Named(nodes) => nodes,
        Nodes::Word(word) => vec![word],
    })
}

impl Act {
    /// Returns the node that this fault affects most, to stand for the leader.
    pub(crate) fn foremost(&self) -> Option<String> {
        let Some(grudge) = self.links() else { return self.nodes().into_iter().next() };
        let cuts = |node: &str| grudge.pairs().filter(|(a, b)| *a == node || *b == node).count();
        // The first of several.
        grudge.nodes().into_iter().rev().max_by_key(|node| cuts(node)).map(str::to_owned)
    }
}

impl PlannedFault {
    /// Returns this fault as one of `leader`, who leads now.
    pub(crate) fn aimed_at(&self, leader: &str) -> PlannedFault {
        let act = match &self.leader {
            Some(stand_in) => self.act.swapped(stand_in, leader),
            None => self.act.clone(),
        };
        PlannedFault { act, ..self.clone() }
    }

    /// Returns whether this fault holds the process of `node`, or may do so because that node may
    /// lead by then.
    pub(crate) fn may_hold(&self, node: &String) -> bool {
        let held = self.act.holds();
        held.contains(node) || self.leader.is_some() && !held.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::plan::Plan;
    use crate::plan::fault::Rot;

    fn suite(faults: &str) -> Result<Suite, String> {
        let text = format!(
            "suite: x\ncluster: {{ nodes: 5, target: etcd }}\nworkloads:\n  - workload: {{ register: \
             {{ keyspace: register }} }}\n    clients: 1\nphases: {{ warm-up: 1s, faults: 60s, \
             recovery: 1s, quiesce: 1s }}\nfaults:\n{faults}"
        );
        Suite::parse("x.yaml", &text).map_err(|error| error.to_string())
    }

    #[test]
    fn whoever_leads_takes_the_place_of_the_node_that_stands_for_it() {
        let faults = "  - kill: { nodes: leader, at-once: minority, every: 3s, lasting: 1s }\n  \
                      - partition: { shapes: [halves], nodes: leader, every: 3s, lasting: 1s }\n  \
                      - wipe: { nodes: leader, every: 9s, lasting: 1s }\n  \
                      - damage: { nodes: leader, every: 9s, lasting: 1s }\n";
        let plan = Plan::resolve(suite(faults).expect("a suite"), 1);
        assert!(plan.faults.len() > 10);
        for fault in &plan.faults {
            let stand_in = fault.leader.as_ref().expect("each is one of the leader");
            for leader in plan.suite.node_names() {
                let aimed = fault.aimed_at(&leader);
                match &aimed.act {
                    Act::Wipe(node) | Act::Damage(Rot { node, .. }) => assert_eq!(*node, leader),
                    Act::Kill(nodes) => assert!(nodes.contains(&leader) && nodes.len() == 2),
                    act => {
                        let sides = act.sides().expect("halves");
                        let minority =
                            sides.iter().find(|side| side.len() == 2).expect("two of five");
                        assert!(minority.contains(&leader.as_str()), "{act}");
                    }
                }
                assert_eq!(aimed.act.swapped(stand_in, &leader), fault.act);
            }
        }
    }

    #[test]
    fn no_other_fault_holds_a_process_while_the_leader_may_be_any() {
        let faults = "  - kill: { nodes: leader, every: 2s, lasting: 1s }\n  \
                      - pause: { every: 2s, lasting: 1s }\n";
        let plan = Plan::resolve(suite(faults).expect("a suite"), 1);
        let (kills, pauses): (Vec<_>, Vec<_>) =
            plan.faults.iter().partition(|fault| fault.leader.is_some());
        assert!(!kills.is_empty() && !pauses.is_empty());
        for kill in kills {
            assert!(pauses.iter().all(|it| it.at >= kill.end() || it.end() <= kill.at));
            assert!(kill.lasting > Duration::ZERO);
        }
    }

    #[test]
    fn a_leader_that_nobody_knows_is_refused() {
        let fault = "  - kill: { nodes: leader, every: 2s, lasting: 1s }\n";
        let error = crate::plan::suite::smoke_with("", &[fault.trim_start_matches("  - ").trim()]);
        assert!(error.expect_err("a mistake").contains("needs a target with a leader"));
        let error =
            suite("  - partition: { shapes: [swizzle], nodes: leader, at: 1s, lasting: 1s }\n");
        assert!(error.expect_err("a mistake").contains("swizzle"));
        let error = suite("  - kill: { nodes: 7, at: 1s, lasting: 1s }\n").expect_err("a mistake");
        assert!(error.contains("a list of nodes, or `leader`"), "{error}");
    }
}
