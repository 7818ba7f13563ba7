//! Detects crash loops that a node's restart policy would otherwise hide.
//!
//! Some exits are *tolerated*: those during start-up, and those of a node that the suite marks `may-exit`. The node is
//! restarted, and no crash is reported. That is only right if it eventually stays up. So after the faults, its process
//! must run 1.5 times as long as its longest earlier one. A node that keeps exiting is recorded as crashed. If the
//! cause is unclear, we record a *gap* instead: an unexplained symptom that makes the verdict Unknown.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Result;
use checker::Reason;
use checker::notes::Crash;
use cluster::{catch_up, has_fatal_signal};
use tokio::time::{Instant, sleep};

use crate::POLL_INTERVAL;
use crate::supervisor::Supervisor;

/// Added to the required uptime, because the time until a node crashes varies.
const UPTIME_MARGIN: Duration = Duration::from_secs(1);

/// Watches the restarted nodes after all faults have healed, until each is *stable*: has stayed up for long enough.
pub(crate) struct StabilityWatch {
    start: Instant,
    has_announced_wait: bool,
    /// The nodes whose crash loop is already recorded. We keep watching the others, because they may still crash.
    looping_nodes: BTreeSet<String>,
}

impl StabilityWatch {
    pub(crate) fn start() -> StabilityWatch {
        StabilityWatch {
            start: Instant::now(),
            has_announced_wait: false,
            looping_nodes: BTreeSet::new(),
        }
    }

    /// Records new crash loops. Returns true once each node is stable or looping, or waiting cannot change the verdict.
    pub(crate) async fn is_over(&mut self, supervisor: &mut Supervisor<'_>) -> Result<bool> {
        supervisor.record_crashes()?;
        let suite = &supervisor.run.plan.suite;
        let is_interactive = supervisor.run.session.is_some();
        let tests_anything = !suite.workloads.is_empty() || is_interactive;
        let may_be_valid = tests_anything && !supervisor.scheduler.has_seen_crash();
        if !may_be_valid || !suite.expects_recovery() {
            return Ok(true);
        }
        let mut is_over = true;
        for name in supervisor.cluster.nodes().keys().cloned().collect::<Vec<_>>() {
            if self.looping_nodes.contains(&name)
                || !supervisor.cluster.is_running_or_restarting(&name)
            {
                continue;
            }
            if let Some(crash) = self.find_crash_loop(supervisor, &name) {
                self.record_crash_loop(supervisor, &crash).await?;
                self.looping_nodes.insert(name);
            } else {
                is_over &= self.is_stable(supervisor, &name);
            }
        }
        Ok(is_over)
    }

    fn count_exits_during_wait(&self, supervisor: &Supervisor<'_>, name: &str) -> usize {
        let exits = &supervisor.cluster.nodes()[name].supervision.tolerated_exits;
        exits.iter().filter(|exit| exit.time > self.start).count()
    }

    /// Returns a crash if the node kept exiting during this wait, even after its time to settle (`phases.quiesce`).
    fn find_crash_loop(&self, supervisor: &Supervisor<'_>, name: &str) -> Option<Crash> {
        let exit = supervisor.cluster.nodes()[name].supervision.tolerated_exits.last()?;
        let is_late = exit.time > self.start + supervisor.run.plan.suite.phases.quiesce;
        // One exit is no loop: it may be the late effect of a fault, such as a stale connection.
        (is_late && self.count_exits_during_wait(supervisor, name) > 1).then(|| Crash {
            node: name.to_owned(),
            status: format!("{} in a crash loop, while no fault was active", exit.status),
            cause: exit.log_summary.cause.clone(),
            last_output: exit.log_summary.excerpt.clone(),
        })
    }

