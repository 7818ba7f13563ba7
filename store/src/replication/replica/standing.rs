//! The catch-up state of a node: whether it answers reads, or may still lack data. Wraps
//! [`CatchUp`] in locks and real time.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::{Replica, ReplicaError};
use crate::cluster::placement::Home;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::peer::message::Holdings;
use crate::replication::catch_up::CatchUp;

/// Whether this node answers reads.
pub(super) struct CatchUpState {
    start: Instant,
    /// A copy of [`CatchUp::is_complete`], so that a node that lacks nothing need not take the
    /// lock.
    is_complete: AtomicBool,
    /// Whether it has yet to copy what it lacks, before other replicas compare their records with it.
    must_copy: AtomicBool,
    /// A copy of [`CatchUp::left`].
    left: AtomicUsize,
    /// Whether the node has caught up and its directory records that.
    is_settled: AtomicBool,
    catch_up: Mutex<CatchUp>,
}

impl CatchUpState {
    /// The state of a node that starts now.
    pub(super) fn new(catch_up: CatchUp) -> CatchUpState {
        let is_complete = AtomicBool::new(catch_up.is_complete());
        let must_copy = AtomicBool::new(!catch_up.is_complete());
        let is_settled = AtomicBool::new(catch_up.left() == 0);
        let left = AtomicUsize::new(catch_up.left());
        let (start, catch_up) = (Instant::now(), Mutex::new(catch_up));
        CatchUpState { start, is_complete, must_copy, left, is_settled, catch_up }
    }

    fn lock(&self) -> MutexGuard<'_, CatchUp> {
        self.catch_up.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut CatchUp)) {
        let mut catch_up = self.lock();
        change(&mut catch_up);
        self.left.store(catch_up.left(), Ordering::Release);
        let is_complete = catch_up.is_complete();
        if is_complete && !self.is_complete.swap(true, Ordering::Release) {
            tracing::info!("caught up: this node answers all reads");
        }
    }
}

impl Replica {
    /// Returns the replica with reads refused, for keys it may lack, until `catch_up` is complete.
    #[must_use]
    pub fn catching_up(self, catch_up: CatchUp) -> Replica {
        Replica { standing: CatchUpState::new(catch_up), ..self }
    }

    /// Restarts catching up, because this node may lack more than was known when it started.
    pub fn catch_up_anew(&self, catch_up: CatchUp) {
        self.catch_up_with(catch_up, || {});
    }

    /// Restarts catching up after a `change`. No read is answered between the two.
    pub(super) fn catch_up_with(&self, catch_up: CatchUp, change: impl FnOnce()) {
        self.standing.is_complete.store(false, Ordering::Release);
        self.standing.is_settled.store(false, Ordering::Release);
        self.standing.change(|standing| {
            change();
            self.standing.must_copy.store(!catch_up.is_complete(), Ordering::Release);
            *standing = catch_up;
        });
        self.losses.known().repair.restart(self.age());
    }

    /// Refuses reads of keys of `home` if this node may lack acknowledged writes to them.
    pub fn answers(&self, home: &Home) -> Result<(), ReplicaError> {
        if self.is_complete() {
            return Ok(());
        }
        let catch_up = self.standing.lock();
        if !self.placement.get().has_tree(home.tree) {
            return Err(ReplicaError::CatchingUp("the membership change".to_owned()));
        }
        let missing = catch_up.missing(home.tree, home.owners.all());
        let missing: Vec<&str> = missing.map(NodeId::as_str).collect();
        Mark::ReadWhileCatchingUp.hit_if(|| !missing.is_empty());
        if missing.is_empty() { Ok(()) } else { Err(ReplicaError::CatchingUp(missing.join(", "))) }
    }

    /// Whether this node answers all reads.
    pub fn is_complete(&self) -> bool {
        self.standing.is_complete.load(Ordering::Acquire)
    }

    /// Whether it has yet to copy what it lacks from other replicas.
    pub fn must_copy(&self) -> bool {
        self.standing.must_copy.load(Ordering::Acquire)
    }

    /// Notes that it has copied what it lacked. Exchanges bring what was written meanwhile.
    pub fn has_copied(&self) {
        self.standing.must_copy.store(false, Ordering::Release);
    }

    /// The number of other members it must still hear from before it has caught up.
    pub fn members_left(&self) -> usize {
        self.standing.left.load(Ordering::Acquire)
    }

    /// The field `catching_up` of `INFO`: 0 once the node has caught up and its directory records
    /// that. Only then may another disk be lost, or the cluster changed.
    pub fn catching_up_with(&self) -> usize {
        let is_settled = self.standing.is_settled.load(Ordering::Acquire);
        let left = self.members_left();
        if is_settled && !self.is_repairing() { left } else { left.max(1) }
    }

    /// Notes that the directory records the end of catching up.
    pub fn has_settled(&self) {
        self.standing.is_settled.store(true, Ordering::Release);
        self.placement.settle();
    }

    /// The nodes with which an exchange is still missing, and would count if it began now.
    pub fn owed_exchanges(&self) -> Vec<NodeId> {
        let mut owed: BTreeSet<NodeId> = self.standing.lock().due(self.age()).cloned().collect();
        owed.extend(self.repair_sources());
        owed.into_iter().collect()
    }

    /// The members that have not yet reported the misplaced records they hold.
    pub fn awaited_members(&self) -> Vec<NodeId> {
        self.standing.lock().awaited().cloned().collect()
    }

    /// Whether this node holds every acknowledged write of its keys.
    pub fn is_whole(&self) -> bool {
        self.standing.lock().is_whole()
    }

    /// How long ago this node began to need that all other nodes exchange data with each other;
    /// `None` if it does not.
    pub fn needs_exchanges(&self) -> Option<Duration> {
        let now = self.age();
        self.standing.lock().needs_exchanges(now).map(|since| now.saturating_sub(since))
    }

    /// Notes that another member has needed for `age` that this node exchanges data with all its
    /// fellow replicas.
    pub fn want_exchanges(&self, age: Duration) {
        let since = self.age().saturating_sub(age);
        self.standing.lock().want_exchanges(since);
    }

    /// How long ago the oldest of the latest exchanges with each fellow replica began; `None` if
    /// one is missing.
    pub fn exchanges_age(&self) -> Option<Duration> {
        let now = self.age();
        self.standing.lock().exchanges_age(now)
    }

    /// The time since this node started.
    pub fn age(&self) -> Duration {
        self.standing.start.elapsed()
    }

    /// Notes a finished exchange: this node has every record that `with` held when the exchange
    /// `began`, a time since the start of this node.
    pub fn has_exchanged(&self, with: &NodeId, began: Duration) {
        self.standing.change(|catch_up| catch_up.exchanged(with, began));
    }

    /// Takes a member's report of the misplaced records it holds, which was `asked` for at this
    /// time since the start of this node.
    pub fn receive_holdings(&self, member: &NodeId, holdings: &Holdings, asked: Duration) {
        let now = self.age();
        self.standing.change(|catch_up| catch_up.receive(member, holdings, asked, now));
    }
}
