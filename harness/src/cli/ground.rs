//! Enters the place where the nodes of a plan run, and tells the user what that means.

use anyhow::anyhow;
use itertools::Itertools as _;

use super::{Failure, print_error};
use crate::cluster::network::ports;
use crate::cluster::tier::{Ground, Tier};
use crate::plan::Plan;
use crate::plan::suite::Suite;

/// Refuses a tier for nodes that run on hosts.
pub(super) fn check(suite: &Suite, tier: Tier) -> Result<(), Failure> {
    if tier == Tier::Auto || suite.cluster.hosts.is_empty() {
        return Ok(());
    }
    let suite = &suite.suite;
    Err(Failure::usage(anyhow!(
        "--tier is for nodes on this machine, but {suite} has `cluster.hosts`"
    )))
}

/// Enters `tier`, or takes the hosts of `plan`. Returns the name of the tier for reports.
///
/// *Requires*: a single-threaded process.
pub(super) fn enter(plan: &Plan, tier: Tier) -> Result<String, Failure> {
    let hosts = &plan.suite.cluster.hosts;
    let ground = if hosts.is_empty() {
        tier.enter()
    } else {
        announce(&plan.suite, plan.cuts_links());
        Ground::on_hosts(hosts, |host| {
            print_error(&format!("waiting for another run on {}", host.via));
        })
    };
    let Ground { tier, wanting } = ground.map_err(Failure::harness)?;
    if let Some(why) = wanting {
        print_error(&format!("tier    {tier}, not namespaces: {why}; see `schism doctor`"));
    }
    Ok(tier)
}

/// Says what will be done to the hosts of `suite`, if it has any.
pub(super) fn announce(suite: &Suite, cuts_links: bool) {
    let hosts = &suite.cluster.hosts;
    if hosts.is_empty() {
        return;
    }
    for node in suite.node_names() {
        let sudo = if hosts[&node].sudo { " with sudo" } else { "" };
        print_error(&format!("host    {node} on {}{sudo}", hosts[&node].via));
    }
    let ports = ports(suite).iter().join(", ");
    print_error(&format!("opens   ports {ports} there, to everyone who reaches them"));
    print_error("stops   the nodes that this run starts there, and no other process");
    let cuts = "all IPv4 traffic between these hosts but SSH, in the nftables table `ip schism`";
    print_error(&format!("cuts    {}", if cuts_links { cuts } else { "nothing" }));
}
