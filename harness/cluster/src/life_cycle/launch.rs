//! Starts a cluster for the first time, and waits until its nodes are ready. Then runs the target's `setup` command for
//! each *group* (nodes of the same kind), and for the whole cluster. A node starts as soon as its dependencies allow.
//! It does not wait for its peers, because their ready checks may need a quorum. A *job* is a node that runs once and
//! exits. A *spare* joins the cluster only later, so it is not started here. To *supervise* is to restart exited nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};
use plan::targets::{
    ContainerOptions, Dependencies, NodeKind, SetupScope, StartCondition, resolve_dependencies,
};
use sandbox::isolation::exec::{is_reachable, process_directory};
use tokio::time::{Instant, sleep};

use crate::instance::LOG_FILE;
use crate::node::Node;
use crate::{Cluster, READY_CHECK_TIMEOUT};

const CHECK_PAUSE_MIN: Duration = Duration::from_millis(5);
const CHECK_PAUSE_MAX: Duration = Duration::from_millis(500);

/// How far the first start of a node has got. An exit sets it back to `Started`.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
enum Stage {
    Waiting,
    Started,
    /// The node has passed the container health check that other nodes wait for.
    Healthy,
    /// The node has passed the target's ready check. Its `after-start`, a command that is retried after each start
    /// until it succeeds, had failed this often by then. The number is the baseline for counting later failures.
    Answering(u32),
    /// For a server, `after-start` has succeeded too, or is postponed until after `setup`. For a job, it has completed.
    Ready,
}

struct Launcher<'c> {
    cluster: &'c mut Cluster,
    dependencies: BTreeMap<String, Dependencies>,
    /// The stages of all nodes except the spares.
    stages: BTreeMap<String, Stage>,
    nodes_with_finished_setup: BTreeSet<String>,
    timeout: Duration,
    /// Moves to `timeout` from now whenever a node starts for the first time or a setup ends. Restarts do not move it.
    deadline: Instant,
}

impl Cluster {
    /// Starts all nodes except the spares for the first time, and sets them up.
    pub async fn start_nodes(&mut self) -> Result<()> {
        let plan = Arc::clone(&self.plan);
        let members = plan.suite.member_names();
        let member_contexts = self.node_contexts(&members);
        let mut launcher = Launcher::new(self)?;
        launcher.await_nodes(/* is_after_setup */ false).await?;
        let target = plan.suite.cluster.target();
        let setup = target.setup(&plan.suite, SetupScope::Cluster, &member_contexts);
        let setup_result = launcher.cluster.supervise_during(setup).await?;
        setup_result.context("`setup` failed to form a cluster")?;
        launcher.await_nodes(/* is_after_setup */ true).await?;
        // From now on an unexpected exit counts as a crash, even if the node's restart policy restarts it.
        self.nodes.values_mut().for_each(|node| node.supervision.has_test_begun = true);
        // Tell each simulated disk that its node is up, so that it can make the files of the first start durable.
        members.iter().try_for_each(|name| self.disk(name)?.mark_ready())
    }

    /// Fails if a node has crashed. This catches a crash right after a ready check, which `start_nodes` can miss.
    pub fn check_exits(&mut self) -> Result<()> {
        for node in self.nodes.values_mut() {
            if let Some(why) = node.take_start_failure()? {
                let error = node.start_error(&why);
                // If this machine's disk is full, report that as the cause instead. An urgent check is never skipped.
                self.check_space(/* is_urgent */ true)?;
                return Err(error);
            }
        }
        Ok(())
    }

