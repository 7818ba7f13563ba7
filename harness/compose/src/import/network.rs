//! The names, addresses and ports of containers. Each has one address, on the one network of the sandbox.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use anyhow::{Context, Result};
use sandbox::network::fabric::HARNESS_ADDRESS;
use serde_json::Value;

use super::{entries, items, text, words};
use crate::Container;

const DEFAULT_SUBNET: Subnet = Subnet { base: Ipv4Addr::new(10, 66, 0, 0), prefix_bits: 24 };

struct Subnet {
    base: Ipv4Addr,
    prefix_bits: u8,
}

/// Returns the names that Docker's DNS server knows for a container, by network. `own` begins with its host name, and
/// ends with the name for reverse lookups, which stays last.
pub(super) fn names(config: &Value, service: &str, own: &[&String]) -> BTreeMap<String, String> {
    let keys = &config["services"][service];
    let mut common =
        Vec::from_iter(keys["domainname"].as_str().map(|it| format!("{}.{it}", own[0])));
    let own: Vec<String> = own.iter().map(|it| (*it).clone()).collect();
    let (first, last) = own.split_at(own.len() - 1);
    common.extend_from_slice(first);
    for (_, other) in entries(&config["services"]) {
        for link in words(&other["links"]) {
            common.extend(link.strip_prefix(&format!("{service}:")).map(str::to_owned));
        }
    }
    let mut by_network = BTreeMap::new();
    for (network, attachment) in entries(&keys["networks"]) {
        let (mut names, domain) =
            (Vec::new(), config["networks"][network]["name"].as_str().unwrap_or(network));
        for name in [common.clone(), words(&attachment["aliases"]), last.to_vec()].concat() {
            if !names.contains(&name) {
                names.extend([name.clone(), format!("{name}.{domain}")]);
            }
        }
        by_network.insert(network.clone(), names.join(" "));
    }
    by_network
}

pub(super) fn extra_hosts(keys: &Value) -> Vec<String> {
    let line = |name: &str, address: &str| match address {
        // The gateway is in the run's own network namespace, so no port of the machine is open there.
        "host-gateway" => format!("{HARNESS_ADDRESS} {name}"),
        _ => format!("{} {name}", address.trim_matches(['[', ']'])),
    };
    let mut lines = Vec::new();
    for entry in words(&keys["extra_hosts"]) {
        lines.extend(entry.split_once(['=', ':']).map(|(name, address)| line(name, address)));
    }
    // Early releases of Compose 2 write a map.
    for (name, address) in entries(&keys["extra_hosts"]) {
        lines.push(line(name, text(address)));
    }
    lines
}

pub(super) fn first_port(keys: &Value) -> Option<u16> {
    let published = items(&keys["ports"]).iter().find(|it| it["protocol"] != "udp");
    let exposed = text(&keys["expose"][0]).trim_end_matches("/tcp").parse().ok();
    published.and_then(|it| it["target"].as_u64()?.try_into().ok()).or(exposed)
}

/// Gives each container its fixed address, or else the first free one of its subnet.
pub(super) fn assign_addresses(config: &Value, containers: &mut [Container]) -> Result<()> {
    let mut subnets = Vec::new();
    for container in containers.iter_mut() {
        let mut networks = entries(&config["services"][&container.service]["networks"]);
        if let Some(&(name, attachment)) =
            networks.iter().find(|(_, it)| it["ipv4_address"].is_string())
        {
            let address = text(&attachment["ipv4_address"]);
            container.address = address
                .parse()
                .with_context(|| format!("`ipv4_address: {address}` of `{}`", container.service))?;
            networks = vec![(name, attachment)];
        }
        subnets.push(
            networks
                .iter()
                .find_map(|(name, _)| subnet(&config["networks"][name]))
                .unwrap_or(DEFAULT_SUBNET),
        );
    }
    for (index, Subnet { base, prefix_bits }) in subnets.into_iter().enumerate() {
        containers[index].prefix_bits = prefix_bits;
        if containers[index].address.is_unspecified() {
            // Docker keeps the first address for the gateway.
            let mut candidates =
                (2..u32::MAX >> prefix_bits).map(|it| Ipv4Addr::from_bits(base.to_bits() | it));
            let free =
                candidates.find(|address| containers.iter().all(|it| it.address != *address));
            containers[index].address =
                free.with_context(|| format!("the subnet {base}/{prefix_bits} is too small"))?;
        }
    }
    Ok(())
}

fn subnet(network: &Value) -> Option<Subnet> {
    items(&network["ipam"]["config"]).iter().find_map(|it| {
        let (base, bits) = text(&it["subnet"]).split_once('/')?;
        Some(Subnet {
            base: base.parse().ok()?,
            prefix_bits: bits.parse().ok().filter(|it| *it < 32)?,
        })
    })
}
