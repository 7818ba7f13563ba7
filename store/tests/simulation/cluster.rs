//! The members of the simulated cluster, and the replicas of its keys.
//!
//! All nodes are started with the same [`Settings`], and go through the same
//! [maps](store::cluster::map::ClusterMap) while the cluster works.

use std::net::SocketAddr;
use std::sync::Arc;

use store::cluster::identity::{Identity, State};
use store::cluster::keyspaces::Keyspaces;
use store::cluster::map::ClusterMap;
use store::cluster::placement::{Home, Placement};
use store::cluster::topology::{Replication, Topology};
use store::config::{Config, Keyspace, Level, Limits, Member, Quorum, Sync};
use store::replication::catch_up::Gap;

use crate::letter::Key;
use crate::node::Node;
use crate::placements::Placements;
use crate::plan::{KEYS, KEYSPACES, name};

/// The maximum number of members.
pub(crate) const NODES: usize = 6;

/// The number of replicas of a key, and the sizes of its quorums.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Levels {
    /// In each data centre.
    pub(crate) n: usize,
    pub(crate) r: Level,
    pub(crate) w: Level,
}

/// The settings with which all nodes are started.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Settings {
    /// The shares of the ring for each node; `None`: it is no member.
    pub(crate) weights: [Option<u32>; NODES],
    /// For each keyspace.
    pub(crate) levels: [Levels; KEYSPACES.len()],
    /// The number of data centres, over which the nodes are spread in turn.
    pub(crate) centres: usize,
}

/// A member of the cluster that has this weight, in the data centre that is its turn of `centres`.
pub(crate) fn member(node: usize, weight: u32, centres: usize) -> Member {
    // No simulated node listens on an address.
    let nowhere = SocketAddr::from(([127, 0, 0, 1], 0));
    let datacentre = if centres == 1 { String::new() } else { format!("c{}", node % centres) };
    Member { weight, datacentre, ..Member::new(Node::name(node).to_string(), nowhere, nowhere) }
}

/// The simulated keyspaces with these levels.
pub(crate) fn keyspaces(levels: &[Levels; KEYSPACES.len()]) -> Keyspaces {
    let mut all = Keyspaces::of(&config(&[member(0, 1, 1)]));
    for (keyspace, &Levels { n, r, w }) in KEYSPACES.iter().zip(levels) {
        let quorum = if keyspace.is_sloppy { Quorum::Sloppy } else { Quorum::Strict };
        let settings = Keyspace { policy: keyspace.policy, n, r, w, quorum, ..Keyspace::default() };
        all = all.with(keyspace.name, Some(settings));
    }
    all
}

/// Whether a node accepts a file with these members and keyspaces.
pub(crate) fn is_valid(members: &[Member], keyspaces: &Keyspaces) -> bool {
    store::node::check(&keyspaces.applied_to(&config(members))).is_ok()
}

/// The configuration of the first of these members, without keyspaces.
fn config(members: &[Member]) -> Config {
    Config {
        cluster: "simulated".to_owned(),
        node: members[0].node.clone(),
        data: "/nowhere".into(),
        sync: Sync::Always,
        members: members.to_vec(),
        keyspaces: [].into(),
        default: None,
        metrics: None,
        limits: Limits::default(),
        join: false,
        replaces: None,
        accept_loss: false,
        is_new_cluster: false,
        listen: store::config::Listen::default(),
        insecure: false,
        auth: None,
        tls: store::config::Tls::default(),
    }
}

/// The replicas of a key.
#[derive(Debug)]
struct Seats {
    primaries: Vec<usize>,
    owners: Vec<usize>,
}

/// The members of the cluster, and the placement of its keys.
pub(crate) struct Cluster {
    pub(crate) map: ClusterMap,
    /// The keyspaces as of the last complete change.
    pub(crate) keyspaces: Keyspaces,
    pub(crate) centres: usize,
    /// The members, except those declared dead.
    pub(crate) members: Vec<usize>,
    pub(crate) topology: Topology,
    pub(crate) digest: u64,
    names: Vec<String>,
    placements: Arc<Placements>,
    seats: Vec<Seats>,
}

