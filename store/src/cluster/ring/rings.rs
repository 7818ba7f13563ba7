//! The ring of a cluster whose weights may be changing.
//!
//! While keys move to other nodes there are two rings, one with the weights before the change and
//! one with those after it. Reads use the *current* one. Every write also goes to the replicas of
//! the *other* one, so that the current ring can be replaced by it without losing a write.

use std::collections::{BTreeMap, BTreeSet};

use super::{NodeId, PreferenceList, ReplicaSet, Ring, Sites, Token, TokenSeeds};

/// The current ring and, while keys move, the one before or after the change.
#[derive(Clone, Debug)]
pub struct Rings {
    current: Ring,
    other: Option<Ring>,
}

/// The nodes of a key.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyNodes {
    /// Its nodes by the current ring. The fallbacks are without the replicas of the other ring.
    pub list: PreferenceList,
    /// Its replicas by the other ring, if they are different ones.
    pub other: Option<Vec<NodeId>>,
}

impl Rings {
    /// The rings of members with these weights, sites and token seeds.
    pub fn new(
        current: &BTreeMap<NodeId, u32>,
        other: Option<&BTreeMap<NodeId, u32>>,
        sites: &Sites,
        seeds: &TokenSeeds,
    ) -> Rings {
        let ring = |weights: &BTreeMap<NodeId, u32>| {
            let weights = weights.iter().map(|(node, weight)| (node.clone(), *weight));
            Ring::with_seeds(weights, sites.clone(), seeds)
        };
        Rings { current: ring(current), other: other.map(ring) }
    }

    /// The virtual nodes of all rings. Keys between two adjacent ones have the same nodes.
    pub fn tokens(&self) -> BTreeSet<Token> {
        let rings = [Some(&self.current), self.other.as_ref()].into_iter().flatten();
        rings.flat_map(Ring::points).map(|(token, _)| *token).collect()
    }

    /// The nodes of a key at `token` with `n` replicas.
    pub fn place(&self, token: Token, n: usize) -> KeyNodes {
        self.place_resized(token, n, None)
    }

    /// The nodes of a key that has `n` replicas in the current ring, and perhaps `other_n` in the other.
    pub fn place_resized(&self, token: Token, n: usize, other_n: Option<usize>) -> KeyNodes {
        self.with_other(self.current.preference(token, n), token, other_n.unwrap_or(n))
    }

    /// As [`Rings::place_resized`], but without fallbacks, whose cost grows with the number of members.
    pub(crate) fn replicas(&self, token: Token, n: usize, other_n: Option<usize>) -> KeyNodes {
        let list =
            PreferenceList { primaries: self.current.primaries(token, n), fallbacks: Vec::new() };
        self.with_other(list, token, other_n.unwrap_or(n))
    }

    /// The fallbacks of a key at `token` with these `replicas`, computed as they are taken.
    pub(crate) fn fallbacks<'a>(
        &'a self,
        token: Token,
        replicas: &'a KeyNodes,
    ) -> impl Iterator<Item = &'a NodeId> {
        let is_replica = |node: &NodeId| {
            replicas.list.has_primary(node) || replicas.other.iter().flatten().any(|it| it == node)
        };
        self.current.members_from(token).filter(move |node| !is_replica(node))
    }

    /// The members of the current ring, in ascending order.
    pub(crate) fn members(&self) -> &[NodeId] {
        &self.current.members
    }

    fn with_other(&self, mut list: PreferenceList, token: Token, other_n: usize) -> KeyNodes {
        let other = self.other.as_ref().map(|ring| ring.primaries(token, other_n));
        let other = other.filter(|it| ReplicaSet::new(it.iter().cloned()) != list.replica_set());
        if let Some(other) = &other {
            list.fallbacks.retain(|node| !other.contains(node));
        }
        KeyNodes { list, other }
    }
}

impl KeyNodes {
    /// The nodes that store writes of the key: its replicas by both rings.
    pub fn owners(&self) -> Vec<NodeId> {
        let mut owners = self.list.primaries.clone();
        let others = self.other.iter().flatten().filter(|node| !self.list.has_primary(node));
        owners.extend(others.cloned());
        owners
    }

    /// The replicas by each ring, without their order. Keys are alike if these are: any node has all
    /// acknowledged writes of either all of them or none.
    pub fn replica_sets(&self) -> (ReplicaSet, Option<ReplicaSet>) {
        let other = self.other.as_ref().map(|other| ReplicaSet::new(other.iter().cloned()));
        (self.list.replica_set(), other)
    }
}
