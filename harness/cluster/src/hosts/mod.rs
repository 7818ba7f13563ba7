//! Runs nodes on remote machines (*hosts*). On each host, an *agent* process starts the node and applies partitions.
//!
//! ```text
//! this machine                                    each host
//! harness ── ssh, docker or kubectl ── stdin ───▶ schism agent ── starts ──▶ the node
//!    │                                                 └─ applies partitions with nftables
//!    └─ clients ───────────────────────── TCP ─────────────────────────────▶ the node
//! ```
//!
//! Clients stay in the harness, so that one clock orders the history. An agent opens no port, and exits when its
//! connection closes. No node starts before `Hosts::connect` has checked every host.

pub mod agent;
mod connection;
mod distance;
mod protocol;
mod transport;
pub(super) mod turn;

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::Path;

use anyhow::{Result, bail, ensure};
pub use connection::Agent;
use connection::{Connection, PendingCall};
use itertools::Itertools as _;
use plan::Plan;
use plan::grudge::Grudge;
use protocol::{AgentCall, Hello, Welcome};
pub(super) use protocol::{FirewallCall, NodeCall};
use results::RunDirectory;
use serde::de::DeserializeOwned;
use transport::OwnBinary;

use crate::tasks::{spawn_blocking, try_join_all};

const SSH_PORT: u16 = 22;

/// The connection to each node's agent, with the host's details from its `Welcome` reply. Dropping it ends all agents.
#[derive(Debug)]
pub struct Hosts {
    by_node: BTreeMap<String, (Connection, Welcome)>,
    has_firewalls: bool,
}

impl Hosts {
    /// Starts an agent on each host of `plan`. `ports` are the server's ports, the client port first. Fails if a port
    /// is in use, if a host's latency is high, or if the plan has partitions and a host cannot apply them.
    pub(super) async fn connect(plan: &Plan, ports: &[u16], run: &RunDirectory) -> Result<Hosts> {
        let own_binary = OwnBinary::of_this_process()?;
        let needs_sandbox = plan.suite.cluster.target().info.needs_sandbox;
        let connected = plan.suite.cluster.hosts.iter().map(async |(node, host)| {
            let connection = Connection::open(node, host, &own_binary, run.node(node)).await?;
            let hello = Hello { address: host.address, ports: ports.to_vec(), needs_sandbox };
            let welcome: Welcome = connection.agent.call(AgentCall::Hello(hello)).await?;
            let (name, address) = (node.clone(), (welcome.address, ports[0]).into());
            spawn_blocking(move || distance::ensure_low_latency(&name, address)).await??;
            anyhow::Ok((node.clone(), (connection, welcome)))
        });
        let by_node = try_join_all(connected.collect()).await?.into_iter().collect();
        let hosts = Hosts { by_node, has_firewalls: plan.cuts_links() };
        hosts.ensure_distinct()?;
        if hosts.has_firewalls {
            hosts.ensure_none_is_local()?;
            hosts.install_firewalls()?;
        }
        Ok(hosts)
    }

    /// Returns the address of `node`. Like every method that takes a node, it panics if the plan has no such node.
    pub(super) fn address(&self, node: &str) -> Ipv4Addr {
        let (_, welcome) = &self.by_node[node];
        welcome.address
    }

    pub(super) fn agent(&self, node: &str) -> &Agent {
        let (connection, _) = &self.by_node[node];
        &connection.agent
    }

    pub(super) fn agents(&self) -> Vec<Agent> {
        self.by_node.values().map(|(connection, _)| connection.agent.clone()).collect()
    }

    /// Returns the directory of a node and the path of `schism`, both on its host.
    pub(super) fn paths(&self, node: &str) -> (&Path, &Path) {
        let (_, Welcome { home, program, .. }) = &self.by_node[node];
        (home, program)
    }

    /// Blocks the directed links in `grudge` (Jepsen's term), and unblocks all others. Each host switches atomically.
    pub(super) fn set_partition(&self, grudge: &Grudge) -> Result<()> {
        ensure!(
            self.has_firewalls,
            "the plan declared no partitions, so the hosts cannot be partitioned"
        );
        let partition_call = |node: &str| {
            let inbound = grudge.pairs().filter(|(_, to)| *to == node);
            FirewallCall::Cut(inbound.map(|(from, _)| self.address(from)).collect())
        };
        self.call_all::<()>(partition_call).map(drop)
    }

    /// Returns the number of packets dropped since the start, for each pair `(from, to)`.
    pub(super) fn dropped_packets(&self) -> Result<BTreeMap<(String, String), u64>> {
        let counts: Vec<BTreeMap<Ipv4Addr, u64>> = self.call_all(|_| FirewallCall::Dropped)?;
        let pairs = self.by_node.keys().zip(&counts).cartesian_product(self.by_node.keys());
        let counted = pairs.filter_map(|((to, counts), from)| {
            Some(((from.clone(), to.clone()), *counts.get(&self.address(from))?))
        });
        Ok(counted.collect())
    }

    pub(super) fn call_firewall<T: DeserializeOwned>(
        &self,
        node: &str,
        call: FirewallCall,
    ) -> Result<T> {
        self.agent(node).send(AgentCall::Firewall(call))?.wait()
    }

    /// Tells all agents to exit, and waits until they have removed their files.
    pub(super) async fn close(&mut self) -> Result<()> {
        let closing = self.by_node.values_mut().map(|(connection, _)| connection.close());
        try_join_all(closing.collect()).await.map(drop)
    }

    fn ensure_distinct(&self) -> Result<()> {
        let mut pairs = self.by_node.keys().array_combinations();
        let same = pairs.find(|[a, b]| self.address(a) == self.address(b));
        let Some([a, b]) = same else { return Ok(()) };
        let address = self.address(a);
        bail!("{a} and {b} both have the address {address}; give each its `address`")
    }

    /// Refuses a host that is this machine, because its partitions would also cut off the clients.
    fn ensure_none_is_local(&self) -> Result<()> {
        let own = agent::own_addresses()?;
        let local = self.by_node.keys().find(|node| own.contains(&self.address(node)));
        let Some(node) = local else { return Ok(()) };
        bail!(
            "the host of {node} is this machine ({}), so partitions would block the \
                clients too; run schism on a machine that is not one of the hosts",
            self.address(node)
        )
    }

    fn install_firewalls(&self) -> Result<()> {
        let ports = self.by_node.values().filter_map(|(_, welcome)| welcome.ssh_port);
        let open_ports: BTreeSet<u16> = ports.chain([SSH_PORT]).collect();
        let install = |node: &str| {
            let peers =
                self.by_node.keys().filter(|peer| *peer != node).map(|peer| self.address(peer));
            FirewallCall::Install { peers: peers.collect(), open_ports: open_ports.clone() }
        };
        self.call_all::<()>(install).map(drop)
    }

    /// Sends a firewall call to all hosts before waiting for any. Returns the replies in the order of the nodes.
    fn call_all<T: DeserializeOwned>(&self, call: impl Fn(&str) -> FirewallCall) -> Result<Vec<T>> {
        let sent =
            self.by_node.keys().map(|node| self.agent(node).send(AgentCall::Firewall(call(node))));
        sent.collect::<Result<Vec<PendingCall>>>()?.into_iter().map(PendingCall::wait).collect()
    }
}
