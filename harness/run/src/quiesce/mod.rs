//! The phase `quiesce`: waits until the target reports that its nodes are ready and, if it can tell, that
//! their replicas have converged. A membership change that still goes on gets the same time before that,
//! and then the target's repair command runs.
//!
//! Its time is a deadline for the store, and a miss can be a violation. So `CpuCredit` extends it.

pub(crate) mod repair;
pub(crate) mod slow_start;

use std::time::Duration;

use anyhow::Result;
use checker::notes::{Quiesce, Reaped, TargetState};
use cluster::quiescence::quiesce;
use cluster::tasks::join_all;
use plan::targets::Capability;
use tokio::time::Instant;

use crate::supervisor::Supervisor;
use crate::supervisor::context::RunContext;
use crate::supervisor::cpu_credit::CpuCredit;
use crate::supervisor::recovery_timer::RecoveryTimer;

/// How long the replicas must be quiescent before the final reads.
pub const SETTLE: Duration = Duration::from_millis(500);

/// Waits for the target's report, and returns it. Without digests, the final reads record whether the
/// replicas have converged. `None`: the repair has failed.
pub(crate) async fn await_quiescence(
    supervisor: &mut Supervisor<'_>,
    timer: &mut RecoveryTimer,
) -> Result<Option<TargetState>> {
    QuiescePhase { run: supervisor.run, supervisor }.execute(timer).await
}

struct QuiescePhase<'a, 'r> {
    run: RunContext<'r>,
    supervisor: &'a mut Supervisor<'r>,
}

impl QuiescePhase<'_, '_> {
    async fn execute(mut self, timer: &mut RecoveryTimer) -> Result<Option<TargetState>> {
        let await_changes =
            async |this: &mut Self, limit| this.supervisor.await_changes(limit).await;
        let before_changes = Instant::now();
        if let Some(why) = self.within_phase(await_changes).await? {
            self.run.progress.note(&why);
        }
        self.supervisor.scheduler.abandon_changes(&mut self.supervisor.cluster).await?;
        self.supervisor.replace_corrupted_disks().await?;
        if !repair::repair_after_background_work(self.supervisor).await? {
            return Ok(None);
        }
        // A membership change is a fault, so the time for the recovery begins after it.
        timer.exclude_time(before_changes);
        let start = Instant::now();
        let mut pending_reason = self.within_phase(Self::await_convergence).await?;
        while self.supervisor.replace_corrupted_disks().await? {
            pending_reason = self.within_phase(Self::await_convergence).await?;
        }
        if let Some(why) = &pending_reason {
            self.run.progress.note(&format!(
                "not quiescent after {:.1?} (`phases.quiesce`): {why}",
                start.elapsed()
            ));
        }
        let is_quiescent = pending_reason.is_none();
        let state = if !is_quiescent {
            TargetState::Unsettled
        } else if !self.has_digests().await {
            TargetState::Ready
        } else if self.run.plan.suite.cluster.supports(Capability::BackgroundWork) {
            TargetState::Idle
        } else {
            TargetState::Converged
        };
        if state != TargetState::Ready {
            self.run.recorder.note(&Quiesce {
                is_quiescent,
                because: pending_reason,
                compared: None,
            })?;
        }
        if self.run.plan.suite.cluster.must_reap() {
            self.run.recorder.note(&self.count_reaped().await)?;
        }
        Ok(Some(state))
    }

    /// Asks how many tombstones were removed. Nodes that do not answer are left out.
    async fn count_reaped(&self) -> Reaped {
        let mut reaped = Reaped::default();
        for (name, probe) in self.supervisor.cluster.probes() {
            let status = probe.status(self.run.clients.timeout).await.unwrap_or_default();
            reaped.tombstones.extend(status.tombstones_reaped.map(|count| (name, count)));
        }
        reaped
    }

    /// Gives `wait` the time of the phase and its extensions. Returns what it still waits for then.
    async fn within_phase(
        &mut self,
        wait: impl AsyncFn(&mut Self, Duration) -> Result<Option<String>>,
    ) -> Result<Option<String>> {
        let mut timeout = self.run.plan.suite.phases.quiesce;
        let mut credit = CpuCredit::start(timeout, &self.supervisor.cluster);
        loop {
            let Some(why) = wait(self, timeout).await? else { return Ok(None) };
            let Some(more) = credit.extend(self.supervisor)? else { return Ok(Some(why)) };
            self.run
                .progress
                .note(&format!("the machine is busy, so the nodes get {more:.0?} more"));
            timeout = more;
        }
    }

    /// Returns why the replicas are not quiescent after `timeout`, or `None` as soon as they are.
    async fn await_convergence(&mut self, timeout: Duration) -> Result<Option<String>> {
        let deadline = Instant::now() + timeout;
        self.supervisor.await_failover(deadline).await?;
        let mut pending_reason = self.supervisor.settle_members(deadline).await?;
        if pending_reason.is_none() {
            let probes = self.supervisor.cluster.probes();
            let quiescence = quiesce(&probes, timeout, SETTLE);
            pending_reason = self.supervisor.cluster.supervising(quiescence).await?.err();
        }
        Ok(pending_reason)
    }

    /// Whether the target compares replicas. A target of another crate must show a digest for that.
    async fn has_digests(&self) -> bool {
        let is_claimed = self.run.plan.suite.cluster.supports(Capability::Digests);
        if !is_claimed || self.run.clients.are_built_in {
            return is_claimed;
        }
        let probes = self.supervisor.cluster.probes();
        let states =
            join_all(probes.values().map(|it| it.replica_state(self.run.clients.timeout))).await;
        states.iter().flatten().any(|it| !it.digests.is_empty())
    }
}
