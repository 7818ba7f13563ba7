//! What a node runs: the bundled store, or a server that a target describes.
//!
//! Both become a [`Server`], and everything after that is the same for them. Only the way in which
//! orders for clock and disk reach them differs ([`Orders`]).

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};

use super::disk_of;
use crate::cluster::marks;
use crate::cluster::probe::{Other, Probe};
use crate::cluster::process::Start;
use crate::cluster::skew::find_program;
use crate::plan::Plan;
use crate::plan::suite::ClusterSpec;
use crate::plan::targets::{Definition, Launch, Member, Seat};

/// A server that a node can run.
pub(in crate::cluster) struct Server {
    /// The node's directory.
    pub(super) home: PathBuf,
    pub(super) start: Start,
    /// Files to be written into the directory, by name.
    pub(super) files: BTreeMap<String, String>,
    pub(super) client: SocketAddr,
    pub(super) probe: Probe,
    pub(super) orders: Orders,
    /// The command that makes one cluster of all nodes, once they are ready.
    pub(super) setup: Vec<String>,
    /// The command that makes the node the primary, if the harness appoints it.
    pub(super) promote: Vec<String>,
}

/// How orders for the clock and the disk reach a server.
pub(super) enum Orders {
    /// It follows them itself, by its options `--clock` and `--disk-faults`.
    Options,
    /// It does not know of them: a library is loaded into this program, and its data directory is a
    /// mounted disk.
    Outside(OsString),
}

impl Server {
    /// Returns a node of the bundled store, with its directory `home`.
    pub(in crate::cluster) fn bundled(
        plan: &Plan,
        name: &str,
        members: Vec<store::Member>,
        client: SocketAddr,
        home: PathBuf,
    ) -> Result<Server> {
        let config = home.join("node.yaml");
        let mut arguments =
            vec!["node".to_owned(), "--config".to_owned(), config.display().to_string()];
        if let Some(bug) = plan.suite.bug {
            arguments.extend(["--bug".to_owned(), bug.to_string()]);
        }
        let program = own_program()?;
        let environment = marks::environment(&home);
        let config = configuration(plan, name, members, &home);
        let config = serde_yaml::to_string(&config);
        let config = config.context("failed to write a node's configuration")?;
        Ok(Server {
            home,
            start: Start { program, arguments, environment, ..Start::default() },
            files: BTreeMap::from([("node.yaml".to_owned(), config)]),
            client,
            probe: Probe::Bundled(client),
            orders: Orders::Options,
            setup: Vec::new(),
            promote: Vec::new(),
        })
    }

    /// Returns a node of `target`, with its directory `home`. `addresses` are those of all nodes.
    pub(in crate::cluster) fn of_target(
        name: &str,
        target: &Definition,
        addresses: &BTreeMap<String, IpAddr>,
        home: &Path,
    ) -> Result<Server> {
        let home = std::path::absolute(home).context("failed to find the working directory")?;
        let members =
            addresses.iter().map(|(node, &ip)| Member { node: node.clone(), ip, addresses: None });
        let ip = addresses[name];
        let seat = Seat {
            node: name.to_owned(),
            number: addresses.keys().position(|other| other == name).unwrap_or_default() + 1,
            ip,
            data: disk_of(&home),
            home: home.clone(),
            members: members.collect(),
        };
        let Launch { words, environment, files, ready, leader, metrics, setup, promote } =
            target.launch(&seat).map_err(|(field, why)| anyhow!("`{field}` of {name}: {why}"))?;
        let mut words = words.into_iter();
        let program: PathBuf = words.next().context("`start` has no program")?.into();
        for needed in [&program, &PathBuf::from(target.program().unwrap_or("sh"))] {
            ensure_installed(needed, target)?;
        }
        // The program itself counts, not a shell that starts it.
        let clocked = target.program().map_or_else(|| program.clone().into(), OsString::from);
        let client = SocketAddr::new(ip, target.port);
        let other = Other { client, speaks: target.client.clone(), ready, leader, metrics };
        let (arguments, container) = (words.collect(), Some(home.clone()));
        Ok(Server {
            home,
            start: Start { program, arguments, environment, container },
            files,
            client,
            probe: Probe::Other(Arc::new(other)),
            orders: Orders::Outside(clocked),
            setup,
            promote,
        })
    }
}

/// Returns the `schism` that this process runs.
pub(in crate::cluster) fn own_program() -> Result<PathBuf> {
    std::env::current_exe().context("failed to find the schism binary")
}

/// Returns an error with a remedy if a program of `target` is not on this machine.
fn ensure_installed(program: &Path, target: &Definition) -> Result<()> {
    if find_program(program.as_os_str()).is_some_and(|path| path.exists()) {
        return Ok(());
    }
    let remedy =
        target.install().unwrap_or_else(|| "Install it, or name its path in `target`".to_owned());
    bail!("there is no program {}. {remedy}", program.display())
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
        default: store::Keyspace::default(),
        metrics: None,
        limits: limits(spec),
        join: false,
        replaces: None,
    }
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