impl Cluster {
    /// The cluster that is started with these settings.
    pub(crate) fn of(settings: &Settings) -> Arc<Cluster> {
        let weights = settings.weights.iter().enumerate();
        let members = weights.filter_map(|(node, it)| Some(member(node, (*it)?, settings.centres)));
        let (members, keyspaces) = (members.collect::<Vec<_>>(), keyspaces(&settings.levels));
        assert!(is_valid(&members, &keyspaces), "a plan has invalid settings: {settings:?}");
        Cluster::new(ClusterMap::first(members), keyspaces, settings.centres)
    }

    /// This cluster with another map.
    pub(crate) fn with(&self, map: ClusterMap) -> Arc<Cluster> {
        let keyspaces = map.keyspaces.as_ref().unwrap_or(&self.keyspaces).clone();
        Cluster::new(map, keyspaces, self.centres)
    }

    /// The cluster with this map and these keyspaces, which replace those of the map.
    pub(crate) fn new(mut map: ClusterMap, keyspaces: Keyspaces, centres: usize) -> Arc<Cluster> {
        map.keyspaces = map.keyspaces.map(|_| keyspaces.clone());
        let active = map.active_keyspaces();
        let config = active.as_ref().unwrap_or(&keyspaces).applied_to(&config(&map.members));
        let topology = map.topology(&Topology::of(&config));
        let alive = topology.members.keys().filter(|node| !topology.dead.contains(*node));
        let members: Vec<usize> = alive.map(Node::place).collect();
        let placements = Placements::of(config, &topology);
        let placement = placements.seen_by(members[0]);
        let names: Vec<String> = (0..KEYS.len()).map(name).collect();
        let seats = names.iter().map(|name| {
            let home = placement.home(name.as_bytes());
            let places =
                |nodes: &[store::cluster::ring::NodeId]| nodes.iter().map(Node::place).collect();
            Seats { primaries: places(&home.primaries), owners: places(home.owners.all()) }
        });
        let seats = seats.collect();
        let digest = topology.digest();
        Arc::new(Cluster {
            map,
            keyspaces,
            centres,
            members,
            topology,
            digest,
            names,
            placements,
            seats,
        })
    }

    /// The nodes that hold `key`, nearest first.
    pub(crate) fn primaries(&self, key: Key) -> &[usize] {
        &self.seats[key].primaries
    }

    /// The nodes that store `key`: more than the primaries while it moves.
    pub(crate) fn owners(&self, key: Key) -> &[usize] {
        &self.seats[key].owners
    }

    /// The data centre of `node`, by its number.
    pub(crate) fn centre(&self, node: usize) -> usize {
        node % self.centres
    }

    /// Whether `node` is a primary of `key`.
    pub(crate) fn is_primary(&self, node: usize, key: Key) -> bool {
        self.seats[key].primaries.contains(&node)
    }

    /// Whether `node` stores `key`.
    pub(crate) fn is_owner(&self, node: usize, key: Key) -> bool {
        self.seats[key].owners.contains(&node)
    }

    /// The keys that both nodes store.
    pub(crate) fn shared(&self, one: usize, other: usize) -> impl Iterator<Item = Key> {
        (0..KEYS.len()).filter(move |key| self.is_owner(one, *key) && self.is_owner(other, *key))
    }

    /// The number of replicas of `key`, and the sizes of its quorums.
    pub(crate) fn levels(&self, key: Key) -> Levels {
        let Replication { n, r, w, .. } = self.topology.keyspaces[KEYS[key].name];
        Levels { n, r, w }
    }

    /// The replicas and settings of `key`.
    pub(crate) fn home(&self, key: Key) -> &Home {
        self.placement(self.members[0]).home(self.names[key].as_bytes())
    }

    /// The placement as the member `node` sees it.
    pub(crate) fn placement(&self, node: usize) -> &Placement {
        assert!(self.members.contains(&node), "only members have a placement");
        self.placements.seen_by(node)
    }

    /// What the member `node` may lack if its directory has this `identity`.
    pub(crate) fn gap(&self, node: usize, identity: &Identity) -> Gap {
        self.placements.gap(node, identity)
    }

    /// The identity of a new directory.
    pub(crate) fn identity(&self, node: usize, state: State) -> Identity {
        let first = Identity::first("simulated", Node::name(node), state, self.topology.clone());
        Identity { abstains: state == State::New, ..first }
    }
}
