//! Measures for how long the harness itself did not run, as in a paused container or virtual machine.
//!
//! Clients get no replies during such a stall, which is not the servers' fault. Kernel statistics do not show it.

use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_millis(50);

/// Measures stalls in a background thread, until it is dropped.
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
        let weak_state = Arc::downgrade(&state);
        thread::spawn(move || {
            while let Some(state) = weak_state.upgrade() {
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
        // Shorter delays are left out. They come from timer jitter or CPU contention, which is measured elsewhere.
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
