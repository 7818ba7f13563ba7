//! Coordination of client requests, which any node can do for any key: executes the actions that a
//! [`Request`] returns.
//!
//! ```text
//! begin -> actions -> calls to replicas … replies -> actions -> … -> client answered
//!                                         late replies, repairs, hints continue in the background
//! ```
//!
//! Most reads and writes need no request: see [`DigestRead`] and [`Broadcast`]. Calls to this node
//! itself go straight to its own replica; those to others over their link. Each call ends by the
//! deadline of its request, or its link reports a timeout, so nothing here waits forever. Beginning
//! a request never waits. A caller with several requests begins them all, lets the engine commit
//! their writes together ([`Replica::lead`]), and then waits for those that are not finished
//! ([`Begun`]).

mod admission;
mod atomic;
mod begun;
mod broadcast;
mod calls;
mod deleting;
mod digest_read;
mod mailbox;
mod overload;
mod proposer;
mod request_driver;
mod scanning;
mod writing;

pub use atomic::Atomic;
pub use begun::{Begun, UnderWay};
pub use broadcast::Broadcast;
pub use digest_read::DigestRead;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use tokio::sync::Semaphore;
use tokio_util::task::TaskTracker;

use crate::bug::Bug;
use crate::clock;
use crate::clock::Clock;
use crate::cluster::current::CurrentPlacement;
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::config::{Level, Limits, Policy, VALUE_BYTES_MAX};
use crate::metrics::stats::Stats;
use crate::operation::Operation;
use crate::peer::Peers;
use crate::peer::gossip::View;
use crate::peer::grace::Grace;
use crate::replication::handoff::Hints;
use crate::replication::replica::{Replica, ReplicaError};
use crate::replication::request::{Failure, Goal, Numbering, Outcome, Request, Target, Write};
use crate::replication::version::{Context, Encoded, Nonce, Record};

use admission::Admission;
use request_driver::RequestDriver;

/// Coordinates client requests for any key.
pub struct Coordinator {
    /// Maps keys to nodes.
    pub placement: CurrentPlacement,
    /// This node's own records, accessed directly.
    pub replica: Arc<Replica>,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// Which nodes are believed to be up.
    pub view: Arc<View>,
    /// Hints for absent replicas.
    pub hints: Arc<Hints>,
    /// Metrics.
    pub stats: Arc<Stats>,
    /// The wall clock, for `lww` keyspaces.
    pub clock: Arc<dyn Clock>,
    /// Generates a unique nonce for each write.
    pub nonces: Nonces,
    /// Limits on the duration and the size of a request.
    pub limits: Limits,
    /// Whether the node's file has `default`, so that its number of replicas was chosen.
    pub is_default_configured: bool,
    /// Tasks that continue after the client has its answer: late replies, repairs, hints.
    pub late: TaskTracker,
    /// Tracks requests in progress, up to their last background task.
    pub grace: Arc<Grace>,
    /// One permit for each request in progress, up to its last background task.
    pub places: Arc<Semaphore>,
}

/// The limit of concurrent requests; further ones are refused. (A [`DigestRead`] of a read does not
/// count: it keeps a record and its key for some milliseconds.) A request with a silent replica
/// lasts for its whole deadline, so this is also the number of requests a node can coordinate in
/// that time while another is frozen. Each takes some kilobytes.
pub const PLACES: usize = 32 << 10;

const NO_DEFAULT: &str = "this key is in no named keyspace, so it would have only one replica. Check its prefix, or \
    run `schism store keyspace alter ADDRESS default -n 3`. To accept one replica, write `default` into the node's file";

/// Generates the nonces of this node's writes.
pub struct Nonces {
    boot: u64,
    next: AtomicU64,
}

impl Nonces {
    /// The nonces of one start of the node. *Requires* that no other start used the same `boot`.
    pub fn new(boot: u64) -> Nonces {
        Nonces { boot, next: AtomicU64::new(0) }
    }

    /// Identifies the start of the node.
    pub fn boot(&self) -> u64 {
        self.boot
    }

    pub(crate) fn next(&self) -> Nonce {
        Nonce { epoch: self.boot, sequence: self.next.fetch_add(1, Ordering::Relaxed) }
    }
}

