//! The one definition of starvation, for the harness and for the checkers.

use std::time::Duration;

/// A period of a run, and the time that the machine took from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Period {
    /// How long the period lasted.
    pub length: Duration,
    /// For how long nodes waited for the machine, or the harness did not run.
    pub stall_time: Duration,
}

impl Period {
    /// A shorter loss reaches no timeout of a server, and occurs on idle machines too.
    pub const LOST_MIN: Duration = Duration::from_millis(200);

    /// Creates a period of which the machine took the time `lost`.
    pub fn new(length: Duration, lost: Duration) -> Period {
        Period { length, stall_time: lost }
    }

    pub(crate) fn from_millis(length_ms: u64, lost_ms: u64) -> Period {
        Period::new(Duration::from_millis(length_ms), Duration::from_millis(lost_ms))
    }

    /// Whether the machine took at least half of the period, and at least [`Period::LOST_MIN`].
    pub fn is_starved(self) -> bool {
        self.stall_time >= Period::LOST_MIN && self.stall_time >= self.length / 2
    }
}
