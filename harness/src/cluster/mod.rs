//! The nodes under test: one child process each, in its own network namespace or behind relays.
//!
//! [`Cluster`] starts nodes, and injects and heals faults. The nemesis decides when and on which
//! nodes. Each node leaves its configuration, log and data in `nodes/<id>/` of the run directory.

pub(crate) mod catch_up;
pub mod control;
pub mod disk;
mod disks;
pub mod doctor;
pub(crate) mod leadership;
mod maintenance;
pub(crate) mod marks;
pub(crate) mod members;
pub mod network;
mod node;
pub(crate) mod probe;
pub mod process;
pub mod sandbox;
pub mod skew;
pub(crate) mod starvation;
pub(crate) mod survey;
pub mod tier;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use futures_util::future::join_all;
use results::RunDirectory;
use store::cluster::ring::Site;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::cluster::members::Role;
pub(crate) use crate::cluster::network::Carriage;
pub use crate::cluster::network::Dropped;
use crate::cluster::network::Network;
use crate::cluster::network::network_faults::NetworkFaults;
use crate::cluster::probe::Probe;
use crate::cluster::process::{ExitEvidence, FilesEvidence, NodeProcess, StateEvidence};
use crate::cluster::skew::{ClockController, Reading};
use crate::cluster::starvation::Counts;
use crate::plan::Plan;
use crate::plan::fault::Impaired;
use crate::plan::grudge::Grudge;
use crate::plan::seed::Seed;
use crate::plan::skew::Skew;
pub(crate) use maintenance::FirstSteps;
use node::{Excuse, Node, Server};

/// How long a node may take from its start to its first answer.
const START_DEADLINE: Duration = Duration::from_secs(20);
/// How long a node whose data directory is a mounted disk may take to its first answer. Creating
/// many files takes longer there.
const START_DEADLINE_MOUNTED: Duration = Duration::from_mins(1);
/// How long the nodes of a new cluster may then take to catch up, and how much longer for each pair of them.
const CATCH_UP_DEADLINE: Duration = Duration::from_secs(20);
const CATCH_UP_PAIR: Duration = Duration::from_millis(40);
/// How long a node may take to answer a request for its time.
const CLOCK_PATIENCE: Duration = Duration::from_millis(250);
/// How long a node may take to answer a new client.
const GREETING_PATIENCE: Duration = Duration::from_millis(250);

/// The nodes under test, and the network between them.
pub struct Cluster {
    network: Network,
    network_faults: NetworkFaults,
    seed: Seed,
    /// The data centre and rack of each node.
    sites: BTreeMap<String, Site>,
    nodes: BTreeMap<String, Node>,
}

/// A node that ended by itself.
#[derive(Debug)]
pub struct Crash {
    /// Name of the node.
    pub node: String,
    /// How its process ended.
    pub status: String,
    /// The last lines of its log.
    pub end_of_log: String,
}

impl Cluster {
    /// Builds the network and starts every node of `plan`. Returns when all of them answer.
    pub async fn start(plan: &Plan, directory: &RunDirectory) -> Result<Cluster> {
        let names = plan.suite.node_names();
        let network = Network::build(plan).await.context("failed to build the network")?;
        let network_faults = NetworkFaults { wan: plan.suite.wan(), ..NetworkFaults::default() };
        let sites = names.iter().map(|name| (name.clone(), plan.suite.site(name))).collect();
        let (seed, nodes) = (Seed(plan.seed), BTreeMap::new());
        let mut cluster = Cluster { network, network_faults, seed, sites, nodes };
        cluster.apply_impairments()?;
        let members = plan.suite.member_names();
        let target = plan.suite.cluster.definition();
        for name in &names {
            let home = directory.node(name);
            let server = match &target {
                None => {
                    // A spare node may ask any other when it joins.
                    let known = if members.contains(name) { &members } else { &names };
                    let member = |it: &String| cluster.member(it, name, plan.suite.weight(it));
                    let known = known.iter().map(member).collect();
                    Server::bundled(plan, name, known, cluster.network.client(name), home)?
                }
                Some(target) => {
                    let addresses = names.iter().map(|it| (it.clone(), cluster.network.ip(it)));
                    Server::of_target(name, target, &addresses.collect(), &home)?
                }
            };
            let mut node = Node::create(plan, server)?;
            let is_member = members.contains(name);
            if !is_member {
                node.role = Role::Spare(None);
            }
            cluster.nodes.insert(name.clone(), node);
            if is_member {
                cluster.spawn(name).await?;
            }
        }
        for name in &members {
            if let Some(why) = cluster.silence(name).await? {
                let log = directory.node(name).join("node.log");
                bail!("node {name} did not start: {why} (see {})", log.display());
            }
        }
        let setup = cluster.nodes.values().next().map(|node| node.setup.clone());
        if let Some(setup) = setup.filter(|setup| !setup.is_empty()) {
            let done = timeout(START_DEADLINE, probe::run(&setup)).await;
            let done = done.with_context(|| format!("not done within {START_DEADLINE:?}"));
            done.flatten().context("`setup` did not make a cluster of the nodes")?;
        }
        Ok(cluster)
    }

