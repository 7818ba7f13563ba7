//! The containers and volumes of a Compose file, as a plan records them.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use anyhow::{Result, ensure};
use sandbox::image::HealthTimes;
use sandbox::network::NODES_MAX;
use sandbox::network::fabric::{HARNESS_ADDRESS, Interface};
use sandbox::process::StopSignal;
use serde::{Deserialize, Deserializer, Serialize};

pub(crate) const VERSION: u32 = 1;

/// All that runs.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Project {
    pub(crate) version: u32,
    /// The Compose file, for messages.
    pub name: String,
    /// One for each replica of each service.
    pub containers: Vec<Container>,
    pub(crate) volumes: Vec<Volume>,
    /// Whether the test begins only after `setup_complete`.
    pub await_setup: bool,
    /// Describes the keys of the file that have no effect.
    pub ignored: Vec<String>,
}

/// One replica of a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Container {
    /// The name in faults and reports.
    pub name: String,
    pub(crate) service: String,
    /// What it does in the test.
    pub kind: Kind,
    /// The name of its image.
    pub image: String,
    /// Whether the file says how to build the image.
    pub(crate) built: bool,
    pub(crate) entrypoint: Option<Vec<String>>,
    pub(crate) command: Vec<String>,
    pub(crate) post_start: Vec<Vec<String>>,
    /// Variables in addition to the image's.
    pub environment: BTreeMap<String, String>,
    pub(crate) user: String,
    pub(crate) working_dir: String,
    pub(crate) stdin_open: bool,
    pub(crate) hostname: String,
    pub(crate) address: Ipv4Addr,
    pub(crate) prefix_bits: u8,
    /// Its names on each of its networks, separated by spaces.
    pub(crate) names: BTreeMap<String, String>,
    /// Further lines of its `/etc/hosts`.
    pub(crate) extra_hosts: Vec<String>,
    /// The first TCP port that it publishes or exposes.
    pub port: Option<u16>,
    pub(crate) mounts: Vec<Mount>,
    pub(crate) tmpfs: Vec<String>,
    pub(crate) depends_on: Vec<(String, Condition)>,
    /// As `healthcheck.test`. Empty: that of the image.
    pub(crate) healthcheck: Vec<String>,
    /// The times that the file gives it.
    pub(crate) health_times: Option<HealthTimes>,
    /// In those plans, how long the health check may fail at first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) start_seconds: Option<u64>,
    pub(crate) restart: Restart,
    /// Whether an exit that its restart policy answers is no violation.
    pub may_exit: bool,
    /// `None`: that of the image.
    #[serde(default, deserialize_with = "parse_stop_signal")]
    pub stop_signal: Option<StopSignal>,
    /// The `stop_grace_period`.
    pub stop_seconds: Option<u64>,
}

/// What a container does in a test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A node that clients connect to.
    Server,
    /// A node that only other services use.
    Backend,
    /// It runs to completion before the test.
    Job,
    /// It tests the nodes.
    Workload,
    /// It runs without faults.
    Support,
}

/// What a container waits for in one that it depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Condition {
    /// It was started.
    Started,
    /// Its health check has passed.
    Healthy,
    /// It has exited with code 0.
    Completed,
}

/// When a container is started again after it has exited by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Restart {
    /// How often at most.
    pub attempts: u32,
    /// Whether also after exit code 0.
    pub always: bool,
}

/// A named or anonymous volume, the source of bind mounts, a secret or a config. At most one content is set.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Volume {
    pub(crate) name: String,
    /// A file or directory of the machine.
    pub(crate) copy_of: Option<PathBuf>,
    pub(crate) text: Option<String>,
    /// A variable of the caller, whose value the plan does not record.
    pub(crate) variable: Option<String>,
    pub(crate) secret: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Mount {
    pub(crate) volume: String,
    pub(crate) subpath: PathBuf,
    pub(crate) target: PathBuf,
    pub(crate) read_only: bool,
    /// Whether an empty volume gets the image's files.
    pub(crate) from_image: bool,
}

/// Nodes that run the same server, such as `etcd0` to `etcd2`.
pub struct Role {
    /// The common part of their names.
    pub name: String,
    /// Their names.
    pub nodes: Vec<String>,
    /// Their image.
    pub image: String,
    /// The port that the file suggests.
    pub port: Option<u16>,
    /// Whether clients connect to them.
    pub serves_clients: bool,
}

impl Container {
    /// Returns its names on all its networks.
    pub fn host_names(&self) -> Vec<String> {
        self.names.values().flat_map(|it| it.split_whitespace()).map(str::to_owned).collect()
    }
}

impl Kind {
    /// Whether it gets faults.
    pub fn is_node(self) -> bool {
        matches!(self, Kind::Server | Kind::Backend)
    }
}

impl Project {
    /// Returns the names of the containers that get faults.
    pub fn nodes(&self) -> Vec<String> {
        self.names(Kind::is_node)
    }

