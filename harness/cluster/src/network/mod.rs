//! One interface to the three kinds of network between nodes: Linux network namespaces ([`Fabric`]), TCP proxies on
//! loopback ([`Relays`]), and the real network between remote machines ([`Hosts`]).
//!
//! This file builds the network and looks up addresses, and `network_faults` applies faults to it. An *impairment* is
//! delay, loss or the like on a link, and an `Act` is one planned fault injection.

pub(super) mod network_faults;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::BorrowedFd;

use anyhow::{Context, Result, bail, ensure};
use itertools::Itertools as _;
use plan::Plan;
use plan::fault::links::includes_clients;
use plan::fault::{Act, FaultTag};
use plan::seed::Seed;
use plan::suite::Suite;
use results::RunDirectory;
use sandbox::isolation;
use sandbox::network::fabric::{Fabric, Interface, LinkCounters};
use sandbox::network::relays::Relays;
pub use sandbox::network::{fabric, relays};

use crate::hosts::Hosts;

/// The number of packets dropped so far on each link, by `(from, to)`.
pub type DroppedPackets = BTreeMap<(String, String), u64>;
/// The packet counters of each impaired link, by `(from, to)`.
pub type LinkStatistics = BTreeMap<(String, String), LinkCounters>;

/// The port on which a node with an address of its own listens for clients.
pub const CLIENT_PORT: u16 = 7000;
/// The port on which a node with an address of its own listens for other nodes.
pub const PEER_PORT: u16 = 7001;

/// Returns all ports on which the suite's nodes listen, with the client port first.
pub fn ports(suite: &Suite) -> Vec<u16> {
    let group_ports = suite.tested_groups().into_iter().filter_map(|group| group.port);
    suite.cluster.target().info.ports.clone().into_iter().chain(group_ports).unique().collect()
}

/// Fails if relays cannot produce the fault `act`. `name` describes the fault in the error message.
pub(super) fn check_relay_support(act: &Act, name: &str) -> Result<()> {
    ensure!(
        !act.has_tag(FaultTag::NeedsNamespaces),
        "`{}`{} needs network namespaces, not relays; see `schism doctor`",
        act.kind(),
        if act.links.as_ref().is_some_and(includes_clients) { " with `clients`" } else { "" }
    );
    let support = act.impairment.as_ref().map(relays::ensure_supported).transpose();
    support.map(drop).with_context(|| format!("{name} would have no effect"))
}

/// Returns the network interfaces that the target defines. If it defines none, each node gets one. That includes the
/// *support* nodes, which run helper services and get no faults. Only nodes in a container image get a default route.
fn interfaces(suite: &Suite) -> Vec<Interface> {
    if let Some(interfaces) = suite.cluster.target().info.interfaces.clone() {
        return interfaces;
    }
    let mut interfaces =
        Interface::numbered(&[suite.node_names(), suite.support_node_names()].concat());
    let groups = suite.all_groups();
    for interface in &mut interfaces {
        interface.has_default_route =
            groups.iter().any(|group| group.image.is_some() && group.contains(&interface.node));
    }
    interfaces
}

/// The network between the nodes of a run.
#[derive(Debug)]
pub enum Network {
    /// Each node has its own network namespace, and the kernel carries packets between them.
    Namespaces(Fabric),
    /// All nodes run on loopback, and TCP proxies (*relays*) forward the bytes between them.
    Relays(Relays),
    /// The network between the user's hosts, whose links cannot be impaired.
    Hosts(Hosts),
}

impl Network {
    /// Connects to the hosts of `plan`, or builds a network on this machine if it has none.
    pub async fn build(plan: &Plan, run: &RunDirectory) -> Result<Network> {
        if plan.suite.cluster.hosts.is_empty() {
            return Network::build_locally(plan).await.context("failed to build the network");
        }
        Hosts::connect(plan, &ports(&plan.suite), run).await.map(Network::Hosts)
    }

    /// Builds network namespaces if this process runs in the harness's sandbox. Outside it, builds relays instead.
    async fn build_locally(plan: &Plan) -> Result<Network> {
        let (nodes, seed) = (plan.suite.node_names(), Seed(plan.seed));
        if isolation::inside().is_some() {
            let fabric = Fabric::with_interfaces(&interfaces(&plan.suite), seed).await?;
            return Ok(Network::Namespaces(fabric));
        }
        if plan.suite.cluster.target().info.needs_sandbox {
            bail!(
                "external targets need network namespaces, because each has an address of \
                    its own; `schism doctor` says what is missing"
            );
        }
        for (key, impairment) in plan.suite.cluster.permanent_impairments() {
            let support = relays::ensure_supported(&impairment);
            support.with_context(|| format!("cluster.{key} is not supported with relays"))?;
        }
        for planned in &plan.faults {
            check_relay_support(&planned.act, &format!("fault {}", planned.fault))?;
        }
        Ok(Network::Relays(Relays::build(&nodes, seed)?))
    }

    /// Returns the address of a node.
    pub fn ip(&self, node: &str) -> IpAddr {
        self.client_address(node).ip()
    }

    /// Returns the address where a node listens for clients.
    pub fn client_address(&self, node: &str) -> SocketAddr {
        match self {
            Network::Namespaces(fabric) => (fabric.address(node), CLIENT_PORT).into(),
            Network::Relays(relays) => relays.client(node),
            Network::Hosts(hosts) => (hosts.address(node), CLIENT_PORT).into(),
        }
    }

    /// Returns the address at which the node `seen_by` reaches `node`. If they are the same, it is the listen address.
    pub fn peer_address(&self, node: &str, seen_by: &str) -> SocketAddr {
        match self {
            Network::Namespaces(fabric) => (fabric.address(node), PEER_PORT).into(),
            Network::Relays(relays) => relays.peer(node, seen_by),
            Network::Hosts(hosts) => (hosts.address(node), PEER_PORT).into(),
        }
    }

    /// Returns the network namespace for a node's process, or `None` if it runs in that of the harness.
    pub fn namespace(&self, node: &str) -> Option<BorrowedFd<'_>> {
        match self {
            Network::Namespaces(fabric) => Some(fabric.namespace(node)),
            Network::Relays(_) | Network::Hosts(_) => None,
        }
    }
}
