//! Keeps a restart policy from hiding a crash loop.
//!
//! An exit at start-up or with `may-exit` is tolerated only if the node stays up in the end. No fixed uptime shows
//! that, so after the faults its process must outlive those that have exited.

use std::time::Duration;

use anyhow::Result;
use tokio::time::{Instant, sleep};

use super::GLANCE;
use super::supervisor::Supervisor;
use crate::cluster::Crash;

/// Allows for uptimes that vary, together with a factor of 1.5.
const UPTIME_MARGIN: Duration = Duration::from_secs(1);

/// A wait, without faults, for restarted nodes to stay up.
pub(super) struct StabilityWatch {
    start: Instant,
    was_announced: bool,
}

impl StabilityWatch {
    pub(super) fn start() -> StabilityWatch {
        StabilityWatch { start: Instant::now(), was_announced: false }
    }

    /// Returns whether the wait is over. A node that still exits after `phases.quiesce` is recorded as crashed.
    pub(super) fn is_over(&mut self, supervisor: &mut Supervisor<'_>) -> Result<bool> {
        supervisor.record_crashes()?;
        let suite = &supervisor.run.plan.suite;
        if supervisor.nemesis.has_seen_crash() || !suite.expects_recovery() {
            return Ok(true);
        }
        let mut is_over = true;
        for name in supervisor.cluster.nodes().keys().cloned().collect::<Vec<_>>() {
            if supervisor.cluster.is_running_or_restarting(&name) {
                is_over &= self.is_decided(supervisor, name)?;
            }
        }
        Ok(is_over)
    }

    fn is_decided(&mut self, supervisor: &mut Supervisor<'_>, name: String) -> Result<bool> {
        let run = supervisor.run;
        let node = &supervisor.cluster.nodes()[&name];
        let exits = &node.supervision.tolerated;
        let Some(last) = exits.last().filter(|_| !node.supervision.has_completed) else {
            return Ok(true);
        };
        // One exit may be the late effect of a fault, such as a stale connection.
        let count = exits.iter().filter(|it| it.time > self.start).count();
        if count > 1 && last.time > self.start + run.plan.suite.phases.quiesce {
            let status = format!("{} in a crash loop ({count} exits without a fault)", last.status);
            let crash = Crash { node: name, status, end_of_log: last.end_of_log.clone() };
            return supervisor.nemesis.crashed(&crash).map(|()| true);
        }
        let mut longest = exits.iter().map(|it| it.uptime).max().unwrap_or_default();
        if run.session.is_some() {
            // A session may have been idle for hours before a fault.
            longest = longest.min(run.plan.suite.recovery_timeout());
        }
        let required = longest * 3 / 2 + UPTIME_MARGIN;
        let is_stable = node.uptime().is_some_and(|it| it >= required);
        if !is_stable && !std::mem::replace(&mut self.was_announced, true) {
            run.progress
                .note(&format!("{name} was restarted, and must now stay up for {required:.0?}"));
        }
        Ok(is_stable)
    }
}

/// Waits until each restarted node stays up or is in a crash loop, and lists the tolerated exits.
pub(super) async fn await_stable_nodes(supervisor: &mut Supervisor<'_>) -> Result<()> {
    let mut watch = StabilityWatch::start();
    while !watch.is_over(supervisor)? {
        sleep(GLANCE).await;
        supervisor.supervise().await?;
    }
    for (name, node) in supervisor.cluster.nodes() {
        let exits = &node.supervision.tolerated;
        if exits.iter().any(|it| !it.is_during_test) {
            supervisor.run.recorder.not_checked(&format!(
                "why {name} exited during start-up, before its restart policy brought it up"
            ))?;
        }
        if exits.iter().any(|it| it.is_during_test) {
            supervisor.run.recorder.not_checked(&format!(
                "why {name} exited and was restarted (`may-exit`); `schism logs` shows each exit"
            ))?;
        }
    }
    Ok(())
}
