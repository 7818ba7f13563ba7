//! Applies network faults to the links between nodes: partitions, impairments (such as delay or loss), blocked ports,
//! and *holds*, which queue packets until the fault heals. A `Grudge` (Jepsen's term) is a set of directed links.
//!
//! Nodes run in local network namespaces, on remote hosts, or behind *relays*, which are TCP proxies on loopback.
//! A relay cannot drop packets, so it simulates a partition by holding data back.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use anyhow::{Context, Result, anyhow, bail};
use plan::fault::{Act, ImpairAct};
use plan::grudge::Grudge;
use plan::impairment::Impairment;
use plan::suite::Suite;
use sandbox::network::nftables::Firewall;

use super::hosts::FirewallCall;
use super::network::network_faults::NetworkFaults;
use super::network::{DroppedPackets, LinkStatistics, Network, check_relay_support};

/// The reserved fault number for *fencing*: the partition that isolates a former primary after a failover.
const FENCE: u64 = u64::MAX;
/// The reserved fault number for isolating all replicas from each other, so that each serves reads from its own data.
const READ_ISOLATION: u64 = u64::MAX - 1;

/// The network of a cluster. `fault` is always a fault's number in the plan. Overlapping faults all apply at once.
pub struct Links {
    /// The namespaces, relays or hosts that carry the packets.
    pub network: Network,
    faults: NetworkFaults,
    firewalls: BTreeMap<String, Firewall>,
}

/// Running totals of held packets.
#[derive(Clone, Copy, Default)]
pub struct PacketQueueCounts {
    /// Packets that entered the queue of a link. With relays, chunks of data.
    pub queued: u64,
    /// Packets lost to a full queue, a partition or an impairment.
    pub dropped: u64,
}

impl Links {
    pub(super) fn new(network: Network, suite: &Suite) -> Result<Links> {
        let faults =
            NetworkFaults { wan: suite.wan(), lan: suite.lan(), ..NetworkFaults::default() };
        let mut links = Links { network, faults, firewalls: BTreeMap::new() };
        links.apply_impairments().map(|()| links)
    }

    /// Drops all packets on `links`. This replaces an earlier partition of the same fault.
    pub fn partition(&mut self, fault: u64, links: &Grudge) -> Result<()> {
        self.faults.partitions.insert(fault, links.clone());
        self.apply_partitions()
    }

    /// Delays, loses or alters the packets of some links.
    pub fn impair(&mut self, fault: u64, impaired: &ImpairAct) -> Result<()> {
        self.faults.impairment_faults.insert(fault, impaired.clone());
        self.apply_impairments()
    }

    /// Queues the packets of `links` until the fault heals. Relays do the same for a partition, so they use that.
    pub fn queue_packets(&mut self, fault: u64, links: &Grudge) -> Result<()> {
        if !matches!(self.network, Network::Namespaces(_)) {
            return self.partition(fault, links);
        }
        // Only impaired links pass through a packet queue, so add an impairment that changes nothing.
        self.impair(fault, &ImpairAct { links: links.clone(), how: Impairment::default() })?;
        self.faults.holds.insert(fault, links.clone());
        self.apply_holds()
    }

    /// Ends the hold, the impairment and the partition of `fault`. Those of other faults remain.
    pub fn heal(&mut self, fault: u64) -> Result<()> {
        if self.faults.holds.remove(&fault).is_some() {
            self.apply_holds()?;
        }
        if self.faults.impairment_faults.remove(&fault).is_some() {
            self.apply_impairments()?;
        }
        self.heal_partition(fault)
    }

    fn heal_partition(&mut self, fault: u64) -> Result<()> {
        // Skip the update if `fault` had no partition: in a run without partitions, remote hosts have no firewall.
        self.faults.partitions.remove(&fault).map_or(Ok(()), |_| self.apply_partitions())
    }

    /// Drops the packets of one port on `links`, until [`Links::unblock_port`].
    pub fn block_port(&mut self, fault: u64, links: &Grudge, port: u16) -> Result<()> {
        for node in links.nodes() {
            let senders = links.pairs().filter(|(_, to)| *to == node);
            let peers: Vec<_> = senders.map(|(from, _)| self.ipv4(from)).collect();
            let result = match &self.network {
                Network::Hosts(hosts) => {
                    hosts.call_firewall(node, FirewallCall::BlockPort { fault, port, peers })
                }
                _ => self.get_or_install_firewall(node).and_then(|firewall| {
                    Ok(firewall.block_port(fault, port, &peers, /* expires */ false)?)
                }),
            };
            result.with_context(|| format!("failed to block port {port} of {node}"))?;
        }
        Ok(())
    }

    /// Opens the port that `fault` blocks on `links`, and returns how many packets were dropped on each link.
    pub fn unblock_port(&mut self, fault: u64, links: &Grudge) -> Result<DroppedPackets> {
        let mut dropped = DroppedPackets::new();
        for to in links.nodes() {
            let counts = match &self.network {
                Network::Hosts(hosts) => {
                    hosts.call_firewall(to, FirewallCall::UnblockPort(fault))?
                }
                _ => self.get_or_install_firewall(to)?.unblock_port(fault)?,
            };
            let count = |from: &str| {
                Some(((from.to_owned(), to.to_owned()), *counts.get(&self.ipv4(from))?))
            };
            dropped.extend(links.nodes().into_iter().filter_map(count));
        }
        Ok(dropped)
    }

