//! Measures how much queueing delay grows during a benchmark, to tell a server that falls behind from a slow one.
//!
//! If requests arrive faster than a server handles them, even the fastest ones wait longer and longer. So the growth is
//! the difference between the lowest latencies in the last and in the first tenth of the measured time. Using minimums
//! keeps a few slow requests or a short stall from counting as a queue.

use std::time::Duration;

use workloads::bench::Kind;

/// The measured time is divided into this many parts, of which the first and the last are compared.
const PARTS: u32 = 10;

pub(super) struct QueueGrowth {
    first_part_end: Duration,
    last_part_start: Duration,
    /// One entry for each kind of operation, because reads and writes may have separate queues.
    by_kind: Vec<KindStats>,
}

#[derive(Clone, Copy, Default)]
struct KindStats {
    answered: u64,
    min_at_start: Option<Duration>,
    min_at_end: Option<Duration>,
}

impl QueueGrowth {
    pub(super) fn new(duration: Duration) -> QueueGrowth {
        QueueGrowth {
            first_part_end: duration / PARTS,
            last_part_start: duration / PARTS * (PARTS - 1),
            by_kind: vec![KindStats::default(); Kind::SUPPORTED.len()],
        }
    }

    /// Adds a successful operation that was scheduled at `offset` after the end of the warm-up.
    #[inline]
    pub(super) fn record(&mut self, kind: Kind, offset: Duration, latency: Duration) {
        let stats = &mut self.by_kind[kind as usize];
        stats.answered += 1;
        let min = match offset {
            _ if offset < self.first_part_end => &mut stats.min_at_start,
            _ if offset >= self.last_part_start => &mut stats.min_at_end,
            _ => return,
        };
        *min = Some(min.map_or(latency, |earlier| earlier.min(latency)));
    }

    /// Returns the growth over the whole measured time. Each kind of operation is weighted by how often it occurred.
    pub(super) fn weighted_mean(&self) -> Duration {
        let total: u64 = self.by_kind.iter().map(|stats| stats.answered).sum();
        let weighted = self.by_kind.iter().filter_map(|stats| {
            let increase = stats.min_at_end?.saturating_sub(stats.min_at_start?);
            // The last part begins only `PARTS - 1` parts after the first, so scale up to the whole measured time.
            let growth = increase * PARTS / (PARTS - 1);
            Some(growth.mul_f64(stats.answered as f64 / total as f64))
        });
        weighted.sum()
    }
}
