//! The life cycle of Compose services: start order, jobs, `setup_complete` and restart policies.
//!
//! Each container starts as soon as its dependencies allow, so a health check may need a quorum.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use compose::{Condition, Kind, Project, Service};
use sandbox::isolation::exec::process_directory;
use sandbox::process::ExitEvidence;
use tokio::time::{Instant, sleep};

use super::instance::LOG;
use super::node::Node;
use super::{Cluster, GREETING_TIMEOUT};
use crate::plan::targets::NodeGroup;

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// As in Docker, the delay doubles with each restart.
const FIRST_RESTART_DELAY: Duration = Duration::from_millis(100);
/// Many services exit until their peers are up, and count on their restart policy. Without a health check, they must
/// stay up for this long.
const STABLE_UPTIME: Duration = Duration::from_secs(2);
const JOB_HINT: &str = "If it is meant to exit, list it in `compose.jobs`";

/// The state of a restart policy.
#[derive(Default)]
pub(super) struct Supervision {
    restarts: u32,
    pub(super) restart_at: Option<Instant>,
}

/// How far the start of a container has got.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Stage {
    Waiting,
    Started(Instant),
    Healthy(Instant),
    Ready,
    Completed,
}

impl Stage {
    fn meets(self, condition: Condition) -> bool {
        match condition {
            Condition::Started => self != Stage::Waiting,
            Condition::Healthy => !matches!(self, Stage::Waiting | Stage::Started(_)),
            Condition::Completed => self == Stage::Completed,
        }
    }
}

impl Cluster {
    /// Starts all containers. Returns when the jobs have completed, the others are ready, and the set-up is complete.
    pub(super) async fn start_services(&mut self, project: &Project) -> Result<()> {
        sandbox::network::names::publish(&project.hosts(None))?;
        let (mut stages, mut timeout) = (BTreeMap::new(), Duration::ZERO);
        for container in &project.containers {
            // A job may change the volumes of a node before that starts.
            self.local_instance(&container.name)?.seed_new_disk()?;
            timeout = timeout.max(self.node(&container.name)?.launch.startup);
            stages.insert(container.name.clone(), Stage::Waiting);
        }
        let (timeout, mut last_start) = (self.timeouts.startup.unwrap_or(timeout), Instant::now());
        loop {
            let (began, mut awaited) = (Instant::now(), None);
            self.apply_restart_policies().await?;
            for (name, node) in self.containers() {
                let mut stage = stages[name];
                if stage != Stage::Waiting {
                    let reason = node.advance(&mut stage).await?;
                    awaited = awaited.or(reason.map(|it| {
                        format!(
                            "service {name} is not ready: {it}; end of its log: {}",
                            node.end_of_log()
                        )
                    }));
                } else if node
                    .service()
                    .depends_on
                    .iter()
                    .all(|(other, condition)| stages[other].meets(*condition))
                {
                    node.start().await?;
                    node.run_hooks()
                        .await
                        .with_context(|| format!("`post_start` of service {name} failed"))?;
                    last_start = Instant::now();
                    stage = Stage::Started(last_start);
                }
                stages.insert(name.clone(), stage);
            }
            let pending = stages.iter().find(|(_, stage)| **stage < Stage::Ready);
            let awaited = awaited
                .or(pending
                    .map(|(name, _)| format!("service {name} still waits for its `depends_on`")));
            let Some(awaited) = awaited.or_else(|| self.missing_setup(project)) else {
                return Ok(());
            };
            ensure!(
                last_start.elapsed() < timeout,
                "after {timeout:?} (`timeouts.startup`), {awaited}"
            );
            // Health checks must leave CPU time for the servers.
            sleep(began.elapsed().clamp(POLL_INTERVAL, POLL_INTERVAL * 20)).await;
        }
    }

    fn missing_setup(&mut self, project: &Project) -> Option<String> {
        let has_reported = |it: &compose::Container| {
            self.local_instance(&it.name).is_ok_and(|it| it.has_completed_setup())
        };
        let message = "no container has reported `setup_complete`. If none ever does, set `await-setup: false` under \
                       `compose` in a suite (`schism init --compose`)";
        (project.await_setup && !project.containers.iter().any(has_reported))
            .then(|| message.to_owned())
    }

    /// Starts the containers whose restart is due.
    pub(crate) async fn apply_restart_policies(&mut self) -> Result<()> {
        for (_, node) in self.containers() {
            if node.supervision.restart_at.is_some_and(|it| it <= Instant::now()) {
                node.start().await?;
            }
        }
        Ok(())
    }

