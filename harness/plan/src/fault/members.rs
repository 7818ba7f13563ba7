//! A snapshot of a running cluster's members, from which membership faults (join, leave, replace) choose their nodes.
//!
//! A plan cannot know who the members will be. It therefore lists candidate nodes for each change, and the run picks
//! the first eligible one. If none is eligible, the fault waits until its planned end, and is then cancelled.
//!
//! A *spare* is a node that has not joined. A member's *weight* is its share of the hash ring; at 0 it holds no keys.

use std::collections::{BTreeMap, BTreeSet};

use crate::configuration::Weights;
use crate::schedule::PlannedFault;

/// The members of a cluster at some time of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MembershipSnapshot {
    /// The weight of each member.
    pub weights: Weights,
    /// The spare nodes, each with the weight that it would join with.
    pub spares: Weights,
    /// Members that are down, or that another fault has *reserved*, which means that it will kill or pause them.
    pub busy: BTreeSet<String>,
    /// The highest replication factor of any keyspace. Each data centre needs this many members that hold keys.
    pub replication_factor: usize,
    /// The data centre of each node.
    pub datacentres: BTreeMap<String, String>,
}

impl MembershipSnapshot {
    fn datacentre_of(&self, node: &str) -> &str {
        self.datacentres.get(node).map_or("", String::as_str)
    }

    /// Whether all keys keep their number of replicas if `spare` takes the place of `lost`. They do if the spare will
    /// hold keys in the same data centre, or if the data centres of both have enough members without them.
    pub fn can_replace(&self, lost: &str, spare: &str) -> bool {
        self.datacentre_of(lost) == self.datacentre_of(spare) && self.spares[spare] > 0
            || self.has_enough_replicas_at_weight(lost, 0)
                && self.has_enough_replicas_at_weight(spare, 0)
    }

    /// Whether the data centre of `node` still has enough key-holding members for all replicas if `node` gets `weight`.
    pub fn has_enough_replicas_at_weight(&self, node: &str, weight: u32) -> bool {
        let centre = self.datacentre_of(node);
        let weights = self.weights.iter().filter(|(other, _)| self.datacentre_of(other) == centre);
        let others = weights.filter(|(other, weight)| *other != node && **weight > 0).count();
        others + usize::from(weight > 0) >= self.replication_factor
    }

    /// Returns those of `nodes` that are members and not busy.
    pub fn available_members<'a>(
        &'a self,
        nodes: &'a [String],
    ) -> impl Iterator<Item = &'a String> {
        nodes.iter().filter(|node| self.weights.contains_key(*node) && !self.busy.contains(*node))
    }

    /// Returns the first available member among `nodes` whose removal leaves enough members for all replicas.
    pub fn first_removable<'a>(&'a self, nodes: &'a [String]) -> Option<&'a String> {
        self.available_members(nodes).find(|node| self.has_enough_replicas_at_weight(node, 0))
    }

    /// Returns the first spare node among `nodes`.
    pub fn first_spare(&self, nodes: &[String]) -> Result<String, String> {
        let spare = nodes.iter().find(|node| self.spares.contains_key(*node));
        spare.cloned().ok_or_else(|| "there is no spare node".to_owned())
    }
}

impl PlannedFault {
    /// A fault on a spare has no effect, so this returns a copy of the fault that targets a member instead. `planned`
    /// lists all faults of the run. The field `act` is the fault's concrete injection, such as "kill n2".
    #[must_use]
    pub fn with_spares_replaced(
        &self,
        snapshot: &MembershipSnapshot,
        planned: &[PlannedFault],
    ) -> PlannedFault {
        // Two overlapping faults must not reserve the same node: the first to end would restart it too early.
        let is_reserved = |node: &String| {
            let mut rival_faults = planned.iter().filter(|other| other.may_reserve(node));
            !self.act.reserved_nodes().is_empty()
                && rival_faults.any(|other| other.may_overlap(self.at..self.end()))
        };
        // `self.leader` names a placeholder node, which the real leader will replace. It cannot also replace a spare.
        let members: Vec<&String> =
            snapshot.weights.keys().filter(|node| self.leader.as_ref() != Some(node)).collect();
        let mut act = self.act.clone();
        for spare in snapshot.spares.keys() {
            // `subjects` are the candidates of a membership change, and `nodes` are all affected nodes.
            let targeted =
                if act.changes_members() { act.subjects.clone() } else { act.nodes.clone() };
            // A network fault needs a swap only if it affects no link between members. Even a busy member may be used.
            let links = act.links.as_ref();
            let is_member = |node: &str| !snapshot.spares.contains_key(node);
            let affects_no_member_link =
                links.is_none_or(|links| !links.pairs().any(|(a, b)| is_member(a) && is_member(b)));
            let is_eligible = |node: &&&String| {
                links.is_some()
                    || !targeted.contains(node)
                        && !snapshot.busy.contains(**node)
                        && !is_reserved(node)
            };
            let eligible: Vec<&&String> = members.iter().filter(is_eligible).collect();
            if targeted.contains(spare) && affects_no_member_link && !eligible.is_empty() {
                // `self.fault` is the fault's number. Choosing by it makes a replay pick the same member.
                act = act.with_nodes_swapped(spare, eligible[self.fault as usize % eligible.len()]);
            }
        }
        PlannedFault { act, ..self.clone() }
    }
}

/// Checks that a majority of `members` remains without the `lost` ones, as a membership change requires.
pub fn require_majority_without<'a>(
    members: impl ExactSizeIterator<Item = &'a String>,
    lost: &[String],
) -> Result<(), String> {
    let total = members.len();
    let remaining = members.filter(|node| !lost.contains(node)).count();
    if remaining * 2 > total {
        return Ok(());
    }
    Err(format!("{remaining} of {total} members would be left, which is not more than half"))
}
