//! The nodes under test. Each is a child process: in a network namespace, behind TCP relays, or on a remote host.
//!
//! [`Cluster`] starts nodes, and injects and heals faults; its caller decides when and where. Only *tested* nodes
//! receive faults; support services and one-off jobs do not. A *spare* is a tested node that stays stopped until it
//! joins the cluster. Each node leaves its configuration, log and data in `nodes/<id>/` of the run directory.

pub mod catch_up;
pub mod clocks;
pub mod delays;
mod disks;
pub mod hosts;
pub mod http;
mod instance;
pub mod leadership;
mod life_cycle;
mod links;
mod machine;
mod maintenance;
pub mod marks;
pub mod members;
pub mod network;
pub mod network_mode;
mod node;
pub mod off_disk;
pub mod probe;
pub mod quiescence;
mod restarts;
pub mod space;
pub mod stall_watch;
mod startup;
pub mod starvation;
mod sync_watch;
pub mod tasks;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
pub use disks::Disk;
use futures_util::future::pending;
use futures_util::stream::{FuturesUnordered, StreamExt};
pub use instance::DataLocation;
pub use links::{Links, PacketQueueCounts};
pub use maintenance::StartOutcome;
pub use node::has_fatal_signal;
use node::{Node, NodeRunner, ShutdownScope};
use plan::Plan;
use plan::suite::Timeouts;
use plan::targets::{NodeGroup, ResolvedTarget};
use results::events::EventKind;
use sandbox::process::{ExitEvidence, StateEvidence};
use workloads::antithesis::Assertions;

use crate::clocks::Clock;
use crate::hosts::Agent;
use crate::instance::{Instance, MachineRequest, ProcessCommand};
use crate::members::{MemberState, Members};
use crate::network::Network;
pub use crate::network::{DroppedPackets, LinkStatistics};
use crate::probe::NodeProbe;
use crate::space::DiskSpaceWatch;
use crate::starvation::CpuWaitSample;
use crate::tasks::join_all;

/// How long a node may take to answer a new client.
const READY_CHECK_TIMEOUT: Duration = Duration::from_millis(250);
/// The leader is stopped this long after its followers, so that it cannot hand leadership to one that is stopping.
const LEADER_STOP_DELAY: Duration = Duration::from_millis(400);

/// How the process of each node ended. `None`: it was not running.
pub type ExitsByNode = BTreeMap<String, Option<ExitEvidence>>;

/// Controls the processes of all nodes, and gives access to their [links](Cluster::links) and [disks](Cluster::disk).
pub struct Cluster {
    links: Links,
    nodes: BTreeMap<String, Node>,
    /// The suite and all random choices of this run.
    pub plan: Arc<Plan>,
    /// The tested nodes, grouped by role. `all_groups` also has the groups of support services and jobs.
    pub tested_groups: Arc<[NodeGroup]>,
    all_groups: Arc<[NodeGroup]>,
    /// The system under test.
    pub target: Arc<ResolvedTarget>,
    /// The addresses and names of all nodes, as lines of `/etc/hosts`.
    pub hosts_file: String,
    /// The `timeouts` of the suite.
    pub timeouts: Timeouts,
    /// The nodes that had a disk fault. Such a fault reaches only the data directory, so we watch whether these nodes
    /// read their data from somewhere else (see [`off_disk`]).
    pub watched_disks: BTreeSet<String>,
    /// Notices when the disk with the run directory is full.
    pub disk_space: DiskSpaceWatch,
}

impl Cluster {
    /// Returns the client address of each tested node.
    pub fn addresses(&self) -> BTreeMap<String, SocketAddr> {
        self.tested_nodes().map(|(name, node)| (name.clone(), node.probe.node.address)).collect()
    }

    /// Returns a probe, which queries a node's state, for each tested node except the spares.
    pub fn probes(&self) -> BTreeMap<String, NodeProbe> {
        let members = self.tested_nodes().filter(|(name, _)| !self.is_spare(name));
        members.map(|(name, node)| (name.clone(), node.probe.clone())).collect()
    }

    /// Returns the network links between the nodes.
    pub fn links(&mut self) -> &mut Links {
        &mut self.links
    }

