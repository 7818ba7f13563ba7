//! The map of a cluster: its members, and the change of them that is under way.
//!
//! Members and weights can change while the cluster works. Each change takes several steps, and each
//! step is a map with the next epoch:
//!
//! ```text
//! epoch  phase    reads ask     writes are stored by
//! e      -        old replicas  old replicas
//! e+1    copy     old replicas  old and new replicas; the new ones fetch what they lack
//! e+2    switch   new replicas  old and new replicas
//! e+3    leave    new replicas  new replicas; members that leave hand over what they still hold
//! e+4    -        new replicas  new replicas
//! ```
//!
//! Nodes learn of a new map at different times, so the maps of two adjacent epochs are in use
//! together. That is safe, because each quorum of one meets the quorums of the other: reads of the
//! old replicas find the writes of `copy` and `switch`, and so do reads of the new ones. It would not
//! be safe for maps further apart. So a step may begin only after all members have *settled* in the
//! one before it: each uses that map, has all acknowledged writes of its keys, and has ended the
//! requests it began earlier ([`CatchUp`](crate::replication::catch_up::CatchUp)).
//!
//! A member that is *declared dead* is not waited for, and all others stop to work with it. It still
//! counts in the quorums of its keys until they have moved. Keys never switch to a member that is known
//! to be dead: `copy` is repeated without it. After `copy`, it goes in a change of its own.
//!
//! Until it is complete, a change can be [cancelled](ClusterMap::cancel): `copy` with old and new
//! replicas exchanged is `switch`, and the other way round.
//!
//! [Keyspaces](KeyspaceChange) change in the same steps.
//!
//! This module is pure. How members agree on the next map is in
//! [`agreement`](crate::cluster::agreement).
//! Source: the two overlapping configurations are those of Ongaro and Ousterhout, "In Search of an
//! Understandable Consensus Algorithm", USENIX ATC 2014, §6; the order of the steps is that of
//! Cassandra's CEP-21.

mod commands;
mod keyspace_change;
mod refusal;
mod safety;

pub use keyspace_change::KeyspaceChange;
pub use refusal::Refusal;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Deserializer, Serialize};

use crate::cluster::keyspaces::Keyspaces;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::{Topology, name, seeds, sites};
use crate::config::Member;

type Weights = BTreeMap<NodeId, u32>;

/// The members of a cluster, and the change of them that is under way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClusterMap {
    /// The number of maps before this one. The map of the configuration file has epoch 0.
    pub epoch: u64,
    /// All members, also those that join or leave. Their weights are those of the last complete
    /// change.
    #[serde(deserialize_with = "members_with_valid_names")]
    pub members: Vec<Member>,
    /// Members that were declared dead.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub dead: BTreeSet<NodeId>,
    /// The change that is under way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<Change>,
    /// Replacements of dead members, with the weights that they get in the next `copy` step.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub pending: BTreeMap<NodeId, u32>,
    /// The keyspaces after the last complete change; `None` if they were never changed online.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspaces: Option<Keyspaces>,
}

/// Reads members from another node, or from disk.
fn members_with_valid_names<'de, D: Deserializer<'de>>(from: D) -> Result<Vec<Member>, D::Error> {
    let members = Vec::<Member>::deserialize(from)?;
    for member in &members {
        NodeId::new(&member.node).map_err(serde::de::Error::custom)?;
    }
    Ok(members)
}

/// A change of members, weights or keyspaces.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The step that is under way.
    pub phase: Phase,
    /// The weights before the change, without a member that joins.
    pub from: BTreeMap<NodeId, u32>,
    /// The weights after the change, without a member that leaves.
    pub to: BTreeMap<NodeId, u32>,
    /// Whether this undoes a change in the other direction.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub cancelled: bool,
    /// How the keyspaces change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keyspaces: Option<KeyspaceChange>,
}

impl Change {
    fn new(from: Weights, to: Weights) -> Change {
        Change { phase: Phase::Copy, from, to, cancelled: false, keyspaces: None }
    }

    /// Whether the change was begun to add `node`.
    pub fn adds(&self, node: &NodeId) -> bool {
        let (is_before, is_after) = (self.from.contains_key(node), self.to.contains_key(node));
        is_before == self.cancelled && is_after != self.cancelled
    }
}

/// A step of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Phase {
    /// The new replicas fetch what they lack.
    Copy,
    /// Reads ask the new replicas.
    Switch,
    /// Members that leave hold no keys any more, and hand over what is left.
    Leave,
}

/// What an operator wants to change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wish {
    /// Add a member, with its weight.
    Join(Member),
    /// Take a member out that works.
    Leave(NodeId),
    /// Take a member out that is dead, or whose disk is lost.
    Remove(NodeId),
    /// Let a new member take over the keys of a dead one.
    Replace(NodeId, Member),
    /// Change the weight of a member.
    Reweigh(NodeId, u32),
    /// Add, alter or drop keyspaces.
    Keyspaces(KeyspaceChange),
}

impl std::fmt::Display for Phase {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Phase::Copy => "copy",
            Phase::Switch => "switch",
            Phase::Leave => "leave",
        })
    }
}

