//! The messages between the harness and an agent: one line of JSON each.
//!
//! ```text
//! harness ── Hello, then Call and Heartbeat in any order, then Leave ──▶ agent
//!         ◀─ Reply to each call, Alive for each heartbeat, Status ──────
//! ```
//!
//! Both ends are the same build, so the format has no version. Messages arrive in order, and the
//! agent sends the status of its node before each reply about it. So the status that the harness
//! knows is never older than its last order.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use sandbox::process::ExitEvidence;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::instance::{MachineRequest, NodeSetup, ProcessOrder};

/// The first line of an agent.
pub(super) const READY: &str = "schism: ready";

/// A message of the harness.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ToAgent {
    /// A call, with the number by which its reply is recognised.
    Call(u64, AgentCall),
    /// The harness is still there.
    Heartbeat,
    /// The run is over.
    Leave,
}

/// What an agent is asked to do.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum AgentCall {
    /// The first call. Answered by [`Welcome`].
    Hello(Hello),
    Firewall(FirewallCall),
    Node(NodeCall),
}

impl AgentCall {
    /// Returns for how long the agent may wait before it answers.
    pub(super) fn timeout(&self) -> Duration {
        match self {
            AgentCall::Node(
                NodeCall::Run { timeout, .. } | NodeCall::ReadClock { timeout, .. },
            ) => *timeout,
            _ => Duration::ZERO,
        }
    }
}

/// What a run needs of a host.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    /// The address that the suite gives.
    pub(super) address: Option<Ipv4Addr>,
    /// The ports on which the node will listen.
    pub(super) ports: Vec<u16>,
    /// Whether its server is not the bundled store, and so needs namespaces.
    pub(super) needs_sandbox: bool,
}

/// What a host offers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Welcome {
    pub(super) address: Ipv4Addr,
    /// The directory of its node.
    pub(super) home: PathBuf,
    /// Its copy of this program.
    pub(super) program: PathBuf,
    /// The port at which SSH has reached it.
    pub(super) ssh_port: Option<u16>,
}

/// A call about partitions.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FirewallCall {
    /// Creates the table, without blocking anything.
    Install { peers: Vec<Ipv4Addr>, open_ports: BTreeSet<u16> },
    /// Drops packets from these peers, and from no others.
    Cut(Vec<Ipv4Addr>),
    /// Answered by each peer with the number of its packets that were dropped.
    Dropped,
    /// Drops packets of one port from these peers.
    BlockPort { fault: u64, port: u16, peers: Vec<Ipv4Addr> },
    /// Opens the port that a fault blocks. Answered like `Dropped`.
    UnblockPort(u64),
}

/// A call about the node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum NodeCall {
    /// Prepares the node. Comes before all other calls about it.
    Create(Box<NodeSetup>),
    Request(MachineRequest),
    Order(ProcessOrder),
    /// Runs a command of the target, while other calls go on.
    Run {
        environment: BTreeMap<String, String>,
        words: Vec<String>,
        #[serde(rename = "patience")]
        timeout: Duration,
    },
    /// Begins to measure how long the host's disk takes for an fsync.
    WatchDisk,
    /// Ends that measurement. Answered by the slowest fsync, or `None`.
    SlowestSync,
    /// Compares the node's time with that of its host, while other calls go on.
    ReadClock {
        client: SocketAddr,
        #[serde(rename = "patience")]
        timeout: Duration,
    },
}

/// A message of an agent.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum FromAgent {
    /// The answer to the call with this number, or why it failed.
    Reply(u64, Result<Value, String>),
    /// The state of the node's process, and what was added to its log since the last status.
    Status(ProcessStatus, String),
    /// The agent is still there, and has renewed its partitions.
    Alive,
}

impl FromAgent {
    pub(super) fn reply(number: u64, answer: anyhow::Result<Value>) -> FromAgent {
        FromAgent::Reply(number, answer.map_err(|error| format!("{error:#}")))
    }
}

/// The state of a node's last process.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ProcessStatus {
    pub(crate) exit: Option<ExitEvidence>,
    /// Its id, and how long it has waited for a CPU.
    pub(crate) waited: Option<(i32, Duration)>,
}

/// Returns `message` as a line.
pub(super) fn line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("paths of hosts arrive as text");
    line.push(b'\n');
    line
}
