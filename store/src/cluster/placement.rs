//! Placement of keys: maps a key to its keyspace, its primaries and its Merkle tree.
//!
//! When a node starts, the primaries of every arc and keyspace are computed and stored, so that
//! placing a key costs one hash and one binary search. Arcs with the same primaries and stand-ins
//! in the same order share one [`Home`]. Homes of one keyspace with the same primaries in any order
//! share one tree.
//!
//! Invariant: nodes with the same configuration place every key alike and name their trees alike.

mod home;
mod survey;

pub use home::Home;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::cluster::ring::{NameError, NodeId, ReplicaSet, Sites, Token};
use crate::cluster::topology::{DEFAULT_KEYSPACE, Fence, Topology};
use crate::config::Config;
use survey::Survey;

/// Identifies a tree of the cluster. Each [placement](Placement::after) of a node has others.
pub type TreeId = usize;

/// Identifies a keyspace. It has the same number in each placement of a node.
pub type KeyspaceId = u16;

/// The placement of one key.
#[derive(Clone, Copy, Debug)]
pub struct KeyLocation<'a> {
    /// Its replicas and settings.
    pub home: &'a Arc<Home>,
    /// Its position on the ring.
    pub token: Token,
}

/// A group of keys whose replicas compare them by one Merkle tree.
#[derive(Debug)]
pub struct Tree {
    /// `keyspace/n1,n2,n3`; for keys that move, `keyspace/n1,n2,n3+n1,n2,n4`, with those that reads
    /// ask first.
    pub name: String,
    /// The keyspace.
    pub keyspace: Arc<str>,
    /// The nodes that hold these keys.
    pub replicas: ReplicaSet,
}

/// The placement of all keys.
#[derive(Debug)]
pub struct Placement {
    me: NodeId,
    has_several_members: bool,
    /// Members that were declared dead.
    dead: BTreeSet<NodeId>,
    sites: Sites,
    /// The members in this node's data centre that hold keys, in ascending order.
    near: Vec<NodeId>,
    /// The virtual nodes at which arcs end, in ascending order.
    tokens: Vec<Token>,
    /// For each keyspace, the home of each arc.
    keyspaces: BTreeMap<String, Vec<Arc<Home>>>,
    default: Vec<Arc<Home>>,
    /// The name of each [`KeyspaceId`] since the node started, dropped keyspaces included.
    names: Vec<String>,
    fences: BTreeMap<String, Fence>,
    /// The keyspaces whose `n` or quorums are changing.
    altered: BTreeSet<String>,
    /// The number of the first tree.
    first_tree: TreeId,
    trees: Vec<Tree>,
    /// The trees whose replicas include this node, in ascending order of their names. A cluster of 50 nodes has
    /// thousands of others.
    mine: Vec<TreeId>,
}

impl Placement {
    /// Computes the placement for the cluster of `config`, as seen from its node.
    pub fn new(config: &Config) -> Result<Placement, NameError> {
        for member in &config.members {
            NodeId::new(&member.node)?;
        }
        Placement::with(config, &Topology::of(config))
    }

    /// Computes the placement for another `topology` than that of `config`, with the settings of its
    /// keyspaces.
    pub fn with(config: &Config, topology: &Topology) -> Result<Placement, NameError> {
        Placement::numbered(config, topology, 0, vec![DEFAULT_KEYSPACE.to_owned()])
    }

    /// Computes the placement that replaces this one, with a new topology.
    pub fn after(&self, config: &Config, topology: &Topology) -> Result<Placement, NameError> {
        Placement::numbered(
            config,
            topology,
            self.first_tree + self.trees.len(),
            self.names.clone(),
        )
    }

    fn numbered(
        config: &Config,
        topology: &Topology,
        first_tree: TreeId,
        mut names: Vec<String>,
    ) -> Result<Placement, NameError> {
        let rings = topology.rings();
        let tokens: Vec<Token> = rings.tokens().into_iter().collect();
        let me = NodeId::new(&config.node)?;
        let sites = &topology.sites;
        let mut survey = Survey::new(me, &rings, topology, &tokens, first_tree);
        let added = config.keyspaces.keys().filter(|name| !names.contains(name));
        names.extend(added.cloned().collect::<Vec<_>>());
        let keyspaces = names.iter().zip(0..).filter_map(|(name, id)| {
            Some((name.clone(), survey.homes(name, id, config.keyspaces.get(name)?)))
        });
        let keyspaces = keyspaces.collect();
        let default = survey.homes(DEFAULT_KEYSPACE, 0, &config.default_keyspace());
        let Survey { me, trees, near, .. } = survey;
        let (dead, sites) = (topology.dead.clone(), sites.clone());
        let ids = (first_tree..).zip(&trees);
        let mut mine: Vec<_> = ids.filter(|(_, tree)| tree.replicas.contains(&me)).collect();
        mine.sort_unstable_by_key(|(_, tree)| &tree.name);
        let mine = mine.into_iter().map(|(id, _)| id).collect();
        let fences = topology.fences.clone();
        Ok(Placement {
            me,
            has_several_members: topology.members.len() > 1,
            dead,
            sites,
            near,
            tokens,
            keyspaces,
            default,
            names,
            fences,
            altered: topology.other_n.keys().cloned().collect(),
            first_tree,
            trees,
            mine,
        })
    }

