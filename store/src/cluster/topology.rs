//! The topology of a cluster: which nodes hold which keys, and the sizes of quorums.
//!
//! The topology is a function of the members, their weights and sites, and the `n`, `r` and `w` of each
//! keyspace. A data directory records the topologies it was used with (see
//! [`Identity`](crate::cluster::identity::Identity)). So a node that is started with another one knows for
//! which replica sets its directory may lack acknowledged writes.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::cluster::ring::{NodeId, ReplicaSet, Ring, Rings, Site, Sites, TokenSeeds};
use crate::config::{Config, Keyspace, Level, Member, Quorum, may_hold_all_copies, overlap};

/// The name of the default keyspace in storage and in the names of its trees.
pub const DEFAULT_KEYSPACE: &str = "default";

/// Which nodes hold which keys, and the sizes of quorums.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Topology {
    /// Every member, with its shares of the ring.
    pub members: BTreeMap<NodeId, u32>,
    /// Every keyspace, the default one under its name in storage.
    pub keyspaces: BTreeMap<String, Replication>,
    /// While keys move to other nodes: the shares of the [other ring](Rings), whose replicas store
    /// every write too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<BTreeMap<NodeId, u32>>,
    /// Members that were declared dead. They still count in the quorums of the keys they held, and
    /// are never asked.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub dead: BTreeSet<NodeId>,
    /// The data centres and racks of the members.
    #[serde(default, skip_serializing_if = "Sites::is_empty")]
    pub sites: Sites,
    /// The token seeds that are not the names of their members.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub seeds: TokenSeeds,
    /// While the settings of keyspaces change: their `n` in the other ring.
    #[serde(default, rename = "other-n", skip_serializing_if = "BTreeMap::is_empty")]
    pub other_n: BTreeMap<String, usize>,
    /// Keyspaces that are being added or dropped, or that get another policy.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fences: BTreeMap<String, Fence>,
}

/// How far the keys of a keyspace are out of service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Fence {
    /// Requests of clients are refused.
    Closed,
    /// In addition, nodes delete their records and store no new ones.
    Purging,
}

/// The token seeds of `members`. *Requires* valid names.
pub fn seeds(members: &[Member]) -> TokenSeeds {
    let seeded = members.iter().filter(|member| member.seed() != member.node);
    seeded.map(|member| (name(member), member.seed().to_owned())).collect()
}

/// The sites of `members`. *Requires* valid names.
pub fn sites(members: &[Member]) -> Sites {
    let site =
        |member: &Member| Site { datacentre: member.datacentre.clone(), rack: member.rack.clone() };
    members.iter().map(|member| (name(member), site(member))).collect()
}

/// The name of a member of a validated configuration or map.
pub(crate) fn name(member: &Member) -> NodeId {
    NodeId::new(&member.node).expect("the names were validated")
}

/// How a keyspace replicates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replication {
    /// The number of replicas of each key in each data centre.
    pub n: usize,
    /// The replies a read waits for.
    pub r: Level,
    /// The acknowledgements a write waits for.
    pub w: Level,
    /// Whose replies and acknowledgements count.
    #[serde(default, skip_serializing_if = "Quorum::is_default")]
    pub quorum: Quorum,
}

impl From<&Keyspace> for Replication {
    fn from(Keyspace { n, r, w, quorum, .. }: &Keyspace) -> Replication {
        Replication { n: *n, r: *r, w: *w, quorum: *quorum }
    }
}

impl Replication {
    /// Whether every read quorum overlaps every write quorum, for keys with these numbers of replicas
    /// in each data centre.
    pub fn is_consistent(&self, centres: &[usize]) -> bool {
        self.quorum == Quorum::Strict && overlap((self.r, centres), (self.w, centres))
    }

