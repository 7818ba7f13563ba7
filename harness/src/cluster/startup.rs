//! Starts a cluster: builds its network, prepares and starts its nodes, and waits for their answers.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use results::RunDirectory;
use tokio::time::{Instant, sleep};

use super::hosts::NodeCall;
use super::instance::{Instance, LOG, own_program, write_file};
use super::machine::Machine;
use super::members::Role;
use super::network::Network;
use super::network::network_faults::NetworkFaults;
use super::node::{Node, Place, Runner, Server};
use super::probe::Probe;
use super::{Cluster, GREETING_PATIENCE, catch_up};
use crate::plan::Plan;
use crate::plan::seed::Seed;
use crate::plan::suite::Timeouts;

/// How long an external server may take to its first answer. PostgreSQL first creates and fsyncs a
/// thousand files, which is slow on a busy disk.
const EXTERNAL_FIRST_START: Duration = Duration::from_mins(2);
/// How much longer than `timeouts.startup` a new cluster may take to catch up, for each pair of nodes.
const CATCH_UP_PAIR: Duration = Duration::from_millis(40);

impl Cluster {
    /// Builds the network and starts every node of `plan`. Returns when all of them answer.
    pub async fn start(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        let (names, members) = (plan.suite.node_names(), plan.suite.member_names());
        let network = Network::build(plan, directory).await?;
        let network_faults = NetworkFaults { wan: plan.suite.wan(), ..NetworkFaults::default() };
        let sites = names.iter().map(|name| (name.clone(), plan.suite.site(name))).collect();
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
        cluster.set_up(&plan.suite).await.context("`setup` did not make a cluster of the nodes")?;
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
        let Network::Hosts(hosts) = &self.network else {
            return self.prepare_locally(plan, name, directory);
        };
        let (agent, (home, program)) = (hosts.agent(name).clone(), hosts.paths(name));
        let machine = Machine::Host(agent.clone());
        let place = Place { machine, home: home.to_owned(), program: program.to_owned() };
        let server = self.server(plan, name, place)?;
        let mut files = server.instance.files.iter();
        files.try_for_each(|(file, text)| write_file(&directory.join(file), text))?;
        agent.ask::<()>(NodeCall::Create(Box::new(server.instance.clone()))).await?;
        Ok(Node::new(server, Runner::Remote(agent), directory))
    }

    fn prepare_locally(&self, plan: &Plan, name: &str, directory: PathBuf) -> Result<Node> {
        let (home, program) = (directory.clone(), own_program()?);
        let server = self.server(plan, name, Place { machine: Machine::Local, home, program })?;
        let network = self.network.namespace(name).map(|it| it.try_clone_to_owned()).transpose()?;
        let instance = Instance::create(server.instance.clone(), network)?;
        Ok(Node::new(server, Runner::Local(Box::new(instance)), directory))
    }

    fn server(&self, plan: &Plan, name: &str, place: Place) -> Result<Server> {
        let (names, members) = (plan.suite.node_names(), plan.suite.member_names());
        if let Some(target) = plan.suite.cluster.definition() {
            let addresses = names.iter().map(|it| (it.clone(), self.network.ip(it)));
            return Server::of_target(plan, name, &target, &addresses.collect(), place);
        }
        // A spare node may ask any other when it joins.
        let known = if members.iter().any(|it| it == name) { &members } else { &names };
        let known = known.iter().map(|it| self.member(it, name, plan.suite.weight(it)));
        Server::bundled(plan, name, known.collect(), self.network.client(name), place)
    }
}

/// Waits for the first answer of a node. Returns `None` when it came, else why it did not.
async fn await_answer(node: &mut Node, timeouts: &Timeouts) -> Result<Option<String>> {
    let patience = if matches!(node.probe, Probe::Other(_)) {
        timeouts.startup.unwrap_or(EXTERNAL_FIRST_START)
    } else {
        timeouts.startup()
    };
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
