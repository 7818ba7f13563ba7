//! Quantiles of latencies: median, 90th, 99th and 99.9th percentile, and maximum.
//!
//! They are exact: the nearest rank among all latencies. `latency.hlog` holds the distribution with three significant
//! digits, for tools that merge runs.
//!
//! Source: Hyndman and Fan, "Sample Quantiles in Statistical Packages", 1996 (definition 1).

use serde::{Deserialize, Serialize};

/// Quantiles in microseconds, rounded up so that none is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quantiles {
    /// Number of latencies.
    pub count: u64,
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The 99.9th percentile.
    #[serde(rename = "p99.9")]
    pub p999: u64,
    /// The maximum.
    pub max: u64,
}

impl Quantiles {
    /// Computes the quantiles of latencies in nanoseconds, and sorts them. Returns `None` if there are none.
    pub fn of(nanoseconds: &mut [u64]) -> Option<Quantiles> {
        nanoseconds.sort_unstable();
        let max = nanoseconds.last()?.div_ceil(1000);
        let at = |per_mille| Some(quantile(nanoseconds, per_mille)?.div_ceil(1000));
        Some(Quantiles {
            count: nanoseconds.len() as u64,
            p50: at(500)?,
            p90: at(900)?,
            p99: at(990)?,
            p999: at(999)?,
            max,
        })
    }
}

/// Returns the smallest value in `sorted` that at least `per_mille` thousandths of the values do not exceed.
///
/// Returns `None` if `sorted` is empty, or if `per_mille` is above 1000.
pub fn quantile<T: Copy>(sorted: &[T], per_mille: usize) -> Option<T> {
    sorted.get(sorted.len().saturating_mul(per_mille).div_ceil(1000).max(1) - 1).copied()
}

/// Returns the median, which for an even count is the mean of the middle two values, or `None` without values.
pub fn median(values: impl IntoIterator<Item = f64>) -> Option<f64> {
    let mut sorted = Vec::from_iter(values);
    sorted.sort_unstable_by(f64::total_cmp);
    Some(quantile(&sorted, 500)?.midpoint(sorted[sorted.len() / 2]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_an_even_count_is_between_the_middle_values() {
        assert_eq!(median([]), None);
        assert_eq!(median([9.0, 1.0, 3.0]), Some(3.0));
        assert_eq!(median([4.0, 1.0, 9.0, 2.0]), Some(3.0));
    }

    #[test]
    fn of_a_thousand_each_quantile_is_its_rank() {
        let mut nanoseconds: Vec<u64> = (1..=1000).rev().map(|us| us * 1000).collect();
        let of = Quantiles::of(&mut nanoseconds).unwrap();
        let expected =
            Quantiles { count: 1000, p50: 500, p90: 900, p99: 990, p999: 999, max: 1000 };
        assert_eq!(of, expected);
    }

    #[test]
    fn of_one_they_are_all_that_one_and_of_none_there_are_none() {
        let of = Quantiles::of(&mut [1_500]).unwrap();
        assert_eq!((of.p50, of.p999, of.max), (2, 2, 2));
        assert_eq!(Quantiles::of(&mut []), None);
    }
}
