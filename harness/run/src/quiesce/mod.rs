//! The phase `quiesce` lets the cluster settle after the clients stop, so that the final reads see converged data.
//! It waits for unfinished membership changes, runs the target's repair command, and waits until the nodes are ready.
//! If the nodes report *digests* (hashes of their data), it also waits until those are equal.
//! Each wait has the timeout `phases.quiesce`, and exceeding it can be a violation. An overloaded test machine must not
//! cause that, so `StallAllowance` extends the timeout by the time for which the nodes could not run.

pub(crate) mod repair;
pub(crate) mod slow_start;

use std::time::Duration;

use anyhow::Result;
use checker::notes::{Quiesce, Reaped, TargetState};
use cluster::quiescence::quiesce;
use cluster::tasks::join_all;
use plan::targets::Capability;
use tokio::time::Instant;

use crate::supervisor::{RecoveryTimer, StallAllowance, Supervisor};

/// How long the replicas must be quiescent before the final reads.
pub const SETTLE_TIME: Duration = Duration::from_millis(500);

/// Runs the phase. Returns the state that the target reached, or `None` if its repair command failed.
pub(crate) async fn await_quiescence(
    supervisor: &mut Supervisor<'_>,
    recovery_timer: &mut RecoveryTimer,
) -> Result<Option<TargetState>> {
    let run = supervisor.run;
    let phase_start = Instant::now();
    // A fault is *overdue* if it is still at work after its planned end, as a slow membership change can be.
    if let Some(why) = with_quiesce_timeout(supervisor, Supervisor::await_overdue_faults).await? {
        run.progress.print_note(&why);
    }
    supervisor.scheduler.abandon_overdue_faults(&mut supervisor.cluster).await?;
    supervisor.replace_corrupted_disks().await?;
    if !repair::repair_after_background_work(supervisor).await? {
        return Ok(None);
    }
    // Faults were still ending until now, so this time does not count against the recovery timeout.
    recovery_timer.exclude_time(phase_start);
    let convergence_start = Instant::now();
    let mut pending_reason = with_quiesce_timeout(supervisor, await_convergence).await?;
    // A node may find a corrupted file only now, and exit. It then gets new data, and has to converge again.
    while supervisor.replace_corrupted_disks().await? {
        pending_reason = with_quiesce_timeout(supervisor, await_convergence).await?;
    }
    if let Some(why) = &pending_reason {
        let elapsed = convergence_start.elapsed();
        run.progress
            .print_note(&format!("not quiescent after {elapsed:.1?} (`phases.quiesce`): {why}"));
    }
    let is_quiescent = pending_reason.is_none();
    let state = if !is_quiescent {
        TargetState::Unsettled
    } else if !has_digests(supervisor).await {
        TargetState::Ready
    } else if run.plan.suite.cluster.supports(Capability::BackgroundWork) {
        TargetState::Idle // The digests are equal, and the nodes have also finished their background work.
    } else {
        TargetState::Converged // The digests are equal, but background work may remain.
    };
    // `Ready` means that no digests were compared. The final reads then record this note, and set its `compared`.
    if state != TargetState::Ready {
        let history_entry = Quiesce { is_quiescent, because: pending_reason, compared: None };
        run.recorder.record_note(&history_entry)?;
    }
    if run.plan.suite.cluster.must_reap_tombstones() {
        run.recorder.record_note(&count_reaped(supervisor).await)?;
    }
    Ok(Some(state))
}

/// Asks each node how many tombstones it has *reaped* (garbage-collected). Nodes that do not answer are left out.
async fn count_reaped(supervisor: &Supervisor<'_>) -> Reaped {
    let mut reaped = Reaped::default();
    for (name, client) in supervisor.cluster.probes() {
        let status = client.status(supervisor.run.clients.timeout).await.unwrap_or_default();
        reaped.tombstones.extend(status.tombstones_reaped.map(|count| (name, count)));
    }
    reaped
}

/// Runs `wait` with the timeout `phases.quiesce`, extended after stalls. Returns why it timed out, or `None` if done.
async fn with_quiesce_timeout<'r>(
    supervisor: &mut Supervisor<'r>,
    wait: impl AsyncFn(&mut Supervisor<'r>, Duration) -> Result<Option<String>>,
) -> Result<Option<String>> {
    let mut timeout = supervisor.run.plan.suite.phases.quiesce;
    let mut allowance = StallAllowance::start(timeout, &supervisor.cluster);
    loop {
        let Some(why) = wait(supervisor, timeout).await? else { return Ok(None) };
        let Some(more) = allowance.extend(supervisor)? else { return Ok(Some(why)) };
        let note = format!("the machine is busy, so the nodes get {more:.0?} more");
        supervisor.run.progress.print_note(&note);
        timeout = more;
    }
}

/// Returns why the replicas are not quiescent after `timeout`, or `None` as soon as they are.
async fn await_convergence(
    supervisor: &mut Supervisor<'_>,
    timeout: Duration,
) -> Result<Option<String>> {
    let deadline = Instant::now() + timeout;
    supervisor.await_failover(deadline).await?;
    if let Some(reason) = supervisor.await_stable_membership(deadline).await? {
        return Ok(Some(reason));
    }
    let probes = supervisor.cluster.probes(); // One status client for each node.
    Ok(supervisor.cluster.supervise_during(quiesce(&probes, timeout, SETTLE_TIME)).await?.err())
}

/// Whether the target reports digests. Unless its clients are schism's own, a node must really return one.
async fn has_digests(supervisor: &Supervisor<'_>) -> bool {
    let is_claimed = supervisor.run.plan.suite.cluster.supports(Capability::Digests);
    if !is_claimed || supervisor.run.clients.are_built_in {
        return is_claimed;
    }
    let probes = supervisor.cluster.probes();
    let states =
        join_all(probes.values().map(|it| it.replica_state(supervisor.run.clients.timeout))).await;
    states.iter().flatten().any(|state| !state.digests.is_empty())
}
