//! One node as its target sees it: where it runs, and how it is started.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use workloads::BoxFuture;

use super::{NodeGroup, StopSignal};
use crate::plan::suite::Timeouts;

/// A node's addresses and directories. Paths are those of the node's machine.
#[derive(Clone)]
#[non_exhaustive]
pub struct NodeContext {
    /// The node's name: `n1`, `n2`, ….
    pub name: String,
    /// Where the node must listen for clients.
    pub address: SocketAddr,
    /// The directory with its log and the files of its [`Launch`].
    pub home: PathBuf,
    /// The directory for its data. Disk faults affect only this one.
    pub data: PathBuf,
    /// All nodes in the order of their numbers, this one included.
    pub nodes: Vec<Peer>,
    /// The counterpart of `home` in the run directory, on this machine.
    pub(crate) local_home: PathBuf,
    /// The `schism` program of this run.
    pub(crate) schism: PathBuf,
    /// The groups of all nodes.
    pub(crate) groups: Arc<[NodeGroup]>,
    pub(crate) timeouts: Timeouts,
    pub(crate) machine: Arc<dyn Shell>,
}

impl NodeContext {
    /// Returns the group that this node belongs to.
    pub fn group(&self) -> &NodeGroup {
        self.groups.iter().find(|it| it.contains(&self.name)).expect("every node is in a group")
    }

    /// Returns the absolute path of the run directory.
    pub(crate) fn run_directory(&self) -> &Path {
        self.local_home.ancestors().nth(2).expect("a node's directory is RUN/nodes/NAME")
    }

    /// Runs `command` in the node's image, within `timeouts.command`.
    pub(crate) async fn exec(&self, command: &[String]) -> Result<()> {
        let launcher = self.home.join(sandbox::image::EXEC_SCRIPT).display().to_string();
        self.run(&[&[launcher], command].concat(), self.timeouts.command()).await
    }

    /// Runs `command` on the node's machine. Returns an error unless it exits with 0 within `timeout`.
    pub async fn run(&self, command: &[String], timeout: Duration) -> Result<()> {
        self.machine.run(command, timeout).await.map(drop)
    }
}

/// Runs commands on the machine of a node, and returns their standard output.
pub(crate) trait Shell: Send + Sync {
    fn run<'a>(&'a self, command: &'a [String], timeout: Duration)
    -> BoxFuture<'a, Result<String>>;
}

/// A node of the same cluster.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Peer {
    /// The node's name.
    pub name: String,
    /// Where it listens for clients. Its other ports are on the same IP address.
    pub address: SocketAddr,
    /// Where an instrumented server reaches it, which may be through a relay.
    pub(crate) link: SocketAddr,
    /// Whether it starts outside the cluster.
    pub(crate) is_spare: bool,
}

/// How a node is started.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Launch {
    /// The program and its arguments.
    pub command: Vec<String>,
    /// Further environment variables.
    pub environment: BTreeMap<String, String>,
    /// Files to write into [`NodeContext::home`] before the first start, by name.
    pub files: BTreeMap<String, String>,
    /// The server's program, if `command` starts it through a shell. The target must then use the build
    /// that [the suite selects](crate::plan::suite::ClusterSpec::program) itself.
    pub program: Option<String>,
    /// A command that prints the server's version, for reports.
    pub version: Vec<String>,
    /// What to tell a user who lacks the program.
    pub install: Option<String>,
    /// The URL of the node's Prometheus metrics.
    pub metrics: Option<String>,
    /// How long the first start may take, unless the suite sets `timeouts.startup`.
    pub startup: Duration,
    /// The signal for a clean shutdown. `None`: SIGTERM.
    pub stop_signal: Option<StopSignal>,
    /// How long `restart` waits for a clean shutdown. `None`: 30 seconds.
    pub stop_timeout: Option<Duration>,
    /// Whether the node has a `/tmp` of its own.
    pub private_tmp: bool,
    /// Regular expressions. A matching line in the node's output makes the run invalid.
    pub fail_on_log: Vec<String>,
    /// Its mounts, user and life cycle, if it is a container of a Compose project.
    pub(crate) service: Option<compose::Service>,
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
            install: None,
            metrics: None,
            stop_signal: None,
            stop_timeout: None,
            private_tmp: false,
            fail_on_log: Vec::new(),
            service: None,
            // PostgreSQL first creates and fsyncs a thousand files, which is slow on a busy disk.
            startup: Duration::from_mins(2),
        }
    }
}
