//! Checks that the nodes are ready at the end of a `schism up` session, as there may be no client to notice a hang.

use anyhow::Result;
use checker::Reason;
use cluster::tasks::join_all;
use tokio::time::{Instant, sleep};

use crate::POLL_INTERVAL;
use crate::supervisor::Supervisor;

/// Waits until the members agree on a leader, and each running node passes the target's `ready` check. A node that is
/// not ready within `timeouts.recovery` makes the verdict Unknown. Does nothing outside a `schism up` session.
pub(crate) async fn await_ready_nodes(supervisor: &mut Supervisor<'_>) -> Result<()> {
    let run = supervisor.run;
    if run.session.is_none() || !run.plan.suite.expects_recovery() {
        return Ok(());
    }
    let start = Instant::now();
    while supervisor.elections.should_await_leader(start.elapsed()) {
        sleep(POLL_INTERVAL).await;
        supervisor.poll().await?;
    }
    let deadline = Instant::now() + run.plan.suite.recovery_timeout();
    let mut unready = supervisor.cluster.probes();
    // Stop after a crash: the run is already invalid, and the other nodes may depend on the crashed one.
    while !supervisor.scheduler.has_seen_crash() {
        unready.retain(|name, _| supervisor.cluster.is_running_or_restarting(name));
        let is_last_attempt = Instant::now() >= deadline;
        let checks = unready.iter().map(|(name, probe)| async move {
            Some((name.clone(), probe.check_ready(probe.request_timeout()).await.err()?))
        });
        let results = supervisor.cluster.supervise_during(join_all(checks)).await?;
        let failures: Vec<_> = results.into_iter().flatten().collect();
        if failures.is_empty() || is_last_attempt {
            return failures.into_iter().try_for_each(|(name, error)| {
                let detail = format!("{name} was not ready at the end of the session: {error:#}");
                run.recorder.record_gap(Reason::NotRecovered.because(detail).on(name))
            });
        }
        unready.retain(|name, _| failures.iter().any(|(failed, _)| failed == name));
        sleep(POLL_INTERVAL).await;
        supervisor.poll().await?;
    }
    Ok(())
}
