//! The placement that a node uses now: it changes when the members or weights of the cluster do.
//!
//! Work that must see one placement from its beginning to its end takes a [snapshot](CurrentPlacement::now).

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use arc_swap::{ArcSwap, ArcSwapOption, Guard};

use crate::cluster::placement::{Home, Placement};
use crate::cluster::ring::NodeId;

const UNCONFIRMED: &str =
    "UNAVAILABLE this node has a new directory, and takes writes once it has reached a member";
const OUTVOTED: &str = "UNAVAILABLE this node has other keyspaces than its cluster: copy those that \
    `schism store keyspace list` shows for the other members into its file, and restart it";
const DENIED: &str = "UNAVAILABLE nodes in this node's file do not list it as a member (its log names them): \
    restart it with `join: true`, or give all files the same `members:`";
const SPLIT: &str = "UNAVAILABLE the cluster has members that this node does not know: list all of them in \
    `members:` of its file, or stop those that were removed or are left over from another cluster \
    (its log names them), and restart it. After an \
    online change without them, it needs `schism store salvage` and an empty directory";
const RESTORED: &str = "UNAVAILABLE this node's data directory is a copy that its cluster has yet to admit: \
    start an intact member or else all members (its log names them), or stop it and run `schism store recover`";

/// The placement that a node uses now. Clones share it.
#[derive(Clone, Debug)]
pub struct CurrentPlacement {
    me: NodeId,
    now: Arc<ArcSwap<Placement>>,
    /// The placement before the last change, until that has settled.
    former: Arc<ArcSwapOption<Placement>>,
    is_confirmed: Arc<AtomicBool>,
    is_outvoted: Arc<AtomicBool>,
    is_denied: Arc<AtomicBool>,
    is_split: Arc<AtomicBool>,
    is_restored: Arc<AtomicBool>,
}

impl From<Arc<Placement>> for CurrentPlacement {
    fn from(placement: Arc<Placement>) -> CurrentPlacement {
        let me = placement.me().clone();
        CurrentPlacement {
            me,
            now: Arc::new(ArcSwap::new(placement)),
            former: Arc::default(),
            is_confirmed: Arc::new(true.into()),
            is_outvoted: Arc::default(),
            is_denied: Arc::default(),
            is_split: Arc::default(),
            is_restored: Arc::default(),
        }
    }
}

impl CurrentPlacement {
    /// This node.
    pub fn me(&self) -> &NodeId {
        &self.me
    }

    /// The placement at this moment, for work that may last.
    pub fn now(&self) -> Arc<Placement> {
        self.now.load_full()
    }

    /// The placement at this moment, for a lookup.
    pub fn get(&self) -> Guard<Arc<Placement>> {
        self.now.load()
    }

    /// The replicas and settings of `key`.
    pub fn home(&self, key: &[u8]) -> Arc<Home> {
        self.get().home(key).clone()
    }

    /// Whether this node stores a record of `key`, whose home is `home`. Until a change has settled, it
    /// also takes those of its former keys, from coordinators that do not know of the change, and hands
    /// them over.
    pub fn takes(&self, home: &Home, key: &[u8]) -> bool {
        let was_mine = || self.former.load().as_ref().is_some_and(|it| it.home(key).is_mine);
        home.is_mine || was_mine()
    }

    /// The error for writes while this may not be the placement of the cluster.
    pub(crate) fn write_refusal(&self) -> Option<&'static str> {
        if self.is_outvoted.load(Ordering::Relaxed) {
            return Some(OUTVOTED);
        }
        if self.is_denied.load(Ordering::Relaxed) {
            return Some(DENIED);
        }
        (!self.is_confirmed.load(Ordering::Relaxed)).then_some(UNCONFIRMED).or(self.read_refusal())
    }

    /// The error for all requests while this is known not to be the ring of the cluster.
    pub(crate) fn read_refusal(&self) -> Option<&'static str> {
        self.is_split.load(Ordering::Relaxed).then_some(SPLIT).or(self.admission_refusal())
    }

    /// The error for all commands on data while the node's restored directory is not admitted.
    pub(crate) fn admission_refusal(&self) -> Option<&'static str> {
        self.is_restored.load(Ordering::Relaxed).then_some(RESTORED)
    }

    pub(crate) fn set_restored(&self, is_restored: bool) {
        self.is_restored.store(is_restored, Ordering::Relaxed);
    }

    /// Notes whether the cluster has members that this placement lacks.
    pub(crate) fn set_split(&self, is_split: bool) {
        self.is_split.store(is_split, Ordering::Relaxed);
    }

    /// Notes whether the nodes of this placement deny that this node is a member.
    pub(crate) fn set_denied(&self, is_denied: bool) {
        self.is_denied.store(is_denied, Ordering::Relaxed);
    }

    /// Notes whether more members run with other keyspaces than with these.
    pub(crate) fn set_outvoted(&self, is_outvoted: bool) {
        self.is_outvoted.store(is_outvoted, Ordering::Relaxed);
    }

    /// A node with a new directory has only its file, which may be outdated, until it reaches a member.
    pub(crate) fn set_confirmed(&self, is_confirmed: bool) {
        self.is_confirmed.store(is_confirmed, Ordering::Relaxed);
    }

    /// Replaces the placement.
    pub fn replace(&self, placement: Arc<Placement>) {
        self.former.store(Some(self.now.swap(placement)));
    }

    /// Notes that all members use the current placement.
    pub fn settle(&self) {
        self.former.store(None);
    }
}
