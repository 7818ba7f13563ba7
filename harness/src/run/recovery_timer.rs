//! Shares `timeouts.recovery` among all waits for the cluster to serve again, and paces their retries.

use std::time::Duration;

use anyhow::Result;
use tokio::time::{Instant, sleep};

use super::supervisor::Supervisor;
use crate::cluster::starvation::{Counts, longest_wait};

const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A longer wait is announced.
const SILENT_WAIT_MAX: Duration = Duration::from_secs(2);
/// A shorter extension would not suffice to observe quiescence.
const EXTENSION_MIN: Duration = Duration::from_secs(1);
/// All extensions together are at most this many times as long as the phase.
const EXTENSIONS_MAX: u32 = 3;

/// How long the cluster has had to recover from its faults, and how slowly it answers.
pub(super) struct RecoveryTimer {
    start: Instant,
    slowest_answer: Duration,
}

/// The state of one loop that waits for the cluster to recover.
pub(super) struct Retries {
    start: Instant,
    deadline: Instant,
    was_announced: bool,
    /// How long the nodes had waited for a CPU when the deadline was set.
    waits: Counts,
    extended_by: Duration,
}

impl RecoveryTimer {
    pub(super) fn start() -> RecoveryTimer {
        RecoveryTimer { start: Instant::now(), slowest_answer: Duration::ZERO }
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// Does not count the time from `since` until now.
    pub(super) fn exclude_time(&mut self, since: Instant) {
        self.start += since.elapsed();
    }

    /// Returns the longest latency with which a server began to answer again.
    pub(super) fn slowest_answer(&self) -> Duration {
        self.slowest_answer
    }

    pub(super) fn observe_answer(&mut self, latency: Duration) {
        self.slowest_answer = self.slowest_answer.max(latency);
    }

    /// Begins a wait. All waits share `timeouts.recovery`, which counts from the end of the planned phases.
    /// Other steps may have used that up, so each wait gets at least a tenth.
    pub(super) fn retries(&self, supervisor: &Supervisor<'_>) -> Retries {
        let start = Instant::now();
        let timeout = supervisor.run.plan.suite.recovery_timeout();
        let deadline = (self.start + timeout).max(start + timeout / 10);
        Retries {
            start,
            deadline,
            was_announced: false,
            waits: supervisor.cluster.waits(),
            extended_by: Duration::ZERO,
        }
    }
}

impl Retries {
    /// Pauses after `error`, and returns whether to try again. A crash has decided the verdict, and
    /// so ends all waiting.
    pub(super) async fn may_retry(
        &mut self,
        supervisor: &mut Supervisor<'_>,
        error: &str,
    ) -> Result<bool> {
        supervisor.supervise().await?;
        if Instant::now() >= self.deadline {
            // As in the phase `quiesce`, the nodes get back the time that they have waited for a CPU.
            let before = std::mem::replace(&mut self.waits, supervisor.cluster.waits());
            let waited = longest_wait(&before, &self.waits);
            let more =
                extension(supervisor.run.plan.suite.recovery_timeout(), self.extended_by, waited)
                    .unwrap_or_default();
            self.deadline = Instant::now() + more;
            self.extended_by += more;
        }
        let left = self.deadline.saturating_duration_since(Instant::now());
        if left.is_zero() || supervisor.nemesis.has_seen_crash() {
            return Ok(false);
        }
        let waited = self.start.elapsed();
        if waited > SILENT_WAIT_MAX && !std::mem::replace(&mut self.was_announced, true) {
            supervisor.run.progress.note(&format!(
                "waiting up to {left:.0?} more for the cluster to serve (`timeouts.recovery`); {error}"
            ));
        }
        supervisor.fail_over().await?;
        sleep((waited / 2).clamp(PAUSE_MIN, PAUSE_MAX)).await;
        Ok(true)
    }
}

/// Returns the time to add to `phase` after a node has `waited` for a processor, if it is worth it.
/// `granted` was added before.
pub(super) fn extension(phase: Duration, granted: Duration, waited: Duration) -> Option<Duration> {
    let more = waited.min((phase * EXTENSIONS_MAX).saturating_sub(granted));
    (more >= (phase / 10).max(EXTENSION_MIN)).then_some(more)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_without_a_processor_is_given_back_up_to_three_phases() {
        let more = |phase, granted, waited| {
            let [phase, granted, waited] = [phase, granted, waited].map(Duration::from_millis);
            extension(phase, granted, waited).map(|more| more.as_millis())
        };
        assert_eq!(more(60_000, 0, 47_000), Some(47_000));
        assert_eq!(more(60_000, 0, 5_000), None, "the nodes were idle");
        assert_eq!(more(60_000, 170_000, 47_000), Some(10_000));
        assert_eq!(more(60_000, 180_000, 47_000), None);
        assert_eq!(more(2_000, 0, 600), None, "too short to be seen at rest");
    }
}