    /// The replicas of a tree that were not declared dead. A former replica deletes its records only
    /// once all of them hold these, and keeps them if there is none.
    pub fn live_replicas(&self, tree: TreeId) -> Vec<NodeId> {
        let replicas = self.tree(tree).replicas.nodes().iter();
        replicas.filter(|node| !self.is_dead(node)).cloned().collect()
    }

    /// The keyspaces that are out of service.
    pub(crate) fn fences(&self) -> &BTreeMap<String, Fence> {
        &self.fences
    }

    /// The keyspace whose change puts `key` out of service, if there is one.
    pub(crate) fn fence(&self, key: &[u8]) -> Option<(&String, &Fence)> {
        self.fences.iter().find(|(name, _)| self.belongs_to(key, name))
    }

    /// Whether `key` is in the keyspace `name`, or would be once that is added.
    pub(crate) fn belongs_to(&self, key: &[u8], name: &str) -> bool {
        keyspace_prefix(key) == Some(name) || *self.home(key).keyspace == *name
    }

    /// The keyspace that stores the keys with the prefix `name`.
    pub(crate) fn keyspace_for<'a>(&self, name: &'a str) -> &'a str {
        if self.keyspaces.contains_key(name) { name } else { DEFAULT_KEYSPACE }
    }

    /// Whether the cluster has several members, and keeps `key` on one of them under `default`.
    pub(crate) fn has_one_default_replica(&self, key: &[u8]) -> bool {
        let is_single = |home: &Home| *home.keyspace == *DEFAULT_KEYSPACE && home.settings.n == 1;
        self.has_several_members && is_single(self.home(key))
    }

    /// Whether a member was declared dead. It may still be an owner of keys, until they have moved.
    pub fn is_dead(&self, node: &NodeId) -> bool {
        self.dead.contains(node)
    }

    /// The data centres and racks of the members.
    pub fn sites(&self) -> &Sites {
        &self.sites
    }

    /// Whether `node` is in the data centre of this node.
    pub(crate) fn is_near(&self, node: &NodeId) -> bool {
        self.sites.datacentre(node) == self.sites.datacentre(&self.me)
    }

    /// This node.
    pub fn me(&self) -> &NodeId {
        &self.me
    }

    /// The replicas and settings of `key`.
    pub fn home(&self, key: &[u8]) -> &Arc<Home> {
        self.locate(key).home
    }

    /// The placement of `key` with its token, which callers may need too.
    pub fn locate(&self, key: &[u8]) -> KeyLocation<'_> {
        let mut homes = &self.default;
        if !self.keyspaces.is_empty() {
            let named = keyspace_prefix(key).and_then(|name| self.keyspaces.get(name));
            homes = named.unwrap_or(homes);
        }
        let token = Token::of(key);
        KeyLocation { home: &homes[self.arc(token)], token }
    }

    /// The virtual nodes at which arcs of the ring end, in ascending order.
    pub fn tokens(&self) -> impl Iterator<Item = Token> {
        self.tokens.iter().copied()
    }

    /// The replicas and settings of keys at `token`, for each keyspace.
    pub fn homes_at(&self, token: Token) -> impl Iterator<Item = &Arc<Home>> {
        let arc = self.arc(token);
        self.keyspaces.values().chain([&self.default]).map(move |homes| &homes[arc])
    }

    /// For each node, the part of all positions of which it is the first replica.
    pub fn shares(&self) -> BTreeMap<NodeId, f64> {
        let mut shares = BTreeMap::new();
        let before = self.tokens.iter().cycle().skip(self.tokens.len().saturating_sub(1));
        for ((token, before), home) in self.tokens.iter().zip(before).zip(&self.default) {
            let width = token.0.wrapping_sub(before.0) as f64 / 2_f64.powi(64);
            *shares.entry(home.primaries[0].clone()).or_default() += width;
        }
        shares
    }

    /// Splits the positions from `first` to `last` into ranges that each lie in one arc.
    pub(crate) fn arcs(&self, first: Token, last: Token) -> impl Iterator<Item = (Token, Token)> {
        let before = |end: Token| self.tokens.partition_point(|token| *token < end);
        let ends = &self.tokens[before(first)..before(last.max(first))];
        let ends = move || ends.iter().copied();
        let starts = [first].into_iter().chain(ends().map(|end| Token(end.0 + 1)));
        starts.zip(ends().chain([last]))
    }

    /// The index of the arc that contains `token`.
    fn arc(&self, token: Token) -> usize {
        let arc = self.tokens.partition_point(|start| *start < token);
        if arc == self.tokens.len() { 0 } else { arc }
    }

    /// The replicas and settings of keys at `token` in one keyspace.
    pub fn home_at(&self, keyspace: KeyspaceId, token: Token) -> &Arc<Home> {
        let named = self.names.get(usize::from(keyspace)).and_then(|it| self.keyspaces.get(it));
        &named.unwrap_or(&self.default)[self.arc(token)]
    }

    /// All trees of the cluster.
    pub fn trees(&self) -> impl Iterator<Item = (TreeId, &Tree)> {
        (self.first_tree..).zip(&self.trees)
    }

    /// The tree with this number. *Requires* that it is one of this placement.
    pub fn tree(&self, id: TreeId) -> &Tree {
        &self.trees[id - self.first_tree]
    }

    /// Whether the tree with this number is one of this placement.
    pub fn has_tree(&self, id: TreeId) -> bool {
        (self.first_tree..self.first_tree + self.trees.len()).contains(&id)
    }

    /// The trees whose replicas include this node, in ascending order of their names.
    pub fn my_trees(&self) -> impl Iterator<Item = (TreeId, &Tree)> {
        self.mine.iter().map(|id| (*id, self.tree(*id)))
    }

    /// The other nodes that share keys with this node.
    pub fn fellows(&self) -> BTreeSet<NodeId> {
        let all = self.my_trees().flat_map(|(_, tree)| tree.replicas.nodes());
        all.filter(|node| **node != self.me).cloned().collect()
    }

    /// The tree of this name, if this node is one of its replicas.
    pub fn own_tree(&self, name: &str) -> Option<TreeId> {
        let at = self.mine.binary_search_by(|id| self.tree(*id).name.as_str().cmp(name)).ok()?;
        Some(self.mine[at])
    }

    /// The tree of this name, if this node and `other` are both replicas of it.
    pub fn shared_tree(&self, name: &str, other: &NodeId) -> Option<TreeId> {
        self.own_tree(name).filter(|id| self.tree(*id).replicas.contains(other))
    }
}