/// A client's change to a key.
#[derive(Clone, Debug, Default)]
pub struct Change {
    /// The new value; `None` deletes.
    pub value: Option<Bytes>,
    /// The causal history that the client has read, in encoded form; empty for none.
    pub context: Bytes,
    /// Replies to wait for in a read phase; `None` for the keyspace's default.
    pub r: Option<Level>,
    /// Acknowledgements to wait for; `None` for the keyspace's default.
    pub w: Option<Level>,
    /// When the value expires, in milliseconds since 1970.
    pub expires_ms: Option<u64>,
}

impl Coordinator {
    /// Reads `key` from a quorum of `r` replicas. An expired value is returned as a tombstone.
    pub async fn read(
        self: &Arc<Self>,
        key: Bytes,
        r: Option<Level>,
    ) -> Result<Option<Record>, Failure> {
        let now_ms = self.replica.now_ms();
        let record = found(self.begin_read(key, r).end().await)?;
        Ok(record.map(|record| record.seen_at(now_ms)))
    }

    /// Writes to `key`; returns the context for the client's next write.
    pub async fn write(self: &Arc<Self>, key: Bytes, change: Change) -> Result<Context, Failure> {
        written(self.begin_write(key, change).end().await)
    }

    /// Begins to read `key` from a quorum of `r` replicas; the outcome is an [`Outcome::Read`].
    pub fn begin_read(self: &Arc<Self>, key: Bytes, r: Option<Level>) -> Begun {
        let home = match self.open_home(&key) {
            Ok(home) => home,
            Err(failure) => return Begun::refused(failure),
        };
        let r = match level(r, home.settings.r, &home) {
            // A linearizable read satisfies every level.
            Ok(_) if home.settings.policy == Policy::Consensus => Level::Quorum,
            Ok(r) => r,
            Err(failure) => return Begun::refused(failure),
        };
        self.stats.reads.add();
        if let Some(begun) = DigestRead::begin_read(self, &key, &home, r) {
            return begun;
        }
        let target = self.target(&home, r, home.settings.w);
        self.begin(key, home, target, Goal::Read, self.deadline())
    }

    /// The replicas and settings of `key`, unless its keyspace is out of service.
    fn open_home(&self, key: &[u8]) -> Result<Arc<Home>, Failure> {
        if let Some(why) = self.placement.read_refusal() {
            return Err(Failure::Relayed(why.to_owned()));
        }
        let placement = self.placement.get();
        match placement.fence(key) {
            None => Ok(placement.home(key).clone()),
            Some((name, _)) => {
                Err(Failure::Relayed(ReplicaError::Fenced(name.clone()).to_string()))
            }
        }
    }

    /// This node's own copy of `key`.
    pub fn own_copy(&self, key: &[u8]) -> Result<Option<Record>, Failure> {
        let home = self.placement.home(key);
        if !home.is_mine {
            let names: Vec<&str> = home.primaries.iter().map(NodeId::as_str).collect();
            return Err(Failure::NotReplica(names.join(",")));
        }
        let own = self.replica.copy(&home, key).map(|it| it.map(Encoded::into_record));
        own.map_err(|error| Failure::Relayed(error.to_string()))
    }

    /// Begins a request and executes everything that needs no waiting.
    fn begin(
        self: &Arc<Self>,
        key: Bytes,
        home: Arc<Home>,
        target: Target,
        goal: Goal,
        deadline: Instant,
    ) -> Begun {
        if home.settings.policy == Policy::Consensus && matches!(goal, Goal::Read) {
            return self.begin_atomic(key, &home, Operation::Read);
        }
        match self.admit() {
            Some(admission) => self.begin_admitted(key, home, target, goal, deadline, admission),
            None => Begun::refused(Failure::Overloaded(PLACES)),
        }
    }

    fn admit(&self) -> Option<Admission> {
        Admission::to(&self.places, &self.grace)
    }