    /// Starts a stopped node, and waits until it answers. Returns the reason if it exits or times out instead.
    pub async fn start_and_wait(
        &mut self,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<Option<String>> {
        let configured = timeout.or(self.timeouts.startup);
        let node = self.node(name)?;
        let timeout = configured.unwrap_or(node.launch.startup_timeout);
        node.supervision.has_test_begun = true;
        node.start().await?;
        let deadline = Instant::now() + timeout;
        loop {
            if let Some(why) = node.take_start_failure()? {
                return Ok(Some(why));
            }
            node.supervise().await?;
            let began = Instant::now();
            let Err(error) = node.probe.check_ready(READY_CHECK_TIMEOUT).await else {
                return Ok(None);
            };
            if Instant::now() > deadline {
                return Ok(Some(node.describe_timeout(timeout, &error)));
            }
            sleep_between_checks(began).await;
        }
    }
}

/// Sleeps about as long as the last check took, so that an expensive check leaves CPU time for the servers.
async fn sleep_between_checks(check_began: Instant) {
    sleep(check_began.elapsed().clamp(CHECK_PAUSE_MIN, CHECK_PAUSE_MAX)).await;
}

impl<'c> Launcher<'c> {
    fn new(cluster: &'c mut Cluster) -> Result<Launcher<'c>> {
        let declared = |name: &str| cluster.nodes[name].launch.depends_on.clone();
        let dependencies =
            resolve_dependencies(&cluster.all_groups, &declared).map_err(anyhow::Error::msg)?;
        let mut stages = BTreeMap::new();
        for name in dependencies.keys() {
            if cluster.is_spare(name) {
                continue;
            }
            stages.insert(name.clone(), Stage::Waiting);
            // Fill the node's volumes from its image now, because a job may change them before the node starts.
            if let Ok(instance) = cluster.local_instance(name) {
                instance.populate_new_disk()?;
            }
        }
        let longest = cluster.nodes.values().map(|node| node.launch.startup_timeout).max();
        let timeout = cluster.timeouts.startup.or(longest).unwrap_or_default();
        let (nodes_with_finished_setup, deadline) = (BTreeSet::new(), Instant::now());
        Ok(Launcher { cluster, dependencies, stages, nodes_with_finished_setup, timeout, deadline })
    }

    /// Starts the nodes, and waits until the jobs have completed, the others are ready, and all groups are set up.
    async fn await_nodes(&mut self, is_after_setup: bool) -> Result<()> {
        self.deadline = Instant::now() + self.timeout;
        loop {
            self.start_unblocked().await?;
            let began = Instant::now();
            self.check_nodes(is_after_setup).await?;
            if self.set_up_next_group().await? {
                continue;
            }
            let are_all_ready = self.stages.values().all(|stage| *stage == Stage::Ready);
            if are_all_ready && self.has_reported_setup_complete()? {
                return Ok(());
            }
            sleep_between_checks(began).await;
        }
    }

    async fn start_unblocked(&mut self) -> Result<()> {
        for name in Arc::clone(&self.cluster.all_groups).iter().flat_map(|group| &group.nodes) {
            if self.stages.get(name) == Some(&Stage::Waiting)
                && self.dependencies[name].iter().all(|(node, until)| self.meets(node, *until))
            {
                let node = self.cluster.node(name)?;
                node.start().await?;
                let result = node.run_post_start().await;
                result.with_context(|| format!("`post_start` of {name} failed"))?;
                self.stages.insert(name.clone(), Stage::Started);
                self.deadline = Instant::now() + self.timeout;
            }
        }
        Ok(())
    }

    fn meets(&self, name: &str, condition: StartCondition) -> bool {
        self.stages.get(name).is_none_or(|stage| match condition {
            StartCondition::Started => *stage >= Stage::Started,
            StartCondition::Healthy => *stage >= Stage::Healthy,
            StartCondition::Ready | StartCondition::Completed => {
                *stage == Stage::Ready && self.nodes_with_finished_setup.contains(name)
            }
        })
    }

    /// Updates the stage of each started node. Fails if one has crashed, or has missed the deadline.
    async fn check_nodes(&mut self, is_after_setup: bool) -> Result<()> {
        let is_late = Instant::now() > self.deadline;
        for (name, stage) in self.stages.iter_mut().filter(|(_, it)| **it != Stage::Waiting) {
            let node = self.cluster.node(name)?;
            // After the cluster's setup, a crash is a finding of the test, not a failed start.
            if is_after_setup && node.has_crashed()? {
                *stage = Stage::Ready;
                continue;
            }
            let mut failure = node.take_start_failure()?;
            if failure.is_none() {
                node.supervise().await?;
                let error = node.advance_stage(stage, is_after_setup, is_late).await.err();
                failure =
                    error.filter(|_| is_late).map(|it| node.describe_timeout(self.timeout, &it));
            }
            if let Some(why) = failure {
                return Err(node.start_error(&why));
            }
        }
        Ok(())
    }

    /// Sets up a group whose nodes have become ready. Returns whether there was one.
    async fn set_up_next_group(&mut self) -> Result<bool> {
        for group in Arc::clone(&self.cluster.all_groups).iter() {
            let mut names = group.nodes.clone();
            names.retain(|it| {
                self.stages.contains_key(it) && !self.nodes_with_finished_setup.contains(it)
            });
            if names.is_empty() || names.iter().any(|it| self.stages[it] != Stage::Ready) {
                continue;
            }
            let plan = Arc::clone(&self.cluster.plan);
            let target = plan.suite.cluster.target();
            let contexts = self.cluster.node_contexts(&names);
            let setup = target.setup(&plan.suite, SetupScope::Group, &contexts);
            self.cluster.supervise_during(setup).await??;
            self.nodes_with_finished_setup.extend(names);
            self.deadline = Instant::now() + self.timeout;
            return Ok(true);
        }
        Ok(false)
    }

    /// Whether a node has reported the Antithesis SDK event `setup_complete`, or the target does not wait for that.
    fn has_reported_setup_complete(&mut self) -> Result<bool> {
        let Some(hint) = self.cluster.target.info.await_setup_hint else { return Ok(true) };
        let mut names = self.stages.keys();
        let has_reported = names
            .any(|name| self.cluster.local_instance(name).is_ok_and(|it| it.has_completed_setup()));
        ensure!(
            has_reported || Instant::now() < self.deadline,
            "after {:?} (`timeouts.startup`), no container has reported `setup_complete`. If none ever does, {hint}",
            self.timeout
        );
        Ok(has_reported)
    }
}

impl Node {
    async fn run_post_start(&mut self) -> Result<()> {
        let node = Arc::clone(&self.probe.node);
        for command in self.launch.container.clone().map_or_default(|it| it.post_start) {
            while process_directory(&node.directory).is_err() && self.is_running() {
                sleep(CHECK_PAUSE_MIN).await;
            }
            node.run(&node.in_image(&command), node.timeouts.command()).await?;
        }
        Ok(())
    }

