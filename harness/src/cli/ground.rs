//! Enters the place where the nodes of a plan run, and tells the user what that means.

use anyhow::anyhow;

use super::{Failure, print_error};
use crate::cluster::tier::{Ground, Tier};
use crate::plan::Plan;

/// Refuses a tier for nodes that run on hosts.
pub(super) fn check(plan: &Plan, tier: Tier) -> Result<(), Failure> {
    if tier == Tier::Auto || plan.suite.cluster.hosts.is_empty() {
        return Ok(());
    }
    let suite = &plan.suite.suite;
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
        print_error(&announcement(plan).join("\n"));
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

/// Returns the lines that say what will be done to each host, before any is contacted.
fn announcement(plan: &Plan) -> Vec<String> {
    let mut lines = Vec::new();
    for node in plan.suite.node_names() {
        let host = &plan.suite.cluster.hosts[&node];
        let sudo = if host.sudo { " with sudo" } else { "" };
        lines.push(format!("host    {node} on {}{sudo}: {}", host.via, plan.faults_of(&node)));
    }
    lines.push("stops   only the nodes that this run starts".to_owned());
    let cuts = "all IPv4 traffic between these hosts but SSH, in the nftables table `ip schism`";
    lines.push(format!("cuts    {}", if plan.cuts_links() { cuts } else { "nothing" }));
    lines
}
