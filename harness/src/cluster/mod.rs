//! The nodes under test: one child process each, in its own network namespace, behind relays, or on a
//! host of the user.
//!
//! [`Cluster`] starts nodes, and injects and heals faults. The nemesis decides when and on which
//! nodes. Each node leaves its configuration, log and data in `nodes/<id>/` of the run directory.

pub(crate) mod catch_up;
mod compat;
pub mod control;
pub(crate) mod delays;
mod disks;
mod holds;
pub mod hosts;
pub(crate) mod http;
mod instance;
pub(crate) mod leadership;
mod machine;
mod maintenance;
pub(crate) mod marks;
pub(crate) mod members;
pub mod network;
mod node;
pub(crate) mod probe;
pub(crate) mod restarts;
pub(crate) mod stall_watch;
mod startup;
pub(crate) mod starvation;
pub(crate) mod survey;
mod sync_watch;
pub mod tier;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use ::sandbox::clock::Reading;
use ::sandbox::process::{ExitEvidence, FilesEvidence, StateEvidence};
use anyhow::{Context, Result};
use futures_util::future::{join_all, pending};
use futures_util::stream::{FuturesUnordered, StreamExt};
use tokio::task::JoinHandle;
use workloads::antithesis::Assertions;

use crate::cluster::instance::{ProcessOrder, Request};
pub(crate) use crate::cluster::network::Carriage;
pub use crate::cluster::network::Dropped;
use crate::cluster::network::Network;
use crate::cluster::network::network_faults::NetworkFaults;
use crate::cluster::probe::Probe;
use crate::cluster::starvation::Counts;
use crate::plan::configuration::Site;
use crate::plan::fault::Impaired;
use crate::plan::grudge::Grudge;
use crate::plan::seed::Seed;
use crate::plan::skew::Skew;
use crate::plan::suite::Timeouts;
use crate::plan::targets::Capability;
use crate::targets::registry::Definition;
pub use compat::*;
pub(crate) use instance::DataLocation;
pub(crate) use maintenance::{CONFIG_FILE, FirstSteps};
use node::{Excuse, Node};

/// How long a node may take to answer a request for its time.
const CLOCK_PATIENCE: Duration = Duration::from_millis(250);
/// How long a node may take to answer a new client.
const GREETING_PATIENCE: Duration = Duration::from_millis(250);

/// The nodes under test, and the network between them.
pub struct Cluster {
    network: Network,
    network_faults: NetworkFaults,
    seed: Seed,
    pub(crate) timeouts: Timeouts,
    /// `append-holes` of the suite.
    append_holes: Option<bool>,
    /// The data centre and rack of each node.
    sites: BTreeMap<String, Site>,
    nodes: BTreeMap<String, Node>,
    /// The target, if YAML defines it.
    pub(crate) definition: Option<Definition>,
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
    /// Returns the client address of each node.
    pub fn addresses(&self) -> BTreeMap<String, SocketAddr> {
        self.nodes.iter().map(|(name, node)| (name.clone(), node.client)).collect()
    }

    /// Returns how each member is asked whether it serves clients.
    pub(crate) fn probes(&self) -> BTreeMap<String, Probe> {
        let members = self.nodes.iter().filter(|(name, _)| !self.is_spare(name));
        members.map(|(name, node)| (name.clone(), node.probe.clone())).collect()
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
        self.finish_restarts(names).await?;
        let asked = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let kills =
            asked.map(|(name, node)| async { node.kill().await.map(|exit| (name.clone(), exit)) });
        join_all(kills).await.into_iter().collect()
    }

    /// Returns whether the process of a node runs, paused or not.
    pub fn is_running(&mut self, name: &str) -> bool {
        self.nodes.get_mut(name).is_some_and(Node::is_running)
    }

    /// Starts killed nodes again on their data, without waiting for them. A node that ended by
    /// itself is skipped, because its exit status has yet to be read by the fault that ordered its
    /// end, or by `crashes`. So is a node that has left the cluster.
    pub async fn start_again(&mut self, names: &[String]) -> Result<()> {
        for name in names {
            let node = self.node(name)?;
            if !node.is_started && node.restart.is_none() && !self.is_spare(name) {
                self.node(name)?.start().await?;
            }
        }
        Ok(())
    }

    /// Stops a node (SIGSTOP). Returns `None` if it had ended by itself.
    pub async fn pause(&mut self, name: &str) -> Result<Option<StateEvidence>> {
        self.signal(name, ProcessOrder::Pause).await
    }

    /// Continues a stopped node (SIGCONT). Returns `None` if it has ended meanwhile.
    pub async fn resume(&mut self, name: &str) -> Result<Option<StateEvidence>> {
        self.signal(name, ProcessOrder::Resume).await
    }

    async fn signal(&mut self, name: &str, order: ProcessOrder) -> Result<Option<StateEvidence>> {
        self.finish_restarts(&[name.to_owned()]).await?;
        let node = self.node(name)?;
        if node.is_started { node.runner.order(order).await } else { Ok(None) }
    }

    /// Prevents a node from opening further files and connections. Returns `None` if the node has
    /// ended by itself, or does not serve clients yet: it could not start without files, and that
    /// would not be a crash of the store.
    pub(crate) async fn deny_files(&mut self, name: &str) -> Result<Option<FilesEvidence>> {
        let node = self.node(name)?;
        if !node.is_started {
            return Ok(None);
        }
        let lacks_files: bool = node.runner.ask(Request::LacksFiles)?;
        if !lacks_files && node.probe.answers(GREETING_PATIENCE).await.is_err() {
            return Ok(None);
        }
        node.runner.ask(Request::DenyFiles)
    }