    /// Whether reads with the settings `now` still overlap every write that was acknowledged with
    /// the settings `self`, provided that nodes which became replicas since have all of these
    /// writes. `replicas` are those of a key now, and before.
    pub(super) fn is_met_by(
        &self,
        now: Replication,
        replicas: (&[NodeId], &Sites),
        before: (&[NodeId], &Sites),
    ) -> bool {
        let [is, was] = [replicas, before].map(|(nodes, sites)| sites.by_centre(nodes));
        let names: BTreeSet<&str> = is.keys().chain(was.keys()).copied().collect();
        let sizes = |centres: &BTreeMap<&str, Vec<NodeId>>| -> Vec<usize> {
            names.iter().map(|name| centres.get(name).map_or(0, Vec::len)).collect()
        };
        let (is, was) = (sizes(&is), sizes(&was));
        if !now.is_consistent(&is) {
            return true;
        }
        // A replica that is said to be in another data centre now lacks what was written there.
        let has_moved = |node: &NodeId| before.1.datacentre(node) != replicas.1.datacentre(node);
        let knows_centres = now.r.knows_centres() || self.w.knows_centres();
        self.quorum == Quorum::Strict
            && overlap((now.r, &is), (self.w, &was))
            && !(knows_centres && replicas.0.iter().any(has_moved))
    }
}

impl Topology {
    /// The topology of a validated configuration.
    pub fn of(config: &Config) -> Topology {
        let members = config.members.iter().map(|member| (name(member), member.weight));
        let named = config.keyspaces.iter().map(|(name, settings)| (name.as_str(), settings));
        let default = config.default_keyspace();
        let keyspaces = named.chain([(DEFAULT_KEYSPACE, &default)]);
        Topology {
            members: members.collect(),
            keyspaces: keyspaces.map(|(name, it)| (name.to_owned(), it.into())).collect(),
            sites: sites(&config.members),
            seeds: seeds(&config.members),
            ..Topology::default()
        }
    }

    /// A digest that is equal on nodes with the same placement of keys and the same quorums.
    pub fn digest(&self) -> u64 {
        // Members compare digests, so this text is part of the peer protocol.
        let Topology { members, keyspaces, other, dead, sites, seeds, other_n, fences } = self;
        let mut text = format!("Topology {{ members: {members:?}, keyspaces: {keyspaces:?} }}");
        if other.is_some() || !dead.is_empty() {
            write!(text, " {other:?} {dead:?}").expect("writing to a String cannot fail");
        }
        if !sites.is_empty() {
            write!(text, " {sites:?}").expect("writing to a String cannot fail");
        }
        if !seeds.is_empty() {
            write!(text, " {seeds:?}").expect("writing to a String cannot fail");
        }
        if !other_n.is_empty() || !fences.is_empty() {
            write!(text, " {other_n:?} {fences:?}").expect("writing to a String cannot fail");
        }
        xxh3_64(text.as_bytes())
    }

    /// The rings that place keys.
    pub fn rings(&self) -> Rings {
        Rings::new(&self.members, self.other.as_ref(), &self.sites, &self.seeds)
    }

    /// The number of replicas in each data centre, of a key that has `n` in each if there are as many
    /// members.
    pub fn replicas(&self, n: usize) -> Vec<usize> {
        replicas(&self.members, &self.sites, n)
    }

    /// Whether a keyspace allows sloppy quorums, so that a hint may be one of the acknowledged
    /// copies.
    pub fn has_sloppy_quorums(&self) -> bool {
        self.keyspaces.values().any(|it| it.quorum == Quorum::Sloppy)
    }

    /// Members of `self` that `now` lacks and that may hold the only copies of acknowledged writes,
    /// because `w` or more replicas of some keys are among them. `None` if the remaining members
    /// have a copy of each write. Keyspaces that are not used are left out. With a sloppy quorum
    /// any member may have been a stand-in, so all members count as replicas.
    pub fn irreplaceable(&self, now: &Topology, is_used: impl Fn(&str) -> bool) -> Option<Loss> {
        let is_gone = |node: &&NodeId| !now.members.contains_key(*node);
        let ring = self.ring();
        for (keyspace, Replication { n, w, quorum, .. }) in
            self.keyspaces.iter().filter(|it| is_used(it.0))
        {
            let everyone = || ReplicaSet::new(ring.points().iter().map(|(_, node)| node.clone()));
            let sets = match quorum {
                Quorum::Sloppy => Vec::from_iter((ring.members() > 0).then(everyone)),
                Quorum::Strict => ring.replica_sets(*n),
            };
            for set in sets {
                let gone: Vec<NodeId> = set.nodes().iter().filter(is_gone).cloned().collect();
                let all = self.sites.by_centre(set.nodes());
                let gone_in = self.sites.by_centre(&gone);
                let centres = all.iter().map(|(centre, nodes)| {
                    (gone_in.get(centre).map_or(0, Vec::len), nodes.len().min(*n))
                });
                if may_hold_all_copies(*w, &centres.collect::<Vec<_>>()) {
                    return Some(Loss { keyspace: keyspace.clone(), gone, w: *w });
                }
            }
        }
        None
    }

