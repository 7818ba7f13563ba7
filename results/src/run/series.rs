//! The time series of a run for its charts: counts and latencies in time buckets of equal width.
//!
//! An operation counts in the bucket of its completion, because only then its client had a result, or in that of its
//! invocation if it has no completion. Its latency belongs to the bucket in which it was due: what a user had to wait who
//! came at that time. The width is a round number that gives fewer than 160 buckets.

use checker::History;

use crate::faults::windows;
use crate::run::estimates;
use crate::run::summary::Counts;
use crate::text::wording;

const MILLISECOND: u64 = 1_000_000;
const WIDTHS_MS: [u64; 12] =
    [10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000, 60_000];
const BUCKETS_MAX: u64 = 160;

/// The buckets of a run.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Series {
    /// Width of every bucket, in nanoseconds.
    pub(crate) width: u64,
    /// All buckets from the beginning of the run to its last event, including empty ones.
    pub(crate) buckets: Vec<Bucket>,
}

/// Counts of the operations that ended within one interval, and latencies of those that were due in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Bucket {
    /// Number of operations by outcome.
    pub(crate) counts: Counts,
    /// Latencies of the operations that were due here: measured, or estimated for timed-out and shed ones.
    pub(crate) latency: Option<BucketLatency>,
}

/// Latencies of one bucket, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BucketLatency {
    /// The median.
    pub(crate) p50: u64,
    /// The 99th percentile.
    pub(crate) p99: u64,
    /// The maximum.
    pub(crate) max: u64,
}

impl Series {
    /// Collects the operations of one workload in buckets. The counts leave out the final replica reads.
    pub(crate) fn of(history: &History, workload: &str) -> Series {
        let last = windows::last_moment(history);
        let width = bucket_width(last);
        let mut buckets =
            vec![(Counts::default(), Vec::<(u64, u64)>::new()); (last / width) as usize + 1];
        let operations =
            history.operation_refs().filter(|it| wording::workload_of_key(it.key()) == workload);
        for operation in operations.filter(|it| it.is_coordinated()) {
            let at = (operation.ended().unwrap_or(operation.began()) / width) as usize;
            buckets[at].0.add(operation.outcome());
        }
        let samples = estimates::measured(history).chain(estimates::of_history(history));
        for sample in samples.filter(|it| it.workload == workload) {
            buckets[(sample.due / width) as usize].1.push((sample.latency, sample.count));
        }
        let finish = |(counts, latencies)| Bucket { counts, latency: BucketLatency::of(latencies) };
        Series { width, buckets: buckets.into_iter().map(finish).collect() }
    }

    /// Returns begin and end of bucket `at`, in nanoseconds since the run began.
    pub(crate) fn span(&self, at: usize) -> (u64, u64) {
        (at as u64 * self.width, (at as u64 + 1) * self.width)
    }

    /// Converts a count of one bucket to a rate per second.
    pub(crate) fn per_second(&self, count: u64) -> f64 {
        count as f64 * 1e9 / self.width as f64
    }

    /// Formats the width of a bucket: `250 ms`, `1 s`.
    pub(crate) fn width_in_words(&self) -> String {
        match self.width / MILLISECOND {
            ms if ms < 1_000 => format!("{ms} ms"),
            ms => format!("{} s", ms as f64 / 1e3),
        }
    }
}

impl BucketLatency {
    /// Takes latencies in nanoseconds, each with its number of operations.
    fn of(mut samples: Vec<(u64, u64)>) -> Option<BucketLatency> {
        samples.sort_unstable();
        let max = samples.last()?.0;
        let total: u128 = samples.iter().map(|it| u128::from(it.1)).sum();
        let at = |per_mille: u128| {
            let mut seen = 0;
            samples.iter().find_map(|&(nanoseconds, count)| {
                seen += u128::from(count);
                (seen * 1000 >= total * per_mille).then_some(nanoseconds)
            })
        };
        Some(BucketLatency { p50: at(500)?, p99: at(990)?, max })
    }
}

/// Returns the smallest width of [`WIDTHS_MS`] with fewer than [`BUCKETS_MAX`] buckets, or else the largest.
pub(crate) fn bucket_width(last: u64) -> u64 {
    let widths = WIDTHS_MS.iter().map(|ms| ms * MILLISECOND);
    let widest = WIDTHS_MS[WIDTHS_MS.len() - 1] * MILLISECOND;
    widths.into_iter().find(|width| last / width < BUCKETS_MAX).unwrap_or(widest)
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::{Event, Function, Kind, Process, Value};

    fn event(time_ms: u64, process: u32, kind: Kind) -> Event {
        Event {
            time: time_ms * MILLISECOND,
            process: Process::Client(process),
            kind,
            f: Function::Read,
            key: Some("register:1".to_owned()),
            value: Value::Nil,
            node: None,
            version: None,
            error: None,
            waited: 0,
        }
    }

    #[test]
    fn an_operation_counts_where_it_ended_and_its_latency_where_it_was_due() {
        let history = History::from_events(vec![
            event(0, 1, Kind::Invoke),
            event(4, 2, Kind::Invoke),
            event(12, 1, Kind::Ok),
            event(25, 3, Kind::Invoke),
            event(29, 3, Kind::Fail),
        ])
        .unwrap();
        let series = Series::of(&history, "register");
        let other = Series::of(&history, "set");
        assert!(other.buckets.iter().all(|it| *it == Bucket::default()), "keyspaces are pooled");
        assert_eq!(series.width, 10 * MILLISECOND);
        let counts: Vec<_> = series.buckets.iter().map(|bucket| bucket.counts).collect();
        let count = |ok, fail, info| Counts { ok, fail, info };
        assert_eq!(counts, [count(0, 0, 1), count(1, 0, 0), count(0, 1, 0)]);
        assert_eq!(series.buckets[0].latency.unwrap().p50, 12 * MILLISECOND);
        assert_eq!(series.buckets[1].latency, None);
        assert!((series.per_second(3) - 300.0).abs() < 1e-9);
    }

    #[test]
    fn buckets_stay_few_however_long_the_run() {
        for last in [0, 1, 39_000, 600_000, 7_200_000] {
            let buckets = last * MILLISECOND / bucket_width(last * MILLISECOND);
            assert!(buckets < BUCKETS_MAX, "{buckets} for {last} ms");
        }
        assert_eq!(bucket_width(39_000 * MILLISECOND), 250 * MILLISECOND);
    }
}
