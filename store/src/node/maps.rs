//! Keeps this node's map of the cluster up to date: begins changes of members and weights, votes on
//! the next map, and uses the one that was decided.
//!
//! ```text
//! change -> ClusterMap::begin -> propose … decided -> adopt -> told to all members -> adopt
//! run    -> settled in a step -> ClusterMap::next -> propose …
//! ```
//!
//! What a change does, and in which steps, is decided by [`ClusterMap`]; which map is used, by
//! [`Proposal`] and the votes in the directory's identity.

use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rand::Rng;
use rand::rngs::ChaCha8Rng;
use tokio::sync::Notify;
use tokio::time::{MissedTickBehavior, interval, sleep};
use tokio_util::sync::CancellationToken;

mod ballots;
mod changing;
mod known;

pub(super) use changing::ChangeError;

use super::directory;
use crate::background::in_turns;
use crate::bug::Bug;
use crate::cluster::identity::{IdentityFile, State};
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::cluster::topology::Topology;
use crate::config::{Config, Member};
use crate::mark::Mark;
use crate::peer::message::{Answer, Ask, TellMap};
use crate::replication::coordinator::Coordinator;
use crate::replication::replica::ReplicaError;
use crate::storage::lsm::Lsm;

/// Pause between two looks for a later map, and for a step that can begin.
const TICK: Duration = Duration::from_millis(100);
/// While no change is under way, only every so many looks ask for a later map.
const QUIET_LOOKS: u32 = 10;
/// Timeout for the answer of one member.
const PATIENCE: Duration = Duration::from_millis(500);
/// The first member by name begins each step. Another one does if that has not happened for this long.
const TURN: Duration = Duration::from_secs(1);

/// How long a node that has left still answers the others, which may not know of it yet.
const FAREWELL: Duration = Duration::from_millis(300);

/// Keeps this node's map of the cluster up to date.
pub(super) struct Maps {
    /// The configuration of this node, with the settings of keyspaces.
    config: Config,
    coordinator: Arc<Coordinator>,
    identity: Arc<IdentityFile>,
    engine: Arc<Lsm>,
    /// The number of the last ballot of this node.
    round: AtomicU64,
    /// Held while a map is taken into use.
    adopting: tokio::sync::Mutex<()>,
    /// When this node began to use its map, if that was while it worked.
    adopted: Mutex<Option<Instant>>,
    /// Why this node must end: it is no member any more, or cannot use the map.
    end: Mutex<Option<End>>,
    has_ended: Notify,
}

/// Why a node ends by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// It has left the cluster.
    Left,
    /// It failed to use a new map.
    Failed(String),
}

impl End {
    /// The error with which the node ends, if it is one.
    pub(super) fn reason(self) -> Option<String> {
        match self {
            End::Left => None,
            End::Failed(why) => Some(why),
        }
    }
}

impl Maps {
    pub(super) fn new(
        config: Config,
        coordinator: Arc<Coordinator>,
        identity: Arc<IdentityFile>,
        engine: Arc<Lsm>,
    ) -> Maps {
        // Higher than every round that this node has used for the next map, because it votes for its
        // own proposals first.
        let round = AtomicU64::new(coordinator.nonces.boot().max(identity.round()));
        let (adopted, end, has_ended) = (Mutex::default(), Mutex::default(), Notify::new());
        let adopting = tokio::sync::Mutex::default();
        Maps { config, coordinator, identity, engine, round, adopting, adopted, end, has_ended }
    }

    /// The name of the cluster.
    pub(super) fn cluster(&self) -> &str {
        &self.config.cluster
    }

    /// The map that this node uses.
    pub(super) fn current(&self) -> ClusterMap {
        let first = || ClusterMap::first(self.config.members.clone());
        self.identity.map().unwrap_or_else(first)
    }

