//! Decides when tombstones are worth a compaction of their own, because every scan must skip them.

use crate::levels::{Levels, Placed};

/// Fewer tombstones cost a scan too little to matter.
const TOMBSTONES_MIN: u64 = 1024;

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

    /// Whether a quarter of the entries are tombstones. Most hide another entry, so about half is garbage.
    pub(crate) fn needs_cleanup(self) -> bool {
        self.tombstones >= TOMBSTONES_MIN.max(self.entries / 4)
    }
}
