//! A share of samples that may be correlated, such as operations on one key, with its 95 % confidence interval.

use std::fmt;

use serde::Serialize;

use super::Proportion;
use crate::text::quantity::percent;

/// A share with fewer samples supports no recommendation.
const SAMPLES_MIN: u64 = 20;

#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub(super) struct Share {
    pub(super) count: u64,
    pub(super) total: u64,
    pub(super) interval: [f64; 2],
}

impl Share {
    /// The share of something that was not measured.
    pub(super) const UNKNOWN: Share = Share { count: 0, total: 0, interval: [0.0, 1.0] };

    pub(super) fn independent(count: u64, total: u64) -> Share {
        Share::correlated(count, total, total)
    }

    /// Returns a share that is only as certain as one of `effective` independent samples.
    pub(super) fn correlated(count: u64, total: u64, effective: u64) -> Share {
        let scaled = count * effective;
        let [low, _] = Proportion::new(scaled / total.max(1), effective).interval();
        let [_, high] = Proportion::new(scaled.div_ceil(total.max(1)), effective).interval();
        Share { count, total, interval: [low, high].map(round) }
    }

    /// Returns the share from 0 to 1; 0 without samples.
    pub(super) fn value(self) -> f64 {
        self.count as f64 / self.total.max(1) as f64
    }

    pub(super) fn has_enough_samples(self) -> bool {
        self.total >= SAMPLES_MIN
    }

    pub(super) fn percent(self) -> String {
        percent(Proportion::new(self.count, self.total).share())
    }

    /// Returns the CSS variables that colour a tile or size a bar.
    pub(super) fn style(self) -> String {
        let [low, high] = self.interval.map(|it| it * 100.0);
        format!("--share:{:.1}%;--low:{low:.1}%;--high:{high:.1}%", self.value() * 100.0)
    }

    /// Formats the distance to the farther bound in points. Empty without samples.
    pub(super) fn margin(self) -> String {
        let [low, high] = self.interval;
        let points = (self.value() - low).max(high - self.value()) * 100.0;
        if self.total == 0 { String::new() } else { format!(" ±{}", points.ceil()) }
    }
}

impl fmt::Display for Share {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.percent(), self.margin())
    }
}

/// Drops digits that no measurement supports.
pub(super) fn round(value: f64) -> f64 {
    (value * 1e4).round() / 1e4
}