    /// Records a crash loop as a violation, or as a gap if the node may be a periodic job or another node lags behind.
    async fn record_crash_loop(
        &self,
        supervisor: &mut Supervisor<'_>,
        crash: &Crash,
    ) -> Result<()> {
        let node = &supervisor.cluster.nodes()[&crash.node];
        let mut exits =
            node.supervision.tolerated_exits.iter().filter(|exit| exit.time > self.start);
        let keeps_exiting =
            |detail: String| Reason::NodeKeepsExiting.because(detail).on(&crash.node);
        if node.launch.may_be_job && exits.all(|exit| exit.status.code == Some(0)) {
            return supervisor.run.recorder.record_gap(keeps_exiting(format!(
                "{} keeps exiting with code 0. If it is a periodic task, list it in `no-faults`",
                crash.node
            )));
        }
        // The node may exit because a peer lags or does not answer. Ignore peers that exit too, or depend on this node.
        let mut peers = supervisor.cluster.probes();
        peers.retain(|name, _| {
            let dependencies = supervisor.cluster.nodes()[name].launch.depends_on.as_ref();
            self.count_exits_during_wait(supervisor, name) == 0
                && !dependencies.is_some_and(|names| names.contains_key(&crash.node))
        });
        match catch_up::describe_lagging_node(&catch_up::query_backlogs(&peers).await) {
            None => supervisor.scheduler.record_crash(crash),
            Some(why) => {
                let detail = format!("{} keeps exiting, perhaps because {why}", crash.node);
                supervisor.run.recorder.record_gap(keeps_exiting(detail))
            }
        }
    }

    fn is_stable(&mut self, supervisor: &Supervisor<'_>, name: &str) -> bool {
        let run = supervisor.run;
        let node = &supervisor.cluster.nodes()[name];
        let exits = &node.supervision.tolerated_exits;
        if exits.is_empty() || node.supervision.has_completed {
            return true;
        }
        let mut max_uptime = exits.iter().map(|exit| exit.uptime).max().unwrap_or_default();
        if run.session.is_some() {
            // In an interactive session (`schism up`) an earlier process may have run for hours, so cap the wait.
            max_uptime = max_uptime.min(run.plan.suite.recovery_timeout());
        }
        let min_uptime = max_uptime * 3 / 2 + UPTIME_MARGIN;
        let is_stable = node.uptime().is_some_and(|uptime| uptime >= min_uptime);
        if !is_stable && !std::mem::replace(&mut self.has_announced_wait, true) {
            run.progress.print_note(&format!(
                "{name} was restarted, and must now stay up for {min_uptime:.0?}"
            ));
        }
        is_stable
    }
}

/// Waits until each restarted node is stable or in a crash loop, and then lists the tolerated exits in the report.
pub(crate) async fn await_restarted_nodes_stable(supervisor: &mut Supervisor<'_>) -> Result<()> {
    let mut watch = StabilityWatch::start();
    while !watch.is_over(supervisor).await? {
        sleep(POLL_INTERVAL).await;
        supervisor.supervise().await?;
    }
    for (name, node) in supervisor.cluster.nodes() {
        let exits = &node.supervision.tolerated_exits;
        let mut at_start = exits.iter().filter(|exit| !exit.is_during_test);
        // A service may exit until its peers are up, and rely on being restarted. That does not explain a fatal signal.
        if let Some(exit) = at_start.clone().find(|exit| has_fatal_signal(exit.status)) {
            let detail =
                format!("{name} {} during start-up: {}", exit.status, exit.log_summary.excerpt);
            supervisor.run.recorder.record_gap(Reason::CrashAtStart.because(detail).on(name))?;
        } else if at_start.next().is_some() {
            supervisor.run.recorder.record_unchecked(format!(
                "why {name} exited during start-up, before its restart policy brought it up"
            ))?;
        }
        if exits.iter().any(|exit| exit.is_during_test) {
            supervisor.run.recorder.record_unchecked(format!(
                "why {name} exited and was restarted (`may-exit`); `schism logs` shows each exit"
            ))?;
        }
    }
    Ok(())
}
