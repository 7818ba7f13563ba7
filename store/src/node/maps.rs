//! Keeps this node's map of the cluster up to date: begins changes of members and keyspaces, votes on
//! the next map, and uses the one that was decided.
//!
//! ```text
//! change -> ClusterMap::begin -> propose … decided -> adopt -> told to all members -> adopt
//! run    -> settled in a step -> ClusterMap::next -> propose …
//! ```
//!
//! What a change does, and in which steps, is decided by [`ClusterMap`]; which map is used, by
//! [`Proposal`](crate::cluster::agreement::Proposal) and the votes in the directory's identity.

mod admission;
mod adoption;
mod ballots;
mod changing;
mod checkpoints;
mod dissent;
mod error;
mod keyspaces;
mod known;
mod origin;
mod protection;
mod reopening;
mod status;
mod strangers;
mod upkeep;

pub(super) use admission::{OTHER_KEYSPACES, has_joined};
pub(super) use adoption::dialled_members;
pub(super) use protection::anonymous_rights;
pub(super) use status::introduction;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::AtomicU64;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use rand::Rng;
use rand::rngs::ChaCha8Rng;
use resp::Address;
use tokio::sync::Notify;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::gate::Gate;
use super::settings::own_entry;
use crate::cluster::identity::{IdentityFile, State};
use crate::cluster::map::ClusterMap;
use crate::cluster::ring::NodeId;
use crate::cluster::roster::{Roster, is_routable};
use crate::cluster::topology::name;
use crate::config::{Config, Member};
use crate::metrics::Requests;
use crate::peer::message::TellMap;
use crate::replication::coordinator::Coordinator;
use error::ChangeError;

/// Pause between two polls for a later map, and for a step that can begin.
const TICK: Duration = Duration::from_millis(100);
/// Timeout for a message that is repeated anyway.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);
/// The first member by name begins each step. Another one does if that has not happened for this long.
const TURN: Duration = Duration::from_secs(1);

/// How long a node that has left still answers the others, which may not know of it yet.
const FAREWELL: Duration = Duration::from_millis(300);

/// Keeps this node's map of the cluster up to date.
pub(super) struct Maps {
    /// The configuration as in the file. The cluster may have other keyspaces and members.
    file: Config,
    coordinator: Arc<Coordinator>,
    identity: Arc<IdentityFile>,
    pub(super) gate: Arc<Gate>,
    requests: Arc<Requests>,
    /// The number of the last ballot of this node.
    round: AtomicU64,
    /// Held while a map is taken into use, and by work that must not outlast the current one.
    adopting: Arc<tokio::sync::Mutex<()>>,
    /// Held while a request to join is decided.
    admitting: tokio::sync::Mutex<()>,
    /// Held while a checkpoint is stored, so that generations only rise.
    checkpointing: tokio::sync::Mutex<()>,
    volatile: Mutex<Volatile>,
    has_ended: Notify,
}

/// The state that is in memory only. Its lock is taken after that of the identity.
#[derive(Default)]
struct Volatile {
    /// When this node began to use its map, if that was while it worked.
    adopted: Option<Instant>,
    /// Until then another proposer is probably still at work.
    ballot_ends: Option<Instant>,
    /// Why this node must end: it is no member any more, or cannot use the map.
    end: Option<End>,
    /// Stored in the identity with the next tick.
    roster: Roster,
    /// The last report of each member.
    reports: BTreeMap<NodeId, TellMap>,
    /// A node that has a later map, and is no member by this one.
    stranger: Option<(String, Address)>,
    /// Whether a member remembers a start of this node that the directory does not.
    is_rolled_back: bool,
    /// Nodes that have run with this one, and that neither its directory nor its file knows.
    forgotten: BTreeSet<NodeId>,
    /// The keyspaces that each member reported in its last handshake.
    opinions: BTreeMap<NodeId, dissent::Opinion>,
    /// How many records had been removed at the last checkpoint.
    removals: u64,
    /// The last epoch in which the replica has completed a purge.
    purged_epoch: u64,
}

