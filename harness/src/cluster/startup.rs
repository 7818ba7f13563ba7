//! Starts a cluster: builds its network, prepares and starts its nodes, and waits for their answers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use itertools::Itertools as _;
use results::RunDirectory;
use results::events::Journal;
use sandbox::image::{Guest, Image, Rootfs};
use tokio::time::{Instant, sleep};
use workloads::{Driver, Speaks};

use super::hosts::NodeCall;
use super::instance::{Instance, LOG, Request, disk_of, own_program, write_file};
use super::machine::Machine;
use super::members::MemberState;
use super::network::Network;
use super::node::{Node, Runner, instance_setup};
use super::probe::Probe;
use super::{Cluster, GREETING_TIMEOUT, Links, catch_up};
use crate::plan::Plan;
use crate::plan::suite::Timeouts;
use crate::plan::targets::{DEFAULT_PORT, Launch, NodeContext, NodeGroup, Peer, fatal_patterns};

/// How much longer than `timeouts.startup` a new cluster may take to catch up, for each pair of nodes.
const CATCH_UP_PAIR: Duration = Duration::from_millis(40);

/// The client port of the bundled store under `schism up`, so that `redis-cli -h n1` finds it.
const REDIS_PORT: u16 = 6379;

impl Cluster {
    /// Builds the network and starts every node of `plan`. Returns when all of them answer.
    ///
    /// The nodes record no events or request traces, so that a benchmark measures the server alone.
    pub async fn start(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        let mut cluster = Cluster::build(plan, directory, false).await?;
        cluster.launch().await?;
        Ok(cluster)
    }

    /// Builds the network, and writes the files of every node.
    pub(crate) async fn create(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        Cluster::build(plan, directory, true).await
    }

    async fn build(plan: &Plan, directory: &RunDirectory, records_events: bool) -> Result<Cluster> {
        let (names, members) = (plan.suite.node_names(), plan.suite.member_names());
        let links = Links::new(Network::build(plan, directory).await?, &plan.suite)?;
        let (groups, timeouts) = (plan.suite.groups().into(), plan.suite.timeouts);
        let mut cluster = Cluster {
            links,
            nodes: BTreeMap::new(),
            auxiliaries: BTreeMap::new(),
            plan: Arc::new(plan.clone()),
            groups,
            timeouts,
            records_events,
        };
        for name in &names {
            let mut node = cluster.prepare(plan, name, directory.node(name)).await?;
            if !members.contains(name) {
                node.state = MemberState::Spare(None);
            }
            cluster.nodes.insert(name.clone(), node);
        }
        for name in plan.suite.auxiliary_names() {
            let container = cluster.prepare(plan, &name, directory.node(&name)).await?;
            cluster.auxiliaries.insert(name, container);
        }
        Ok(cluster)
    }

    /// Records the processes and leaders of this cluster from now on.
    pub(crate) fn record_to(&mut self, journal: &Journal) {
        for (_, node) in self.containers() {
            node.probe.journal = journal.clone();
        }
    }

    /// Starts the members for the first time, and sets them up.
    pub(crate) async fn launch(&mut self) -> Result<()> {
        let (plan, members) = (Arc::clone(&self.plan), self.plan.suite.member_names());
        if let Some(project) = plan.suite.cluster.project() {
            self.start_services(project).await?;
        } else {
            for NodeGroup { mut nodes, .. } in plan.suite.groups() {
                nodes.retain(|it| members.contains(it));
                self.start_group(&plan, &nodes).await?;
            }
        }
        let setup =
            plan.suite.cluster.database().setup(&plan.suite, &self.contexts(&members)).await;
        setup.context("`setup` failed to form a cluster")?;
        members.iter().try_for_each(|name| self.disk(name)?.mark_ready())
    }

    /// Repeats the setup of a running cluster with one group.
    pub(crate) async fn set_up_again(&self) -> Result<()> {
        let (suite, target) = (&self.plan.suite, self.plan.suite.cluster.database());
        let nodes = self.contexts(&suite.member_names());
        target.setup_group(suite, &nodes).await.and(target.setup(suite, &nodes).await)
    }

    /// Starts a stopped node. Returns why it has not answered within `timeout`, by default the suite's.
    pub(crate) async fn start_and_wait(
        &mut self,
        name: &str,
        timeout: Option<Duration>,
    ) -> Result<Option<String>> {
        let timeouts = Timeouts { startup: timeout.or(self.timeouts.startup), ..self.timeouts };
        self.node(name)?.start().await?;
        await_answer(self.node(name)?, &timeouts).await
    }

