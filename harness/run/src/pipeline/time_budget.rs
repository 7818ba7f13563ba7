//! A time limit for the checkers, which have no clock themselves.
//!
//! Checking linearizability is a search that is exponential in the worst case. A [`Budget`] limits the number of search
//! states, which gives the same result on every machine. Users also need a limit in seconds, so a thread sleeps until
//! the time is up, and then sets the budget's stop flag. A stopped search returns `Unknown`, so a slow machine can
//! cause more Unknown verdicts, but never a wrong one.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use checker::Budget;

/// A [`Budget`] whose stop flag is set after a given time. Dropping it cancels the timer.
pub struct TimeBudget {
    budget: Budget,
    /// Never sends. Dropping it disconnects the channel, which ends the sleeping thread.
    _cancel: Sender<()>,
}

impl TimeBudget {
    /// Starts a timer that sets the stop flag after `limit`.
    pub fn start(limit: Duration) -> TimeBudget {
        let flag = Arc::new(AtomicBool::new(limit.is_zero()));
        let budget = Budget { stop: Some(Arc::clone(&flag)), ..Budget::default() };
        let (cancel, dropped) = mpsc::channel();
        std::thread::spawn(move || {
            if dropped.recv_timeout(limit) == Err(RecvTimeoutError::Timeout) {
                flag.store(true, Ordering::Relaxed);
            }
        });
        TimeBudget { budget, _cancel: cancel }
    }

    /// Returns the budget for the checkers.
    pub fn budget(&self) -> &Budget {
        &self.budget
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_up(budget: &Budget) -> bool {
        budget.stop.as_ref().expect("a time budget has a stop flag").load(Ordering::Relaxed)
    }

    #[test]
    fn time_is_up_at_once_later_or_never() {
        assert!(is_up(TimeBudget::start(Duration::ZERO).budget()));

        let later = TimeBudget::start(Duration::from_millis(20));
        let deadline = std::time::Instant::now() + Duration::from_secs(20);
        while !is_up(later.budget()) {
            assert!(std::time::Instant::now() < deadline, "the flag was not set within 20 s");
            std::thread::yield_now();
        }

        let long = TimeBudget::start(Duration::from_hours(1));
        let budget = long.budget().clone();
        drop(long);
        assert!(!is_up(&budget), "a dropped timer must not set the flag");
    }
}