/// Why a node ends by itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// It has left the cluster.
    Left,
    /// It failed to use a new map.
    Failed(String),
    /// It must reopen its directory to use this map.
    Reopen(Box<ClusterMap>),
    /// It must reopen its directory, because only a start removes this corruption.
    Corrupt,
}

impl Maps {
    pub(super) fn new(
        file: Config,
        coordinator: Arc<Coordinator>,
        identity: Arc<IdentityFile>,
        gate: Arc<Gate>,
        requests: Arc<Requests>,
    ) -> Maps {
        let roster = identity.read(|it| it.roster.clone());
        Maps {
            // Higher than every round that this node has used for the next map, because it votes for
            // its own proposals first.
            round: AtomicU64::new(coordinator.nonces.boot().max(identity.round())),
            adopting: Arc::default(),
            admitting: tokio::sync::Mutex::default(),
            checkpointing: tokio::sync::Mutex::default(),
            volatile: Mutex::new(Volatile { roster, ..Volatile::default() }),
            has_ended: Notify::new(),
            file,
            coordinator,
            identity,
            gate,
            requests,
        }
    }

    fn volatile(&self) -> MutexGuard<'_, Volatile> {
        self.volatile.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The name of the cluster.
    pub(super) fn cluster(&self) -> &str {
        &self.file.cluster
    }

    /// The map that this node uses.
    pub(super) fn current(&self) -> ClusterMap {
        self.identity.map().unwrap_or_else(|| ClusterMap::first(self.listed_members()))
    }

    /// The members of the file, with the new addresses of those that have moved.
    fn listed_members(&self) -> Vec<Member> {
        let (mut members, volatile) = (self.file.members.clone(), self.volatile());
        for member in &mut members {
            let node = name(member);
            let is_direct = volatile
                .roster
                .members
                .get(&node)
                .is_some_and(|it| it.addresses.contains(&member.peer));
            if is_direct
                && let Some(status) = volatile.reports.get(&node).and_then(|it| it.status.as_ref())
            {
                set_addresses(
                    member,
                    status.client.parse().ok(),
                    status.introduction.peer().map(Address::from),
                );
            }
        }
        members
    }

    /// Why `node`, which uses the map of `epoch`, must not connect, if the cluster has gone on without
    /// it.
    pub(super) fn refusal(&self, node: &str, epoch: u64) -> Option<String> {
        // With a later map it may be a member that this node has yet to learn of.
        let map = self.identity.map().filter(|map| map.epoch >= epoch)?;
        if map.dead.iter().any(|dead| dead.as_str() == node) {
            return Some(format!("`{node}` was declared dead, and is not a member"));
        }
        // A node that was never a member here may belong to the real cluster, and hold its only data.
        let was_member = NodeId::new(node).is_ok_and(|node| {
            self.identity.read(|it| {
                it.remembers(&node) || it.topologies.iter().any(|it| it.members.contains_key(&node))
            })
        });
        (was_member && !map.has_member(node)).then(|| format!("`{node}` is not a member"))
    }

    /// How long ago this node began to use its map, if that was while it worked.
    pub(super) fn adopted_age(&self) -> Option<Duration> {
        self.volatile().adopted.map(|at| at.elapsed())
    }

    /// Whether this node has left the cluster, and knows it.
    pub(super) fn has_left(&self) -> bool {
        self.volatile().end == Some(End::Left)
    }

    /// Returns when this node must end, with the reason.
    pub(super) async fn ended(&self) -> End {
        loop {
            let ended = self.has_ended.notified();
            let end = self.volatile().end.clone();
            if let Some(end) = end {
                if end == End::Left {
                    sleep(FAREWELL).await;
                }
                return end;
            }
            ended.await;
        }
    }

