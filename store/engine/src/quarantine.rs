//! Quarantine: known damaged blocks, with the key ranges that may be affected.
//!
//! A block with a wrong checksum or form is reported to its readers as an error and never as "not found". Its
//! table records the block here, with the range of keys it may have held. Compaction leaves such a table out
//! until a [`Rewrite`](crate::Rewrite) has replaced it. If the footer, top index or properties of a table are
//! damaged, the table is treated as a single damaged block with all its keys.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::Notify;

/// The location of a damaged block, and the range of keys it may have held.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DamagedRange {
    /// Number of the damaged table.
    pub table: u64,
    /// File of the table.
    pub path: PathBuf,
    /// Offset of the block from the start of the file, in bytes.
    pub offset: u64,
    /// Exclusive lower bound of the keys; `None` if the block is the first.
    pub after: Option<Bytes>,
    /// Inclusive upper bound of the keys.
    pub to: Bytes,
}

/// All known damaged blocks, by table and offset.
#[derive(Debug, Default)]
pub(crate) struct Quarantine {
    /// Locked only after damage was found, so there is no contention.
    ranges: Mutex<BTreeMap<(u64, u64), DamagedRange>>,
    /// The number of damaged parts of any file that were found.
    pub(crate) found: AtomicU64,
    /// Notified of each new block.
    pub(crate) news: Notify,
}

impl Quarantine {
    /// Adds a damaged block. Does not change one that is already known.
    pub(super) fn report(&self, range: DamagedRange) {
        if let Entry::Vacant(entry) = self.ranges().entry((range.table, range.offset)) {
            entry.insert(range);
            self.found.fetch_add(1, Relaxed);
            self.news.notify_one();
        }
    }

    /// Returns all known damaged blocks, by table and offset.
    pub(crate) fn list(&self) -> Vec<DamagedRange> {
        self.ranges().values().cloned().collect()
    }

    /// Numbers of tables with a damaged block. Compaction leaves them out.
    pub(crate) fn held(&self) -> BTreeSet<u64> {
        self.ranges().keys().map(|(table, _)| *table).collect()
    }

    /// Removes the entries of a table that nothing can read any more.
    pub(super) fn forget_table(&self, table: u64) {
        self.ranges().retain(|(of, _), _| *of != table);
    }

    fn ranges(&self) -> MutexGuard<'_, BTreeMap<(u64, u64), DamagedRange>> {
        // A poisoned lock is ignored: each change is a single step.
        self.ranges.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(table: u64, offset: u64) -> DamagedRange {
        let (path, to) = (PathBuf::from("t"), Bytes::from_static(b"z"));
        DamagedRange { table, path, offset, after: None, to }
    }

    #[test]
    fn a_block_counts_once_however_often_it_is_reported() {
        let quarantine = Quarantine::default();
        for offset in [8, 100, 8] {
            quarantine.report(range(4, offset));
        }
        assert_eq!(quarantine.list(), [range(4, 8), range(4, 100)]);
        assert_eq!((quarantine.held(), quarantine.found.load(Relaxed)), ([4].into(), 2));
    }

    #[test]
    fn a_table_that_is_gone_is_forgotten() {
        let quarantine = Quarantine::default();
        quarantine.report(range(4, 8));
        quarantine.report(range(5, 8));
        quarantine.forget_table(4);
        assert_eq!(quarantine.list(), [range(5, 8)]);
    }
}
