//! Faults of whoever leads when they begin.
//!
//! A plan is made before any node runs. So such a fault is drawn for a node that stands for the
//! leader, and when it begins the two change places.

use serde::{Deserialize, Deserializer};

use super::{Act, BadDisk, Crash, FaultSpec, Impaired, Restart, Rot, WrongClock};
use crate::plan::schedule::PlannedFault;
use crate::plan::suite::{Mistake, Step, Suite};

/// The word for whoever leads, in place of the names of nodes.
pub(crate) const LEADER: &str = "leader";

/// Returns whether `nodes` is the word for whoever leads.
pub(super) fn is_leader(nodes: &[String]) -> bool {
    nodes == [LEADER]
}

/// Checks that the servers of `suite` have a leader.
pub(super) fn has_leader(suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
    match suite.cluster.definition() {
        None => Err(Mistake::at(at, "no node of the bundled store leads the others")),
        Some(target) if !target.has_leader() => {
            Err(Mistake::at(at, format!("nothing tells which node of {} leads", target.name))
                .help("add to the target: leader: { command: [PROGRAM, …] }, or http, or tcp"))
        }
        Some(_) => Ok(()),
    }
}

/// Reads a list of nodes, or `leader`.
pub(super) fn nodes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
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

impl FaultSpec {
    /// Returns whether this fault is one of whoever leads.
    pub(crate) fn follows_leader(&self) -> bool {
        is_leader(self.named_nodes())
    }
}

impl Act {
    /// Returns the node that this fault affects most, to stand for the leader.
    pub(crate) fn foremost(&self) -> Option<String> {
        let Act::Partition(grudge) = self else { return self.holds().first().cloned() };
        let cuts = |node: &str| grudge.pairs().filter(|(a, b)| *a == node || *b == node).count();
        // The first of several.
        grudge.nodes().into_iter().rev().max_by_key(|node| cuts(node)).map(str::to_owned)
    }

    /// Returns this fault with two nodes in each other's place.
    pub(super) fn swapped(&self, one: &str, other: &str) -> Act {
        let swap = |node: &str| match node {
            _ if node == one => other.to_owned(),
            _ if node == other => one.to_owned(),
            _ => node.to_owned(),
        };
        let all = |nodes: &[String]| {
            let mut nodes: Vec<String> = nodes.iter().map(|node| swap(node)).collect();
            nodes.sort_unstable();
            nodes
        };
        match self {
            Act::Partition(grudge) => Act::Partition(grudge.renamed(swap)),
            Act::Impair(Impaired { links, how }) => {
                Act::Impair(Impaired { links: links.renamed(swap), how: *how })
            }
            Act::Kill(nodes) => Act::Kill(all(nodes)),
            Act::Restart(Restart { nodes, program }) => {
                Act::Restart(Restart { nodes: all(nodes), program: program.clone() })
            }
            Act::Pause(nodes) => Act::Pause(all(nodes)),
            Act::PowerLoss(nodes) => Act::PowerLoss(all(nodes)),
            Act::Storm(node) => Act::Storm(swap(node)),
            Act::SlowStart(node) => Act::SlowStart(swap(node)),
            Act::OutOfFiles(node) => Act::OutOfFiles(swap(node)),
            Act::Disk(disk) => Act::Disk(BadDisk { node: swap(&disk.node), ..*disk }),
            Act::Wipe(node) => Act::Wipe(swap(node)),
            Act::Rollback(node) => Act::Rollback(swap(node)),
            Act::Damage(rot) => Act::Damage(Rot { node: swap(&rot.node), ..rot.clone() }),
            Act::Clock(WrongClock { node, skew }) => {
                Act::Clock(WrongClock { node: swap(node), skew: skew.clone() })
            }
            Act::CrashAt(crash) => Act::CrashAt(Crash { node: swap(&crash.node), ..crash.clone() }),
            Act::SwapDisks(nodes) => Act::SwapDisks(all(nodes)),
            Act::Reconfigure(_)
            | Act::LoseDatacentre(_)
            | Act::Join(_)
            | Act::Leave(_)
            | Act::Remove(_)
            | Act::Replace(_)
            | Act::Reweigh(_) => self.clone(),
        }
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
        let told = crate::plan::suite::smoke_with("", &[fault.trim_start_matches("  - ").trim()]);
        assert!(told.expect_err("a mistake").contains("no node of the bundled store leads"));
        let told =
            suite("  - partition: { shapes: [swizzle], nodes: leader, at: 1s, lasting: 1s }\n");
        assert!(told.expect_err("a mistake").contains("swizzle"));
        let told = suite("  - kill: { nodes: 7, at: 1s, lasting: 1s }\n").expect_err("a mistake");
        assert!(told.contains("a list of nodes, or `leader`"), "{told}");
    }
}
