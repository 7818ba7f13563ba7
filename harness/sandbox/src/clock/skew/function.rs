//! The time that a wrong clock shows, as a function of the true time.
//!
//! ```text
//! shown = true + (by, or other in every second period) + ppm millionths of the time since `since`
//! ```
//!
//! One formula covers all kinds of [`Skew`](super::Skew), so a program that applies it need not
//! know them. It is implemented here, in `shim.c` and in `stub.rs`; a system test checks the first two
//! against one table.
//!
//! A clock with several functions shows the true time plus the sum of their errors.
//!
//! *Invariants*: before `since` the clock is right; the shown time is never before 1970; nothing
//! overflows.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

/// The parameters of a clock that is wrong from a given time on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClockFunction {
    /// The true time at which the error begins, in microseconds since 1970.
    pub since_micros: u64,
    /// How far the clock is ahead, in microseconds. Negative: behind.
    pub by_micros: i64,
    /// How far the clock is ahead in every second period of a strobe, in microseconds. Negative:
    /// behind.
    pub other_micros: i64,
    /// Length of a strobe's period in microseconds. 0: no strobe.
    pub spell_micros: u64,
    /// Drift: microseconds gained in each second.
    pub ppm: i64,
}

impl ClockFunction {
    /// A clock that is right.
    pub const NONE: ClockFunction =
        ClockFunction { since_micros: 0, by_micros: 0, other_micros: 0, spell_micros: 0, ppm: 0 };

    /// Returns what the clock shows at `true_micros`, both in microseconds since 1970.
    pub fn shown(&self, true_micros: u64) -> u64 {
        shown(&[*self], true_micros)
    }

    fn error_micros(&self, true_micros: u64) -> i128 {
        let Some(elapsed) = true_micros.checked_sub(self.since_micros) else { return 0 };
        let spell = elapsed.checked_div(self.spell_micros).unwrap_or(0);
        let by = if spell % 2 == 0 { self.by_micros } else { self.other_micros };
        // The product of two 64-bit numbers fits into 128 bits, with room for the sum.
        i128::from(by) + i128::from(elapsed) * i128::from(self.ppm) / 1_000_000
    }

    /// Returns the bounds of [`ahead`](Self::ahead) during a period of true microseconds.
    /// *Requires* a function that does not both drift and alternate, as that of a [`Skew`](super::Skew).
    pub fn ahead_during(&self, period: &RangeInclusive<u64>) -> RangeInclusive<i64> {
        let begin = self.since_micros.max(*period.start());
        let times =
            [*period.start(), begin, begin.saturating_add(self.spell_micros), *period.end()];
        let errors = times.map(|time| self.ahead(time.min(*period.end())));
        errors.into_iter().fold(i64::MAX, i64::min)..=errors.into_iter().fold(i64::MIN, i64::max)
    }

    /// Returns how far the clock is ahead at `true_micros`, in microseconds. Negative: behind.
    pub fn ahead(&self, true_micros: u64) -> i64 {
        let ahead = i128::from(self.shown(true_micros)) - i128::from(true_micros);
        let limit = if ahead < 0 { i64::MIN } else { i64::MAX };
        i64::try_from(ahead).unwrap_or(limit)
    }
}

/// Returns what a clock with the errors of all `functions` shows at `true_micros`.
pub(in crate::clock) fn shown(functions: &[ClockFunction], true_micros: u64) -> u64 {
    let error: i128 = functions.iter().map(|it| it.error_micros(true_micros)).sum();
    u64::try_from((i128::from(true_micros) + error).max(0)).unwrap_or(u64::MAX)
}
