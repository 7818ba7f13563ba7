//! Measures how wrong a clock is, by asking for its time.
//!
//! The clock showed the answered time at some moment between request and reply. If that is assumed
//! to be the middle, the error is at most half of the round trip.
//!
//! Source: Cristian, "Probabilistic clock synchronization", Distributed Computing 1989; the names
//! are those of NTP (RFC 5905, §8).

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The measured error of a clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reading {
    /// How far the clock is ahead of the harness's, in microseconds. Negative: behind.
    pub offset_micros: i64,
    /// Duration of the round trip in microseconds. The offset is not known more precisely than
    /// that.
    pub delay_micros: u64,
}

impl Reading {
    /// Returns the reading of a clock that answered `told_micros`. The request was sent at
    /// `asked_micros`, by the harness's clock, and the reply came `delay` later. Times are in
    /// microseconds since 1970.
    pub fn new(asked_micros: u64, told_micros: u64, delay: Duration) -> Reading {
        // Rounded up, because the two times are rounded down.
        let delay_micros = u64::try_from(delay.as_micros()).unwrap_or(u64::MAX).saturating_add(1);
        let middle = i128::from(asked_micros) + i128::from(delay_micros / 2);
        let offset = i128::from(told_micros) - middle;
        let limit = if offset < 0 { i64::MIN } else { i64::MAX };
        Reading { offset_micros: i64::try_from(offset).unwrap_or(limit), delay_micros }
    }

    /// Returns the part of this reading that an error within `micros` does not explain.
    #[must_use]
    pub fn without(self, micros: &RangeInclusive<i64>) -> Reading {
        let middle = micros.start().midpoint(*micros.end());
        let uncertainty = micros.start().abs_diff(*micros.end()).div_ceil(2);
        Reading {
            offset_micros: self.offset_micros.saturating_sub(middle),
            delay_micros: self.delay_micros.saturating_add(uncertainty),
        }
    }

    /// Returns whether this reading is consistent with a clock that is ahead by `micros`.
    pub fn admits(&self, micros: i64) -> bool {
        self.offset_micros.abs_diff(micros) <= self.delay_micros
    }

    /// Returns whether the clock was certainly wrong.
    pub fn is_wrong(&self) -> bool {
        !self.admits(0)
    }
}

/// Shows `+500.1ms, give or take 0.2ms`.
impl fmt::Display for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ms = |micros: f64| micros / 1000.0;
        let (offset, delay) = (ms(self.offset_micros as f64), ms(self.delay_micros as f64));
        write!(f, "{offset:+.1}ms, give or take {delay:.1}ms")
    }
}
