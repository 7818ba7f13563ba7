//! Decides when tombstones are worth a compaction of their own, because every scan must skip them.

use crate::levels::{Levels, Placed};

/// Fewer tombstones cost a scan too little to matter.
const TOMBSTONES_MIN: u64 = 1024;
/// A bulk removal of a smaller share of the entries is not worth rewriting all tables.
const BULK_SHARE_MIN: u64 = 64;

/// The numbers of entries and of tombstones among them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Census {
    pub(crate) entries: u64,
    pub(crate) tombstones: u64,
}

impl Census {
    /// Adds the entries of all tables.
    pub(crate) fn with_tables<T: Placed + Clone>(self, levels: &Levels<T>) -> Census {
        levels.iter().fold(self, |sum, (_, table)| Census {
            entries: sum.entries + table.facts().entries,
            tombstones: sum.tombstones + table.facts().tombstones,
        })
    }

    /// Whether a quarter of the entries are tombstones: most hide another entry, so about half is garbage.
    /// Or whether more than an eighth of the tombstones of `bulk_removals` may be left.
    pub(crate) fn needs_cleanup(self, bulk_removals: u64) -> bool {
        let is_worthwhile = bulk_removals > self.entries / BULK_SHARE_MIN;
        self.tombstones >= TOMBSTONES_MIN.max(self.entries / 4)
            || (is_worthwhile && self.tombstones > bulk_removals / 8)
    }
}
