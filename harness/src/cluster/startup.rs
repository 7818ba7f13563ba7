//! Starts a cluster: builds its network, prepares and starts its nodes, and waits for their answers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use results::RunDirectory;
use tokio::time::{Instant, sleep};

use super::hosts::NodeCall;
use super::instance::{Instance, LOG, disk_of, own_program, write_file};
use super::machine::Machine;
use super::members::Role;
use super::network::Network;
use super::network::network_faults::NetworkFaults;
use super::node::{Node, Runner, instance_setup};
use super::probe::Probe;
use super::{Cluster, GREETING_PATIENCE, catch_up};
use crate::plan::Plan;
use crate::plan::seed::Seed;
use crate::plan::suite::Timeouts;
use crate::plan::targets::{NodeContext, Peer};

/// How much longer than `timeouts.startup` a new cluster may take to catch up, for each pair of nodes.
const CATCH_UP_PAIR: Duration = Duration::from_millis(40);

impl Cluster {
    /// Builds the network and starts every node of `plan`. Returns when all of them answer.
    pub async fn start(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        let (names, members) = (plan.suite.node_names(), plan.suite.member_names());
        let network = Network::build(plan, directory).await?;
        let network_faults = NetworkFaults { wan: plan.suite.wan(), ..NetworkFaults::default() };
        let sites = plan.suite.sites();
        let (seed, timeouts, nodes) = (Seed(plan.seed), plan.suite.timeouts, BTreeMap::new());
        let append_holes = plan.suite.cluster.append_holes;
        let mut cluster =
            Cluster { network, network_faults, seed, timeouts, append_holes, sites, nodes };
        cluster.apply_impairments()?;
        for name in &names {
            let node = cluster.prepare(plan, name, directory.node(name)).await?;
            let node = cluster.nodes.entry(name.clone()).or_insert(node);
            if members.contains(name) {
                node.start().await?;
            } else {
                node.role = Role::Spare(None);
            }
        }
        for name in &members {
            if let Some(why) = await_answer(cluster.node(name)?, &timeouts).await? {
                let log = directory.node(name).join(LOG);
                bail!("node {name} did not start: {why} (see {})", log.display());
            }
        }
        let nodes: Vec<_> =
            members.iter().map(|it| (*cluster.nodes[it].probe.node).clone()).collect();
        let setup = plan.suite.cluster.database().setup(&plan.suite, &nodes).await;
        setup.context("`setup` did not make a cluster of the nodes")?;
        Ok(cluster)
    }

    /// Waits until all nodes have caught up with each other. Before that they refuse reads.
    pub async fn ready(&self) -> Result<()> {
        let (probes, pairs) = (self.probes(), self.nodes.len() * self.nodes.len() / 2);
        let deadline = self.timeouts.startup() + CATCH_UP_PAIR * pairs as u32;
        let ready = catch_up::wait(&probes, deadline).await;
        let is_on_hosts = matches!(self.network, Network::Hosts(_));
        let hint = if is_on_hosts { " (the hosts must reach the ports of each other)" } else { "" };
        ready.map_err(|why| {
            anyhow!("the cluster did not get ready (`timeouts.startup`): {why}{hint}")
        })
    }

    /// Writes the files of a node, without starting it.
    async fn prepare(&self, plan: &Plan, name: &str, directory: PathBuf) -> Result<Node> {
        let probe = self.probe(plan, name, &directory)?;
        let failed = || format!("failed to prepare node {name}");
        let mut launch = probe.target.launch(plan, &probe.node).with_context(failed)?;
        // A target that names no `program` starts its server directly.
        match (plan.suite.cluster.program(), &launch.program, launch.command.first_mut()) {
            (Some(build), None, Some(first)) => build.clone_into(first),
            (Some(build), Some(own), _) if build != own => bail!(
                "the target starts {own} and not {build}: its `launch` must use `plan.suite.cluster.program()`"
            ),
            _ => {}
        }
        let setup = instance_setup(plan, &probe, launch.clone()).with_context(failed)?;
        let runner = if let Network::Hosts(hosts) = &self.network {
            setup
                .files
                .iter()
                .try_for_each(|(file, text)| write_file(&directory.join(file), text))?;
            hosts.agent(name).ask::<()>(NodeCall::Create(Box::new(setup))).await?;
            Runner::Remote(hosts.agent(name).clone())
        } else {
            let network =
                self.network.namespace(name).map(|it| it.try_clone_to_owned()).transpose()?;
            Runner::Local(Box::new(Instance::create(setup, network)?))
        };
        Ok(Node::new(probe, launch, runner, directory))
    }

    fn probe(&self, plan: &Plan, name: &str, directory: &Path) -> Result<Probe> {
        let (machine, home, schism) = if let Network::Hosts(hosts) = &self.network {
            let (home, schism) = hosts.paths(name);
            (Machine::Host(hosts.agent(name).clone()), home.to_owned(), schism.to_owned())
        } else {
            let home =
                std::path::absolute(directory).context("failed to find the working directory")?;
            (Machine::Local, home, own_program()?)
        };
        let target = plan.suite.cluster.database();
        let address = |node: &str| match self.network {
            Network::Relays(_) => self.network.client(node),
            _ => (self.network.ip(node), target.ports()[0]).into(),
        };
        let peer = |it: String| Peer {
            address: address(&it),
            link: self.network.peer(&it, name),
            name: it,
        };
        let node = NodeContext {
            name: name.to_owned(),
            address: address(name),
            data: disk_of(&home),
            home,
            nodes: plan.suite.node_names().into_iter().map(peer).collect(),
            schism,
            timeouts: self.timeouts,
            machine: Arc::new(machine),
        };
        Ok(Probe { target, node: Arc::new(node) })
    }
}

/// Waits for the first answer of a node. Returns `None` when it came, else why it did not.
async fn await_answer(node: &mut Node, timeouts: &Timeouts) -> Result<Option<String>> {
    let patience = timeouts.startup.unwrap_or(node.launch.startup);
    let deadline = Instant::now() + patience;
    loop {
        if let Some(exit) = node.ended()? {
            return Ok(Some(format!("it {exit}; end of its log: {}", node.end_of_log())));
        }
        match node.probe.answers(GREETING_PATIENCE).await {
            Ok(()) => return Ok(None),
            Err(error) if Instant::now() > deadline => {
                let (client, log) = (node.client, node.end_of_log());
                let hint = match node.runner.machine() {
                    Machine::Local => String::new(),
                    Machine::Host(_) => format!(" (this machine must reach {client} directly)"),
                };
                return Ok(Some(format!(
                    "not ready within {patience:?} (`timeouts.startup`): {error:#}{hint}; end of its log: {log}"
                )));
            }
            Err(_) => sleep(Duration::from_millis(5)).await,
        }
    }
}
