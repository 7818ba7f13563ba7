//! Quarantine: known damaged blocks, with the key ranges that may be affected.
//!
//! A block with a wrong checksum or form is reported to its readers as an error and never as "not found". Its
//! table records the block here, with the range of keys it may have held. The layer above can then fetch this
//! range from other replicas, write it again and *release* the block, which allows the next merge to leave
//! the block out. Until that merge, readers of the block still get the error: a newer value may exist on a
//! higher level, but the engine cannot tell what else the block held. If the footer, top index or properties
//! of a table are damaged, the table is treated as a single damaged block with all its keys.
//!
//! ```text
//! (absent) -report-> held -release-> released -forget_table-> (absent)
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;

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
    /// Whether the range was repaired, so that a merge may leave the block out.
    pub released: bool,
}

/// All known damaged blocks, by table and offset.
#[derive(Debug, Default)]
pub(crate) struct Quarantine {
    /// Locked only after damage was found, so there is no contention.
    ranges: Mutex<BTreeMap<(u64, u64), DamagedRange>>,
}

impl Quarantine {
    /// Adds a damaged block. Does not change one that is already known.
    pub(super) fn report(&self, range: DamagedRange) {
        self.ranges().entry((range.table, range.offset)).or_insert(range);
    }

    /// Returns all known damaged blocks, by table and offset.
    pub(crate) fn list(&self) -> Vec<DamagedRange> {
        self.ranges().values().cloned().collect()
    }

    /// Numbers of tables with a block that is not repaired yet. Compaction leaves them out.
    pub(crate) fn held(&self) -> BTreeSet<u64> {
        self.ranges().values().filter(|range| !range.released).map(|range| range.table).collect()
    }

    /// Numbers of tables whose damaged blocks are all repaired. Rewriting them removes these blocks.
    pub(crate) fn released(&self) -> Vec<u64> {
        let held = self.held();
        let mut tables: Vec<u64> = self.ranges().keys().map(|(table, _)| *table).collect();
        tables.dedup();
        tables.retain(|table| !held.contains(table));
        tables
    }

    /// Marks a block as repaired. Returns whether the block was known.
    pub(crate) fn release(&self, table: u64, offset: u64) -> bool {
        let mut ranges = self.ranges();
        let known = ranges.get_mut(&(table, offset));
        known.map(|range| range.released = true).is_some()
    }

    /// Whether a merge may leave this block out.
    pub(super) fn is_released(&self, table: u64, offset: u64) -> bool {
        self.ranges().get(&(table, offset)).is_some_and(|range| range.released)
    }

    /// Removes the entries of a table that no longer exists.
    pub(crate) fn forget_table(&self, table: u64) {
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
        DamagedRange { table, path, offset, after: None, to, released: false }
    }

    #[test]
    fn a_table_is_held_until_all_its_blocks_are_released() {
        let quarantine = Quarantine::default();
        assert!(!quarantine.held().contains(&4));
        quarantine.report(range(4, 8));
        quarantine.report(range(4, 100));
        assert!(
            quarantine.held().contains(&4)
                && !quarantine.held().contains(&3)
                && !quarantine.held().contains(&5)
        );
        assert!(quarantine.release(4, 8));
        assert!(quarantine.held().contains(&4) && quarantine.is_released(4, 8));
        assert!(quarantine.release(4, 100));
        assert!(!quarantine.held().contains(&4));
        assert_eq!(quarantine.list().len(), 2, "released blocks stay listed");
    }

    #[test]
    fn a_second_report_does_not_hold_again_what_was_released() {
        let quarantine = Quarantine::default();
        quarantine.report(range(4, 8));
        quarantine.release(4, 8);
        quarantine.report(range(4, 8));
        assert!(quarantine.is_released(4, 8));
    }

    #[test]
    fn what_was_never_reported_cannot_be_released() {
        let quarantine = Quarantine::default();
        assert!(!quarantine.release(4, 8));
        assert!(!quarantine.is_released(4, 8));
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