impl ClusterMap {
    /// The map of a cluster whose members were never changed while it worked.
    pub fn first(members: Vec<Member>) -> ClusterMap {
        let (dead, pending) = Default::default();
        ClusterMap { epoch: 0, members, dead, change: None, pending, keyspaces: None }
    }

    /// Whether no change is under way, and none is to follow.
    pub fn is_complete(&self) -> bool {
        self.change.is_none() && self.dead.is_empty() && self.pending.is_empty()
    }

    /// Whether `node` is a member, also one that joins, leaves or was declared dead.
    pub fn has_member(&self, node: &str) -> bool {
        self.members.iter().any(|member| member.node == node)
    }

    /// The members with their current weights, without pending ones.
    fn weights(&self) -> Weights {
        let all = self.members.iter().map(|member| (name(member), member.weight));
        all.filter(|(node, _)| !self.pending.contains_key(node)).collect()
    }

    /// The weights once this change and those that must follow it are complete.
    fn final_weights(&self) -> Weights {
        let mut weights = self.change.as_ref().map_or_else(|| self.weights(), |it| it.to.clone());
        weights.extend(self.pending.clone());
        weights.retain(|node, _| !self.dead.contains(node));
        weights
    }

    fn successor(&self) -> ClusterMap {
        ClusterMap { epoch: self.epoch + 1, ..self.clone() }
    }

    /// Which nodes hold which keys by this map. `keyspaces` count if the map has none.
    pub fn topology(&self, keyspaces: &Topology) -> Topology {
        let of_all = |weights: &Weights| {
            let members = self.members.iter().map(name);
            members.map(|node| (node.clone(), weights.get(&node).copied().unwrap_or(0))).collect()
        };
        let (members, other) = match &self.change {
            Some(Change { phase: Phase::Copy, from, to, .. }) => (of_all(from), Some(of_all(to))),
            Some(Change { phase: Phase::Switch, from, to, .. }) => (of_all(to), Some(of_all(from))),
            _ => (of_all(&self.weights()), None),
        };
        let active = self.active_keyspaces();
        Topology {
            members,
            keyspaces: active.map_or_else(|| keyspaces.keyspaces.clone(), |it| it.replication()),
            other,
            dead: self.dead.clone(),
            sites: sites(&self.members),
            seeds: seeds(&self.members),
            other_n: self.other_n(),
            fences: self.fences(),
        }
    }

    /// The members that decide on the next map: all that were not declared dead.
    ///
    /// One that joins or leaves has no vote if it would make their number even. It would then raise
    /// the majority without adding tolerance, and a cluster of one could not cancel a failed join.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> {
        let mut voters: Vec<NodeId> = self.members.iter().map(name).collect();
        voters.retain(|node| !self.dead.contains(node));
        let is_passing = |node: &NodeId| {
            let stays = |it: &Change| it.from.contains_key(node) && it.to.contains_key(node);
            self.pending.contains_key(node) || !self.change.as_ref().is_none_or(stays)
        };
        if voters.len().is_multiple_of(2)
            && let Some(at) = voters.iter().position(is_passing)
        {
            voters.remove(at);
        }
        voters.into_iter()
    }

    /// The map of the next step, once all members have settled in this one; `None` if there is
    /// nothing to do.
    pub fn next(&self) -> Option<ClusterMap> {
        let (mut next, target) = (self.successor(), self.final_weights());
        match &mut next.change {
            None if self.is_complete() => return None,
            None => {
                next.change = Some(Change::new(self.weights(), target));
                next.pending.clear();
            }
            Some(change @ Change { phase: Phase::Copy, .. }) => {
                if change.to == target {
                    change.phase = Phase::Switch;
                }
                change.to = target;
                next.pending.clear();
            }
            // Members that leave may hold the only copies of a dead member's keys, so they stay until
            // these have live replicas.
            Some(change @ Change { phase: Phase::Leave, .. })
                if self.dead.iter().any(|node| change.to.contains_key(node)) =>
            {
                *change = Change::new(self.weights(), target);
                next.pending.clear();
            }
            Some(_) => next.finish_change(),
        }
        Some(next)
    }

    /// Takes the step after `switch` or `leave`.
    fn finish_change(&mut self) {
        let Some(change) = self.change.take() else { return };
        let is_switch = change.phase == Phase::Switch;
        let stays = |node: &NodeId| change.to.contains_key(node) || self.pending.contains_key(node);
        let hands_over = |node: &NodeId| is_switch && !self.dead.contains(node);
        self.members.retain(|member| stays(&name(member)) || hands_over(&name(member)));
        self.dead.retain(stays);
        for member in &mut self.members {
            member.weight = change.to.get(&name(member)).copied().unwrap_or(0);
        }
        if let Some(keyspaces) = &change.keyspaces {
            self.keyspaces = Some(keyspaces.to.clone());
        }
        let replaces_records =
            !change.purged().is_empty() || (is_switch && !change.converted().is_empty());
        if replaces_records || !self.members.iter().all(|it| stays(&name(it))) {
            self.change = Some(Change { phase: Phase::Leave, ..change });
        }
    }
}

#[cfg(test)]
mod tests;
