//! The end of the log, to which a group commit appends.

use std::time::Instant;

use settings::Sync;

use super::format::put_record;
use super::log::{Recovered, Segment, SyncTracker};
use super::queue::Waiting;
use crate::interface::{Batch, EngineError};

/// Size up to which the buffer for encoded records is kept between groups.
const RECORDS_BYTES_KEPT: usize = 4 << 20;

/// Appends to the current log segment, and holds the state of the group commit.
pub(super) struct Writer {
    pub(super) segment: Segment,
    /// When appended records are synced.
    pub(super) sync: Sync,
    pub(super) next_sequence: u64,
    /// Whether the log itself states, in a record or header after the last data, that all of it is synced.
    pub(super) is_marked: bool,
    /// Number of batches in the previous group.
    pub(super) last_group: usize,
    /// The segment or the memtable is full, and the guest that filled it left the rotation to another thread.
    pub(super) is_full: bool,
    /// The group being committed; kept to reuse its allocation.
    pub(super) group: Vec<Waiting>,
    /// The encoded records of that group; kept to reuse their allocation.
    pub(super) records: Vec<u8>,
}

impl Writer {
    pub(super) fn new(recovered: Recovered, sync: Sync) -> Writer {
        let Recovered { segment, next_sequence, is_marked } = recovered;
        Writer {
            segment,
            sync,
            next_sequence,
            is_marked,
            last_group: 0,
            is_full: false,
            group: Vec::new(),
            records: Vec::new(),
        }
    }

    /// Creates the tracker of the durable part of the log. After recovery, all of the log is durable.
    pub(super) fn sync_tracker(&self) -> SyncTracker {
        SyncTracker::new(self.next_sequence - 1, self.segment.file().clone())
    }

    /// Appends the records of `batches` with one write. Each record states how far the log was durable just
    /// before. `due` is when a sync of these records must begin, if one was promised.
    pub(super) fn append<'a>(
        &mut self,
        batches: impl ExactSizeIterator<Item = &'a Batch>,
        sync_tracker: &SyncTracker,
        due: Option<Instant>,
    ) -> Result<(), EngineError> {
        let synced = sync_tracker.synced()?;
        // Frees what one large group allocated, which would otherwise stay in use on top of all other memory.
        self.records.clear();
        self.records.shrink_to(RECORDS_BYTES_KEPT);
        let count = batches.len() as u64;
        for (batch, sequence) in batches.zip(self.next_sequence..) {
            let entries = batch.entries.iter().map(|(key, value)| (&key[..], value.as_deref()));
            put_record(&mut self.records, self.segment.salt(), sequence, synced, entries);
        }
        // Advanced only now: if encoding a record panics because it is too long, the next one still follows
        // the last written.
        self.next_sequence += count;
        self.is_marked = false;
        if self.sync == Sync::Always {
            self.segment.fill_ahead(self.records.len())?;
        }
        self.segment.append(&self.records)?;
        sync_tracker.append(self.next_sequence - 1, due)
    }
}