    /// Returns the disk of a node.
    pub fn disk(&mut self, name: &str) -> Result<Disk<'_>> {
        Ok(Disk { plan: self.plan.clone(), node: self.node(name)? })
    }

    /// Returns the wall clock of a node.
    pub fn clock(&mut self, name: &str) -> Result<Clock<'_>> {
        Ok(Clock { node: self.node(name)? })
    }

    /// Returns the handle for membership changes.
    pub fn members(&mut self) -> Members<'_> {
        Members { cluster: self }
    }

    /// Returns the tested nodes, which are those that faults can target.
    pub fn tested_nodes(&self) -> impl Iterator<Item = (&String, &Node)> {
        self.nodes.iter().filter(|(_, node)| node.receives_faults())
    }

    /// Returns all nodes by name, including support services and jobs.
    pub fn nodes(&self) -> &BTreeMap<String, Node> {
        &self.nodes
    }

    /// Returns whether a node is a spare: not a member, and not running.
    pub fn is_spare(&self, name: &str) -> bool {
        self.nodes.get(name).is_some_and(|node| matches!(node.member_state, MemberState::Spare(_)))
    }

    /// Returns a node, or an error if the name is unknown.
    pub fn node(&mut self, name: &str) -> Result<&mut Node> {
        self.nodes.get_mut(name).with_context(|| format!("there is no node {name}"))
    }

    /// Returns the process and files of a node, or an error if it runs on another host.
    pub fn local_instance(&mut self, name: &str) -> Result<&mut Instance> {
        match &mut self.node(name)?.runner {
            NodeRunner::Local(instance) => Ok(instance),
            NodeRunner::Remote(_) => bail!("node {name} runs on another host"),
        }
    }

    /// Kills nodes concurrently (SIGKILL), and suspends their restart policies until [`Cluster::restart`]. The exit
    /// status is `None` for a node that had already exited, unless its policy was about to restart it.
    pub async fn kill(&mut self, names: &[String]) -> Result<ExitsByNode> {
        self.kill_by(ProcessCommand::Kill, names).await
    }

    /// Kills nodes as [`Cluster::kill`] does, and interrupts their fsyncs.
    pub async fn power_off(&mut self, names: &[String]) -> Result<ExitsByNode> {
        self.kill_by(ProcessCommand::PowerOff, names).await
    }

    async fn kill_by(&mut self, command: ProcessCommand, names: &[String]) -> Result<ExitsByNode> {
        self.finish_restarts(names).await?;
        let selected = self.nodes.iter_mut().filter(|(name, _)| names.contains(name));
        let kills = selected.map(|(name, node)| async {
            node.kill_by(command.clone()).await.map(|exit| (name.clone(), exit))
        });
        join_all(kills).await.into_iter().collect()
    }

    /// Returns whether the process of a node runs, paused or not.
    pub fn is_running(&mut self, name: &str) -> bool {
        self.node(name).is_ok_and(Node::is_running)
    }

    /// Restarts killed nodes, without waiting until they answer. Skips spares, and nodes that exited by themselves and
    /// whose exit status has yet to be collected by a fault or by `take_crashes`.
    pub async fn restart(&mut self, names: &[String]) -> Result<()> {
        // The order of the first starts puts dependencies first.
        let mut names = names.to_vec();
        names.sort_by_key(|name| self.nodes.get(name).map(|it| it.supervision.first_started_at));
        for name in &names {
            let node = self.node(name)?;
            if !node.is_started && node.pending_restart.is_none() && !self.is_spare(name) {
                self.node(name)?.start().await?;
            }
        }
        Ok(())
    }

    /// Stops a node (SIGSTOP). Returns `None` if it had ended by itself.
    pub async fn pause(&mut self, name: &str) -> Result<Option<StateEvidence>> {
        self.node(name)?.skip_backoff().await?;
        let evidence = self.send_signal(name, ProcessCommand::Pause).await?;
        if evidence.is_some() {
            self.node(name)?.record_event(EventKind::Pause, "");
            self.node(name)?.set_paused(true);
        }
        Ok(evidence)
    }

    /// Continues a stopped node (SIGCONT). Returns `None` if it has ended meanwhile.
    pub async fn resume(&mut self, name: &str) -> Result<Option<StateEvidence>> {
        // Record the event first, because the node may answer clients before its thread states have been read.
        self.node(name)?.record_event(EventKind::Resume, "");
        self.node(name)?.set_paused(false);
        self.send_signal(name, ProcessCommand::Resume).await
    }

    async fn send_signal(
        &mut self,
        name: &str,
        command: ProcessCommand,
    ) -> Result<Option<StateEvidence>> {
        self.finish_restarts(&[name.to_owned()]).await?;
        let node = self.node(name)?;
        if node.is_started { node.runner.control(command).await } else { Ok(None) }
    }

    /// Returns how long each running node has waited for a CPU since it was started.
    pub fn cpu_waits(&self) -> CpuWaitSample {
        let cpu_wait =
            |(name, node): (&String, &Node)| Some((name.clone(), node.runner.cpu_wait()?));
        self.tested_nodes().filter_map(cpu_wait).collect()
    }

    /// Returns the agents, the processes that run nodes on remote hosts.
    pub fn agents(&self) -> Vec<Agent> {
        if let Network::Hosts(hosts) = &self.links.network { hosts.agents() } else { Vec::new() }
    }

    /// Returns a future that completes with the cause when the connection to a remote host is lost.
    pub fn lost_host(&self) -> impl Future<Output = anyhow::Error> + use<> {
        let mut losses: FuturesUnordered<_> =
            self.agents().into_iter().map(Agent::wait_until_lost).collect();
        async move {
            let Some(loss) = losses.next().await else { return pending().await };
            loss
        }
    }

    /// Shuts down all nodes at the same time, and writes how each ended beside its log.
    pub async fn stop(mut self) -> Result<()> {
        self.stop_with_assertions().await.map(drop)
    }

    /// Returns the Antithesis SDK assertions so far of local nodes. Remote hosts are skipped, as they may be lost.
    pub fn local_assertions(&mut self) -> BTreeMap<String, Assertions> {
        let local = self.nodes.iter_mut().filter(|(_, node)| !node.runner.is_remote());
        let reported = local.filter_map(|(name, node)| {
            let assertions: Assertions = node.runner.request(MachineRequest::Assertions).ok()?;
            (!assertions.is_empty()).then(|| (name.clone(), assertions))
        });
        reported.collect()
    }

    /// Stops the cluster, and returns the Antithesis SDK assertions of each node that has reported any.
    pub async fn stop_with_assertions(&mut self) -> Result<BTreeMap<String, Assertions>> {
        self.check_space(true)?;
        let mut assertions = BTreeMap::new();
        // Kill support nodes first, so that a workload container reports neither the servers' shutdown nor its own.
        for node in self.nodes.values_mut().filter(|it| !it.receives_faults()) {
            node.kill().await?;
        }
        let scope = if self.all_groups.len() > 1 {
            ShutdownScope::WithDependencies
        } else {
            ShutdownScope::WithPeers
        };
        let has_peers = self.tested_nodes().count() > 1;
        let stops = self.nodes.iter_mut().map(|(name, node)| async move {
            if has_peers && node.probe.journal.leads(name) {
                tokio::time::sleep(LEADER_STOP_DELAY).await;
            }
            node.stop(scope).await.with_context(|| format!("failed to stop node {name}"))
        });
        join_all(stops).await.into_iter().collect::<Result<()>>()?;
        for node in self.nodes.values_mut() {
            node.runner.request::<()>(MachineRequest::Unmount)?;
        }
        for (name, node) in &mut self.nodes {
            let reported: Option<Assertions> = node.runner.request(MachineRequest::Assertions)?;
            assertions.extend(reported.filter(|it| !it.is_empty()).map(|it| (name.clone(), it)));
        }
        if let Network::Hosts(hosts) = &mut self.links.network {
            hosts.close().await?;
        }
        Ok(assertions)
    }
}

impl Drop for Cluster {
    /// Ends all processes before the first disk is unmounted.
    fn drop(&mut self) {
        self.nodes.values_mut().for_each(|node| node.runner.kill_without_wait());
    }
}

// Fills the registry, so that tests can parse suites.
#[cfg(test)]
use harness as _;
