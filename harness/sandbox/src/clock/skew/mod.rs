//! Errors of a node's wall clock: an offset, a jump, a drift, or alternation between two times.
//!
//! A suite asks for a [`Skew`]. When it comes into force, it becomes a [`ClockFunction`], a function from
//! the true time to the shown time. [`clock`](crate::clock) describes how a node
//! gets the wrong time.

mod function;
mod signed;

pub use function::ClockFunction;
pub(super) use function::shown;

use std::fmt;
use std::time::Duration;

use jiff::SignedDuration;
use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::schema::{DurationText, SignedDurationText};

/// A clock skew. Signed durations are ahead of the true time (`500ms`) or behind it (`-2s`).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", rename_all_fields = "kebab-case", deny_unknown_fields)]
pub enum Skew {
    /// A constant offset.
    Offset {
        /// How far the clock is ahead.
        #[serde(with = "signed")]
        #[schemars(with = "SignedDurationText")]
        by: SignedDuration,
    },
    /// Correct for a while, then offset by a constant.
    Jump {
        /// How far the clock is ahead after the jump.
        #[serde(with = "signed")]
        #[schemars(with = "SignedDurationText")]
        by: SignedDuration,
        /// How long the clock is correct before it jumps. The default is zero.
        #[serde(default, with = "duration", skip_serializing_if = "Duration::is_zero")]
        #[schemars(with = "DurationText")]
        after: Duration,
    },
    /// Correct at first, then too fast or too slow.
    Drift {
        /// Microseconds gained in each second: 20 000 is 2% too fast, 1 000 000 twice as fast, and
        /// -500 000 half as fast. At -1 000 000 the clock stands still, and below that it runs
        /// backwards.
        ppm: i64,
    },
    /// Alternates between two offsets.
    Strobe {
        /// How far the clock is ahead in the first period and in every second one after it.
        #[serde(with = "signed")]
        #[schemars(with = "SignedDurationText")]
        by: SignedDuration,
        /// How far the clock is ahead in the other periods. The default is zero.
        #[serde(default, with = "signed", skip_serializing_if = "SignedDuration::is_zero")]
        #[schemars(with = "SignedDurationText")]
        back_to: SignedDuration,
        /// Length of a period.
        #[serde(with = "duration")]
        #[schemars(with = "DurationText")]
        every: Duration,
    },
}

impl Skew {
    /// Returns whether this error has no effect.
    pub fn is_none(&self) -> bool {
        match self {
            Skew::Offset { by } | Skew::Jump { by, .. } => by.is_zero(),
            Skew::Drift { ppm } => *ppm == 0,
            Skew::Strobe { by, back_to, every } => {
                every.is_zero() || by.is_zero() && back_to.is_zero()
            }
        }
    }

    /// Returns the clock that has this error from `true_micros` on, in microseconds since 1970.
    pub fn since(&self, true_micros: u64) -> ClockFunction {
        let bend = ClockFunction { since_micros: true_micros, ..ClockFunction::NONE };
        match *self {
            Skew::Offset { by } => ClockFunction { since_micros: 0, by_micros: micros(by), ..bend },
            Skew::Jump { by, after } => {
                let after = u64::try_from(after.as_micros()).unwrap_or(u64::MAX);
                let since_micros = true_micros.saturating_add(after);
                ClockFunction { since_micros, by_micros: micros(by), ..bend }
            }
            Skew::Drift { ppm } => ClockFunction { ppm, ..bend },
            Skew::Strobe { by, back_to, every } => {
                // A period of zero means that there is no strobe.
                let spell_micros = u64::try_from(every.as_micros()).unwrap_or(u64::MAX).max(1);
                let (by_micros, other_micros) = (micros(by), micros(back_to));
                ClockFunction { by_micros, other_micros, spell_micros, ..bend }
            }
        }
    }
}

/// Shows the error briefly: `+500ms`, `drifts by 2%`.
impl fmt::Display for Skew {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Skew::Offset { by } => f.write_str(&signed::text(by)),
            Skew::Jump { by, after: Duration::ZERO } => write!(f, "jumps by {}", signed::text(by)),
            Skew::Jump { by, after } => write!(f, "jumps by {} after {after:?}", signed::text(by)),
            Skew::Drift { ppm } if ppm % 100 == 0 => {
                write!(f, "drifts by {}%", *ppm as f64 / 10_000.0)
            }
            Skew::Drift { ppm } => write!(f, "drifts by {ppm} ppm"),
            Skew::Strobe { by, back_to, every } => {
                let (by, back_to) = (signed::text(by), signed::text(back_to));
                write!(f, "strobes between {by} and {back_to} every {every:?}")
            }
        }
    }
}

/// Converts to microseconds, clamped to what 64 bits can hold (292 000 years).
fn micros(by: SignedDuration) -> i64 {
    let limit = if by.is_negative() { i64::MIN } else { i64::MAX };
    i64::try_from(by.as_micros()).unwrap_or(limit)
}
