//! Lock-free histograms of request latencies.
//!
//! The buckets suit a store: 50 us is a read from memory on one node, and 10 s is longer than any
//! reasonable deadline. Each bound is 2 or 2.5 times the one below, so a quantile estimated from
//! the buckets is wrong by at most that factor.
//!
//! Recording a request costs two relaxed additions. (The histogram of the client library takes a
//! lock that all requests of the node would share.) A reading may include a request in its bucket
//! but not yet in the sum, which is a negligible error.

use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

/// Inclusive upper bounds of the buckets in microseconds; one more bucket takes longer requests.
const BOUNDS_MICROS: [u64; 17] = [
    50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000,
    1_000_000, 2_500_000, 5_000_000, 10_000_000,
];

/// Latencies of requests, in buckets.
#[derive(Debug, Default)]
pub struct Histogram {
    /// The number of requests in each bucket, not cumulative.
    counts: [AtomicU64; BOUNDS_MICROS.len() + 1],
    /// The sum of all latencies. Wraps after centuries, which a reader takes for a restart.
    nanos: AtomicU64,
}

/// The contents of a [`Histogram`] at one moment.
#[derive(Clone, Debug, PartialEq)]
pub struct Spread {
    /// The upper bound of each bucket in seconds, ascending to infinity, and the number of requests
    /// in it, not cumulative.
    pub buckets: Vec<(f64, u64)>,
    /// The sum of all latencies.
    pub sum: Duration,
}

impl Histogram {
    /// Records a request that took this long.
    #[inline]
    pub fn record(&self, took: Duration) {
        let nanos = took.as_nanos() as u64;
        let bucket = BOUNDS_MICROS.partition_point(|bound| bound * 1_000 < nanos);
        self.counts[bucket].fetch_add(1, Relaxed);
        self.nanos.fetch_add(nanos, Relaxed);
    }

    /// The current contents.
    pub fn read(&self) -> Spread {
        let bounds = BOUNDS_MICROS.iter().map(|&micros| micros as f64 / 1e6);
        let counts = self.counts.iter().map(|count| count.load(Relaxed));
        Spread {
            buckets: bounds.chain([f64::INFINITY]).zip(counts).collect(),
            sum: Duration::from_nanos(self.nanos.load(Relaxed)),
        }
    }
}

impl Spread {
    /// The number of requests.
    pub fn count(&self) -> u64 {
        self.buckets.iter().map(|(_, count)| count).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The index of the bucket, from the lowest.
    fn bucket_of(took: Duration) -> usize {
        let histogram = Histogram::default();
        histogram.record(took);
        let spread = histogram.read();
        assert_eq!((spread.count(), spread.sum), (1, took));
        spread.buckets.iter().position(|(_, count)| *count == 1).unwrap()
    }

    #[test]
    fn a_bound_belongs_to_the_bucket_it_closes() {
        let micros = Duration::from_micros;
        let found = [0, 50, 51, 100, 10_000_000, 10_000_001].map(|took| bucket_of(micros(took)));
        assert_eq!(found, [0, 0, 1, 1, 16, 17]);
        assert_eq!(bucket_of(Duration::from_nanos(50_001)), 1);
    }

    #[test]
    fn bounds_are_told_in_seconds() {
        let bounds: Vec<String> = Histogram::default()
            .read()
            .buckets
            .iter()
            .map(|(bound, _)| bound.to_string())
            .collect();
        assert_eq!(bounds[..3], ["0.00005", "0.0001", "0.00025"]);
        assert_eq!(bounds[15..], ["5", "10", "inf"]);
    }

    #[test]
    fn bounds_rise_by_no_more_than_two_and_a_half() {
        for pair in BOUNDS_MICROS.windows(2) {
            assert!(pair[0] < pair[1] && 2 * pair[1] <= 5 * pair[0], "{pair:?}");
        }
    }

    #[test]
    fn nothing_is_lost_between_threads() {
        let histogram = Histogram::default();
        std::thread::scope(|scope| {
            for thread in 1..=4 {
                let histogram = &histogram;
                scope.spawn(move || {
                    (0..1000).for_each(|_| histogram.record(Duration::from_micros(thread)));
                });
            }
        });
        let spread = histogram.read();
        assert_eq!((spread.count(), spread.sum), (4000, Duration::from_millis(10)));
    }
}