    /// Waits until all nodes have caught up with each other. Before that they refuse reads.
    pub async fn ready(&self) -> Result<()> {
        let (probes, pairs) = (self.probes(), self.nodes.len() * self.nodes.len() / 2);
        let deadline = CATCH_UP_DEADLINE + CATCH_UP_PAIR * pairs as u32;
        let ready = catch_up::wait(&probes, deadline).await;
        ready.map_err(|why| anyhow!("the cluster did not get ready: {why}"))
    }

    /// Returns the client address of each node.
    pub fn addresses(&self) -> BTreeMap<String, SocketAddr> {
        self.nodes.iter().map(|(name, node)| (name.clone(), node.client)).collect()
    }

    /// Returns how each member is asked whether it serves clients.
    pub(crate) fn probes(&self) -> BTreeMap<String, Probe> {
        let members = self.nodes.iter().filter(|(name, _)| !self.is_spare(name));
        members.map(|(name, node)| (name.clone(), node.probe.clone())).collect()
    }

    async fn spawn(&mut self, name: &str) -> Result<()> {
        let node = self.nodes.get(name).with_context(|| format!("there is no node {name}"))?;
        let log = node.directory.join("node.log");
        let namespace = self.network.namespace(name);
        // A killed node may not have saved its count of reached crash points, and the next one starts at zero.
        let hits_before = node.hits().unwrap_or_default();
        let process = NodeProcess::spawn(name, &node.start, namespace, &log).await?;
        let node = self.node(name)?;
        (node.hits_before, node.process) = (hits_before, Some(process));
        Ok(())
    }

    /// Waits for the first answer of a node. Returns `None` when it came, else why it did not.
    async fn silence(&mut self, name: &str) -> Result<Option<String>> {
        let is_mounted = self.node(name)?.mounted.is_some();
        let patience = if is_mounted { START_DEADLINE_MOUNTED } else { START_DEADLINE };
        let deadline = Instant::now() + patience;
        loop {
            let node = self.node(name)?;
            if let Some(exit) = node.ended()? {
                return Ok(Some(format!("it {exit}; end of its log: {}", node.end_of_log())));
            }
            if node.process.is_none() {
                return Ok(Some("it ended while it started".to_owned()));
            }
            match node.probe.answers(GREETING_PATIENCE).await {
                Ok(()) => return Ok(None),
                Err(error) if Instant::now() > deadline => {
                    let log = node.end_of_log();
                    return Ok(Some(format!(
                        "not ready within {patience:?}: {error:#}; end of its log: {log}"
                    )));
                }
                Err(_) => sleep(Duration::from_millis(5)).await,
            }
        }
    }

    fn node(&mut self, name: &str) -> Result<&mut Node> {
        self.nodes.get_mut(name).with_context(|| format!("there is no node {name}"))
    }

    /// Kills nodes (SIGKILL), all before waiting for any of them. Returns how each ended, and
    /// `None` for nodes that had ended by themselves.
    pub async fn kill(
        &mut self,
        names: &[String],
    ) -> Result<BTreeMap<String, Option<ExitEvidence>>> {
        let asked = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let kills =
            asked.map(|(name, node)| async { node.kill().await.map(|exit| (name.clone(), exit)) });
        join_all(kills).await.into_iter().collect()
    }