    /// Returns the names of the containers that test the others.
    pub fn workloads(&self) -> Vec<String> {
        self.names(|kind| kind == Kind::Workload)
    }

    /// Returns the names of the containers of some kinds.
    pub fn names(&self, is_wanted: fn(Kind) -> bool) -> Vec<String> {
        self.containers.iter().filter(|it| is_wanted(it.kind)).map(|it| it.name.clone()).collect()
    }

    /// *Panics* if there is no such container.
    pub fn container(&self, name: &str) -> &Container {
        self.containers
            .iter()
            .find(|it| it.name == name)
            .expect("a plan names only its own containers")
    }

    /// Groups the nodes. With `has_one_leader`, servers of one image are one role even if their names differ.
    pub fn roles(&self, has_one_leader: bool) -> Vec<Role> {
        let mut roles: Vec<Role> = Vec::new();
        for node in self.containers.iter().filter(|it| it.kind.is_node()) {
            let (mut name, serves_clients) = (stem(&node.name), node.kind == Kind::Server);
            let fits = |role: &&mut Role| {
                role.image == node.image
                    && role.serves_clients == serves_clients
                    && (role.name == name || serves_clients && has_one_leader)
                    && role.port.zip(node.port).is_none_or(|(one, other)| one == other)
            };
            if let Some(role) = roles.iter_mut().find(fits) {
                role.nodes.push(node.name.clone());
                role.port = role.port.or(node.port);
                continue;
            }
            if roles.iter().any(|it| it.name == name) {
                name = format!("{name}-{}", roles.len() + 1);
            }
            roles.push(Role {
                name,
                nodes: vec![node.name.clone()],
                image: node.image.clone(),
                port: node.port,
                serves_clients,
            });
        }
        roles
    }

    /// Returns the network interfaces of all containers.
    pub fn interfaces(&self) -> Vec<Interface> {
        let interface = |it: &Container| Interface {
            node: it.name.clone(),
            address: it.address,
            prefix_bits: it.prefix_bits,
            has_default_route: true,
        };
        self.containers.iter().map(interface).collect()
    }

    /// Returns the names that a container resolves, as lines of `/etc/hosts`.
    pub(crate) fn hosts(&self, viewer: &Container) -> String {
        let mut lines = String::new();
        for container in &self.containers {
            let shared = container.names.iter().filter(|it| viewer.names.contains_key(it.0));
            let names: Vec<&str> = shared.map(|it| it.1.as_str()).collect();
            if !names.is_empty() {
                let _ = writeln!(lines, "{} {}", container.address, names.join(" "));
            }
        }
        lines
    }

    /// Checks what a run relies on, because plans and saved output can be edited.
    pub(crate) fn validate(&self) -> Result<()> {
        ensure!(
            self.version == VERSION,
            "`resolved` has version {}, and this release reads {VERSION}",
            self.version
        );
        ensure!(self.containers.len() <= NODES_MAX, "it has more than {NODES_MAX} containers");
        ensure!(!self.nodes().is_empty(), "no service is left to inject faults into");
        for name in
            self.containers.iter().map(|it| &it.name).chain(self.volumes.iter().map(|it| &it.name))
        {
            ensure!(
                !name.trim_matches('.').is_empty()
                    && name.chars().all(|it| it.is_ascii_alphanumeric() || "._-".contains(it)),
                "`{name}` cannot name a directory"
            );
        }
        for (index, Container { name, address, mounts, depends_on, .. }) in
            self.containers.iter().enumerate()
        {
            let earlier = &self.containers[..index];
            ensure!(earlier.iter().all(|it| it.name != *name), "two containers are named `{name}`");
            ensure!(
                *address != HARNESS_ADDRESS && earlier.iter().all(|it| it.address != *address),
                "the address {address} of `{name}` is taken"
            );
            for Mount { volume, .. } in mounts {
                ensure!(
                    self.volumes.iter().any(|it| it.name == *volume),
                    "there is no volume `{volume}`"
                );
            }
            for (other, _) in depends_on {
                ensure!(
                    self.containers.iter().any(|it| it.name == *other),
                    "there is no container `{other}`"
                );
            }
        }
        Ok(())
    }
}

fn parse_stop_signal<'de, D: Deserializer<'de>>(input: D) -> Result<Option<StopSignal>, D::Error> {
    let text = Option::<String>::deserialize(input)?;
    text.map(StopSignal::of_container).transpose().map_err(serde::de::Error::custom)
}

/// Returns a name without its number: `etcd` for `etcd-1`.
pub(crate) fn stem(name: &str) -> String {
    let stem =
        name.trim_end_matches(|it: char| it.is_ascii_digit()).trim_end_matches(['-', '_', '.']);
    if stem.is_empty() { "node".to_owned() } else { stem.replace('.', "-") }
}
