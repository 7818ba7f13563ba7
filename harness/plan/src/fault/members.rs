//! A snapshot of a running cluster's members, from which membership faults (join, leave, replace) choose their nodes.
//!
//! A plan cannot predict the membership, because a change takes as long as its data transfer. So a planned change lists
//! candidate nodes in a random order, and the first eligible one is chosen when the fault begins. If none is eligible,
//! the fault waits, and is cancelled at its planned end. Other faults may kill or pause any node meanwhile.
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
    /// Members that are not running, or whose process another fault has *reserved* in order to kill or pause it.
    pub busy: BTreeSet<String>,
    /// The largest number of replicas that any keyspace has in each data centre.
    pub replicas: usize,
    /// The data centre of each node.
    pub datacentres: BTreeMap<String, String>,
}

impl MembershipSnapshot {
    fn datacentre_of(&self, node: &str) -> &str {
        self.datacentres.get(node).map_or("", String::as_str)
    }

    /// Whether all keys keep their number of replicas if `spare` takes the place of `lost`.
    pub fn can_replace(&self, lost: &str, spare: &str) -> bool {
        self.datacentre_of(lost) == self.datacentre_of(spare) && self.spares[spare] > 0
            || self.has_enough_replicas_with(lost, 0) && self.has_enough_replicas_with(spare, 0)
    }

    /// Whether the data centre of `node` still has enough key-holding members for all replicas if `node` gets `weight`.
    pub fn has_enough_replicas_with(&self, node: &str, weight: u32) -> bool {
        let weights = self
            .weights
            .iter()
            .filter(|(other, _)| self.datacentre_of(other) == self.datacentre_of(node));
        let others = weights.filter(|(other, weight)| *other != node && **weight > 0).count();
        others + usize::from(weight > 0) >= self.replicas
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
        self.available_members(nodes).find(|node| self.has_enough_replicas_with(node, 0))
    }

    /// Returns the first spare node among `nodes`.
    pub fn first_spare(&self, nodes: &[String]) -> Result<String, String> {
        let spare = nodes.iter().find(|node| self.spares.contains_key(*node));
        spare.cloned().ok_or_else(|| "there is no spare node".to_owned())
    }
}

impl PlannedFault {
    /// Returns this fault with a member in place of each spare that it targets, because a fault on a spare has no
    /// effect. It avoids members that an overlapping fault in `planned` reserves, which would be restarted too early.
    #[must_use]
    pub fn with_spares_replaced(
        &self,
        snapshot: &MembershipSnapshot,
        planned: &[PlannedFault],
    ) -> PlannedFault {
        let is_reserved = |node: &String| {
            let mut reservers = planned.iter().filter(|other| other.may_reserve(node));
            !self.act.reserved_nodes().is_empty()
                && reservers.any(|other| other.may_overlap(self.at..self.end()))
        };
        let members: Vec<&String> =
            snapshot.weights.keys().filter(|node| self.leader.as_ref() != Some(node)).collect();
        let mut act = self.act.clone();
        for spare in snapshot.spares.keys() {
            let targeted =
                if act.changes_members() { act.subjects.clone() } else { act.nodes.clone() };
            // A network fault needs a swap only if it affects no link between members. Any member can then be used.
            let links = act.links.as_ref();
            let is_member = |node: &str| !snapshot.spares.contains_key(node);
            let misses_member_links =
                links.is_none_or(|links| !links.pairs().any(|(a, b)| is_member(a) && is_member(b)));
            let is_eligible = |node: &&&String| {
                links.is_some()
                    || !targeted.contains(node)
                        && !snapshot.busy.contains(**node)
                        && !is_reserved(node)
            };
            let eligible: Vec<&&String> = members.iter().filter(is_eligible).collect();
            if targeted.contains(spare) && misses_member_links && !eligible.is_empty() {
                // The fault's number selects the member, so that a replay makes the same choice.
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
