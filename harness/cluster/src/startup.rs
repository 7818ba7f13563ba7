//! Builds a cluster from a plan: creates the network, asks the target for each node's `Launch` (command, environment
//! and files), writes those files, and mounts container images. The module `life_cycle` then starts the processes.
//! *Support* nodes run auxiliary services, and receive no faults. *Spares* are nodes that join the cluster later.
//! A `NodeProbe` has a node's addresses and queries its state. `Links` is the network with its active faults.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use itertools::Itertools as _;
use plan::Plan;
use plan::targets::{
    DEFAULT_PORT, Launch, NodeContext, NodeGroup, Peer, SetupScope, compile_fatal_patterns,
};
use results::RunDirectory;
use results::events::Journal;
use sandbox::image::{Guest, Image, Rootfs};
use workloads::Driver;

use super::hosts::NodeCall;
use super::instance::{Instance, MachineRequest, data_directory_of, schism_binary, write_file};
use super::machine::Machine;
use super::members::MemberState;
use super::network::Network;
use super::node::{Node, NodeRunner, node_setup};
use super::probe::NodeProbe;
use super::space::DiskSpaceWatch;
use super::{Cluster, Links, catch_up};

/// New nodes first synchronize with every peer (*catch up*). Each pair of nodes adds this to `timeouts.startup`.
const CATCH_UP_PER_PAIR: Duration = Duration::from_millis(40);

impl Cluster {
    /// Builds and starts the cluster for a benchmark, and waits until all nodes answer. The nodes record no events or
    /// request traces, which would slow them down.
    pub async fn start_without_events(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        let mut cluster = Cluster::create_with(plan, directory, /* records_events */ false).await?;
        cluster.start_nodes().await?;
        Ok(cluster)
    }

    /// Builds the network and writes the files of every node, without starting any.
    pub async fn create_stopped(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        Cluster::create_with(plan, directory, /* records_events */ true).await
    }

    async fn create_with(
        plan: &Plan,
        directory: &RunDirectory,
        records_events: bool,
    ) -> Result<Cluster> {
        // Forget the variables, such as tokens, that the setup of an earlier cluster has exported.
        workloads::exported::clear();
        let links = Links::new(Network::build(plan, directory).await?, &plan.suite)?;
        let mut cluster = Cluster {
            links,
            nodes: BTreeMap::new(),
            all_groups: plan.suite.all_groups().into(), // The nodes grouped by role, including support nodes.
            target: plan.suite.cluster.target(),
            hosts_file: String::new(),
            plan: Arc::new(plan.clone()),
            tested_groups: plan.suite.tested_groups().into(), // Only the groups of the nodes under test.
            timeouts: plan.suite.timeouts,
            watched_disks: BTreeSet::new(), // The nodes that have had a disk fault.
            disk_space: DiskSpaceWatch::new(directory.path()),
        };
        let mut launches = Vec::new();
        for name in [plan.suite.node_names(), plan.suite.support_node_names()].concat() {
            let probe = cluster.create_probe(plan, &name, &directory.node(&name))?;
            let launch = probe.target.launch(plan, &probe.node);
            let launch = launch.with_context(|| format!("failed to prepare node {name}"))?;
            launches.push((probe, launch));
        }
        cluster.publish_host_names(&launches)?;
        let members = plan.suite.member_names();
        let is_local = !matches!(cluster.links.network, Network::Hosts(_));
        for (mut probe, mut launch) in launches {
            // A target with an *inspector* can show its internal state. Ask it to make the node log its events.
            if records_events && let Some(inspector) = probe.target.inspector() {
                launch.environment.extend(inspector.recording_environment(&probe.node, is_local));
            }
            let container = launch.container.as_ref();
            if let Some(check) = container.and_then(|options| options.health_check.as_ref()) {
                probe.health_timeout = check.timeout();
            }
            let name = probe.node.name.clone();
            let mut node = cluster.prepare_node(probe, launch, directory.node(&name)).await?;
            if node.receives_faults() && !members.contains(&name) {
                node.member_state = MemberState::Spare(/* exit status */ None);
            }
            cluster.nodes.insert(name, node);
        }
        Ok(cluster)
    }

