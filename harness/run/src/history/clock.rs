//! The time base of a run: nanoseconds since its beginning, on the system's monotonic clock.
//!
//! All times in histories, histograms and reports use it, so that any two of them can be
//! subtracted. The wall clock is used only for the origin and the names of run directories, because it may step
//! backwards. (Clock faults affect only the wall clocks of nodes, see
//! [`sandbox::clock`].)

use std::time::{Duration, Instant};

/// A clock that counts nanoseconds since the beginning of a run. Copies show the same time.
#[derive(Clone, Copy, Debug)]
pub struct RunClock {
    start: Instant,
    /// The wall-clock time at zero.
    pub origin: jiff::Timestamp,
}

impl RunClock {
    /// Starts a clock at zero.
    pub fn start() -> RunClock {
        RunClock { start: Instant::now(), origin: jiff::Timestamp::now() }
    }

    /// Returns the nanoseconds since the start, never less than an earlier call.
    pub fn now(&self) -> u64 {
        u64::try_from(self.elapsed().as_nanos()).expect("a run is shorter than five centuries")
    }

    /// Returns when the clock was started.
    pub fn beginning(&self) -> tokio::time::Instant {
        self.start.into()
    }

    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }
}