    pub(super) fn end(&self, why: End) {
        self.volatile().end.get_or_insert(why);
        self.has_ended.notify_waiters();
    }

    fn me(&self) -> &NodeId {
        self.coordinator.placement.me()
    }

    /// Whether all members are known to have settled in `map`, which this node still uses.
    fn is_settled_in(&self, map: &ClusterMap) -> bool {
        self.identity.read(|it| it.state == State::Settled && it.epoch() == map.epoch)
    }

    /// Keeps in touch with the members, and begins the steps of changes, until `shutdown`.
    pub(super) async fn run(self: Arc<Self>, mut random: ChaCha8Rng, shutdown: CancellationToken) {
        let cluster_id = random.next_u64();
        tokio::select! {
            () = shutdown.cancelled() => {}
            () = self.take_steps() => {}
            () = self.poll_members(random) => {}
            () = self.watch_denials() => {}
            () = self.maintain_identity() => {}
            () = self.maintain_origin(cluster_id) => {}
        }
    }

    async fn take_steps(self: &Arc<Self>) {
        let mut settled_at = None;
        loop {
            sleep(TICK).await;
            let map = self.current();
            if let Err(error) = self.take_step(&map, &mut settled_at).await {
                tracing::debug!("the next step of a cluster change is blocked: {error}");
            }
        }
    }

    /// Proposes the map that follows `map` without a command, if one is due. `settled_at` is the epoch
    /// in which one last became due, and when.
    async fn take_step(
        self: &Arc<Self>,
        map: &ClusterMap,
        settled_at: &mut Option<(u64, Instant)>,
    ) -> Result<(), ChangeError> {
        if self.volatile().ballot_ends.is_some_and(|end| Instant::now() < end) {
            return Ok(());
        }
        if let Some(next) = self.with_own_addresses(map) {
            return self.propose(next).await.map(drop);
        }
        if !self.is_settled_in(map) {
            return self.purge().await;
        }
        let Some(next) = map.next() else { return self.apply_edited_files(map).await };
        settled_at.take_if(|(epoch, _)| *epoch != map.epoch);
        let (_, since) = *settled_at.get_or_insert_with(|| (map.epoch, Instant::now()));
        if self.is_my_turn(&next, since.elapsed()) {
            let next = self.cancel_unless_empty(map).await?.unwrap_or(next);
            self.propose(next).await?;
        }
        Ok(())
    }

    /// The next map, if the agreed `map` has other addresses of this node than it listens at.
    fn with_own_addresses(&self, map: &ClusterMap) -> Option<ClusterMap> {
        let (mut next, own) =
            (ClusterMap { epoch: map.epoch + 1, ..map.clone() }, own_entry(&self.file));
        let entry = next.members.iter_mut().find(|it| it.node == own.node)?;
        set_addresses(entry, Some(own.client_address()), Some(own.peer_address()));
        (map.epoch > 0 && next.members != map.members).then_some(next)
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
}

/// Gives `member` those of the addresses that others can dial.
fn set_addresses(member: &mut Member, client: Option<Address>, peer: Option<Address>) {
    let can_dial =
        |it: &Address| is_routable(&it.socket) || (it.host.is_some() && it.socket.port() != 0);
    if let Some(Address { host, socket }) = client.filter(can_dial) {
        (member.client_host, member.client) = (host, socket);
    }
    if let Some(Address { host, socket }) = peer.filter(can_dial) {
        (member.peer_host, member.peer) = (host, socket);
    }
}

/// Serializes cluster state as YAML.
pub(super) fn text(state: &impl serde::Serialize) -> String {
    serde_yaml::to_string(state).expect("cluster state can be serialized")
}

/// Runs `work` on another thread. It completes even if the future is dropped.
pub(super) async fn blocking<T: Send + 'static, E: ToString>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, String> {
    let task = tokio::task::spawn_blocking(|| work().map_err(|error| error.to_string()));
    task.await.map_err(|error| error.to_string())?
}
