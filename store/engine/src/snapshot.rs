//! Snapshots: consistent reads of the data as of one moment.
//!
//! A snapshot keeps the memtables and tables of the state in which it was taken, and makes the active
//! memtable keep values that are overwritten later. It therefore holds memory for such values and disk space
//! for tables that were merged since. It is meant for the duration of a scan, not for a day.

use std::sync::Arc;

use bytes::Bytes;

use super::cursor::Cursor;
use super::losses::{KeyRanges, Losses};
use super::merge::Merge;
use super::state::State;
use super::table::Access;
use super::view::View;
use crate::interface::{EngineError, RangePage};
use crate::time_slice::give_way;

/// A consistent view of the data as of one moment.
pub struct Snapshot {
    state: Arc<State>,
    sequence: u64,
}

impl Snapshot {
    pub(super) fn take(view: &View) -> Snapshot {
        let state = view.current();
        // If the memtable is frozen between these two lines, it receives no more writes. The pinned sequence
        // then covers all that this state will ever contain, which is consistent too.
        let sequence = state.active.pin();
        Snapshot { state, sequence }
    }

    /// Returns the value that `key` had when the snapshot was taken.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.state.get_at(key, self.sequence)
    }

    /// Iterates over the pairs with keys at or after `from`, in ascending order.
    pub fn range(&self, from: &[u8]) -> Result<Range<'_>, EngineError> {
        self.range_with(from, Access::Scan)
    }

    /// [`Snapshot::range`] that goes on after damage. Pairs whose keys are [unknown](Snapshot::unknown)
    /// afterwards may be outdated or deleted, and must be dropped.
    pub fn tolerant_range(&self, from: &[u8]) -> Result<Range<'_>, EngineError> {
        self.range_with(from, Access::Tolerant)
    }

    /// The keys of the blocks that are known to be damaged.
    pub fn unknown(&self) -> KeyRanges {
        self.state.levels.iter().flat_map(|(_, table)| table.damaged_ranges()).collect()
    }

    /// The losses at the time of the snapshot.
    pub fn losses(&self) -> &Losses {
        &self.state.losses
    }

    fn range_with(&self, from: &[u8], access: Access) -> Result<Range<'_>, EngineError> {
        let mut entries = self.state.cursor(self.sequence, access);
        entries.seek(from)?;
        let mut range = Range { entries, _snapshot: self };
        range.pass_tombstones()?;
        Ok(range)
    }

    /// See [`Engine::scan`](crate::interface::Engine::scan).
    pub(super) fn scan(
        &self,
        from: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, EngineError> {
        let mut page = Vec::new();
        let mut range = self.range(from)?;
        while let Some((key, _)) = range.pair().filter(|_| page.len() < limit) {
            give_way();
            let key = Bytes::copy_from_slice(key);
            page.push((key, range.value().expect("the range stands at a pair")));
            // Does not read beyond the last pair returned: damage there must not fail this page.
            if page.len() < limit {
                range.advance()?;
            }
        }
        Ok(page)
    }

    /// See [`Engine::scan_range`](crate::interface::Engine::scan_range).
    pub(super) fn scan_range(
        &self,
        from: &[u8],
        end: &[u8],
        limit: usize,
    ) -> Result<RangePage, EngineError> {
        let (mut entries, mut page) =
            (self.state.cursor(self.sequence, Access::Scan), RangePage::default());
        entries.seek(from)?;
        while let Some((key, _)) = entries.entry().filter(|(key, _)| *key < end) {
            give_way();
            match entries.value() {
                Some(value) => page.pairs.push((Bytes::copy_from_slice(key), value)),
                None => page.skipped += 1,
            }
            if page.pairs.len() + page.skipped >= limit {
                page.resume_after = Some(Bytes::copy_from_slice(key));
                break;
            }
            entries.advance()?;
        }
        Ok(page)
    }
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        self.state.active.unpin(self.sequence);
    }
}

/// Iterator over the pairs of a snapshot: call `pair` and `advance` until `pair` returns `None`.
pub struct Range<'a> {
    entries: Merge<'static>,
    _snapshot: &'a Snapshot,
}

impl Range<'_> {
    /// Returns the current pair, or `None` past the last one.
    pub fn pair(&self) -> Option<(&[u8], &[u8])> {
        self.entries.entry().and_then(|(key, value)| Some((key, value?)))
    }

    /// Returns the current value as an owned handle.
    pub fn value(&self) -> Option<Bytes> {
        self.entries.value()
    }

    /// Moves to the next pair. *Requires* a current pair.
    pub fn advance(&mut self) -> Result<(), EngineError> {
        self.entries.advance()?;
        self.pass_tombstones()
    }

    fn pass_tombstones(&mut self) -> Result<(), EngineError> {
        while matches!(self.entries.entry(), Some((_, None))) {
            self.entries.advance()?;
        }
        Ok(())
    }
}
