//! Distinguishes a server that falls behind from one that is slow but keeps up.
//!
//! A server that gets more than it can do answers the operations of a step over a longer time than they were due in: the
//! duration, and the growth of their wait. That growth is taken from the fastest operation of the first and of the last
//! tenth, so that neither a slow tail nor a short stall counts as a queue.

use std::time::Duration;

use workloads::bench::Kind;

/// The first and the last part of so many are compared.
const PARTS: u32 = 10;

pub(super) struct QueueGrowth {
    first_part_end: Duration,
    last_part_start: Duration,
    /// Reads and writes may have queues of their own.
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

    /// Adds a successful operation that was `due` so long after the warm-up.
    #[inline]
    pub(super) fn record(&mut self, kind: Kind, due: Duration, latency: Duration) {
        let waits = &mut self.by_kind[kind as usize];
        waits.answered += 1;
        let fastest = match due {
            _ if due < self.first_part_end => &mut waits.fastest_first,
            _ if due >= self.last_part_start => &mut waits.fastest_last,
            _ => return,
        };
        *fastest = Some(fastest.map_or(latency, |it| it.min(latency)));
    }

    /// Returns the growth over the whole step, as the mean of all operations.
    pub(super) fn mean(&self) -> Duration {
        let all: u64 = self.by_kind.iter().map(|it| it.answered).sum();
        let parts = self.by_kind.iter().filter_map(|it| {
            let growth = it.fastest_last?.saturating_sub(it.fastest_first?) * PARTS / (PARTS - 1);
            Some(growth.mul_f64(it.answered as f64 / all as f64))
        });
        parts.sum()
    }
}