    fn ring(&self) -> Ring {
        let members = self.members.iter().map(|(node, weight)| (node.clone(), *weight));
        Ring::with_seeds(members, self.sites.clone(), &self.seeds)
    }
}

/// The number of replicas in each data centre, for members with these weights, of keys that have `n` in
/// each if there are as many members.
pub(super) fn replicas(weights: &BTreeMap<NodeId, u32>, sites: &Sites, n: usize) -> Vec<usize> {
    let holders = weights.iter().filter(|(_, weight)| **weight > 0).map(|(node, _)| node);
    sites.by_centre(holders).values().map(|centre| centre.len().min(n)).collect()
}

/// Members that were removed from a cluster together with every copy that an acknowledged write may
/// have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Loss {
    /// The keyspace of such writes.
    pub keyspace: String,
    /// The members, in ascending order.
    pub gone: Vec<NodeId>,
    /// The copies of an acknowledged write.
    pub w: Level,
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// A cluster of n1, n2 … with these weights, seen from n1.
    pub(crate) fn config(weights: &[u32], keyspaces: &str) -> Config {
        let member = |(i, weight): (usize, &u32)| {
            let (i, port) = (i + 1, 7000 + 2 * i);
            let next = port + 1;
            format!(
                "{{node: n{i}, client: '127.0.0.1:{port}', peer: '127.0.0.1:{next}', weight: {weight}}}"
            )
        };
        let members: Vec<String> = weights.iter().enumerate().map(member).collect();
        let yaml = format!(
            "{{cluster: demo, node: n1, data: /nowhere, members: [{}], keyspaces: {{{keyspaces}}}}}",
            members.join(", ")
        );
        serde_yaml::from_str(&yaml).unwrap()
    }

    /// A keyspace `a` of registers.
    pub(crate) fn a(n: usize, r: usize, w: usize) -> String {
        format!("a: {{policy: register, n: {n}, r: {r}, w: {w}}}")
    }

    #[test]
    fn members_may_go_as_long_as_each_write_has_a_copy_elsewhere() {
        let topology = |weights: &[u32]| Topology::of(&config(weights, &a(3, 2, 2)));
        let is_a = |keyspace: &str| keyspace == "a";
        let before = topology(&[1; 5]);
        assert_eq!(
            before.irreplaceable(&topology(&[1; 4]), is_a),
            None,
            "n5 holds only one of three copies"
        );
        let loss = before
            .irreplaceable(&topology(&[1; 3]), is_a)
            .expect("n4 and n5 hold two of three copies");
        assert_eq!(loss.gone, ["n4", "n5"].map(|name| NodeId::new(name).unwrap()));
        let drained = topology(&[1, 1, 1, 0, 0]);
        assert_eq!(
            drained.irreplaceable(&topology(&[1; 3]), is_a),
            None,
            "nodes of weight 0 hold no keys"
        );
        let single = before.irreplaceable(&topology(&[1; 4]), |_| true).expect("n is 1");
        assert_eq!(single.keyspace, DEFAULT_KEYSPACE);
    }

    #[test]
    fn a_stand_in_may_hold_one_of_the_copies_of_a_sloppy_quorum() {
        let loss = |quorum: &str| {
            let keyspace = format!("a: {{policy: register, n: 3, r: 1, w: 3, quorum: {quorum}}}");
            let of = |members| Topology::of(&config(&vec![1; members], &keyspace));
            of(40).irreplaceable(&of(37), |keyspace| keyspace == "a")
        };
        assert_eq!(loss("strict"), None, "these three share no key");
        assert_eq!(loss("sloppy").expect("they may have stood in").gone.len(), 3);
    }

    #[test]
    fn a_topology_is_known_again_by_its_text_and_its_digest() {
        let topology = Topology::of(&config(&[1, 2, 0], &a(2, 1, 2)));
        let text = serde_yaml::to_string(&topology).unwrap();
        assert_eq!(serde_yaml::from_str::<Topology>(&text).unwrap(), topology);
        let other = Topology::of(&config(&[1, 2, 1], &a(2, 1, 2)));
        assert_ne!(topology.digest(), other.digest());
    }
}