    /// Returns whether the process of a node runs, paused or not.
    pub fn is_running(&mut self, name: &str) -> bool {
        let process = self.nodes.get_mut(name).and_then(|node| node.process.as_mut());
        process.is_some_and(|process| process.is_running().unwrap_or(false))
    }

    /// Starts killed nodes again on their data, without waiting for them. A node that ended by
    /// itself is skipped, because its exit status has yet to be read by the fault that ordered its
    /// end, or by `crashes`. So is a node that has left the cluster.
    pub async fn start_again(&mut self, names: &[String]) -> Result<()> {
        for name in names {
            if self.node(name)?.process.is_none() && !self.is_spare(name) {
                self.spawn(name).await?;
            }
        }
        Ok(())
    }

    /// Stops a node (SIGSTOP). Returns `None` if it had ended by itself.
    pub async fn pause(&mut self, name: &str) -> Result<Option<StateEvidence>> {
        let Some(process) = &mut self.node(name)?.process else { return Ok(None) };
        match process.pause().await {
            Err(_) if !process.is_running()? => Ok(None),
            paused => Ok(Some(paused?)),
        }
    }

    /// Continues a stopped node (SIGCONT). Returns `None` if it has ended meanwhile.
    pub async fn resume(&mut self, name: &str) -> Result<Option<StateEvidence>> {
        let Some(process) = &mut self.node(name)?.process else { return Ok(None) };
        match process.resume().await {
            Err(_) if !process.is_running()? => Ok(None),
            resumed => Ok(Some(resumed?)),
        }
    }

    /// Prevents a node from opening further files and connections. Returns `None` if the node has
    /// ended by itself, or does not serve clients yet: it could not start without files, and that
    /// would not be a crash of the store.
    pub(crate) async fn deny_files(&mut self, name: &str) -> Result<Option<FilesEvidence>> {
        let node = self.node(name)?;
        let Some(process) = &mut node.process else { return Ok(None) };
        if !process.lacks_files() && node.probe.answers(GREETING_PATIENCE).await.is_err() {
            return Ok(None);
        }
        match process.deny_files() {
            Err(_) if !process.is_running()? => Ok(None),
            denied => Ok(Some(denied?)),
        }
    }

    /// Restores a node's limit of open files. Returns false if the node has ended meanwhile.
    pub(crate) fn allow_files(&mut self, name: &str) -> Result<bool> {
        let Some(process) = &mut self.node(name)?.process else { return Ok(false) };
        match process.allow_files() {
            Err(_) if !process.is_running()? => Ok(false),
            allowed => Ok(allowed.map(|()| true)?),
        }
    }

    /// Returns whether a node answers a new client.
    pub(crate) async fn answers_new_client(&self, name: &str) -> Result<bool> {
        let node = self.nodes.get(name).with_context(|| format!("there is no node {name}"))?;
        Ok(node.probe.answers(GREETING_PATIENCE).await.is_ok())
    }

    /// Makes the clock of a node wrong, or right again with `None`.
    pub(crate) fn skew(&mut self, name: &str, skew: Option<&Skew>) -> Result<()> {
        let clock = self.node(name)?.clock.as_ref();
        let clock = clock.with_context(|| format!("the clock of {name} cannot be changed"))?;
        let turned = skew.map_or_else(|| clock.heal(), |skew| clock.set(skew).map(drop));
        turned.with_context(|| format!("failed to change the clock of {name}"))
    }

    /// Returns how often a server other than the bundled store was shown a wrong time. `None` for
    /// the bundled store, which can be asked for its time.
    pub(crate) fn times_wrong(&mut self, name: &str) -> Result<Option<u64>> {
        let node = self.node(name)?;
        let Probe::Other(_) = node.probe else { return Ok(None) };
        let counted = node.clock.as_ref().map(ClockController::times_wrong).transpose();
        counted.with_context(|| format!("failed to read the clock of {name}"))
    }