    /// Fills `hosts_file`. If any node declares `host-names`, installs it as `/etc/hosts` for this run's processes.
    fn publish_host_names(&mut self, launches: &[(NodeProbe, Launch)]) -> Result<()> {
        for (NodeProbe { node, .. }, launch) in launches {
            for name in &launch.host_names {
                let is_valid =
                    !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || c == '#');
                ensure!(is_valid, "{name:?} cannot be a host name of {}", node.name);
            }
            let names = launch.host_names.iter().chain([&node.name]).unique().join(" ");
            writeln!(self.hosts_file, "{} {names}", node.address.ip())?;
        }
        if launches.iter().all(|(_, launch)| launch.host_names.is_empty()) {
            return Ok(());
        }
        ensure!(
            matches!(self.links.network, Network::Namespaces(_)),
            "`host-names` needs network namespaces on this machine"
        );
        sandbox::network::names::publish(&self.hosts_file)
    }

    /// Records the starts, exits and leader changes of all nodes in `journal` from now on.
    pub fn record_events_to(&mut self, journal: &Journal) {
        for node in self.nodes.values_mut() {
            node.probe.journal = journal.clone();
        }
    }

    /// Runs the target's `setup` again. *Requires* a running cluster that has only one group of nodes.
    pub async fn set_up_again(&self) -> Result<()> {
        let (suite, target) = (&self.plan.suite, &self.target);
        let nodes = self.node_contexts(&suite.member_names());
        let group_result = target.setup(suite, SetupScope::Group, &nodes).await;
        group_result.and(target.setup(suite, SetupScope::Cluster, &nodes).await)
    }

    /// Marks all writes so far as durable, so that no simulated power loss undoes the nodes' initialization.
    /// `syncs_new_disks` makes a node do the same whenever it has initialized an erased disk.
    pub async fn make_disks_durable(&mut self) -> Result<()> {
        for node in self.nodes.values_mut() {
            node.syncs_new_disks = true;
            node.runner.request::<()>(MachineRequest::Settle)?;
            // `Settle` flushes the node's disk and blocks this thread, so let other tasks run between nodes.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    /// Returns the *driver*, which creates clients. A target whose clients need a node's files supplies its own.
    pub fn driver(&self) -> Arc<dyn Driver> {
        let (_, first_node) = self.tested_nodes().next().expect("a cluster has nodes");
        let NodeProbe { target, node, .. } = &first_node.probe;
        let custom = target.info.client_environment.as_ref().and_then(|it| it.driver(node));
        custom.unwrap_or_else(|| Arc::clone(&target.info.driver))
    }

    /// Returns the addresses and directories of these nodes. *Panics* if a name is unknown.
    pub fn node_contexts(&self, names: &[String]) -> Vec<NodeContext> {
        names.iter().map(|name| (*self.nodes[name].probe.node).clone()).collect()
    }

    /// Waits until all nodes have caught up with each other. Before that they refuse reads.
    pub async fn await_caught_up(&self) -> Result<()> {
        self.caught_up().await
    }

    /// Waits as [`Cluster::await_caught_up`] does, but the future does not borrow the cluster.
    pub fn caught_up(&self) -> impl Future<Output = Result<()>> + use<> {
        let probes = self.probes();
        let pairs = self.nodes.len() * self.nodes.len() / 2;
        let deadline = self.timeouts.startup() + CATCH_UP_PER_PAIR * pairs as u32;
        let is_on_hosts = matches!(self.links.network, Network::Hosts(_));
        let hint = if is_on_hosts { " (the hosts must reach each other's ports)" } else { "" };
        async move {
            catch_up::await_caught_up(&probes, deadline).await.map_err(|why| {
                anyhow!("the cluster did not become ready (`timeouts.startup`): {why}{hint}")
            })
        }
    }

    /// Writes the files of a node, without starting it.
    async fn prepare_node(
        &self,
        probe: NodeProbe,
        mut launch: Launch,
        directory: PathBuf,
    ) -> Result<Node> {
        let plan = &*self.plan;
        let name = probe.node.name.as_str();
        let error_context = || format!("failed to prepare node {name}");
        // Apply the suite's choice of binary. If the launch names no `program`, its command's first word is the server.
        match (plan.suite.cluster.program(), &launch.program, launch.command.first_mut()) {
            _ if !probe.node.group().receives_faults() => {}
            (Some(build), None, Some(first)) => build.clone_into(first),
            (Some(build), Some(own), _) if build != own && probe.node.group().program.is_none() => {
                bail!(
                    "the target starts {own} and not {build}: its `launch` must use `plan.suite.cluster.program()`"
                )
            }
            _ => {}
        }
        let patterns =
            launch.fail_on_log.into_iter().chain(plan.suite.cluster.target_overrides().fail_on_log);
        launch.fail_on_log = patterns.unique().collect();
        compile_fatal_patterns(&launch.fail_on_log).with_context(error_context)?;
        let setup = node_setup(plan, &probe, launch.clone()).with_context(error_context)?;
        let runner = if let Network::Hosts(hosts) = &self.links.network {
            for (file, text) in &setup.files {
                write_file(&directory.join(file), text)?;
            }
            hosts.agent(name).call_node::<()>(NodeCall::Create(Box::new(setup))).await?;
            NodeRunner::Remote(hosts.agent(name).clone())
        } else {
            let network =
                self.links.network.namespace(name).map(|it| it.try_clone_to_owned()).transpose()?;
            let rootfs = self.mount_image(&probe.node, &launch).with_context(error_context)?;
            NodeRunner::Local(Box::new(Instance::create(setup, network, rootfs)?))
        };
        let mut node = Node::new(probe, launch, runner, directory);
        if let Some(image) = &node.probe.node.group().image {
            node.image = Some(format!("image {image}, {}", Image::open(image)?.digest()));
        }
        Ok(node)
    }

    fn mount_image(&self, node: &NodeContext, launch: &Launch) -> Result<Option<Rootfs>> {
        let NodeGroup { image: Some(image), volume, .. } = node.group() else { return Ok(None) };
        let network = self.links.network.namespace(&node.name);
        let network = network.context("an image needs network namespaces")?;
        let container = launch.container.as_ref();
        let IpAddr::V4(address) = node.address.ip() else { bail!("an image needs IPv4") };
        let guest = Guest {
            name: container.map_or(&node.name, |it| &it.hostname).clone(),
            options: container.map(|it| it.options.clone()),
            home: node.directory.clone(),
            hosts: container.map_or(&self.hosts_file, |it| &it.hosts).clone(),
            address,
            seed: self.plan.seed,
            launcher: node.schism_program.clone(),
        };
        Rootfs::mount(&Image::open(image)?, volume.as_deref(), &guest, network, &launch.environment)
            .map(Some)
    }

    fn create_probe(&self, plan: &Plan, name: &str, directory: &Path) -> Result<NodeProbe> {
        let local_home =
            std::path::absolute(directory).context("failed to find the working directory")?;
        let (machine, home, schism) = if let Network::Hosts(hosts) = &self.links.network {
            let (home, schism) = hosts.paths(name);
            (Machine::Host(hosts.agent(name).clone()), home.to_owned(), schism.to_owned())
        } else {
            (Machine::Local, local_home.clone(), schism_binary()?)
        };

        let group = |node: &str| self.all_groups.iter().find(|it| it.contains(node));
        let port = |node: &str| group(node).and_then(|it| it.port).unwrap_or(DEFAULT_PORT);
        let interactive_port =
            self.target.info.interactive_port.filter(|_| plan.live_scenario().is_some());
        let address = |node: &str| match self.links.network {
            Network::Namespaces(_) if let Some(port) = interactive_port => {
                (self.links.network.ip(node), port).into()
            }
            Network::Relays(_) => self.links.network.client_address(node),
            _ => (self.links.network.ip(node), port(node)).into(),
        };
        let members = plan.suite.member_names();
        let peer = |it: String| Peer {
            is_spare: !members.contains(&it),
            address: address(&it),
            link_address: self.links.network.peer_address(&it, name),
            name: it,
        };
        let mut data = data_directory_of(&home);
        if let Some(NodeGroup { image: Some(image), volume: Some(volume), .. }) = group(name) {
            data.extend(&Image::open(image)?.locate_volume(volume, &home)?);
        }
        let node = NodeContext {
            name: name.to_owned(),
            address: address(name),
            data,
            directory: home,
            local_directory: local_home,
            nodes: plan.suite.node_names().into_iter().map(peer).collect(),
            support_nodes: plan.suite.support_node_names().into_iter().map(peer).collect(),
            program: None,
            schism_program: schism,
            groups: Arc::clone(&self.all_groups),
            datacentres: plan.suite.cluster.datacentres.clone(),
            timeouts: self.timeouts,
            shell: Arc::new(machine),
        };
        Ok(NodeProbe::new(Arc::clone(&self.target), node))
    }
}
