//! The time base of a run: nanoseconds since its beginning, on the system's monotonic clock.
//!
//! All times in histories, histograms and reports use it, so any two can be subtracted. The wall clock may step
//! backwards, so it is used only for the run's start time and directory name. Clock faults affect only nodes.

use std::time::{Duration, Instant};

/// A clock that counts nanoseconds since the beginning of a run. Copies show the same time.
#[derive(Clone, Copy, Debug)]
pub struct RunClock {
    start: Instant,
    /// The wall-clock time at which the clock was started.
    pub wall_start: jiff::Timestamp,
}

impl RunClock {
    /// Starts a clock at zero.
    pub fn start() -> RunClock {
        RunClock { start: Instant::now(), wall_start: jiff::Timestamp::now() }
    }

    /// Returns the nanoseconds since the start. The result never decreases.
    pub fn now(&self) -> u64 {
        u64::try_from(self.elapsed().as_nanos()).expect("a run is shorter than five centuries")
    }

    /// Returns when the clock was started.
    pub fn started_at(&self) -> tokio::time::Instant {
        self.start.into()
    }

    /// Returns the time since the start.
    pub fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }
}
