//! The harness gives a *target* (a database under test) a [`NodeContext`] for each node, and gets back a [`Launch`].

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use sandbox::image::{HealthCheck, RunOptions};
use workloads::BoxFuture;

use super::{MayExit, NodeGroup, RestartPolicy, StartCondition, StopSignal};
use crate::suite::{NodesByLocation, Timeouts};

/// A node's addresses and directories. Paths are those of the node's machine.
#[derive(Clone)]
pub struct NodeContext {
    /// The node's name: `n1`, `n2`, ….
    pub name: String,
    /// Where the node must listen for clients.
    pub address: SocketAddr,
    /// The directory with its log and the files of its [`Launch`].
    pub directory: PathBuf,
    /// The directory for its data. Disk faults affect only this one.
    pub data: PathBuf,
    /// All nodes that faults can target, in the order `n1`, `n2`, ….
    pub nodes: Vec<Peer>,
    /// The nodes that get no faults: helper services, and one-off jobs.
    pub support_nodes: Vec<Peer>,
    /// The server executable to start in place of the usual one, after a fault has upgraded the node.
    pub program: Option<String>,
    /// The node's directory within the run's output directory. Unlike `directory`, it is always on this machine.
    pub local_directory: PathBuf,
    /// The `schism` program of this run.
    pub schism_program: PathBuf,
    /// All nodes, grouped by their role.
    pub groups: Arc<[NodeGroup]>,
    /// The nodes of each data centre.
    pub datacentres: NodesByLocation,
    /// The suite's `timeouts`.
    pub timeouts: Timeouts,
    /// Runs commands on the node's machine.
    pub shell: Arc<dyn Shell>,
}

impl NodeContext {
    /// Returns the group that this node belongs to.
    pub fn group(&self) -> &NodeGroup {
        let group = self.groups.iter().find(|group| group.contains(&self.name));
        group.expect("every node is in a group")
    }

    /// Returns the absolute path of the run directory.
    pub fn run_directory(&self) -> &Path {
        self.local_directory.ancestors().nth(2).expect("a node's directory is RUN/nodes/NAME")
    }

    /// Wraps `command` in the script that runs it inside the node's container image.
    pub fn in_image(&self, command: &[String]) -> Vec<String> {
        let launcher = self.directory.join(sandbox::image::EXEC_SCRIPT).display().to_string();
        [&[launcher], command].concat()
    }

    /// Runs the container's health check. Its timeout is the longer of its own and the suite's `timeouts.command`.
    pub async fn check_health(&self, check: &HealthCheck) -> Result<()> {
        let timeout = check.timeout().max(self.timeouts.command());
        let result = self.run(&self.in_image(&check.command), timeout).await;
        result.context("its health check fails, or exceeds its `timeout`")
    }

    /// Sets a secret environment variable for the nodes, commands and subprocess clients that start from now on.
    ///
    /// Returns an error unless `name` consists of letters, digits and `_`, and `value` has no NUL.
    pub fn export(&self, name: &str, value: &str) -> Result<()> {
        let is_name = name.starts_with(|c: char| !c.is_ascii_digit())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        ensure!(
            is_name && !value.contains('\0'),
            "{} exports a variable that is not NAME=value, with letters, digits and `_` in NAME",
            self.name
        );
        // Note that the run's files may now hold this secret, so that they are searched for it before they are shared.
        results::artifact::record_token(self.run_directory(), name)?;
        workloads::exported::set(name, value);
        Ok(())
    }

    /// Runs `command` on the node's machine. Returns an error unless it exits with 0 within `timeout`.
    pub async fn run(&self, command: &[String], timeout: Duration) -> Result<()> {
        self.shell.run(command, timeout).await.map(drop)
    }
}

/// Runs commands on the machine of a node, and returns their standard output.
pub trait Shell: Send + Sync {
    /// Returns an error unless `command` exits with 0 within `timeout`.
    fn run<'a>(&'a self, command: &'a [String], timeout: Duration)
    -> BoxFuture<'a, Result<String>>;
}

/// A node of the same cluster.
#[derive(Clone, Debug)]
pub struct Peer {
    /// The node's name.
    pub name: String,
    /// Where it listens for clients. Its other ports are on the same IP address.
    pub address: SocketAddr,
    /// Where to reach this peer if nodes have no network namespaces. It may be a proxy that injects network faults.
    pub link_address: SocketAddr,
    /// Whether it is a *spare*: a node that is not a member at first, and stays stopped until it joins.
    pub is_spare: bool,
}