    /// Why `node`, which uses the map of `epoch`, must not connect, if the cluster has gone on without
    /// it.
    pub(super) fn refusal(&self, node: &str, epoch: u64) -> Option<String> {
        // With a later map it may be a member that this node has yet to learn of.
        let map = self.identity.map().filter(|map| map.epoch >= epoch)?;
        if map.dead.iter().any(|dead| dead.as_str() == node) {
            return Some(format!("`{node}` was declared dead, and is no member"));
        }
        (!map.has_member(node)).then(|| format!("`{node}` is no member"))
    }

    /// How long ago this node began to use its map, if that was while it worked.
    pub(super) fn adopted_age(&self) -> Option<Duration> {
        self.adopted.lock().unwrap_or_else(PoisonError::into_inner).map(|at| at.elapsed())
    }

    /// Whether this node has left the cluster, and knows it.
    pub(super) fn has_left(&self) -> bool {
        *self.end.lock().unwrap_or_else(PoisonError::into_inner) == Some(End::Left)
    }

    /// Returns when this node must end, with the reason.
    pub(super) async fn ended(&self) -> End {
        loop {
            let ended = self.has_ended.notified();
            let end = self.end.lock().unwrap_or_else(PoisonError::into_inner).clone();
            if let Some(end) = end {
                if end == End::Left {
                    sleep(FAREWELL).await;
                }
                return end;
            }
            ended.await;
        }
    }

    fn end(&self, why: End) {
        self.end.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(why);
        self.has_ended.notify_waiters();
    }

    fn me(&self) -> &NodeId {
        self.coordinator.placement.me()
    }

    /// Learns of later maps, and begins the steps of a change, until `shutdown`.
    pub(super) async fn run(self: Arc<Self>, mut random: ChaCha8Rng, shutdown: CancellationToken) {
        let rounds = async {
            let mut tick = interval(TICK);
            tick.set_missed_tick_behavior(MissedTickBehavior::Delay);
            let mut settled = None;
            for look in 0_u32.. {
                tick.tick().await;
                // Decided maps are sent to all members; this is for those that missed one.
                if look.is_multiple_of(QUIET_LOOKS) || !self.current().is_complete() {
                    self.look_for_later(random.next_u64()).await;
                }
                let is_settled = self.identity.state() == State::Settled;
                let next = self.current().next().filter(|_| is_settled);
                let Some(next) = next else {
                    settled = None;
                    continue;
                };
                let since = *settled.get_or_insert_with(Instant::now);
                if self.is_my_turn(&next, since.elapsed()) {
                    match self.propose(next).await {
                        Ok(_) => settled = None,
                        Err(error) => tracing::debug!("the next step of a change waits: {error}"),
                    }
                }
            }
        };
        tokio::select! {
            () = shutdown.cancelled() => {}
            () = rounds => {}
        }
    }

    /// Whether this node should propose `next`, which could have been decided since `waited`. Only
    /// members that stay do.
    fn is_my_turn(&self, next: &ClusterMap, waited: Duration) -> bool {
        let stays = next.has_member(self.me().as_str());
        let is_first = |member: &&Member| {
            let node = NodeId::new(&member.node);
            node.is_ok_and(|node| node == *self.me() || self.coordinator.view.is_up(&node))
        };
        let first = next.members.iter().filter(is_first).map(|member| &member.node).min();
        stays && (first.is_some_and(|first| first == self.me().as_str()) || waited > TURN)
    }

    /// Asks a random member whether it has a later map.
    async fn look_for_later(&self, random: u64) {
        let mut others = self.coordinator.peers.nodes();
        others.retain(|node| self.coordinator.peers.is_connected(node));
        let Some(at) = random.checked_rem(others.len() as u64) else { return };
        let ask = Ask::Map(TellMap { epoch: self.current().epoch, map: None });
        let deadline = Instant::now() + PATIENCE;
        if let Ok(Answer::Map(told)) =
            self.coordinator.peers.call(&others[at as usize], ask, deadline).await
        {
            self.learn(&told).await;
        }
    }

