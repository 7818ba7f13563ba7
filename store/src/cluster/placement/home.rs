//! The replicas and settings of a key.

use std::sync::Arc;

use super::{KeyspaceId, Placement, TreeId};
use crate::cluster::owners::Owners;
use crate::cluster::ring::NodeId;
use crate::config::{Keyspace, Level, Policy, Quorum, overlap};

/// A home lists so many fallbacks, because all members for each arc would be too many.
pub(super) const FALLBACKS_MAX: usize = 8;

/// The replicas and settings of keys that have the same keyspace and preference list.
#[derive(Debug)]
pub struct Home {
    /// The name of the keyspace.
    pub keyspace: Arc<str>,
    /// The number of the keyspace.
    pub keyspace_id: KeyspaceId,
    /// The settings of the keyspace.
    pub settings: Keyspace,
    /// The nodes that reads ask, in the order of the ring.
    pub primaries: Owners,
    /// The nodes that store writes: the primaries and, while the key moves, those it moves to or
    /// comes from.
    pub owners: Owners,
    /// The other primaries, in the order in which a read asks them if none is down: first those in
    /// this node's data centre, and there those whose names follow its own, for the reasons given in
    /// the [read phase](crate::replication::request).
    pub readers: Arc<[NodeId]>,
    /// How many of the readers are in this node's data centre.
    pub near: usize,
    /// The first eight nodes that may replace a primary in this node's data centre, in order; empty if
    /// quorums are strict.
    pub stand_ins: Arc<[NodeId]>,
    /// Whether this node is one of the owners.
    pub is_mine: bool,
    /// Whether this node is the only primary and keeps one value of each key, so that it need not
    /// ask other nodes.
    pub is_only_replica: bool,
    /// The tree that covers these keys.
    pub tree: TreeId,
}

impl Home {
    /// How many readers, from the first, complete a quorum together with this node, which must be a
    /// primary; `None` if that depends on more than their number.
    pub fn readers_needed(&self, level: Level) -> Option<usize> {
        let is_spread = self.near < self.readers.len();
        match level {
            Level::EachQuorum if is_spread => None,
            level if level.is_local() => Some(level.of(self.near + 1)? - 1),
            level => Some(level.of(self.readers.len() + 1)? - 1),
        }
    }

    /// Whether the readers alone are a quorum.
    pub fn is_met_by_readers(&self, level: Level) -> bool {
        let group = if level.knows_centres() { self.near } else { self.readers.len() };
        level.of(group + 1).is_some_and(|needed| needed <= group)
    }
}

impl Placement {
    /// The fallbacks of `home`. If fewer of them are connected than it has owners, all other members of
    /// this data centre follow, by name.
    pub(crate) fn fallbacks(
        &self,
        home: &Home,
        is_connected: impl Fn(&NodeId) -> bool,
    ) -> Arc<[NodeId]> {
        let listed = &home.stand_ins;
        let connected = || listed.iter().filter(|it| is_connected(it));
        if listed.len() < FALLBACKS_MAX || connected().nth(home.owners.len() - 1).is_some() {
            return listed.clone();
        }
        let others =
            self.near.iter().filter(|it| !listed.contains(it) && !home.owners.contains(it));
        listed.iter().chain(others).cloned().collect()
    }

    /// Whether acknowledged writes may be on fewer than `w` replicas, because quorums are sloppy or the
    /// keyspace is being altered.
    pub(crate) fn may_have_weak_writes(&self, home: &Home) -> bool {
        let Keyspace { quorum, policy, .. } = home.settings;
        quorum == Quorum::Sloppy
            || (policy != Policy::Consensus && self.altered.contains(&*home.keyspace))
    }

    /// A level at which a read finds every acknowledged write, unless only a hint holds it.
    pub(crate) fn overlapping_read(&self, home: &Home) -> Level {
        let centres: Vec<_> =
            self.sites.by_centre(&*home.primaries).values().map(Vec::len).collect();
        let Keyspace { r, w, .. } = home.settings;
        if self.may_have_weak_writes(home) {
            Level::All
        } else if !w.is_local() && overlap((r, &centres), (w, &centres)) {
            r
        } else {
            Level::Count(home.primaries.len() + 1 - w.fewest(&centres).unwrap_or(1))
        }
    }
}