    /// Returns the containers that their restart policy has started again.
    pub(crate) fn restarted_by_policy(&mut self) -> Vec<String> {
        self.containers()
            .filter(|(_, it)| it.supervision.restarts > 0)
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the groups of the nodes, and one for `name` if that is an auxiliary container.
    pub(super) fn groups_with(&self, name: &str) -> Arc<[NodeGroup]> {
        let container = self.plan.suite.cluster.project().map(|it| it.container(name));
        let Some(container) = container.filter(|it| !it.kind.is_node()) else {
            return self.groups.clone();
        };
        let own = NodeGroup {
            image: Some(container.image.clone()),
            serves_clients: false,
            ..NodeGroup::new(name, &[name.to_owned()])
        };
        [&self.groups[..], &[own]].concat().into()
    }
}

impl Node {
    fn service(&self) -> &Service {
        self.launch.service.as_ref().expect("every container of a project is a service")
    }

    async fn run_hooks(&mut self) -> Result<()> {
        for command in self.service().post_start.clone() {
            while process_directory(&self.probe.node.home).is_err() && self.is_running() {
                sleep(POLL_INTERVAL).await;
            }
            self.probe.node.exec(&command).await?;
        }
        Ok(())
    }

    /// Polls a container that was started. Returns why it is not ready.
    async fn advance(&mut self, stage: &mut Stage) -> Result<Option<String>> {
        if let Some(exit) = self.ended()? {
            self.is_started = false;
            *stage = self.stage_after(exit)?;
        }
        let Service { kind, health_check, is_health_awaited, restart, .. } = self.service();
        let (Stage::Started(since) | Stage::Healthy(since)) = *stage else { return Ok(None) };
        if let (Stage::Started(_), Some(check), true) = (*stage, health_check, is_health_awaited) {
            if let Err(error) = self.probe.node.exec(check).await {
                return Ok(Some(format!("its health check fails: {error:#}")));
            }
            *stage = Stage::Healthy(since);
        }
        if *kind == Kind::Job {
            return Ok(Some("it is a job, and has not completed".to_owned()));
        }
        if restart.attempts > 0 && health_check.is_none() && Instant::now() < since + STABLE_UPTIME
        {
            return Ok(Some("it keeps exiting".to_owned()));
        }
        // A workload may share its image, and thus a health check that it never passes, with the servers.
        let answer = if *kind == Kind::Workload {
            process_directory(&self.probe.node.home).map(drop)
        } else {
            self.probe.answers(GREETING_TIMEOUT).await
        };
        Ok(answer.map(|()| *stage = Stage::Ready).err().map(|error| format!("{error:#}")))
    }

    /// Handles an exit before the test has begun.
    fn stage_after(&mut self, exit: ExitEvidence) -> Result<Stage> {
        self.schedule_restart(exit);
        match self.supervision.restart_at {
            _ if exit.code == Some(0) && !self.service().kind.is_node() => Ok(Stage::Completed),
            Some(time) => Ok(Stage::Started(time)),
            None => bail!(
                "service {} {exit} during start-up; end of its log: {} (see {}). {}",
                self.probe.node.name,
                self.end_of_log(),
                self.directory.join(LOG).display(),
                if exit.code == Some(0) { JOB_HINT } else { "" }
            ),
        }
    }

    /// Handles an exit during the test, and returns whether it is the normal end of a container and no crash.
    pub(super) fn has_completed(&mut self, exit: ExitEvidence) -> Result<bool> {
        self.schedule_restart(exit);
        let is_restarting = exit.code.is_some() && self.supervision.restart_at.is_some();
        if is_restarting && self.service().may_exit {
            return Ok(true);
        }
        let Some(service) = self.launch.service.as_ref().filter(|_| exit.code == Some(0)) else {
            return Ok(false);
        };
        // A file does not tell a job from a server, and a guess must not decide the verdict.
        ensure!(
            !service.may_be_job,
            "service {} {exit}. {JOB_HINT}; if it is a server, give it a `healthcheck` or `expose` its port",
            self.probe.node.name
        );
        Ok(!service.kind.is_node())
    }

    fn schedule_restart(&mut self, exit: ExitEvidence) {
        let (Some(Service { restart, .. }), restarts) =
            (&self.launch.service, self.supervision.restarts)
        else {
            return;
        };
        if restarts < restart.attempts && (restart.always || exit.code != Some(0)) {
            let delay = FIRST_RESTART_DELAY * (1 << restarts.min(5));
            self.supervision =
                Supervision { restarts: restarts + 1, restart_at: Some(Instant::now() + delay) };
        }
    }
}
