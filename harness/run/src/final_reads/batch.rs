//! Decides how many final reads a connection pipelines.
//!
//! Pipelining must not change what a round finds. So a batch starts at one read, and grows only while all its reads are
//! answered well within the timeout of one. Once a node has failed a read, it gets no more batches in that round.

use std::time::Duration;

/// A round with fewer reads for each node is not pipelined, because it takes little time anyway.
pub(super) const ROUND_READS_MIN: usize = 256;
const BATCH_READS_MAX: usize = 64;
/// The limit on the reads in flight to one node, over all connections.
const NODE_READS_MAX: usize = 512;
/// Longer batches could delay the requests between nodes, which might then mark each other down.
const BATCH_TIME_MAX: Duration = Duration::from_millis(50);

/// The number of reads in a connection's next batch.
pub(super) struct BatchSize {
    reads: usize,
    reads_max: usize,
    time_max: Duration,
}

impl BatchSize {
    /// Returns the size of the first batch on one of `lanes` connections to a node. `timeout` limits each read.
    pub(super) fn new(round_reads: usize, lanes: usize, timeout: Duration) -> BatchSize {
        let share = (NODE_READS_MAX / lanes).clamp(1, BATCH_READS_MAX);
        let reads_max = if round_reads < ROUND_READS_MIN { 1 } else { share };
        BatchSize { reads: 1, reads_max, time_max: BATCH_TIME_MAX.min(timeout / 8) }
    }

    pub(super) fn reads(&self) -> usize {
        self.reads
    }

    /// Adjusts the size to the time that the last batch took.
    pub(super) fn adjust(&mut self, elapsed: Duration) {
        if elapsed > self.time_max {
            self.reads = (self.reads / 2).max(1);
        } else if elapsed <= self.time_max / 2 {
            self.reads = (self.reads * 2).min(self.reads_max);
        }
    }
}
