//! A modelled file without its name: current and durable contents.

use super::content::{Change, Content};
use super::remains::Data;

/// Identifies a file by its index among all files that the disk ever had.
pub(super) type InodeId = usize;

/// A file. Invariant: as long as no sync failed, `seen` is `durable` with `pending` applied.
#[derive(Debug, Default)]
pub(super) struct Inode {
    durable: Content,
    seen: Content,
    /// Changes since the last sync, in order.
    pending: Vec<Change>,
}

impl Inode {
    pub(super) fn holding(content: Content) -> Inode {
        Inode { durable: content.clone(), seen: content, pending: Vec::new() }
    }

    pub(super) fn seen(&self) -> &Content {
        &self.seen
    }

    pub(super) fn change(&mut self, change: Change) {
        self.seen.apply(&change);
        self.pending.push(change);
    }

    pub(super) fn sync(&mut self) {
        for change in self.pending.drain(..) {
            self.durable.apply(&change);
        }
    }

    /// Simulates a failed fsync: the kernel marks the pages as clean, so no later sync writes them.
    pub(super) fn forget_unsynced(&mut self) {
        self.pending.clear();
    }

    pub(super) fn after_power_loss(&self, data: Data) -> Content {
        data.of(&self.durable, &self.pending)
    }

    /// Damages the current contents and makes the result durable.
    pub(super) fn damage(&mut self, damage: impl Fn(&mut Content)) {
        self.pending.clear();
        damage(&mut self.seen);
        self.durable = self.seen.clone();
    }
}
