//! The phase `quiesce`: waits until the replicas are at rest, and records whether they are. A change of members
//! that still goes on gets the same time before that.
//!
//! Its time is a deadline for the store, and a miss can be a violation. So the time that nodes have
//! waited for a processor is given back to them, up to a limit. A store that is stuck is idle and
//! gets nothing; one that spins on a busy machine runs into the limit.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Result;
use tokio::time::{Instant, sleep};

use super::quiesce::quiesce;
use super::{Conductor, GLANCE};
use crate::cluster::starvation::longest_wait;
use crate::cluster::tasks::join_all;
use crate::plan::targets::Capability;

/// How long the replicas must be at rest before the final reads.
const SETTLE: Duration = Duration::from_millis(500);
/// All extensions together are at most this many times as long as the phase.
const EXTENSIONS_MAX: u32 = 3;

impl Conductor<'_> {
    /// Waits for the replicas to agree, and returns whether they do. If not, the reason is recorded and judged later.
    pub(super) async fn quiesce(&mut self) -> Result<bool> {
        let before_changes = Instant::now();
        if let Some(why) = self.within_phase(Self::await_changes).await? {
            self.progress.note(&why);
        }
        self.nemesis.abandon_changes(&mut self.cluster).await?;
        // A membership change is a fault, so the time for the recovery begins after it.
        self.recovery_start += before_changes.elapsed();
        let start = Instant::now();
        let has_compared = AtomicBool::new(self.plan.suite.cluster.supports(Capability::Digests));
        let wait = async |this: &mut Self, limit| this.await_rest(limit, &has_compared).await;
        self.nemesis.replace_corrupted_disks(&mut self.cluster).await?;
        let mut unrest = self.within_phase(wait).await?;
        while self.nemesis.replace_corrupted_disks(&mut self.cluster).await? {
            unrest = self.within_phase(wait).await?;
        }
        if let Some(why) = &unrest {
            self.progress.note(&format!(
                "not quiescent after {:.1?} (`phases.quiesce`): {why}",
                start.elapsed()
            ));
        }
        if unrest.is_some() || has_compared.into_inner() {
            self.nemesis.quiesced(unrest.as_deref())?;
        } else {
            self.nemesis.ready_without_comparison()?;
            if self.clients.nodes.len() > 1 {
                self.nemesis
                    .not_checked("whether replicas agree: no two nodes were read and compared")?;
            }
        }
        self.record_reaped().await?;
        Ok(unrest.is_none())
    }

    /// Gives `wait` the time of the phase and its extensions. Returns what it still waits for then.
    async fn within_phase(
        &mut self,
        wait: impl AsyncFn(&mut Self, Duration) -> Result<Option<String>>,
    ) -> Result<Option<String>> {
        let phase = self.plan.suite.phases.quiesce;
        let (mut patience, mut granted) = (phase, Duration::ZERO);
        loop {
            let before = self.cluster.waits();
            let Some(why) = wait(self, patience).await? else { return Ok(None) };
            let waited = longest_wait(&before, &self.cluster.waits());
            let Some(more) = extension(phase, granted, waited) else { return Ok(Some(why)) };
            self.progress.note(&format!("the machine is busy, so the nodes get {more:.0?} more"));
            (patience, granted) = (more, granted + more);
        }
    }

    /// Returns why the replicas are not at rest after `patience`, or `None` as soon as they are.
    async fn await_rest(
        &mut self,
        patience: Duration,
        has_compared: &AtomicBool,
    ) -> Result<Option<String>> {
        let deadline = Instant::now() + patience;
        while self.failover.as_ref().is_some_and(|it| !it.is_settled()) && Instant::now() < deadline
        {
            self.fail_over().await?;
            sleep(GLANCE).await;
        }
        let mut unrest = self.settle_members(deadline).await?;
        if unrest.is_none() {
            unrest = quiesce(&self.cluster.probes(), patience, SETTLE).await.err();
        }
        if unrest.is_none() && !self.has_digests().await {
            let history = super::judge::read_history(&self.directory.history())?;
            let result = self.clients.await_equal_copies(&history, patience).await;
            has_compared.store(result == Ok(true), Ordering::Relaxed);
            unrest = result.err();
        }
        Ok(unrest)
    }

    /// Whether the target compares replicas. One of another crate must show a digest for that.
    async fn has_digests(&self) -> bool {
        let is_claimed = self.plan.suite.cluster.supports(Capability::Digests);
        if !is_claimed || self.clients.are_built_in {
            return is_claimed;
        }
        let probes = self.cluster.probes();
        let states =
            join_all(probes.values().map(|it| it.replica_state(self.clients.timeout))).await;
        states.iter().flatten().any(|it| !it.digests.is_empty())
    }
}

/// Returns the time to add to `phase` after a node has `waited` for a processor, if it is worth it.
/// `granted` was added before.
pub(super) fn extension(phase: Duration, granted: Duration, waited: Duration) -> Option<Duration> {
    let more = waited.min((phase * EXTENSIONS_MAX).saturating_sub(granted));
    (more >= (phase / 10).max(SETTLE * 2)).then_some(more)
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