    fn begin_admitted(
        self: &Arc<Self>,
        key: Bytes,
        home: Arc<Home>,
        target: Target,
        goal: Goal,
        deadline: Instant,
        admission: Admission,
    ) -> Begun {
        let trace = request_driver::begin_trace(&goal);
        let may_number = home.settings.policy == Policy::Siblings && !home.stand_ins.is_empty();
        let numbering = may_number.then(|| Numbering {
            actors: self.replica.fallback_actors.load_full(),
            key: key.clone(),
            siblings_max: home.settings.siblings_allowed(),
        });
        let (request, actions) = Request::begin_with(target, goal, numbering);
        let mut request_driver =
            RequestDriver::new(self.clone(), key, home, deadline, request, admission, trace);
        let told = request_driver.carry_out(actions);
        Begun::new(request_driver, told)
    }

    fn write_of(&self, value: Option<Bytes>, context: Context) -> Write {
        let (nonce, wall_micros) = (self.nonces.next(), self.clock.micros());
        Write { value, context, nonce, wall_micros }
    }

    fn target(&self, home: &Home, r: Level, w: Level) -> Target {
        let stand_ins = self.stand_ins(home);
        let asked = home.owners.all().iter().chain(&*stand_ins);
        let down = self.view.down_among(asked.filter(|node| *node != self.me()));
        Target {
            me: self.me().clone(),
            policy: home.settings.policy,
            causality: home.settings.causality,
            primaries: home.primaries.clone(),
            owners: if Bug::MovingReplicasIgnored.is_planted() {
                home.primaries.clone()
            } else {
                home.owners.clone()
            },
            stand_ins,
            down,
            r,
            w,
        }
    }

    /// The fallback replicas of `home`: in a large cluster, all members if too few of its own are connected.
    fn stand_ins(&self, home: &Home) -> Arc<[NodeId]> {
        let is_connected = |node: &NodeId| node == self.me() || self.peers.is_connected(node);
        self.placement.get().fallbacks(home, is_connected)
    }

    fn me(&self) -> &NodeId {
        self.placement.me()
    }

    /// The deadline of a request that begins now.
    pub(crate) fn deadline(&self) -> Instant {
        Instant::now() + self.request_timeout()
    }

    /// The time a request may take.
    fn request_timeout(&self) -> Duration {
        let timeout = Duration::from_millis(self.limits.deadline_ms);
        if Bug::DeadlineByWallClock.is_planted() {
            return timeout.saturating_sub(clock::set_back(&*self.clock));
        }
        timeout
    }

    /// Refuses a pair that is too big, and a value that would have one replica although no file says so.
    pub(crate) fn check_pair(&self, key: &Bytes, value: Option<&Bytes>) -> Result<(), Failure> {
        if !self.is_default_configured
            && value.is_some()
            && self.placement.get().has_one_default_replica(key)
        {
            return Err(Failure::Refused(NO_DEFAULT.to_owned()));
        }
        let value_bytes = value.map_or(0, Bytes::len);
        let (bytes, mut limit) = (key.len() + value_bytes, self.limits.pair_bytes);
        if key.len().max(value_bytes) > VALUE_BYTES_MAX {
            limit = limit.min(VALUE_BYTES_MAX);
        }
        if bytes > limit { Err(Failure::TooBig(bytes, limit)) } else { Ok(()) }
    }
}

fn found(result: Result<Outcome, Failure>) -> Result<Option<Record>, Failure> {
    match result? {
        Outcome::Read(record) => Ok(record.map(Encoded::into_record)),
        Outcome::Written(_) => unreachable!("a read has the outcome Read"),
    }
}

fn written(result: Result<Outcome, Failure>) -> Result<Context, Failure> {
    match result? {
        Outcome::Written(context) => Ok(context),
        Outcome::Read(_) => unreachable!("a write has the outcome Written"),
    }
}

fn level(asked: Option<Level>, usual: Level, home: &Home) -> Result<Level, Failure> {
    let n = home.primaries.len();
    let Some(asked) = asked else { return Ok(usual) };
    if asked.of(n).is_none() {
        let Home { keyspace, .. } = home;
        let why = format!("keys of `{keyspace}` have {n} replicas, ask for 1 to {n}");
        return Err(Failure::Refused(why));
    }
    Ok(asked)
}

fn parse(context: &[u8], key: &[u8]) -> Result<Context, Failure> {
    if context.is_empty() {
        return Ok(Context::default());
    }
    Context::from_text(context, key).map_err(|error| Failure::Refused(error.to_string()))
}

#[cfg(test)]
mod tests;