    /// Restores a node's limit of open files. Returns false if the node has ended meanwhile.
    pub(crate) fn allow_files(&mut self, name: &str) -> Result<bool> {
        let node = self.node(name)?;
        Ok(node.is_started && node.runner.ask(Request::AllowFiles)?)
    }

    /// Returns whether a node answers a new client.
    pub(crate) async fn answers_new_client(&self, name: &str) -> Result<bool> {
        let node = self.nodes.get(name).with_context(|| format!("there is no node {name}"))?;
        Ok(node.probe.answers(GREETING_PATIENCE).await.is_ok())
    }

    /// Makes the clock of a node wrong, or right again with `None`.
    pub(crate) fn skew(&mut self, name: &str, skew: Option<&Skew>) -> Result<()> {
        self.node(name)?.runner.ask(Request::Skew(skew.cloned()))
    }

    /// Applies a node's skew to its Go and static processes, which a restart replaces. Returns why that failed.
    pub(crate) fn patch_clock(&mut self, name: &str) -> Result<Option<String>> {
        self.node(name)?.runner.ask(Request::PatchClock)
    }

    /// Returns how often a server has read a skewed clock. `None` for an instrumented server,
    /// which can be asked for its time.
    pub(crate) fn times_wrong(&mut self, name: &str) -> Result<Option<u64>> {
        let node = self.node(name)?;
        if node.probe.target.supports(Capability::Instrumented) {
            return Ok(None);
        }
        node.runner.ask(Request::TimesWrong)
    }

    /// Asks a node for its time in a background task, which returns how wrong the clock is.
    pub(crate) fn read_clock(&mut self, name: &str) -> Result<JoinHandle<Result<Reading>>> {
        let node = self.node(name)?;
        let (machine, client) = (node.runner.machine(), node.client);
        Ok(tokio::spawn(async move { machine.read_clock(client, CLOCK_PATIENCE).await }))
    }

    /// Cuts links on behalf of `fault`, in addition to the cuts in force.
    pub fn cut(&mut self, fault: u64, grudge: &Grudge) -> Result<()> {
        self.network_faults.cuts.insert(fault, grudge.clone());
        self.apply_cuts()
    }

    /// Ends the cut of `fault`. Links that other faults cut stay cut.
    pub fn mend(&mut self, fault: u64) -> Result<()> {
        // Hosts have no firewall in a run without cuts.
        self.network_faults.cuts.remove(&fault).map_or(Ok(()), |_| self.apply_cuts())
    }

    fn apply_cuts(&mut self) -> Result<()> {
        self.network.set_cut(&self.network_faults.cut()).context("failed to change the partition")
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
        let waited = |(name, node): (&String, &Node)| Some((name.clone(), node.runner.waited()?));
        self.nodes.iter().filter_map(waited).collect()
    }

    /// Returns nodes that ended by themselves and without a fault that explains it. Each is
    /// returned once.
    pub fn crashes(&mut self) -> Result<Vec<Crash>> {
        let mut crashes = Vec::new();
        for (name, node) in &mut self.nodes {
            node.update_role()?;
            let Some(exit) = node.ended()? else { continue };
            let excuse = node.excuse(exit)?;
            if excuse == Some(Excuse::ReachedPoint) {
                // The fault that ordered the end has yet to read the exit status.
                continue;
            }
            node.is_started = false;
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

    /// Returns a future that ends with the cause when a host is lost, and never otherwise.
    pub(crate) fn lost_host(&self) -> impl Future<Output = anyhow::Error> + use<> {
        let losses = self.network.agents().into_iter().map(hosts::Agent::lost);
        let mut losses: FuturesUnordered<_> = losses.collect();
        async move {
            let Some(loss) = losses.next().await else { return pending().await };
            loss
        }
    }

    /// Shuts down all nodes at the same time, and writes how each ended beside its log.
    pub async fn stop(mut self) -> Result<()> {
        self.stop_with_assertions().await.map(drop)
    }

    /// Returns the assertions so far of the nodes on this machine. A host may be lost, and not answer.
    pub(crate) fn local_assertions(&mut self) -> BTreeMap<String, Assertions> {
        let local = self.nodes.iter_mut().filter(|(_, node)| node.runner.local_disk().is_some());
        let reported = local.filter_map(|(name, node)| {
            let assertions: Assertions = node.runner.ask(Request::Assertions).ok()?;
            (!assertions.is_empty()).then(|| (name.clone(), assertions))
        });
        reported.collect()
    }

    /// Stops the cluster, and returns the assertions of each node that has reported any.
    pub(crate) async fn stop_with_assertions(&mut self) -> Result<BTreeMap<String, Assertions>> {
        let stops = self.nodes.iter_mut().map(|(name, node)| async move {
            node.stop().await.with_context(|| format!("failed to stop node {name}"))
        });
        join_all(stops).await.into_iter().collect::<Result<()>>()?;
        self.nodes.values_mut().try_for_each(|node| node.runner.ask(Request::Unmount))?;
        let mut assertions = BTreeMap::new();
        for (name, node) in &mut self.nodes {
            let reported: Option<Assertions> = node.runner.ask(Request::Assertions)?;
            assertions.extend(reported.filter(|it| !it.is_empty()).map(|it| (name.clone(), it)));
        }
        self.network.close().await?;
        Ok(assertions)
    }
}

impl Drop for Cluster {
    /// Ends all processes before the first disk is unmounted.
    fn drop(&mut self) {
        self.nodes.values_mut().for_each(|node| node.runner.abandon());
    }
}
