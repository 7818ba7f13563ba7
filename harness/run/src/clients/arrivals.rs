//! An open-loop schedule: operations become *due* at given times, whether or not earlier ones have completed.
//!
//! ```text
//! due time ──► the client that has been free longest ──► operation, whose latency counts from the due time
//! ```
//!
//! Real users keep sending requests when a store is slow. If clients only sent after each reply, a store that stalls
//! for 3 s would get few operations meanwhile, and the percentiles would hide the stall (*coordinated omission*).
//!
//! Clients that use the same nodes share one schedule. Each client has at most one operation in flight. While all are
//! busy, due operations queue up, and their wait counts as latency. An operation that has waited longer than its
//! timeout is *shed*: it is counted, but never sent.
//!
//! Source: Schroeder, Wierman and Harchol-Balter, "Open Versus Closed: A Cautionary Tale", 2006; Tene, "How NOT to
//! Measure Latency", 2013.

use std::io;
use std::time::Duration;

use checker::notes;
use plan::suite::Rate;
use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::clients::precise_timer::PreciseTimer;
use crate::history::clock::RunClock;

/// An operation could be sent once it is due and a client is free. If it takes this much longer, it counts as late.
pub const LATENESS_MAX: Duration = Duration::from_millis(5);
/// Shed operations are counted in buckets of this length, so that reports can tell which fault was active.
const SHED_BUCKET_MS: u128 = 100;

/// The schedule that a group of clients shares. Each free client takes the next due operation from it.
pub struct Arrivals {
    /// Locked by the client whose turn it is. The others queue for the lock in the order in which they became free.
    schedule: Mutex<Schedule>,
}

struct Schedule {
    /// When clients began to work.
    start: Instant,
    run_start: Instant, // The origin of the times in the history.
    /// How long an operation may be due before it is shed.
    shed_after: Duration,
    times: ArrivalTimes,
    /// When the next operation is due, relative to `start`.
    next_offset: Duration,
    timer: PreciseTimer,
    counts: notes::Arrivals, // How many operations were due, late or shed, for the history.
}

/// Computes when operations are due.
pub struct ArrivalTimes {
    /// The operations per second of the whole workload.
    pub rate: Rate,
    /// The fraction of `rate` that this schedule issues.
    pub rate_fraction: f64,
    /// The source of random intervals (a Poisson process), or `None` for constant intervals.
    pub rng: Option<ChaCha8Rng>,
}

impl ArrivalTimes {
    /// Returns when the next operation is due after one that was due at `last`.
    pub fn next_after(&mut self, last: Duration) -> Duration {
        // Advance by one operation's share of time. A Poisson process scales that by an exponential factor with mean 1.
        let operations =
            self.rng.as_mut().map_or(1.0, |random| -(1.0 - random.random::<f64>()).ln());
        self.rate.time_after_operations(last, operations / self.rate_fraction)
    }
}

impl Arrivals {
    /// Creates a schedule whose first operation is due at `start + offset`. `clock` is the run's clock. An operation is
    /// shed once it has been due for `shed_after`.
    pub fn new(
        times: ArrivalTimes,
        offset: Duration,
        start: Instant,
        clock: RunClock,
        shed_after: Duration,
    ) -> io::Result<Arrivals> {
        let schedule = Schedule {
            start,
            run_start: clock.started_at(),
            shed_after,
            times,
            next_offset: offset,
            timer: PreciseTimer::new()?,
            counts: notes::Arrivals::default(),
        };
        Ok(Arrivals { schedule: Mutex::new(schedule) })
    }

    /// Waits for the next due operation, claims it, and returns when it was due. Cancelling the call claims nothing.
    pub async fn claim_next(&self) -> io::Result<Instant> {
        let free_since = Instant::now();
        let mut schedule = self.schedule.lock().await;
        schedule.shed(Instant::now());
        let due = schedule.next_due_at();
        schedule.timer.wait_until(due).await?;
        schedule.advance();
        schedule.counts.late += u64::from(free_since.max(due).elapsed() > LATENESS_MAX);
        Ok(due)
    }