    /// Takes in a map that another member tells of. Returns this node's, if it is later than that.
    pub(super) async fn learn(&self, told: &TellMap) -> Answer {
        if let Some(map) = &told.map {
            match crate::yaml::parse::<ClusterMap>(map) {
                Ok(map) => self.adopt(map).await,
                Err(error) => return Answer::refused(format!("ERR no map of a cluster: {error}")),
            }
        }
        let current = self.current();
        let map = (current.epoch > told.epoch).then(|| text(&current));
        Answer::Map(TellMap { epoch: current.epoch, map })
    }

    /// The map that this node uses, as YAML.
    pub(super) fn text(&self) -> String {
        text(&self.current())
    }

    /// The epoch of the map, and the step that is under way: two fields of `INFO`.
    pub(super) fn state(&self) -> (u64, String) {
        let map = self.current();
        let phase = map.change.map_or_else(|| "none".to_owned(), |change| change.phase.to_string());
        (map.epoch, phase)
    }

    /// Uses a decided map from now on, if it is later than the current one.
    async fn adopt(&self, map: ClusterMap) {
        let _one_at_a_time = self.adopting.lock().await;
        let epoch = map.epoch;
        if epoch <= self.current().epoch {
            return;
        }
        let is_member = |member: &Member| member.node == self.me().as_str();
        if !map.members.iter().any(is_member) {
            tracing::info!(epoch, "this node has left the cluster");
            let identity = self.identity.clone();
            // The next start with this directory is refused.
            let left = tokio::task::spawn_blocking(move || identity.leave(map)).await;
            if !matches!(left, Ok(Ok(()))) {
                tracing::warn!("failed to store that this node has left: {left:?}");
            }
            return self.end(End::Left);
        }
        let (identity, coordinator) = (self.identity.clone(), self.coordinator.clone());
        let topology = map.topology(&Topology::of(&self.config));
        let config = self.config.clone();
        let switch = move || -> Result<bool, ReplicaError> {
            let members = known_by(&config, &map);
            let before = coordinator.placement.now();
            let next = before.after(&config, &topology).expect("names were validated");
            let ahead = in_turns(|| coordinator.replica.read_ahead(&next))?;
            identity.adopt(map, topology.clone(), |identity| {
                let Coordinator { replica, hints, peers, view, limits, .. } = &*coordinator;
                let alive: Vec<Member> = members
                    .into_iter()
                    .filter(|member| NodeId::new(&member.node).is_ok_and(|it| !next.is_dead(&it)))
                    .collect();
                let names = alive.iter().filter_map(|member| NodeId::new(&member.node).ok());
                view.set_members(names.collect::<Vec<_>>());
                peers.set_epoch(epoch);
                peers.set_members(&alive).expect("names were validated");
                let catch_up = directory::catch_up_since(identity, *limits, &next, replica.age());
                replica.replace_placement(Arc::new(next), catch_up, ahead)?;
                if !Bug::HintsNotReaddressed.is_planted() {
                    hints.readdress();
                }
                Ok(())
            })
        };
        match tokio::task::spawn_blocking(switch).await {
            Ok(Ok(false)) => {}
            Ok(Ok(true)) => {
                let now = Some(Instant::now());
                *self.adopted.lock().unwrap_or_else(PoisonError::into_inner) = now;
                let phase = self.current().change.map(|change| change.phase.to_string());
                Mark::MapChanged.hit();
                tracing::info!(epoch, phase, "uses the next map of the cluster");
            }
            Ok(Err(error)) => self.end(End::Failed(error.to_string())),
            Err(error) => self.end(End::Failed(error.to_string())),
        }
    }
}

/// The members of `map`. The configuration knows better how this node reaches those it lists.
pub(super) fn known_by(config: &Config, map: &ClusterMap) -> Vec<Member> {
    let address = |member: &Member| {
        let known = config.members.iter().find(|known| known.node == member.node);
        known.map_or_else(
            || member.clone(),
            |known| Member { client: known.client, peer: known.peer, ..member.clone() },
        )
    };
    map.members.iter().map(address).collect()
}

fn text(map: &ClusterMap) -> String {
    serde_yaml::to_string(map).expect("a map can be serialized")
}