    /// Asks a node for its time in a background task, which returns how wrong the clock is.
    pub(crate) fn read_clock(&mut self, name: &str) -> Result<JoinHandle<Result<Reading>>> {
        let client = self.node(name)?.client;
        Ok(tokio::spawn(async move { control::clock(client, CLOCK_PATIENCE).await }))
    }

    /// Cuts links on behalf of `fault`, in addition to the cuts in force.
    pub fn cut(&mut self, fault: u64, grudge: &Grudge) -> Result<()> {
        self.network_faults.cuts.insert(fault, grudge.clone());
        self.apply_cuts()
    }

    /// Ends the cut of `fault`. Links that other faults cut stay cut.
    pub fn mend(&mut self, fault: u64) -> Result<()> {
        self.network_faults.cuts.remove(&fault);
        self.apply_cuts()
    }

    fn apply_cuts(&mut self) -> Result<()> {
        self.network.set_cut(&self.network_faults.cut()).context("failed to change the cut")
    }

    /// Impairs links on behalf of `fault`.
    pub fn impair(&mut self, fault: u64, what: &Impaired) -> Result<()> {
        self.network_faults.impaired.insert(fault, what.clone());
        self.apply_impairments()
    }

    /// Ends the impairment of `fault`.
    pub(crate) fn repair(&mut self, fault: u64) -> Result<()> {
        self.network_faults.impaired.remove(&fault);
        self.apply_impairments()
    }

    fn apply_impairments(&mut self) -> Result<()> {
        let impairments = self.network_faults.impairments();
        self.network.set_impairments(&impairments).context("failed to impair links")
    }

    /// Returns what impaired links have carried since the start.
    pub(crate) fn carried(&self) -> Carriage {
        self.network.carried()
    }

    /// Returns the number of packets dropped by cuts since the start.
    pub fn dropped(&mut self) -> Result<Dropped> {
        self.network.dropped().context("failed to read the counters of dropped packets")
    }

    /// Returns how long each running node has waited for a processor since it was started.
    pub(crate) fn waits(&self) -> Counts {
        let running =
            self.nodes.iter().filter_map(|(name, node)| Some((name, node.process.as_ref()?)));
        let counted = running.filter_map(|(name, process)| {
            Some((name.clone(), (process.pid(), process.waited().ok()?)))
        });
        counted.collect()
    }

    /// Returns nodes that ended by themselves and without a fault that explains it. Each is
    /// returned once.
    pub fn crashes(&mut self) -> Result<Vec<Crash>> {
        let mut crashes = Vec::new();
        for (name, node) in &mut self.nodes {
            node.update_role()?;
            let Ok(Some(exit)) = node.ended() else { continue };
            let excuse = node.excuse(exit)?;
            if excuse == Some(Excuse::ReachedPoint) {
                // The fault that ordered the end has yet to read the exit status.
                continue;
            }
            node.process = None;
            if excuse.is_some() {
                continue;
            }
            // This file is only for people who read the logs. What counts is recorded in the
            // history.
            let _ = std::fs::write(node.directory.join("exit"), format!("{exit}\n"));
            let (node, status, end_of_log) = (name.clone(), exit.to_string(), node.end_of_log());
            crashes.push(Crash { node, status, end_of_log });
        }
        Ok(crashes)
    }

    /// Shuts down all nodes at the same time, and writes how each ended beside its log.
    pub async fn stop(mut self) -> Result<()> {
        let stops = self.nodes.iter_mut().map(|(name, node)| async move {
            node.stop().await.with_context(|| format!("failed to stop node {name}"))
        });
        join_all(stops).await.into_iter().collect::<Result<()>>()?;
        let mut disks = self
            .nodes
            .iter_mut()
            .filter_map(|(name, node)| node.mounted.as_mut().map(|disk| (name, disk)));
        disks.try_for_each(|(name, disk)| {
            disk.unmount().with_context(|| format!("failed to unmount the disk of {name}"))
        })
    }
}

impl Drop for Cluster {
    /// Ends all processes before the first disk is unmounted.
    fn drop(&mut self) {
        self.nodes.values_mut().for_each(|node| node.process = None);
    }
}
