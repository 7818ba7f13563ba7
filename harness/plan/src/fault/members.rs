//! The members of a running cluster, from which membership changes choose their nodes.
//!
//! A plan cannot know the members at the time of such a fault, because a change takes as long as it
//! has to move data, and waits for nodes that other faults hold. So an act lists its candidates
//! in an order drawn from the seed, and when the fault begins, the first of them is chosen for which
//! the change is possible (`Act::chosen`). If there is none, the fault waits, and is cancelled at
//! its planned end.
//!
//! These faults hold no process: others may kill, pause or partition any node during a change.

use std::collections::{BTreeMap, BTreeSet};

use crate::configuration::Weights;
use crate::schedule::PlannedFault;

/// The members of a cluster at some time of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipSnapshot {
    /// The weight of each member.
    pub weights: Weights,
    /// Nodes that are no members, and the weight with which each would join.
    pub spares: Weights,
    /// Members that are not running, or that other faults hold.
    pub busy: BTreeSet<String>,
    /// The largest number of replicas that any keyspace has in each data centre.
    pub replicas: usize,
    /// The data centre of each node.
    pub datacentres: BTreeMap<String, String>,
}

impl MembershipSnapshot {
    fn centre(&self, node: &str) -> &str {
        self.datacentres.get(node).map_or("", String::as_str)
    }

    /// Whether all keys keep their number of replicas if `spare` takes the place of `lost`.
    pub fn can_replace(&self, lost: &str, spare: &str) -> bool {
        self.centre(lost) == self.centre(spare) && self.spares[spare] > 0
            || self.has_enough_replicas_with(lost, 0) && self.has_enough_replicas_with(spare, 0)
    }

    /// Whether enough members in the data centre of `node` hold keys if it has this weight.
    pub fn has_enough_replicas_with(&self, node: &str, weight: u32) -> bool {
        let weights =
            self.weights.iter().filter(|(other, _)| self.centre(other) == self.centre(node));
        let others = weights.filter(|(other, weight)| *other != node && **weight > 0).count();
        others + usize::from(weight > 0) >= self.replicas
    }

    /// Returns those of `nodes` that are members and not busy.
    pub fn free_members<'a>(&'a self, nodes: &'a [String]) -> impl Iterator<Item = &'a String> {
        nodes.iter().filter(|node| self.weights.contains_key(*node) && !self.busy.contains(*node))
    }

    /// Returns the first of `nodes` without which enough members hold keys.
    pub fn first_removable<'a>(&'a self, nodes: &'a [String]) -> Option<&'a String> {
        self.free_members(nodes).find(|node| self.has_enough_replicas_with(node, 0))
    }

    /// Returns the first spare node among `nodes`.
    pub fn spare(&self, nodes: &[String]) -> Result<String, String> {
        let spare = nodes.iter().find(|node| self.spares.contains_key(*node));
        spare.cloned().ok_or_else(|| "there is no spare node".to_owned())
    }
}

impl PlannedFault {
    /// Returns this fault with members in the place of spare nodes, on which it would have no effect.
    /// A spare node may still be on one side of a partition.
    ///
    /// A member that another of the `planned` faults will hold meanwhile is not taken: that fault would
    /// restart it before this one has ended.
    #[must_use]
    pub fn with_spares_replaced(
        &self,
        now: &MembershipSnapshot,
        planned: &[PlannedFault],
    ) -> PlannedFault {
        let is_reserved = |node: &String| {
            let mut holders = planned.iter().filter(|other| other.may_reserve(node));
            !self.act.reserved_nodes().is_empty()
                && holders.any(|other| other.may_overlap(self.at..self.end()))
        };
        let members: Vec<&String> =
            now.weights.keys().filter(|it| self.leader.as_ref() != Some(it)).collect();
        let mut act = self.act.clone();
        for spare in now.spares.keys() {
            let targeted =
                if act.changes_members() { act.subjects.clone() } else { act.nodes.clone() };
            let links = act.links.as_ref();
            let is_member = |node: &str| !now.spares.contains_key(node);
            let has_no_effect =
                links.is_none_or(|it| !it.pairs().any(|(a, b)| is_member(a) && is_member(b)));
            let is_free = |node: &&&String| {
                links.is_some()
                    || !targeted.contains(node) && !now.busy.contains(**node) && !is_reserved(node)
            };
            let free: Vec<&&String> = members.iter().filter(is_free).collect();
            if targeted.contains(spare) && has_no_effect && !free.is_empty() {
                act = act.swapped(spare, free[self.fault as usize % free.len()]);
            }
        }
        PlannedFault { act, ..self.clone() }
    }
}

/// Checks that the `members` who are not `lost` can still decide on a change.
pub fn keeps_majority<'a>(
    members: impl ExactSizeIterator<Item = &'a String>,
    lost: &[String],
) -> Result<(), String> {
    let all = members.len();
    let left = members.filter(|node| !lost.contains(node)).count();
    if left * 2 > all {
        return Ok(());
    }
    Err(format!("{left} of {all} members would be left, which is not more than half"))
}
