//! What a node runs: the bundled store, or a server that a target describes.
//!
//! Both become a [`Server`], and everything after that is the same for them. Only the way in which
//! orders for clock and disk reach them differs ([`Controls`]).

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use crate::cluster::instance::{Controls, Setup, disk_of};
use crate::cluster::machine::Machine;
use crate::cluster::marks;
use crate::cluster::probe::{Other, Probe};
use crate::cluster::process::Start;
use crate::plan::Plan;
use crate::plan::fault::Act;
use crate::plan::suite::ClusterSpec;
use crate::plan::targets::{Definition, Launch, Member, Seat};

/// A server that a node can run.
pub(in crate::cluster) struct Server {
    pub(in crate::cluster) instance: Setup,
    pub(super) client: SocketAddr,
    pub(super) probe: Probe,
    /// The command that makes one cluster of all nodes, once they are ready.
    pub(super) setup: Vec<String>,
    /// The command that makes the node the primary, if the harness appoints it.
    pub(super) promote: Vec<String>,
}

/// Where a node runs, in the paths of its machine.
pub(in crate::cluster) struct Place {
    pub(in crate::cluster) machine: Machine,
    /// The node's directory.
    pub(in crate::cluster) home: PathBuf,
    /// The `schism` of this run.
    pub(in crate::cluster) program: PathBuf,
}

impl Server {
    /// The configuration of a node of the bundled store, in its directory.
    pub(in crate::cluster) const CONFIG: &str = "node.yaml";

    /// Returns a node of the bundled store.
    pub(in crate::cluster) fn bundled(
        plan: &Plan,
        name: &str,
        members: Vec<store::Member>,
        client: SocketAddr,
        Place { home, program, .. }: Place,
    ) -> Result<Server> {
        let config = home.join(Server::CONFIG);
        let mut arguments =
            vec!["node".to_owned(), "--config".to_owned(), config.display().to_string()];
        if let Some(bug) = plan.suite.bug {
            arguments.extend(["--bug".to_owned(), bug.to_string()]);
        }
        let environment = marks::environment(&home);
        let config = serde_yaml::to_string(&configuration(plan, name, members, &home));
        let config = config.context("failed to write a node's configuration")?;
        let start = Start { program, arguments, environment, ..Start::default() };
        let files = BTreeMap::from([(Server::CONFIG.to_owned(), config)]);
        Ok(Server {
            instance: Setup { files, ..instance(plan, name, home, start) },
            client,
            probe: Probe::Bundled(client),
            setup: Vec::new(),
            promote: Vec::new(),
        })
    }

    /// Returns a node of `target`. `addresses` are those of all nodes.
    pub(in crate::cluster) fn of_target(
        plan: &Plan,
        name: &str,
        target: &Definition,
        addresses: &BTreeMap<String, IpAddr>,
        place: Place,
    ) -> Result<Server> {
        let home = std::path::absolute(place.home);
        let home = home.context("failed to find the working directory")?;
        // Not in the order of `addresses`, where n10 comes before n2.
        let names = plan.suite.node_names();
        let members = names.iter().map(|node| Member {
            node: node.clone(),
            ip: addresses[node],
            addresses: None,
        });
        let ip = addresses[name];
        let seat = Seat {
            node: name.to_owned(),
            number: names.iter().position(|other| other == name).unwrap_or_default() + 1,
            ip,
            data: disk_of(&home),
            home: home.clone(),
            members: members.collect(),
        };
        let Launch { words, environment, files, ready, leader, metrics, setup, promote } =
            target.launch(&seat).map_err(|(field, why)| anyhow!("`{field}` of {name}: {why}"))?;
        let mut words = words.into_iter();
        let program: PathBuf = words.next().context("`start` has no program")?.into();
        let remedy = target.install();
        let controls = Controls::Outside {
            program: target.program().map_or_else(|| program.clone(), PathBuf::from),
            port: target.port,
            remedy: remedy.unwrap_or_else(|| "Install it, or name its path in `target`".to_owned()),
        };
        let client = SocketAddr::new(ip, target.port);
        let (speaks, machine) = (target.client.clone(), place.machine);
        let other = Other {
            client,
            speaks,
            machine,
            ready,
            leader,
            metrics,
            timeouts: plan.suite.timeouts,
        };
        let (arguments, container) = (words.collect(), Some(home.clone()));
        let start = Start { program, arguments, environment, container };
        let instance = Setup { files, controls, ..instance(plan, name, home, start) };
        Ok(Server { instance, client, probe: Probe::Other(Arc::new(other)), setup, promote })
    }
}

/// Returns the setup of a node without files, which takes the orders that `plan` needs.
fn instance(plan: &Plan, name: &str, home: PathBuf, start: Start) -> Setup {
    let acts = || plan.faults.iter().map(|fault| &fault.act);
    Setup {
        name: name.to_owned(),
        home,
        start,
        files: BTreeMap::new(),
        controls: Controls::Options,
        has_clock_faults: acts().any(|act| matches!(act, Act::Clock(_))),
        has_disk_faults: acts().any(Act::orders_disk),
    }
}

/// Returns the configuration of a node of the bundled store.
fn configuration(
    plan: &Plan,
    name: &str,
    members: Vec<store::Member>,
    home: &Path,
) -> store::Config {
    let spec = &plan.suite.cluster;
    store::Config {
        cluster: format!("{}-{}", plan.suite.suite, plan.seed),
        node: name.to_owned(),
        data: disk_of(home),
        sync: spec.sync,
        members,
        keyspaces: spec.keyspaces.clone(),
        default: default_keyspace(plan),
        metrics: None,
        limits: limits(spec),
        join: false,
        replaces: None,
        accept_loss: false,
    }
}

/// Returns the settings of keys without a keyspace, which a suite cannot change. With the store's own, `r: 1` and
/// `w: 1`, the members would refuse every node that brings a second data centre.
fn default_keyspace(plan: &Plan) -> store::Keyspace {
    let usual = store::Keyspace::default();
    if plan.suite.cluster.datacentres.is_empty() || !plan.changes_members() {
        return usual;
    }
    store::Keyspace { r: store::Level::Quorum, w: store::Level::Quorum, ..usual }
}

/// Returns the limits of a node: the defaults, with the values of the suite.
fn limits(spec: &ClusterSpec) -> store::Limits {
    let usual = store::Limits::default();
    let ms = |every: Option<Duration>| every.map(|every| every.as_millis() as u64);
    store::Limits {
        deadline_ms: spec.timeout.as_millis() as u64,
        reap_every_ms: ms(spec.reap_every).unwrap_or(usual.reap_every_ms),
        gossip_every_ms: ms(spec.gossip_every).unwrap_or(usual.gossip_every_ms),
        memtable_bytes: spec.memtable_bytes.unwrap_or(usual.memtable_bytes),
        hint_bytes: spec.hint_bytes.unwrap_or(usual.hint_bytes),
        hint_age_ms: ms(spec.hint_age).unwrap_or(usual.hint_age_ms),
        ..usual
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::suite::{Embedded, Suite};

    #[test]
    fn a_node_reaps_as_often_as_its_suite_says() {
        let limits = |name: &str| {
            let text = Embedded::named(name).expect("it is embedded").text;
            limits(&Suite::parse(name, text).expect("it is valid").cluster)
        };
        assert_eq!(limits("tombstones").reap_every_ms, 1_000);
        let usual = store::Limits::default();
        assert_eq!(limits("smoke"), store::Limits { deadline_ms: 500, ..usual });
    }
}
