//! Statistics of an engine: counters since it was opened, and current sizes.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use bytes::Bytes;
use instrumentation::mark::Mark;

use super::queue::Waiting;

/// Counters since the engine was opened, and current sizes.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Statistics {
    /// Batches written to the log.
    pub writes: u64,
    /// Groups in which these batches were written, with one system call each.
    pub groups: u64,
    /// Number of log syncs.
    pub syncs: u64,
    /// Number of memtables written as tables.
    pub flushes: u64,
    /// Number of compactions that merged tables.
    pub merges: u64,
    /// Number of tables moved to a deeper level without being rewritten.
    pub moves: u64,
    /// Bytes of keys and values in committed batches and loads.
    pub user_bytes: u64,
    /// Bytes written to the log.
    pub log_bytes: u64,
    /// Bytes of tables written by flushes.
    pub flushed_bytes: u64,
    /// Bytes of tables written by loads of new keys.
    pub loaded_bytes: u64,
    /// Bytes of tables written by compactions.
    pub merged_bytes: u64,
    /// Number of times backpressure delayed or stopped writers.
    pub stalls: u64,
    /// Total time of these delays.
    pub stalled: Duration,
    /// Look-ups of blocks and guides that were answered from a cache.
    pub cache_hits: u64,
    /// Look-ups of blocks and guides that had to read the file.
    pub cache_misses: u64,
    /// Memory of the memtables, including frozen ones, in bytes.
    pub memtable_bytes: u64,
    /// Number of tables by level.
    pub tables: Vec<usize>,
    /// Total size of the tables by level, in bytes.
    pub table_bytes: Vec<u64>,
    /// Size of the blocks and guides in the caches, in bytes.
    pub cache_bytes: u64,
    /// Number of damaged blocks whose tables were not rewritten yet.
    pub damaged_blocks: usize,
    /// Number of damaged blocks, manifests and log segments that were found.
    pub corruptions_found: u64,
    /// Bytes that the scrub has verified.
    pub scrubbed_bytes: u64,
    /// Number of passes that the scrub has finished.
    pub scrub_passes: u64,
    /// Whether a flush or a compaction is under way or due.
    pub is_busy: bool,
    /// Whether an error or a panic has stopped the engine.
    pub has_failed: bool,
}

impl Statistics {
    /// Bytes written to log and tables for each byte committed by clients. 0 if none was committed since the
    /// start: what was flushed then came from the replayed log.
    pub fn write_amplification(&self) -> f64 {
        let written = self.log_bytes + self.flushed_bytes + self.loaded_bytes + self.merged_bytes;
        if self.user_bytes == 0 { 0.0 } else { written as f64 / self.user_bytes as f64 }
    }

    /// Bytes of all tables for each byte of the deepest level, which holds no key twice; 0 without tables. An
    /// upper bound, because not everything on higher levels overwrites a key of the deepest one.
    pub fn space_amplification(&self) -> f64 {
        let deepest = self.table_bytes.iter().rev().find(|bytes| **bytes > 0).copied();
        self.table_bytes.iter().sum::<u64>() as f64 / deepest.unwrap_or(1) as f64
    }

    /// Number of sorted runs that a read may have to search: each table of level 0, and each deeper level.
    pub fn read_amplification(&self) -> usize {
        let below = self.tables.iter().skip(1).filter(|tables| **tables > 0).count();
        self.tables.first().copied().unwrap_or(0) + below
    }
}

/// Counters behind [`Statistics`]. Relaxed atomics, because each value is exact by itself and they need not
/// be consistent with each other.
#[derive(Debug, Default)]
pub(super) struct Counters {
    pub(super) writes: AtomicU64,
    pub(super) groups: AtomicU64,
    pub(super) syncs: AtomicU64,
    pub(super) flushes: AtomicU64,
    pub(super) merges: AtomicU64,
    pub(super) moves: AtomicU64,
    pub(super) user_bytes: AtomicU64,
    pub(super) log_bytes: AtomicU64,
    pub(super) flushed_bytes: AtomicU64,
    pub(super) loaded_bytes: AtomicU64,
    pub(super) merged_bytes: AtomicU64,
    pub(super) scrubbed_bytes: AtomicU64,
    pub(super) scrub_passes: AtomicU64,
    pub(super) stalls: AtomicU64,
    pub(super) stalled_nanos: AtomicU64,
}

impl Counters {
    pub(super) fn count_group(&self, group: &[Waiting], log_bytes: usize) {
        let entries = group.iter().flat_map(|one| &one.batch.entries);
        let bytes: usize =
            entries.map(|(key, value)| key.len() + value.as_ref().map_or(0, Bytes::len)).sum();
        self.groups.fetch_add(1, Relaxed);
        self.writes.fetch_add(group.len() as u64, Relaxed);
        self.user_bytes.fetch_add(bytes as u64, Relaxed);
        self.log_bytes.fetch_add(log_bytes as u64, Relaxed);
    }

    pub(super) fn count_stall(&self, lasting: Duration) {
        Mark::WriteStall.hit();
        self.stalls.fetch_add(1, Relaxed);
        self.stalled_nanos.fetch_add(lasting.as_nanos() as u64, Relaxed);
    }

    /// Returns the counters. The caller fills in the current sizes.
    pub(super) fn read(&self) -> Statistics {
        Statistics {
            writes: self.writes.load(Relaxed),
            groups: self.groups.load(Relaxed),
            syncs: self.syncs.load(Relaxed),
            flushes: self.flushes.load(Relaxed),
            merges: self.merges.load(Relaxed),
            moves: self.moves.load(Relaxed),
            user_bytes: self.user_bytes.load(Relaxed),
            log_bytes: self.log_bytes.load(Relaxed),
            flushed_bytes: self.flushed_bytes.load(Relaxed),
            loaded_bytes: self.loaded_bytes.load(Relaxed),
            merged_bytes: self.merged_bytes.load(Relaxed),
            scrubbed_bytes: self.scrubbed_bytes.load(Relaxed),
            scrub_passes: self.scrub_passes.load(Relaxed),
            stalls: self.stalls.load(Relaxed),
            stalled: Duration::from_nanos(self.stalled_nanos.load(Relaxed)),
            ..Statistics::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amplifications_are_ratios_of_what_was_written_stored_and_asked() {
        let statistics = Statistics {
            user_bytes: 100,
            log_bytes: 120,
            flushed_bytes: 80,
            merged_bytes: 150,
            tables: vec![3, 0, 2, 5],
            table_bytes: vec![30, 0, 20, 200],
            ..Statistics::default()
        };
        assert!((statistics.write_amplification() - 3.5).abs() < 1e-9);
        assert!((statistics.space_amplification() - 1.25).abs() < 1e-9);
        assert_eq!(statistics.read_amplification(), 5, "three tables and two levels");
    }

    #[test]
    fn an_engine_that_only_flushed_what_it_replayed_amplified_nothing() {
        let replayed = Statistics { flushed_bytes: 1 << 20, ..Statistics::default() };
        assert!(replayed.write_amplification() == 0.0 && replayed.space_amplification() == 0.0);
    }
}