    /// Runs the node's next checks, and advances `stage` for each that passes. The error says why it is not ready.
    async fn advance_stage(
        &mut self,
        stage: &mut Stage,
        is_after_setup: bool,
        is_late: bool,
    ) -> Result<()> {
        if self.supervision.has_completed {
            *stage = Stage::Ready;
            return Ok(());
        }
        if std::mem::take(&mut self.supervision.has_new_process) || !self.is_started {
            *stage = Stage::Started;
            self.supervision.health_checked_at = Duration::ZERO;
        }
        let uptime = self.uptime().context("it keeps exiting")?;
        let node = Arc::clone(&self.probe.node);
        if *stage == Stage::Started && self.pass_awaited_check(uptime, is_late).await? {
            *stage = Stage::Healthy;
        }
        ensure!(node.group().kind != NodeKind::Job, "it is a job, and has not completed");
        if *stage <= Stage::Healthy {
            ensure!(uptime >= self.launch.min_uptime, "it keeps exiting");
            self.probe.run_ready_check(READY_CHECK_TIMEOUT).await?;
            *stage = Stage::Answering(self.probe.after_start.failed_attempts());
        }
        // If `after-start` fails twice on an answering node, it may need variables from `setup`, so stop waiting.
        let may_need_setup = match *stage {
            Stage::Answering(before) => self.probe.after_start.failed_attempts() >= before + 2,
            _ => true,
        };
        if is_after_setup {
            *stage = Stage::Answering(0);
        }
        if is_after_setup || !may_need_setup {
            self.probe.after_start.ensure_succeeded()?;
        }
        *stage = Stage::Ready;
        Ok(())
    }

    /// Runs the health check that other nodes wait for, and returns whether there is one.
    ///
    /// An entrypoint may first run a temporary server that passes the check, but accepts no other containers. Docker's
    /// infrequent checks usually miss that server. So the check follows Docker's schedule until the port is reachable.
    async fn pass_awaited_check(&mut self, uptime: Duration, is_late: bool) -> Result<bool> {
        let container = self.launch.container.as_ref().filter(|it| it.is_health_awaited);
        let Some(ContainerOptions { health_check: Some(check), port, .. }) = container else {
            return Ok(false);
        };
        let node = &self.probe.node;
        let is_due = is_late || uptime >= check.next_after(self.supervision.health_checked_at);
        ensure!(is_due || is_reachable(&node.directory, *port)?, "its health check is not due yet");
        let result = node.check_health(check).await;
        self.supervision.health_checked_at = self.uptime().unwrap_or_default();
        result.map(|()| true)
    }

    fn has_crashed(&mut self) -> Result<bool> {
        self.handle_exit()?;
        Ok(!self.supervision.crashes.is_empty())
    }

    /// Describes the node's exit, if it has crashed. An exit that its restart policy tolerates is no crash.
    fn take_start_failure(&mut self) -> Result<Option<String>> {
        self.handle_exit()?;
        let Some(exit) = self.supervision.crashes.pop() else { return Ok(None) };
        let mut why = format!("it {}; end of its log: {}", exit.status, exit.log_summary.excerpt);
        let hint = self.probe.target.info.job_hint;
        if exit.status.code == Some(0) && !exit.is_during_test && !hint.is_empty() {
            why.extend([". ", hint]);
        }
        Ok(Some(why))
    }

    fn start_error(&self, why: &str) -> anyhow::Error {
        let log = self.directory.join(LOG_FILE);
        anyhow!("node {} did not start: {why} (see {})", self.probe.node.name, log.display())
    }

    fn describe_timeout(&self, timeout: Duration, error: &anyhow::Error) -> String {
        let hint = format!(" (this machine must reach {} directly)", self.probe.node.address);
        let hint = if self.runner.is_remote() { hint.as_str() } else { "" };
        let log = self.log_excerpt();
        format!(
            "not ready within {timeout:?} (`timeouts.startup`): {error:#}{hint}; end of its log: {log}"
        )
    }
}
