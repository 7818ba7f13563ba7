//! Consistent hashing: assigns keys to nodes so that a change of members moves as few keys as
//! possible.
//!
//! Every node has many positions on the circle of 2^64, its *virtual nodes*: [`SHARE`] for each
//! share of its weight, the i-th at the hash of `node/i`. A key belongs to the first virtual node
//! at or after its token. Many small arcs a node average out the randomness of the hash, make
//! weights possible, and spread the load of a lost node over all the others instead of doubling its
//! neighbour's.
//!
//! A node that replaces another hashes that one's name instead, its [token seed](TokenSeeds). With the
//! same weight and site it takes over exactly the keys of that node, and no others move.
//!
//! Invariants: the ring is a function of the members, their weights and seeds alone (not of the order of
//! joining, and without randomness), so nodes with the same members agree on every key; a node that
//! joins takes over keys, but moves none between others.
//!
//! Source: Karger et al., "Consistent Hashing and Random Trees", STOC 1997; DeCandia et al.,
//! "Dynamo", SOSP 2007, §4.2 (virtual nodes) and §6.2, strategy 1 (tokens by hash, one range each).
//!
//! If members have [sites](Site), a key has its replicas in each data centre, and there on different
//! racks as far as possible. A change of members can then move a key between two other nodes, if that
//! keeps its replicas on different racks.

mod node;
mod preference;
mod racks;
mod replica_set;
mod rings;
mod site;
mod token;

pub use node::{NameError, NodeId};
pub use preference::PreferenceList;
pub use replica_set::ReplicaSet;
pub use rings::{KeyNodes, Rings};
pub use site::{Site, Sites};
pub use token::Token;

use std::collections::{BTreeMap, BTreeSet};

use racks::Racks;

/// Virtual nodes for each share of weight.
///
/// With v virtual nodes, a node's load deviates from its share by about 1/√v: an eighth at 64.
pub const SHARE: u32 = 64;

/// The text from which the tokens of a node are hashed, for the nodes where that is not their name.
pub type TokenSeeds = BTreeMap<NodeId, String>;

/// All virtual nodes of a cluster, ascending by token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ring {
    points: Vec<(Token, NodeId)>,
    /// For each of the `points`, the index of its node in `members`.
    member_of_point: Vec<usize>,
    members: Vec<NodeId>,
    racks: Racks,
}

impl Ring {
    /// The ring of these members with their weights, in shares. A member of weight 0 holds no keys.
    /// If a node is named twice, its last weight counts.
    pub fn new(members: impl IntoIterator<Item = (NodeId, u32)>) -> Ring {
        Ring::with_sites(members, Sites::default())
    }

    /// The ring of these members, which are at these `sites`.
    pub fn with_sites(members: impl IntoIterator<Item = (NodeId, u32)>, sites: Sites) -> Ring {
        Ring::with_seeds(members, sites, &TokenSeeds::new())
    }

    /// The ring of these members, which are at these `sites` and have these token `seeds`.
    #[expect(clippy::needless_pass_by_value, reason = "the signature is public")]
    pub fn with_seeds(
        members: impl IntoIterator<Item = (NodeId, u32)>,
        sites: Sites,
        seeds: &TokenSeeds,
    ) -> Ring {
        let members: BTreeMap<NodeId, u32> =
            members.into_iter().filter(|(_, weight)| *weight > 0).collect();
        let mut points: Vec<(Token, NodeId)> = members
            .iter()
            .flat_map(|(node, &weight)| {
                let seed = seeds.get(node).map_or(node.as_str(), String::as_str);
                (0..weight.saturating_mul(SHARE))
                    .map(move |i| (virtual_token(seed, i), node.clone()))
            })
            .collect();
        points.sort_unstable();
        let members: Vec<NodeId> = members.into_keys().collect();
        let index = |(_, node): &(Token, NodeId)| members.partition_point(|it| it < node);
        let member_of_point = points.iter().map(index).collect();
        Ring { points, member_of_point, racks: Racks::new(&members, &sites), members }
    }

    /// The number of nodes that hold keys.
    pub fn members(&self) -> usize {
        self.members.len()
    }

    /// The virtual nodes, ascending by token.
    pub fn points(&self) -> &[(Token, NodeId)] {
        &self.points
    }

    /// The preference list of a key at `token` with `n` replicas in each data centre: the distinct
    /// nodes on one lap clockwise from it. The first `n` are primaries, the rest fallbacks.
    pub fn preference(&self, token: Token, n: usize) -> PreferenceList {
        let primaries = self.primaries(token, n);
        let fallbacks =
            self.members_from(token).filter(|node| !primaries.contains(node)).cloned().collect();
        PreferenceList { primaries, fallbacks }
    }

    /// The distinct members clockwise from `token`.
    fn members_from(&self, token: Token) -> impl Iterator<Item = &NodeId> {
        self.lap(token).map(|member| &self.members[member])
    }

    /// The primaries of the [preference list](Ring::preference), without the cost of a whole lap.
    fn primaries(&self, token: Token, n: usize) -> Vec<NodeId> {
        self.racks.choose(self.lap(token), n).map(|member| self.members[member].clone()).collect()
    }

    /// The distinct sets of primaries over all arcs, for keys with `n` replicas, in ascending
    /// order.
    ///
    /// The nodes of a set hold the same keys, and so can compare one Merkle tree.
    pub fn replica_sets(&self, n: usize) -> Vec<ReplicaSet> {
        let sets = self.points.iter().map(|(token, _)| ReplicaSet::new(self.primaries(*token, n)));
        sets.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The indexes of all members, in the order in which they first appear clockwise from `token`.
    fn lap(&self, token: Token) -> impl Iterator<Item = usize> {
        let start = self.points.partition_point(|(at, _)| *at < token);
        let (before, after) = self.member_of_point.split_at(start);
        let mut is_met = vec![false; self.members.len()];
        let members = after.iter().chain(before).copied();
        members
            .filter(move |it| !std::mem::replace(&mut is_met[*it], true))
            .take(self.members.len())
    }
}

fn virtual_token(seed: &str, i: u32) -> Token {
    Token::of(format!("{seed}/{i}").as_bytes())
}

#[cfg(test)]
mod tests;