    fn get_or_install_firewall(&mut self, node: &str) -> Result<&mut Firewall> {
        let Network::Namespaces(namespaces) = &self.network else {
            bail!("relays have no packet filter")
        };
        let (address, peers, open_ports) = (namespaces.address(node), [], BTreeSet::new());
        Ok(match self.firewalls.entry(node.to_owned()) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                let installed =
                    namespaces.within(node, || Firewall::install(address, &peers, &open_ports))?;
                entry.insert(installed.context("a packet filter for one node needs Linux 5.13")?)
            }
        })
    }

    fn ipv4(&self, node: &str) -> Ipv4Addr {
        let IpAddr::V4(address) = self.network.ip(node) else {
            unreachable!("nodes have IPv4 addresses")
        };
        address
    }

    /// Partitions each `fenced` node from the other nodes in `all`. Clients can still reach it. This replaces earlier
    /// fences among the nodes in `all`, and leaves the fences of other nodes in place.
    pub fn fence(&mut self, fenced: &BTreeSet<String>, all: &[String]) -> Result<()> {
        let mut grudge = Grudge::isolate_each(fenced, all);
        for (from, to) in self.faults.partitions.get(&FENCE).into_iter().flat_map(Grudge::pairs) {
            if !all.iter().any(|node| node == from) {
                grudge = grudge.union(&Grudge::one_way(&[from.to_owned()], &[to.to_owned()]));
            }
        }
        self.partition(FENCE, &grudge)
    }

    /// Partitions `nodes` from each other. An empty list heals this partition.
    pub fn isolate_for_reads(&mut self, nodes: &[String]) -> Result<()> {
        if nodes.is_empty() {
            return self.heal_partition(READ_ISOLATION);
        }
        self.partition(READ_ISOLATION, &Grudge::isolate_each(nodes, nodes))
    }

    /// Whether packets pass between two nodes in both directions.
    pub fn connects(&self, a: &str, b: &str) -> bool {
        self.faults.connects(a, b, None)
    }

    /// Whether packets would pass between two nodes if neither was fenced.
    pub fn would_connect(&self, a: &str, b: &str) -> bool {
        self.faults.connects(a, b, Some(FENCE))
    }

    /// Returns the packets that partitions have dropped so far, or the chunks that relays held back, by `(from, to)`.
    pub fn dropped(&mut self) -> Result<DroppedPackets> {
        let dropped: Result<_> = match &mut self.network {
            Network::Namespaces(fabric) => fabric.dropped().map_err(Into::into),
            Network::Relays(relays) => Ok(relays.dropped()),
            Network::Hosts(hosts) => hosts.dropped_packets(),
        };
        dropped.context("failed to read the counters of dropped packets")
    }

    /// Returns the packet counters of each link that was ever impaired.
    pub fn packet_counters(&self) -> LinkStatistics {
        match &self.network {
            Network::Namespaces(fabric) => fabric.carried(),
            Network::Relays(relays) => relays.carried(),
            Network::Hosts(_) => BTreeMap::new(),
        }
    }

    /// Returns how many packets `links` have queued and dropped since the start of the run.
    pub fn queue_counts(&mut self, links: &Grudge) -> Result<PacketQueueCounts> {
        let mut total = PacketQueueCounts::default();
        if !matches!(self.network, Network::Namespaces(_)) {
            let held = self.dropped()?.into_iter().filter(|((from, to), _)| links.cuts(from, to));
            return Ok(PacketQueueCounts { queued: held.map(|(_, chunks)| chunks).sum(), ..total });
        }
        for (_, link) in
            self.packet_counters().iter().filter(|((from, to), _)| links.cuts(from, to))
        {
            total.queued += link.packets - link.lost;
            total.dropped += link.overflowed + link.cut + link.lost;
        }
        Ok(total)
    }

    /// Refuses a fault that this network cannot produce.
    pub fn check_support(&self, act: &Act) -> Result<()> {
        match self.network {
            Network::Relays(_) => check_relay_support(act, "the fault"),
            _ => Ok(()),
        }
    }

    /// Replaces all partitions of the network. On this machine, that is atomic.
    fn apply_partitions(&mut self) -> Result<()> {
        let blocked = self.faults.partitioned_links();
        let result: Result<()> = match &mut self.network {
            Network::Namespaces(fabric) => fabric.set_cut(&blocked).map_err(Into::into),
            Network::Relays(relays) => relays.set_cut(&blocked).map_err(Into::into),
            Network::Hosts(hosts) => hosts.set_partition(&blocked),
        };
        result.context("failed to change the partition")
    }

    fn apply_impairments(&mut self) -> Result<()> {
        let impairments = self.faults.impairments();
        let result: Result<()> = match &mut self.network {
            Network::Namespaces(fabric) => fabric.set_impairments(&impairments).map_err(Into::into),
            Network::Relays(relays) => relays.set_impairments(&impairments).map_err(Into::into),
            Network::Hosts(_) if impairments.is_empty() => Ok(()),
            Network::Hosts(_) => Err(anyhow!("links between hosts cannot be impaired")),
        };
        result.context("failed to impair links")
    }

    fn apply_holds(&mut self) -> Result<()> {
        let Network::Namespaces(fabric) = &mut self.network else { return Ok(()) };
        Ok(fabric.set_held(&self.faults.holds.values().fold(Grudge::none(), Grudge::union))?)
    }
}
