//! Measures for how long the harness itself did not run, as in a paused container or virtual machine.
//!
//! Clients get no replies during such a stall, and the kernel does not count it as a wait for a CPU.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_millis(50);

/// A measurement in progress: the time of the last tick, and the longest stall. Dropping it ends the
/// measurement.
pub(crate) struct StallWatch(Arc<Mutex<(Instant, Duration)>>);

impl StallWatch {
    pub(crate) fn start() -> StallWatch {
        let state = Arc::new(Mutex::new((Instant::now(), Duration::ZERO)));
        let watched = Arc::downgrade(&state);
        thread::spawn(move || {
            while let Some(state) = watched.upgrade() {
                StallWatch(state).longest();
                thread::sleep(TICK);
            }
        });
        StallWatch(state)
    }

    /// Returns the longest stall so far, including one that has just ended.
    pub(crate) fn longest(&self) -> Duration {
        let (last, longest) = &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        *longest = (now - *last).saturating_sub(TICK).max(*longest);
        *last = now;
        *longest
    }
}
