//! The counts and latencies of the reads or the writes of some clients.

use checker::{Function, Operation, Outcome};

use super::Service;
use super::proportion::Z;
use crate::latency::percentiles::{Latencies, Percentile};
use crate::run::measured::latency;

/// A failure after this many nanoseconds is a timeout, and an earlier one a refusal.
const LONG_WAIT: u64 = 250_000_000;

#[derive(Debug, Default)]
pub(super) struct Operations {
    /// A fraction, because an operation that was never sent is neither read nor write, and counts partly as each.
    pub(super) due: f64,
    pub(super) latencies: Vec<u64>,
    /// The failures that [`may_be_contention`].
    pub(super) contended: u64,
    /// The part of `due` that was never sent.
    pub(super) shed: f64,
    /// The answers that show something of the data.
    pub(super) observations: u64,
    /// When the last one was due that failed only after a long wait, in nanoseconds since its period began.
    pub(super) last_timeout: Option<u64>,
}

impl Operations {
    /// Adds an operation that was due `elapsed` nanoseconds into its period.
    pub(super) fn add(&mut self, operation: &Operation, is_in_time: bool, elapsed: u64) {
        use Function::{Add, Append, Delete, Enqueue, Remove, Write};
        self.due += 1.0;
        self.contended += u64::from(may_be_contention(operation));
        if let Some(latency) = latency(operation).filter(|_| is_in_time) {
            self.latencies.push(latency);
            let is_blind = matches!(operation.f, Write | Delete | Add | Remove | Append | Enqueue);
            self.observations += u64::from(!is_blind);
        } else if !operation.is_ok()
            && operation.ended.is_none_or(|ended| ended - operation.began >= LONG_WAIT)
        {
            self.last_timeout = self.last_timeout.max(Some(elapsed));
        }
    }

    pub(super) fn and(mut self, other: &Operations) -> Operations {
        self.due += other.due;
        self.latencies.extend(&other.latencies);
        self.contended += other.contended;
        self.shed += other.shed;
        self.observations += other.observations;
        self.last_timeout = self.last_timeout.max(other.last_timeout);
        self
    }

    pub(super) fn service(&self) -> Service {
        Service { due: self.due.round() as u64, latency_us: self.histogram().percentiles() }
    }

    /// Returns the 95 % confidence interval of the median latency. Its bounds are order statistics, so it assumes no
    /// distribution.
    pub(super) fn median_interval_us(&self) -> Option<[u64; 2]> {
        let latencies = self.histogram();
        let count = latencies.count();
        if count < Percentile::P50.samples_needed() {
            return None;
        }
        let rank = ((count as f64 - Z * (count as f64).sqrt()) / 2.0) as u64;
        Some([latencies.microseconds_at(rank)?, latencies.microseconds_at(count + 1 - rank)?])
    }

    fn histogram(&self) -> Latencies {
        self.latencies.iter().copied().collect()
    }
}

/// Whether a healthy server can refuse `operation` because of other clients: an abort, a held lock, an empty queue.
fn may_be_contention(operation: &Operation) -> bool {
    use Function::{Acquire, Cas, Dequeue, Other, Release, Transfer, Txn};
    matches!(operation.outcome, Outcome::Fail)
        && matches!(operation.f, Txn | Transfer | Cas | Acquire | Release | Dequeue | Other(_))
}
