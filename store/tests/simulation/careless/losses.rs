//! Decides which keys may lose acknowledged writes, without asking the store's own guard.
//!
//! A key is *forfeited* when a disk goes that holds a version which no other replica holds, and at
//! least `w` disks are gone since the cluster was last healthy. Removing a member forfeits nothing by
//! itself unless the operator accepts the loss: the store must refuse it otherwise.
//!
//! If `w` of the replicas that reads ask are gone, reads *may be stale*. Siblings that another replica
//! still holds must survive even then.

use store::cluster::identity::State;
use store::replication::version::Record;

use crate::letter::Key;
use crate::plan::{KEYS, name};
use crate::world::World;

impl World {
    /// Whether `node` is a member with a directory, and another member keeps its own.
    pub(super) fn may_lose(&self, node: usize) -> bool {
        let members = &self.cluster.members;
        let is_intact = |other: &usize| {
            let is_lost = *other == node || self.careless.lost_disks.contains(other);
            !is_lost && self.nodes[*other].state() > State::New
        };
        members.contains(&node)
            && self.nodes[node].identity.is_some()
            && members.iter().any(is_intact)
    }

    /// Stops `node`, whose disk is about to be lost.
    pub(super) fn record_lost_disk(&mut self, node: usize) {
        self.stop(node, false);
        self.nemesis.lost.push(self.agenda.now());
        self.careless.lost_disks.insert(node);
        self.forfeit_last_copies(node);
    }

    /// Stops `node`, which was declared dead.
    pub(super) fn record_removal(&mut self, node: usize, accepts_loss: bool) {
        self.stop(node, false);
        self.nemesis.lost.push(self.agenda.now());
        self.careless.removed.insert(node);
        if accepts_loss || self.careless.lost_disks.iter().any(|lost| *lost != node) {
            self.forfeit_last_copies(node);
        }
    }

    /// Forgets earlier losses once every write has all its copies again.
    pub(super) fn reset_losses_if_healthy(&mut self) {
        if self.illness().is_none() {
            self.careless.lost_disks.clear();
            self.careless.removed.clear();
            self.careless.settings.clear();
        }
    }

    fn forfeit_last_copies(&mut self, node: usize) {
        let gone = self.careless.lost_disks.union(&self.careless.removed).count();
        for key in 0..KEYS.len() {
            if gone >= self.fewest_copies(key) && self.holds_last_copy(node, key) {
                self.note(|| format!("{} is forfeited", name(key)));
                self.careless.forfeited.insert(key);
                self.careless.may_be_stale.insert(key);
            }
        }
        self.exempt_lost_quorums(node);
    }

    /// Allows stale reads of the keys that have lost `w` primaries, by the latest map or that of `node`.
    pub(super) fn exempt_lost_quorums(&mut self, node: usize) {
        let gone = &self.careless.lost_disks | &self.careless.removed;
        for cluster in [&self.cluster, &self.nodes[node].cluster] {
            for key in 0..KEYS.len() {
                let lost = cluster.primaries(key).iter().filter(|it| gone.contains(it)).count();
                if lost >= self.fewest_copies(key) {
                    self.careless.may_be_stale.insert(key);
                }
            }
        }
    }

    /// The number of disks that an acknowledged write of `key` must be on.
    pub(crate) fn fewest_copies(&self, key: Key) -> usize {
        let all = self.careless.settings.iter().chain([&self.cluster.keyspaces]);
        let of_key = all.filter_map(|keyspaces| keyspaces.get(KEYS[key].name));
        of_key.filter_map(|it| it.w.of(it.n)).min().unwrap_or(1)
    }

    fn holds_last_copy(&self, node: usize, key: Key) -> bool {
        let join = |all, record: &Record| Record::join_held(all, Some(record.clone()));
        let others = self.cluster.members.iter().filter(|other| **other != node);
        // A misplaced record may have been handed over to the lost disk already.
        let others = others.filter(|other| self.cluster.is_owner(**other, key));
        let left = others.filter_map(|it| self.nodes[*it].disk.copies.get(&key)).fold(None, join);
        let disk = &self.nodes[node].disk;
        let hints = disk.hints.values().filter(|hint| hint.key == self.keys[key]);
        let held = hints.map(|hint| &hint.record).chain(disk.copies.get(&key));
        held.fold(left.clone(), join) != left
    }
}
