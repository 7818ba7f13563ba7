//! The messages between the harness and an *agent*, which runs a node on a remote host. Each is one line of JSON.
//!
//! ```text
//! harness ── Hello, then Call and Heartbeat in any order, then Leave ──▶ agent
//!         ◀─ Reply to each call, Alive for each heartbeat, Status ──────
//! ```
//!
//! Both ends are the same build, so the format has no version. Messages arrive in order. Before the agent replies to a
//! call that controls the node's process or files, it sends a `Status`. So the status is never stale after a kill.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use sandbox::process::ExitEvidence;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::instance::{MachineRequest, NodeSetup, ProcessCommand};

pub(super) const AGENT_READY_LINE: &str = "schism: ready"; // The harness waits for the agent to print this line.

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ToAgent {
    /// A call, with the id that its reply will carry.
    Call(u64, AgentCall),
    /// Shows that the harness still runs. Without heartbeats the agent exits, and its firewall rules expire.
    Heartbeat,
    /// Tells the agent to clean up and exit.
    Leave,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum AgentCall {
    /// The first call, which the agent answers with [`Welcome`].
    Hello(Hello),
    Firewall(FirewallCall),
    Node(NodeCall),
}

impl AgentCall {
    /// Returns how long the call may wait for a command or a server. It is zero for calls that wait for neither.
    pub(super) fn timeout(&self) -> Duration {
        match self {
            AgentCall::Node(
                NodeCall::Run { timeout, .. } | NodeCall::ReadClock { timeout, .. },
            ) => *timeout,
            _ => Duration::ZERO,
        }
    }
}

/// The handshake request: what the run needs from the host.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Hello {
    /// The node's address, if the suite sets one.
    pub(super) address: Option<Ipv4Addr>,
    pub(super) ports: Vec<u16>,
    /// Whether the server must run in Linux namespaces. Every server except schism's bundled store does.
    pub(super) needs_sandbox: bool,
}

/// The handshake reply: the address and paths that the node has on the host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Welcome {
    pub(super) address: Ipv4Addr,
    /// The directory that holds all files of the node.
    pub(super) home: PathBuf,
    /// The path of the `schism` binary.
    pub(super) program: PathBuf,
    /// The port of the SSH server, which partitions must leave open.
    pub(super) ssh_port: Option<u16>,
}

/// A call to the host's nftables firewall, which implements partitions.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FirewallCall {
    /// Creates the nftables table, without blocking anything. Partitions will never block `open_ports`.
    Install { peers: Vec<Ipv4Addr>, open_ports: BTreeSet<u16> },
    /// Partitions the host from these peers by dropping their packets. Replaces the previous list.
    Cut(Vec<Ipv4Addr>),
    /// Returns the number of dropped packets for each peer.
    Dropped,
    /// Drops packets of one port from these peers. `fault` is the number of the fault in the plan.
    BlockPort { fault: u64, port: u16, peers: Vec<Ipv4Addr> },
    /// Removes the `BlockPort` rule of the fault with this number. Returns the number of dropped packets for each peer.
    UnblockPort(u64),
}

/// A call that the agent executes on its node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum NodeCall {
    /// Writes the node's files. It must precede all other node calls.
    Create(Box<NodeSetup>),
    /// Reads or changes something on the node's machine, such as its data directory.
    Request(MachineRequest),
    /// Controls the node's process, for example to start or kill it.
    Order(ProcessCommand),
    /// Runs the command line `words` and returns its output, without blocking other calls.
    Run { environment: BTreeMap<String, String>, words: Vec<String>, timeout: Duration },
    /// Begins to measure how long the host's disk takes for an fsync.
    WatchDisk,
    /// Ends the measurement of `WatchDisk`. Returns the duration of the slowest fsync, or `None`.
    SlowestSync,
    /// Measures how far the clock of the server at the address `client` is from the host's. It blocks no other calls.
    ReadClock { client: SocketAddr, timeout: Duration },
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum FromAgent {
    /// The result of the call with this id.
    Reply(u64, Result<Value, String>),
    /// The state of the node's process, and what was added to its log since the last status.
    Status(ProcessStatus, String),
    /// The reply to a heartbeat. The agent has renewed its partition rules, which otherwise expire.
    Alive,
}

impl FromAgent {
    pub(super) fn reply(id: u64, answer: anyhow::Result<Value>) -> FromAgent {
        FromAgent::Reply(id, answer.map_err(|error| format!("{error:#}")))
    }
}

/// The state of the most recently started process of a node.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct ProcessStatus {
    pub(crate) exit: Option<ExitEvidence>,
    /// The id of the running process, and its total time spent waiting for a CPU.
    pub(crate) waited: Option<(i32, Duration)>,
}

pub(super) fn to_json_line(message: &impl Serialize) -> Vec<u8> {
    let mut line = serde_json::to_vec(message).expect("paths of hosts arrive as text");
    line.push(b'\n');
    line
}