    /// Starts nodes together, waits until they are ready, and runs the `setup` of their role.
    async fn start_group(&mut self, plan: &Plan, names: &[String]) -> Result<()> {
        self.restart(names).await?;
        for name in names {
            let node = self.node(name)?;
            if let Some(why) = await_answer(node, &plan.suite.timeouts).await? {
                bail!(
                    "node {name} did not start: {why} (see {})",
                    node.directory.join(LOG).display()
                );
            }
        }
        let nodes = self.contexts(names);
        plan.suite.cluster.database().setup_group(&plan.suite, &nodes).await
    }

    /// Makes everything written so far to the mounted disks durable. From now on, this also happens when a
    /// node becomes ready on an erased disk.
    pub(crate) async fn settle_disks(&mut self) -> Result<()> {
        for node in self.nodes.values_mut() {
            node.settles_new_disks = true;
            node.runner.ask::<()>(Request::Settle)?;
            // Each writeback blocks this thread.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Returns the source of the clients of this cluster.
    pub(crate) fn driver(&self) -> Arc<dyn Driver> {
        let Probe { target, node, .. } =
            &self.nodes.values().next().expect("a cluster has nodes").probe;
        target.driver_with(node)
    }

    pub(crate) fn contexts(&self, names: &[String]) -> Vec<NodeContext> {
        names.iter().map(|it| (*self.nodes[it].probe.node).clone()).collect()
    }

    /// Waits until all nodes have caught up with each other. Before that they refuse reads.
    pub async fn ready(&self) -> Result<()> {
        let (probes, pairs) = (self.probes(), self.nodes.len() * self.nodes.len() / 2);
        let deadline = self.timeouts.startup() + CATCH_UP_PAIR * pairs as u32;
        let ready = catch_up::wait(&probes, deadline).await;
        let is_on_hosts = matches!(self.links.network, Network::Hosts(_));
        let hint = if is_on_hosts { " (the hosts must reach each other's ports)" } else { "" };
        ready.map_err(|why| {
            anyhow!("the cluster did not become ready (`timeouts.startup`): {why}{hint}")
        })
    }

    /// Writes the files of a node, without starting it.
    async fn prepare(&self, plan: &Plan, name: &str, directory: PathBuf) -> Result<Node> {
        let probe = self.probe(plan, name, &directory)?;
        let failed = || format!("failed to prepare node {name}");
        let mut launch = probe.target.launch(plan, &probe.node).with_context(failed)?;
        if self.records_events
            && let Some(inspector) = probe.target.inspector()
        {
            let is_local = !matches!(self.links.network, Network::Hosts(_));
            launch.environment.extend(inspector.recording_environment(&probe.node, is_local));
        }
        // A target that names no `program` starts its server directly.
        match (plan.suite.cluster.program(), &launch.program, launch.command.first_mut()) {
            (Some(build), None, Some(first)) => build.clone_into(first),
            (Some(build), Some(own), _) if build != own && probe.node.group().program.is_none() => {
                bail!(
                    "the target starts {own} and not {build}: its `launch` must use `plan.suite.cluster.program()`"
                )
            }
            _ => {}
        }
        let patterns =
            launch.fail_on_log.into_iter().chain(plan.suite.cluster.own_target().fail_on_log);
        launch.fail_on_log = patterns.unique().collect();
        fatal_patterns(&launch.fail_on_log).with_context(failed)?;
        let setup = instance_setup(plan, &probe, launch.clone()).with_context(failed)?;
        let runner = if let Network::Hosts(hosts) = &self.links.network {
            setup
                .files
                .iter()
                .try_for_each(|(file, text)| write_file(&directory.join(file), text))?;
            hosts.agent(name).ask::<()>(NodeCall::Create(Box::new(setup))).await?;
            Runner::Remote(hosts.agent(name).clone())
        } else {
            let network =
                self.links.network.namespace(name).map(|it| it.try_clone_to_owned()).transpose()?;
            let rootfs = self.mount_image(&probe.node, &launch).with_context(failed)?;
            Runner::Local(Box::new(Instance::create(setup, network, rootfs)?))
        };
        let mut node = Node::new(probe, launch, runner, directory);
        if let Some(image) = &node.probe.node.group().image {
            node.image = Some(format!("image {image}, {}", Image::open(image)?.digest()));
        }
        Ok(node)
    }

    /// Mounts the node's image, if it has one.
    fn mount_image(&self, node: &NodeContext, launch: &Launch) -> Result<Option<Rootfs>> {
        let NodeGroup { image: Some(image), volume, .. } = node.group() else {
            return Ok(None);
        };
        let network = self
            .links
            .network
            .namespace(&node.name)
            .context("an image needs network namespaces")?;
        let (service, peers) = (launch.service.as_ref(), node.nodes.iter());
        let hosts = || peers.map(|it| format!("{} {}\n", it.address.ip(), it.name)).join("");
        let guest = Guest {
            name: service.map_or(&node.name, |it| &it.hostname).clone(),
            options: service.map(|it| it.options.clone()),
            home: node.home.clone(),
            hosts: service.map_or_else(hosts, |it| it.hosts.clone()),
            launcher: node.schism.clone(),
        };
        Rootfs::mount(&Image::open(image)?, volume.as_deref(), &guest, network, &launch.environment)
            .map(Some)
    }

    fn probe(&self, plan: &Plan, name: &str, directory: &Path) -> Result<Probe> {
        let local_home =
            std::path::absolute(directory).context("failed to find the working directory")?;
        let (machine, home, schism) = if let Network::Hosts(hosts) = &self.links.network {
            let (home, schism) = hosts.paths(name);
            (Machine::Host(hosts.agent(name).clone()), home.to_owned(), schism.to_owned())
        } else {
            (Machine::Local, local_home.clone(), own_program()?)
        };
        let target = plan.suite.cluster.database();
        let group = |node: &str| self.groups.iter().find(|it| it.contains(node));
        let port = |node: &str| group(node).and_then(|it| it.port).unwrap_or(DEFAULT_PORT);
        let serves_redis_cli = plan.live_scenario().is_some()
            && !target.is_sandboxed()
            && target.protocol() == Some(Speaks::Schism);
        let address = |node: &str| match self.links.network {
            Network::Namespaces(_) if serves_redis_cli => {
                (self.links.network.ip(node), REDIS_PORT).into()
            }
            Network::Relays(_) => self.links.network.client(node),
            _ => (self.links.network.ip(node), port(node)).into(),
        };
        let members = plan.suite.member_names();
        let peer = |it: String| Peer {
            is_spare: !members.contains(&it),
            address: address(&it),
            link: self.links.network.peer(&it, name),
            name: it,
        };
        let mut data = disk_of(&home);
        if let Some(NodeGroup { image: Some(image), volume: Some(volume), .. }) = group(name) {
            data.extend(&Image::open(image)?.locate_volume(volume, &home)?);
        }
        let node = NodeContext {
            name: name.to_owned(),
            address: address(name),
            data,
            home,
            local_home,
            nodes: plan.suite.node_names().into_iter().map(peer).collect(),
            schism,
            groups: self.groups_with(name),
            timeouts: self.timeouts,
            machine: Arc::new(machine),
        };
        Ok(Probe {
            target,
            node: Arc::new(node),
            journal: Journal::default(),
            is_stopping: Arc::default(),
        })
    }
}

/// Waits for the first answer of a node. Returns `None` when it came, else why it did not.
async fn await_answer(node: &mut Node, timeouts: &Timeouts) -> Result<Option<String>> {
    let timeout = timeouts.startup.unwrap_or(node.launch.startup);
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(exit) = node.ended()? {
            return Ok(Some(format!("it {exit}; end of its log: {}", node.end_of_log())));
        }
        let began = Instant::now();
        match node.probe.answers(GREETING_TIMEOUT).await {
            Ok(()) => return Ok(None),
            Err(error) if Instant::now() > deadline => {
                let (client, log) = (node.client, node.end_of_log());
                let hint = match node.runner.machine() {
                    Machine::Local => String::new(),
                    Machine::Host(_) => format!(" (this machine must reach {client} directly)"),
                };
                return Ok(Some(format!(
                    "not ready within {timeout:?} (`timeouts.startup`): {error:#}{hint}; end of its log: {log}"
                )));
            }
            // An expensive check must leave CPU time for the server.
            Err(_) => {
                sleep(began.elapsed().clamp(Duration::from_millis(5), Duration::from_millis(500)))
                    .await;
            }
        }
    }
}
