//! A measured share with its confidence interval.
//!
//! The interval is Wilson's score interval, which keeps a width at 0 % and 100 %. It treats operations as
//! independent, so it understates the variation between runs.

use std::fmt;

use super::Share;

/// The quantile of the normal distribution for 95 % confidence.
pub(super) const Z: f64 = 1.96;
/// The share of operations that must succeed without a fault, for failures under a fault to be attributed to it.
const BASELINE_MIN: f64 = 0.9;

/// A count out of a total. It is displayed with its margin of error in points: `67% ±4`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Proportion {
    count: u64,
    total: u64,
}

impl Proportion {
    /// Returns `count` out of `total`, and at most all.
    pub fn new(count: u64, total: u64) -> Proportion {
        Proportion { count: count.min(total), total }
    }

    /// Returns the share from 0 to 1, or `None` without samples.
    pub fn share(self) -> Option<f64> {
        (self.total > 0).then(|| self.count as f64 / self.total as f64)
    }

    /// Returns the bounds of the 95 % confidence interval.
    pub fn interval(self) -> [f64; 2] {
        let Some(share) = self.share() else { return [0.0, 1.0] };
        let count = self.count as f64;
        let centre = count + Z * Z / 2.0;
        let spread = Z * (count * (1.0 - share) + Z * Z / 4.0).sqrt();
        [centre - spread, centre + spread]
            .map(|it| (it / (self.total as f64 + Z * Z)).clamp(0.0, 1.0))
    }

    /// Whether this share of operations that succeeded without a fault is significantly below 90 %.
    pub fn fails_as_baseline(self) -> bool {
        self.interval()[1] < BASELINE_MIN
    }
}

impl fmt::Display for Proportion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        Share::independent(self.count, self.total).fmt(f)
    }
}
