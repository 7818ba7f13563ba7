//! Measures for how long the harness itself did not run, as in a paused container or virtual machine.
//!
//! Clients get no replies during such a stall, and the kernel does not count it as a wait for a CPU.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_millis(50);

/// A measurement in progress. Dropping it ends the measurement.
pub struct StallWatch(Arc<Mutex<Stalls>>);

#[derive(Clone, Copy)]
struct Stalls {
    last_tick: Instant,
    longest: Duration,
    total: Duration,
}

impl StallWatch {
    /// Starts a thread that measures how late its own timer fires.
    pub fn start() -> StallWatch {
        let state = Arc::new(Mutex::new(Stalls::new(Instant::now())));
        let watched = Arc::downgrade(&state);
        thread::spawn(move || {
            while let Some(state) = watched.upgrade() {
                StallWatch(state).sample();
                thread::sleep(TICK);
            }
        });
        StallWatch(state)
    }

    /// Returns the longest stall so far, including one that has just ended.
    pub fn longest(&self) -> Duration {
        self.sample().longest
    }

    /// Returns the sum of all stalls so far, including one that has just ended.
    pub(crate) fn total(&self) -> Duration {
        self.sample().total
    }

    fn sample(&self) -> Stalls {
        let mut stalls = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        stalls.tick(Instant::now());
        *stalls
    }
}

impl Stalls {
    fn new(now: Instant) -> Stalls {
        Stalls { last_tick: now, longest: Duration::ZERO, total: Duration::ZERO }
    }

    fn tick(&mut self, now: Instant) {
        let stall = (now - self.last_tick).saturating_sub(TICK);
        self.last_tick = now;
        self.longest = self.longest.max(stall);
        // A shorter delay is timer slack, or CPU contention, which the nodes' own CPU wait times already account for.
        if stall >= TICK {
            self.total += stall;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stalls_add_up_and_jitter_does_not() {
        let start = Instant::now();
        let mut stalls = Stalls::new(start);
        for now_ms in [52, 110, 1160, 1215, 1565] {
            stalls.tick(start + Duration::from_millis(now_ms));
        }
        assert_eq!([stalls.longest, stalls.total].map(|it| it.as_millis()), [1000, 1300]);
    }
}