    /// Ends the schedule at `now`, and returns its counts for the history. The caller fills in the keyspace and nodes.
    pub(crate) async fn close(&self, now: Instant) -> notes::Arrivals {
        let mut schedule = self.schedule.lock().await;
        schedule.shed(now);
        while schedule.next_due_at() < now {
            schedule.counts.waiting += 1;
            schedule.advance();
        }
        notes::Arrivals { seconds: (now - schedule.start).as_secs_f64(), ..schedule.counts.clone() }
    }
}

impl Schedule {
    fn next_due_at(&self) -> Instant {
        self.start + self.next_offset
    }

    fn advance(&mut self) {
        self.counts.due += 1;
        self.next_offset = self.times.next_after(self.next_offset);
    }

    /// Sheds every operation that has been due for longer than `shed_after`.
    fn shed(&mut self, now: Instant) {
        while now.saturating_duration_since(self.next_due_at()) > self.shed_after {
            let due_ms = (self.next_due_at() - self.run_start).as_millis();
            let bucket_middle_ms = due_ms - due_ms % SHED_BUCKET_MS + SHED_BUCKET_MS / 2;
            *self.counts.shed.entry(bucket_middle_ms as u64).or_default() += 1;
            self.advance();
        }
    }
}

#[cfg(test)]
mod tests {
    use checker::notes::RunNote as _;
    use rand::SeedableRng as _;
    use serde_json::json;

    use super::*;

    const SHED_AFTER: Duration = Duration::from_millis(200);

    fn times(rate: f64, random: Option<ChaCha8Rng>) -> ArrivalTimes {
        ArrivalTimes { rate: Rate::Constant(rate), rate_fraction: 0.5, rng: random }
    }

    #[test]
    fn random_intervals_have_the_mean_and_the_spread_of_a_poisson_process() {
        let mut times = times(200.0, Some(ChaCha8Rng::seed_from_u64(7)));
        let (mut last, mut gaps) = (Duration::ZERO, Vec::new());
        for _ in 0..20_000 {
            let next = times.next_after(last);
            gaps.push((next.as_secs_f64() - last.as_secs_f64()) * 100.0);
            last = next;
        }
        let mean = gaps.iter().sum::<f64>() / gaps.len() as f64;
        let longer = gaps.iter().filter(|gap| **gap > 1.0).count() as f64 / gaps.len() as f64;
        // e^-1 of the intervals are longer than the mean.
        assert!((mean - 1.0).abs() < 0.03 && (longer - 0.368).abs() < 0.02, "{mean} {longer}");
    }

    #[tokio::test]
    async fn what_was_due_while_no_client_was_free_is_sent_late_or_shed_and_counted() {
        let (now, clock) = (Instant::now(), RunClock::start());
        let start = now - Duration::from_secs(2);
        // Due every 10 ms for two seconds, and nobody was free.
        let arrivals =
            Arrivals::new(times(200.0, None), Duration::ZERO, start, clock, SHED_AFTER).unwrap();
        let due = arrivals.claim_next().await.unwrap();
        let waited = now.saturating_duration_since(due);
        assert!(waited <= SHED_AFTER, "an operation was sent {waited:?} after it was due");
        let second = arrivals.claim_next().await.unwrap();
        assert!(second > due);
        let was_preempted = now.elapsed() > LATENESS_MAX;

        let note = arrivals.close(start + Duration::from_millis(2405)).await.to_fields();
        let shed = note["shed"].as_object().unwrap().values().map(|n| n.as_u64().unwrap());
        assert_eq!(note["due"], json!(241));
        assert!(note["late"] == json!(0) || was_preempted, "{note:?}");
        assert_eq!(note["waiting"], json!(20));
        assert_eq!(shed.sum::<u64>(), 219);
    }

    #[tokio::test]
    async fn clients_share_the_operations_and_a_cancelled_one_leaves_its_own() {
        let (start, clock) = (Instant::now(), RunClock::start());
        let arrivals =
            Arrivals::new(times(400.0, None), Duration::from_millis(40), start, clock, SHED_AFTER)
                .unwrap();
        tokio::select! {
            biased;
            () = tokio::task::yield_now() => {}
            _ = arrivals.claim_next() => panic!("it would have taken the first one"),
        }
        let (one, other) = tokio::join!(arrivals.claim_next(), arrivals.claim_next());
        let since = [one, other].map(|due| (due.unwrap() - start).as_millis());
        assert_eq!(since, [40, 45]);
    }
}
