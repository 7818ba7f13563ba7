//! Percentiles of a histogram of latencies, each only if there are enough samples for it.

use std::fmt;

use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

/// A percentile needs this many samples beyond it, or a few slow operations decide it.
const BEYOND: u64 = 10;

/// Latencies in nanoseconds, with three significant digits.
#[derive(Clone, Debug)]
pub struct Latencies(pub(crate) Histogram<u64>);

/// A percentile that reports show.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Percentile {
    /// The median.
    P50,
    /// The 90th percentile.
    P90,
    /// The 99th percentile.
    P99,
    /// The 99.9th percentile.
    P999,
    /// The maximum.
    Max,
}

/// Percentiles in microseconds, rounded up. Those with too few samples are `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Percentiles {
    /// Number of samples.
    pub count: u64,
    /// The median.
    pub p50: Option<u64>,
    /// The 90th percentile.
    pub p90: Option<u64>,
    /// The 99th percentile.
    pub p99: Option<u64>,
    /// The 99.9th percentile.
    #[serde(rename = "p99.9")]
    pub p999: Option<u64>,
    /// The maximum.
    pub max: Option<u64>,
}

impl Percentile {
    /// All percentiles, ascending.
    pub const ALL: [Percentile; 5] =
        [Percentile::P50, Percentile::P90, Percentile::P99, Percentile::P999, Percentile::Max];

    /// One of so many samples lies beyond the percentile.
    fn one_in(self) -> Option<u64> {
        match self {
            Percentile::P50 => Some(2),
            Percentile::P90 => Some(10),
            Percentile::P99 => Some(100),
            Percentile::P999 => Some(1000),
            Percentile::Max => None,
        }
    }

    /// Returns the fewest samples from which the percentile is reported.
    pub fn samples_needed(self) -> u64 {
        self.one_in().map_or(1, |one_in| one_in * BEYOND)
    }

    /// Returns the rank of the percentile among `count` samples, counted from one.
    pub fn rank(self, count: u64) -> u64 {
        count - self.one_in().map_or(0, |one_in| count / one_in)
    }
}

impl fmt::Display for Percentile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(["p50", "p90", "p99", "p99.9", "max"][*self as usize])
    }
}

impl Percentiles {
    /// Returns one of the percentiles.
    pub fn at(&self, percentile: Percentile) -> Option<u64> {
        [self.p50, self.p90, self.p99, self.p999, self.max][percentile as usize]
    }
}

impl Default for Latencies {
    fn default() -> Latencies {
        Latencies(Histogram::new(3).expect("3 digits are supported"))
    }
}

impl Latencies {
    /// Adds a sample.
    #[inline]
    pub fn record(&mut self, nanoseconds: u64) {
        self.0.record(nanoseconds).expect("the histogram resizes itself");
    }

    /// Adds `count` equal samples.
    pub(crate) fn record_many(&mut self, nanoseconds: u64, count: u64) {
        self.0.record_n(nanoseconds, count).expect("the histogram resizes itself");
    }

    /// Returns the number of samples.
    pub fn count(&self) -> u64 {
        self.0.len()
    }

    /// Returns the sample of this rank in microseconds, or `None` if there are fewer.
    pub fn microseconds_at(&self, rank: u64) -> Option<u64> {
        let mut seen = 0;
        let step = self.0.iter_recorded().find(|step| {
            seen += step.count_at_value();
            seen >= rank
        });
        Some(step?.value_iterated_to().div_ceil(1000).max(1))
    }

    /// Returns the percentiles that have enough samples.
    pub fn percentiles(&self) -> Percentiles {
        let count = self.count();
        let [p50, p90, p99, p999, max] = Percentile::ALL.map(|percentile| {
            let value = self.microseconds_at(percentile.rank(count));
            value.filter(|_| count >= percentile.samples_needed())
        });
        Percentiles { count, p50, p90, p99, p999, max }
    }
}

impl FromIterator<u64> for Latencies {
    fn from_iter<I: IntoIterator<Item = u64>>(nanoseconds: I) -> Latencies {
        let mut all = Latencies::default();
        nanoseconds.into_iter().for_each(|sample| all.record(sample));
        all
    }
}

impl<'a> std::iter::Sum<&'a Latencies> for Latencies {
    fn sum<I: Iterator<Item = &'a Latencies>>(parts: I) -> Latencies {
        let mut all = Latencies::default();
        parts.for_each(|part| all.0.add(&part.0).expect("the histogram resizes itself"));
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_refused_without_ten_samples_beyond_it() {
        let of = |count: u64| {
            let latencies: Latencies = (1..=count).map(|us| us * 1000 - 900).collect();
            Percentile::ALL.map(|it| latencies.percentiles().at(it))
        };
        assert_eq!(of(0), [None; 5]);
        assert_eq!(of(19), [None, None, None, None, Some(19)]);
        assert_eq!(of(999), [Some(500), Some(900), None, None, Some(999)]);
        assert_eq!(of(1000), [Some(500), Some(900), Some(990), None, Some(1000)]);
    }
}