/// How a node is started.
#[derive(Clone, Debug, PartialEq)]
pub struct Launch {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Further environment variables.
    pub environment: BTreeMap<String, String>,
    /// Files to write into [`NodeContext::directory`] before the first start, by name.
    pub files: BTreeMap<String, String>,
    /// The server's executable, set only if `command` starts it through a shell. The harness cannot substitute another
    /// build inside a script, so the target must honour [`ClusterSpec::program`](crate::suite::ClusterSpec::program).
    pub program: Option<String>,
    /// A command that prints the server's version, for reports.
    pub version: Vec<String>,
    /// Installation advice, shown if the program is missing.
    pub install_hint: Option<String>,
    /// The URL of the node's Prometheus metrics.
    pub metrics: Option<String>,
    /// How long the first start may take, unless the suite sets `timeouts.startup`.
    pub startup_timeout: Duration,
    /// The signal for a clean shutdown. `None`: SIGTERM.
    pub stop_signal: Option<StopSignal>,
    /// How long the fault `restart` waits for a clean shutdown. `None`: 30 seconds.
    pub stop_timeout: Option<Duration>,
    /// An exit code besides 0 with which the server ends a clean shutdown.
    pub stop_exit_code: Option<u8>,
    /// Whether the node has a `/tmp` of its own.
    pub private_tmp: bool,
    /// Regular expressions. A matching line in the node's output makes the run invalid.
    pub fail_on_log: Vec<String>,
    /// The nodes or groups that the first start waits for, by name. `None`: all earlier groups must be ready.
    pub depends_on: Option<BTreeMap<String, StartCondition>>,
    /// When the node is started again after it has exited by itself.
    pub restart: RestartPolicy,
    /// The exit codes that do not count as a crash, provided that the node is restarted.
    pub may_exit: MayExit,
    /// A command that runs on the node's machine after each start, and is repeated until it succeeds.
    pub after_start: Vec<String>,
    /// Names by which nodes, commands and clients find this node.
    pub host_names: Vec<String>,
    /// The maximum number of automatic restarts.
    pub restarts_max: u32,
    /// How long the process must have run before the test begins.
    pub min_uptime: Duration,
    /// Whether nothing shows that the node is a server, so that it may be a one-off job that the user did not declare.
    /// If it then exits with 0 and is not set to always restart, the harness reports a configuration error.
    pub may_be_job: bool,
    /// Whether the node runs test commands against the other nodes, instead of a server.
    pub is_workload: bool,
    /// Set if the node runs its image as Docker would.
    pub container: Option<ContainerOptions>,
}

/// How a node runs its image.
#[derive(Clone, Debug, PartialEq)]
pub struct ContainerOptions {
    /// The host name inside the container.
    pub hostname: String,
    /// The lines of its `/etc/hosts`.
    pub hosts: String,
    /// The settings that `docker run` would take.
    pub options: RunOptions,
    /// Commands that run in it once, after its first start.
    pub post_start: Vec<Vec<String>>,
    /// The container's health check, if it has one.
    pub health_check: Option<HealthCheck>,
    /// Whether another node waits for that check. Otherwise [`StartCondition::Healthy`] means the target's `ready`.
    pub is_health_awaited: bool,
    /// The port on which it is meant to serve, if that is known.
    pub port: Option<u16>,
}

impl Launch {
    /// Returns a launch of `command`, without files.
    pub fn new(command: impl IntoIterator<Item = impl Into<String>>) -> Launch {
        Launch {
            command: command.into_iter().map(Into::into).collect(),
            environment: BTreeMap::new(),
            files: BTreeMap::new(),
            program: None,
            version: Vec::new(),
            install_hint: None,
            metrics: None,
            stop_signal: None,
            stop_timeout: None,
            stop_exit_code: None,
            private_tmp: false,
            fail_on_log: Vec::new(),
            depends_on: None,
            restart: RestartPolicy::Never,
            may_exit: MayExit::Any(false),
            after_start: Vec::new(),
            host_names: Vec::new(),
            restarts_max: u32::MAX,
            min_uptime: Duration::ZERO,
            may_be_job: false,
            is_workload: false,
            container: None,
            // PostgreSQL first creates and fsyncs a thousand files, which is slow on a busy disk.
            startup_timeout: Duration::from_mins(2),
        }
    }
}
