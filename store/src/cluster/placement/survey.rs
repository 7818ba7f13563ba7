//! Builds the homes and trees of a placement from the rings.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::home::FALLBACKS_MAX;
use super::{Home, KeyspaceId, Tree, TreeId};
use crate::cluster::owners::Owners;
use crate::cluster::ring::{KeyNodes, NodeId, ReplicaSet, Rings, Token};
use crate::cluster::topology::Topology;
use crate::config::{Keyspace, Policy, Quorum};

/// Builds the homes and trees from the rings.
pub(super) struct Survey<'a> {
    pub(super) me: NodeId,
    rings: &'a Rings,
    topology: &'a Topology,
    tokens: &'a [Token],
    first_tree: TreeId,
    pub(super) trees: Vec<Tree>,
    /// The members in this node's data centre that hold keys, in ascending order.
    pub(super) near: Vec<NodeId>,
}

impl<'a> Survey<'a> {
    pub(super) fn new(
        me: NodeId,
        rings: &'a Rings,
        topology: &'a Topology,
        tokens: &'a [Token],
        first_tree: TreeId,
    ) -> Survey<'a> {
        let (trees, near) = (Vec::new(), Vec::new());
        let mut survey = Survey { me, rings, topology, tokens, first_tree, trees, near };
        survey.near = rings.members().iter().filter(|it| survey.is_near(it)).cloned().collect();
        survey
    }

    /// The home of each arc in a keyspace. The nodes of an arc are computed twice, because keeping those of
    /// all arcs would take more memory than the result.
    pub(super) fn homes(
        &mut self,
        name: &str,
        id: KeyspaceId,
        settings: &Keyspace,
    ) -> Vec<Arc<Home>> {
        let keyspace: Arc<str> = name.into();
        let other_n = self.topology.other_n.get(name).copied();
        let rings = self.rings;
        let replicas = |token: &Token| rings.replicas(*token, settings.n, other_n);
        let mut arcs = BTreeMap::<_, Vec<usize>>::new();
        for (arc, token) in self.tokens.iter().enumerate() {
            arcs.entry(replicas(token).replica_sets()).or_default().push(arc);
        }
        let mut homes = vec![None; self.tokens.len()];
        self.trees.reserve_exact(arcs.len());
        for ((set, other), arcs) in arcs {
            let tree = self.first_tree + self.trees.len();
            self.trees.push(new_tree(&keyspace, set, other));
            let mut known: BTreeMap<KeyNodes, Arc<Home>> = BTreeMap::new();
            for arc in arcs {
                let mut nodes = replicas(&self.tokens[arc]);
                if settings.quorum == Quorum::Sloppy {
                    nodes.list.fallbacks = self.fallbacks(self.tokens[arc], &nodes);
                }
                let new_home =
                    |it: &KeyNodes| self.home((id, &keyspace), settings, it, tree).into();
                homes[arc] = Some(known.entry(nodes).or_insert_with_key(new_home).clone());
            }
        }
        homes.into_iter().flatten().collect()
    }

    fn is_near(&self, node: &NodeId) -> bool {
        self.topology.sites.datacentre(node) == self.topology.sites.datacentre(&self.me)
    }

    /// The first fallbacks in this node's data centre.
    fn fallbacks(&self, token: Token, replicas: &KeyNodes) -> Vec<NodeId> {
        let owners = BTreeSet::from_iter(replicas.owners());
        let near_owners =
            owners.iter().filter(|node| self.near.binary_search(node).is_ok()).count();
        // The exact number ends the walk early.
        let wanted = FALLBACKS_MAX.min(self.near.len() - near_owners);
        let near = self.rings.fallbacks(token, replicas).filter(|node| self.is_near(node));
        near.take(wanted).cloned().collect()
    }

    fn home(
        &self,
        (keyspace_id, keyspace): (KeyspaceId, &Arc<str>),
        settings: &Keyspace,
        nodes: &KeyNodes,
        tree: TreeId,
    ) -> Home {
        let KeyNodes { list, other } = nodes;
        let (me, sites) = (&self.me, &self.topology.sites);
        let others = list.primaries.iter().filter(|node| *node != me);
        let mut readers: Vec<NodeId> = others.cloned().collect();
        readers.sort_by_key(|node| (!self.is_near(node), node < me, node.clone()));
        let owners = Owners::of(nodes, me, sites);
        Home {
            keyspace: keyspace.clone(),
            keyspace_id,
            settings: settings.clone(),
            near: readers.iter().filter(|node| self.is_near(node)).count(),
            readers: readers.into(),
            is_mine: owners.all().contains(me),
            is_only_replica: matches!(settings.policy, Policy::Register | Policy::Lww)
                && owners.all()[..] == [me.clone()]
                && list.fallbacks.is_empty(),
            primaries: match other {
                None => owners.clone(),
                Some(_) => Owners::primaries(nodes, me, sites),
            },
            owners,
            stand_ins: list.fallbacks[..].into(),
            tree,
        }
    }
}

fn new_tree(keyspace: &Arc<str>, set: ReplicaSet, other: Option<ReplicaSet>) -> Tree {
    let keyspace = keyspace.clone();
    let Some(other) = other else {
        return Tree { name: format!("{keyspace}/{set}"), keyspace, replicas: set };
    };
    let replicas = ReplicaSet::new(set.nodes().iter().chain(other.nodes()).cloned());
    Tree { name: format!("{keyspace}/{set}+{other}"), keyspace, replicas }
}
