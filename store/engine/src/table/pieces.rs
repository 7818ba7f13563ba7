//! Decides how much of a table is written between two syncs.
//!
//! The fsync of a client's write waits for the piece that the disk is busy with, so small pieces keep requests fast.
//! Each costs an fsync, so they make the table slower. On a disk whose syncs are slow whatever their size, pieces grow.
//!
//! Tables are synced in pieces with `sync: always`. A piece is 1 MiB in flushes and compactions, which must
//! keep up with writes, and 160 KiB in bulk loads, which no client waits for. Pieces grow up to 8 MiB.

use std::time::Duration;

const BYTES_MAX: u64 = 8 << 20;
const SLOW_SYNC: Duration = Duration::from_millis(5);

/// The size of the pieces of one table.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pieces {
    bytes: u64,
    /// How many slow syncs in a row are taken for chance. Each further one doubles the size.
    tolerated: u32,
    slow_in_a_row: u32,
    /// Length of the file at its last sync.
    synced: u64,
}

impl Pieces {
    /// For flushes and merges, which must keep up with the writes of clients.
    pub(crate) const LARGE: Pieces =
        Pieces { bytes: 1 << 20, tolerated: 0, slow_in_a_row: 0, synced: 0 };
    /// For loads, which no client waits for, and which keep the disk busy for long.
    pub(crate) const SMALL: Pieces = Pieces { bytes: 160 << 10, tolerated: 2, ..Pieces::LARGE };

    /// Whether a file of this length must be synced.
    pub(super) fn is_due(&self, length: u64) -> bool {
        length >= self.synced + self.bytes
    }

    /// Takes note of a sync of the file up to `length`.
    pub(super) fn synced(&mut self, length: u64, took: Duration) {
        self.synced = length;
        self.slow_in_a_row = if took > SLOW_SYNC { self.slow_in_a_row + 1 } else { 0 };
        if self.slow_in_a_row > self.tolerated {
            self.bytes = BYTES_MAX.min(self.bytes * 2);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of syncs of a table of 16 MiB, if they take these milliseconds in turn.
    fn syncs(mut pieces: Pieces, milliseconds: &[u64]) -> usize {
        let mut count = 0;
        for length in (0..=16 << 20).step_by(4096) {
            if pieces.is_due(length) {
                pieces.synced(
                    length,
                    Duration::from_millis(milliseconds[count % milliseconds.len()]),
                );
                count += 1;
            }
        }
        count
    }

    #[test]
    fn pieces_of_a_load_grow_on_a_slow_disk_and_not_after_single_slow_syncs() {
        assert_eq!([&[1][..], &[9, 9, 1], &[9]].map(|it| syncs(Pieces::SMALL, it)), [102, 102, 8]);
        assert_eq!([[1], [9]].map(|it| syncs(Pieces::LARGE, &it)), [16, 4]);
    }
}