/// The part of a key before its first colon.
fn keyspace_prefix(key: &[u8]) -> Option<&str> {
    let colon = key.iter().position(|&byte| byte == b':')?;
    std::str::from_utf8(&key[..colon]).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::ring::Ring;
    use crate::config::Policy;

    fn placement(node: &str) -> Placement {
        let member = |i| {
            let (client, peer) = (7000 + i, 8000 + i);
            format!("{{node: n{i}, client: '127.0.0.1:{client}', peer: '127.0.0.1:{peer}'}}")
        };
        let yaml = format!(
            "{{cluster: demo, node: {node}, data: /nowhere, members: [{}], \
             keyspaces: {{a: {{policy: register, n: 3, r: 2, w: 2}}}}}}",
            (1..=5).map(member).collect::<Vec<_>>().join(", ")
        );
        Placement::new(&serde_yaml::from_str(&yaml).unwrap()).unwrap()
    }

    #[test]
    fn a_key_lives_where_the_ring_says() {
        let placement = placement("n1");
        let ring = Ring::new((1..=5).map(|i| (NodeId::new(&format!("n{i}")).unwrap(), 1)));
        for i in 0..500 {
            let key = format!("a:{i}");
            let home = placement.home(key.as_bytes());
            let list = ring.preference(Token::of(key.as_bytes()), 3);
            assert_eq!(*home.primaries, *list.primaries, "{key}");
            assert_eq!(placement.tree(home.tree).replicas, list.replica_set(), "{key}");
            assert_eq!(home.is_mine, list.has_primary(placement.me()), "{key}");
        }
    }

    #[test]
    fn a_prefix_that_names_no_keyspace_belongs_to_the_default() {
        let placement = placement("n1");
        assert_eq!(placement.home(b"a:1").settings.policy, Policy::Register);
        for key in [&b"b:1"[..], b"a", b":", b"", b"\xff:1"] {
            assert_eq!(&*placement.home(key).keyspace, DEFAULT_KEYSPACE, "{key:?}");
        }
    }

    #[test]
    fn replicas_name_their_shared_trees_alike() {
        let (one, two) = (placement("n1"), placement("n2"));
        let names = |placement: &Placement, other: &str| -> Vec<String> {
            let other = NodeId::new(other).unwrap();
            placement
                .my_trees()
                .filter(|(_, tree)| tree.replicas.contains(&other))
                .map(|(_, tree)| tree.name.clone())
                .collect()
        };
        assert_eq!(names(&one, "n2"), names(&two, "n1"));
        assert_eq!(names(&one, "n2")[0], "a/n1,n2,n3");
    }
}
