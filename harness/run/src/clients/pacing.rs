//! Decides when a worker (one client's task) begins its next operation. In a *closed loop*, it waits for the previous
//! one to end. In an *open loop*, start times are fixed regardless of latency. A *script* lists operations with times.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use plan::script::ScriptLine;
use plan::suite::Rate;
use tokio::time::{Instant, sleep, sleep_until};

use crate::clients::arrivals::Arrivals;

/// How often a scripted worker checks how many operations of all clients have ended.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// An operation that begins later than this was held up by the previous one, not just by an imprecise timer.
const TIMER_LATENESS_MAX: Duration = Duration::from_millis(5);

/// When a worker begins its next operation.
pub enum Pacing {
    /// As soon as the previous one has ended.
    BackToBack,
    /// At the next free start time (*arrival*) of a schedule that it shares with other workers: an open loop.
    OpenLoop(Arc<Arrivals>),
    /// At a given rate, or later if the previous one has not ended.
    RateLimited(RateSchedule),
    /// At the times of a script.
    Scripted {
        /// For each operation: its earliest start time, and how many operations must have ended before it starts.
        due: VecDeque<(Instant, u64)>,
        /// Counts the ended operations of all clients.
        ended: Arc<AtomicU64>,
    },
}

/// The start times of one client's operations at a given rate.
pub struct RateSchedule {
    /// When clients began to work.
    start: Instant,
    rate: Rate,
    /// This client's fraction of the workload's `rate`. With 0.1, it sends one in every 10 of the operations.
    rate_fraction: f64,
    next: Instant,
}

impl Pacing {
    /// Returns the pacing of worker `number` out of `workers`, which issues `rate_fraction` of `rate` from `start` on.
    /// The workers' first operations are staggered evenly. Without a rate, operations run back to back.
    pub(crate) fn closed_loop(
        rate: Option<&Rate>,
        rate_fraction: f64,
        start: Instant,
        (number, workers): (u32, u32),
    ) -> Pacing {
        let Some(rate) = rate.cloned() else { return Pacing::BackToBack };
        let interval = rate.time_after_operations(Duration::ZERO, rate_fraction.recip());
        let next = start + interval.mul_f64(f64::from(number) / f64::from(workers.max(1)));
        Pacing::RateLimited(RateSchedule { start, rate, rate_fraction, next })
    }

    /// Returns the pacing for the script lines of `client`, in a run that began at `start`.
    pub(crate) fn scripted(
        lines: &[ScriptLine],
        client: u32,
        start: Instant,
        ended: Arc<AtomicU64>,
    ) -> Pacing {
        let client_lines = lines.iter().filter(|line| line.client == client);
        let due = client_lines.map(|line| (start + line.at, line.after)).collect();
        Pacing::Scripted { due, ended }
    }

    /// Waits until the next operation may begin. Only an open loop returns a value: the scheduled start time.
    pub async fn wait(&mut self) -> io::Result<Option<Instant>> {
        match self {
            Pacing::BackToBack => {}
            Pacing::OpenLoop(arrivals) => return arrivals.claim_next().await.map(Some),
            Pacing::RateLimited(schedule) => {
                sleep_until(schedule.next).await;
                schedule.begin(Instant::now());
            }
            Pacing::Scripted { due, ended } => {
                // After the script's last line there is nothing to wait for, because the worker has no operation left.
                let Some(&(at, ended_min)) = due.front() else { return Ok(None) };
                sleep_until(at).await;
                while ended.load(Relaxed) < ended_min {
                    sleep(POLL_INTERVAL).await;
                }
                due.pop_front();
            }
        }
        Ok(None)
    }
}

impl RateSchedule {
    /// Records that an operation begins `now`, and sets `next` to the earliest start of the following one.
    fn begin(&mut self, now: Instant) {
        // After a slow operation, the schedule restarts from now: a burst to catch up would exceed the requested rate.
        let begun = if now > self.next + TIMER_LATENESS_MAX { now } else { self.next };
        let elapsed = begun.saturating_duration_since(self.start);
        self.next =
            self.start + self.rate.time_after_operations(elapsed, self.rate_fraction.recip());
    }
}

#[cfg(test)]
mod tests {
    use checker::{Function, Value};

    use super::*;

    #[test]
    fn a_slow_operation_is_followed_by_no_burst() {
        let start = Instant::now();
        let Pacing::RateLimited(mut schedule) =
            Pacing::closed_loop(Some(&Rate::Constant(100.0)), 0.1, start, (1, 4))
        else {
            panic!("it has a rate")
        };
        // The third operation begins late, because the second took long.
        let begun = [0, 2, 250, 1].map(|late| {
            let now = schedule.next + Duration::from_millis(late);
            schedule.begin(now);
            (now - start).as_millis()
        });
        assert_eq!(begun, [25, 127, 475, 576]);
    }

    #[tokio::test]
    async fn a_line_waits_for_those_before_it_to_end() {
        let line = |at, after| {
            let (f, key, value) = (Function::Read, "r:1".to_owned(), Value::Nil);
            ScriptLine {
                at: Duration::from_millis(at),
                after,
                client: 3,
                f,
                key,
                value,
                abandon: false,
            }
        };
        let ended = Arc::new(AtomicU64::new(0));
        let mut pacing =
            Pacing::scripted(&[line(0, 0), line(1, 1)], 3, Instant::now(), ended.clone());
        pacing.wait().await.unwrap();
        let too_early = tokio::time::timeout(Duration::from_millis(50), pacing.wait()).await;
        assert!(
            too_early.is_err(),
            "the second line must wait until the first operation has ended"
        );
        ended.store(1, Relaxed);
        pacing.wait().await.unwrap();
        pacing.wait().await.unwrap();
    }
}
