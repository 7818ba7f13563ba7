//! After the faults, the harness waits several times for the cluster to serve again. These waits share one time limit,
//! the suite's `timeouts.recovery`, and this module tracks how much of it is left.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use plan::suite::Suite;
use tokio::time::{Instant, sleep};

use crate::lock;
use crate::supervisor::{StallAllowance, Supervisor};

const BACKOFF_MIN: Duration = Duration::from_millis(10);
const BACKOFF_MAX: Duration = Duration::from_millis(500);
/// The user is told about a wait once it has lasted this long.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(2);

/// How long the cluster has had to recover from its faults, and how slowly it answers.
pub(crate) struct RecoveryTimer {
    start: Instant,
    /// The highest latency among the first successful replies that the nodes gave after the faults.
    pub(crate) slowest_answer: Duration,
    /// Grants extra time if an overloaded machine kept the nodes waiting for a CPU. All retry loops share it.
    allowance: Arc<Mutex<StallAllowance>>,
}

/// One retry loop that waits for the cluster to recover. Its deadline is the `time_left` when the loop began.
pub(crate) struct Retries {
    start: Instant,
    deadline: Instant,
    was_announced: bool,
    allowance: Arc<Mutex<StallAllowance>>,
}

impl RecoveryTimer {
    pub(crate) fn start(supervisor: &Supervisor<'_>) -> RecoveryTimer {
        let timeout = supervisor.run.plan.suite.recovery_timeout();
        let allowance = Arc::new(Mutex::new(StallAllowance::start(timeout, &supervisor.cluster)));
        RecoveryTimer { start: Instant::now(), slowest_answer: Duration::ZERO, allowance }
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// Resets the timer. The reads that end a run may isolate each node in turn, after which the cluster recovers anew.
    pub(crate) fn restart(&mut self) {
        self.start = Instant::now();
    }

    /// Does not count the time from `since` until now.
    pub(crate) fn exclude_time(&mut self, since: Instant) {
        self.start += since.elapsed();
    }

    pub(crate) fn observe_latency(&mut self, latency: Duration) {
        self.slowest_answer = self.slowest_answer.max(latency);
    }

    /// Returns the time limit for a wait that begins now: the unused part of `timeouts.recovery`. Earlier waits may
    /// have used all of it, so each wait gets at least a tenth of the timeout.
    pub(crate) fn time_left(&self, suite: &Suite) -> Duration {
        let timeout = suite.recovery_timeout();
        timeout.saturating_sub(self.elapsed()).max(timeout / 10)
    }

    pub(crate) fn retries(&self, supervisor: &Supervisor<'_>) -> Retries {
        let start = Instant::now();
        let deadline = start + self.time_left(&supervisor.run.plan.suite);
        Retries { start, deadline, was_announced: false, allowance: Arc::clone(&self.allowance) }
    }
}

impl Retries {
    /// Sleeps after `error`, and returns true to retry. Returns false if the deadline has passed or a node has crashed.
    pub(crate) async fn wait_to_retry(
        &mut self,
        supervisor: &mut Supervisor<'_>,
        error: &str,
    ) -> Result<bool> {
        supervisor.supervise().await?;
        if Instant::now() >= self.deadline {
            let mut allowance = lock(&self.allowance);
            self.deadline = Instant::now() + allowance.extend(supervisor)?.unwrap_or_default();
        }
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() || supervisor.scheduler.has_seen_crash() {
            return Ok(false);
        }
        let waited = self.start.elapsed();
        if waited > SILENT_WAIT_MAX && !std::mem::replace(&mut self.was_announced, true) {
            supervisor.run.progress.print_note(&format!(
                "waiting up to {left:.0?} more for the cluster to serve (`timeouts.recovery`); {error}"
            ));
        }
        supervisor.poll_failovers().await?;
        sleep((waited / 2).clamp(BACKOFF_MIN, BACKOFF_MAX)).await;
        Ok(true)
    }
}
