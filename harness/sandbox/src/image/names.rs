//! How a container resolves names, and whether a name that it shares with replicas brings it traffic.

use std::os::fd::BorrowedFd;
use std::path::Path;

use anyhow::{Context, Result};

use super::Guest;
use super::overlay::write_etc;
use crate::network::dns::{self, NameServer, Zone};
use crate::network::fabric::{HARNESS_ADDRESS, within_network};
use crate::network::nftables::TrafficCounter;
use crate::seed::Seed;

#[derive(Default)]
pub(super) struct Names {
    /// `None`: all names are in `/etc/hosts`.
    pub(super) server: Option<NameServer>,
    /// `None` unless the container is a replica.
    pub(super) traffic: Option<TrafficCounter>,
}

impl Names {
    /// Writes the resolver's files below `root`, and starts the DNS server if the container has one.
    pub(super) fn provide(root: &Path, node: &Guest, network: BorrowedFd<'_>) -> Result<Names> {
        let Guest { name, address, hosts, .. } = node;
        write_etc(root, "hostname", &format!("{name}\n"))?;
        write_etc(root, "resolv.conf", &format!("nameserver {}\noptions ndots:0\n", dns::ADDRESS))?;
        let Some(options) = &node.options else {
            write_etc(root, "hosts", &format!("127.0.0.1 localhost\n{hosts}"))?;
            return Ok(Names::default());
        };
        let zone = Zone::parse(hosts);
        let own = zone.names_of(*address);
        let full_name = own.first().filter(|it| *it != name).map(|it| format!("{it} "));
        let full_name = full_name.unwrap_or_default();
        let extra = options.extra_hosts.join("\n");
        let lines = format!("127.0.0.1 localhost\n{extra}\n{address} {full_name}{name}\n");
        write_etc(root, "hosts", &lines)?;
        let mut traffic = None;
        if own.iter().any(|it| zone.is_shared(it)) {
            let mut peers = zone.addresses();
            peers.retain(|it| it != address);
            let install = || TrafficCounter::install(*address, &peers, HARNESS_ADDRESS);
            traffic =
                Some(within_network(network, install)?.context("failed to count its traffic")?);
        }
        let random = Seed(node.seed).stream(&format!("dns/{address}"));
        let server = NameServer::start(*address, network, zone, random)
            .context("failed to start its DNS server")?;
        Ok(Names { server: Some(server), traffic })
    }
}
