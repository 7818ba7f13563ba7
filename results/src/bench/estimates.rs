//! The estimated latencies of a step's timed-out and shed operations.
//!
//! They are kept apart from measured latencies: files and plots include them, but no threshold may pass on them.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::latency::percentiles::{Latencies, Percentiles};

/// The histogram of a [`Recording`](super::Recording) to which an operation belongs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HistogramId {
    interval: usize,
    kind: Option<usize>,
}

/// Times from when unanswered operations were due until their node next answered.
#[derive(Clone, Debug, Default)]
pub struct Estimates {
    by_slot: BTreeMap<HistogramId, Latencies>,
    /// How many of them are lower bounds, because the node did not answer again.
    pub lower_bounds: u64,
}

/// The figures of a step that depend on estimates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Estimated {
    /// Operations that timed out, lost their connection or were shed.
    pub count: u64,
    /// How many of their latencies are lower bounds, because the node did not answer again.
    pub lower_bounds: u64,
    /// Latencies of answered and estimated operations together.
    pub latency_us: Percentiles,
}

impl HistogramId {
    /// Takes indices into the recording's intervals and kinds. A shed operation has no kind.
    pub fn new(interval: usize, kind: Option<usize>) -> HistogramId {
        HistogramId { interval, kind }
    }
}

impl Estimates {
    /// Adds `count` operations with the same estimate.
    pub fn record(&mut self, slot: HistogramId, latency: Duration, count: u64) {
        self.by_slot.entry(slot).or_default().record_many(latency.as_nanos() as u64, count);
    }

    /// Returns the number of operations.
    pub fn count(&self) -> u64 {
        self.all().map(Latencies::count).sum()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Latencies> {
        self.by_slot.values()
    }

    pub(super) fn of_interval(&self, interval: usize) -> impl Iterator<Item = &Latencies> {
        let slots = HistogramId::new(interval, None)..HistogramId::new(interval + 1, None);
        self.by_slot.range(slots).map(|(_, latencies)| latencies)
    }

    pub(super) fn of_slot(&self, slot: HistogramId) -> Option<&Latencies> {
        self.by_slot.get(&slot)
    }
}
