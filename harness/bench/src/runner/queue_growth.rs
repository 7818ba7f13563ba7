//! Measures how much queueing delay grows during a benchmark, to tell a server that falls behind from a slow one.
//!
//! If requests arrive faster than a server handles them, even the fastest ones wait longer and longer. So the growth is
//! the difference between the lowest latencies in the last and in the first tenth of the measured time. Using minimums
//! keeps a slow tail or a short stall from counting as a queue.

use std::time::Duration;

use workloads::bench::Kind;

/// The measured time is divided into this many parts, of which the first and the last are compared.
const PARTS: u32 = 10;

pub(super) struct QueueGrowth {
    first_part_end: Duration,
    last_part_start: Duration,
    /// One entry for each kind of operation, because reads and writes may have separate queues.
    by_kind: Vec<Waits>,
}

#[derive(Clone, Copy, Default)]
struct Waits {
    answered: u64,
    fastest_first: Option<Duration>,
    fastest_last: Option<Duration>,
}

impl QueueGrowth {
    pub(super) fn new(duration: Duration) -> QueueGrowth {
        QueueGrowth {
            first_part_end: duration / PARTS,
            last_part_start: duration / PARTS * (PARTS - 1),
            by_kind: vec![Waits::default(); Kind::SUPPORTED.len()],
        }
    }

    /// Adds a successful operation that was scheduled at `offset` after the end of the warm-up.
    #[inline]
    pub(super) fn record(&mut self, kind: Kind, offset: Duration, latency: Duration) {
        let waits = &mut self.by_kind[kind as usize];
        waits.answered += 1;
        let fastest = match offset {
            _ if offset < self.first_part_end => &mut waits.fastest_first,
            _ if offset >= self.last_part_start => &mut waits.fastest_last,
            _ => return,
        };
        *fastest = Some(fastest.map_or(latency, |earlier| earlier.min(latency)));
    }

    /// Returns the growth extrapolated to the whole measured time, averaged over the kinds by their operation counts.
    pub(super) fn mean(&self) -> Duration {
        let total: u64 = self.by_kind.iter().map(|waits| waits.answered).sum();
        let parts = self.by_kind.iter().filter_map(|waits| {
            let growth =
                waits.fastest_last?.saturating_sub(waits.fastest_first?) * PARTS / (PARTS - 1);
            Some(growth.mul_f64(waits.answered as f64 / total as f64))
        });
        parts.sum()
    }
}
