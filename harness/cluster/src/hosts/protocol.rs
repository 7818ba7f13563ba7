//! The messages between the harness and an *agent*, which runs a node on a remote host. Each is one line of JSON.
//!
//! ```text
//! harness ── Hello, then Call and Heartbeat in any order, then Leave ──▶ agent
//!         ◀─ Reply to each call, Alive for each heartbeat, Status ──────
//! ```
//!
//! Both ends are the same build, so the format has no version. Messages arrive in order, and the agent sends the
//! process status before its reply to a request or a command. So the harness never sees a stale status after a kill.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::time::Duration;

use sandbox::process::ExitEvidence;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::instance::{MachineRequest, NodeSetup, ProcessCommand};

/// The line that an agent prints when it has started.
pub(super) const READY: &str = "schism: ready";

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum ToAgent {
    /// A call, with the id that its reply will carry.
    Call(u64, AgentCall),
    /// Keeps the agent and its partitions alive.
    Heartbeat,
    /// Tells the agent to clean up and exit.
    Leave,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) enum AgentCall {
    /// The first call. Answered by [`Welcome`].
    Hello(Hello),
    Firewall(FirewallCall),
    Node(NodeCall),
}

impl AgentCall {
    /// Returns the call's own timeout, for calls that wait for a command or a server.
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
    /// The ports on which the node will listen.
    pub(super) ports: Vec<u16>,
    /// Whether its server is not the bundled store, and so needs namespaces.
    pub(super) needs_sandbox: bool,
}

/// The handshake reply: the address and paths that the node has on the host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Welcome {
    pub(super) address: Ipv4Addr,
    /// The node's directory.
    pub(super) home: PathBuf,
    /// The path of the `schism` binary.
    pub(super) program: PathBuf,
    /// The port of the SSH server, which partitions must leave open.
    pub(super) ssh_port: Option<u16>,
}

/// A call to the host's nftables firewall, which implements partitions.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum FirewallCall {
    /// Creates the table, without blocking anything.
    Install { peers: Vec<Ipv4Addr>, open_ports: BTreeSet<u16> },
    /// Drops packets from these peers, and from no others.
    Cut(Vec<Ipv4Addr>),
    /// Returns the number of dropped packets for each peer.
    Dropped,
    /// Drops packets of one port from these peers.
    BlockPort { fault: u64, port: u16, peers: Vec<Ipv4Addr> },
    /// Removes the `BlockPort` rule of the fault with this number. Replies as `Dropped` does.
    UnblockPort(u64),
}

/// A call that the agent executes on its node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum NodeCall {
    /// Writes the node's files. It must precede all other node calls.
    Create(Box<NodeSetup>),
    Request(MachineRequest),
    Order(ProcessCommand),
    /// Runs the command line `words` and returns its output, without blocking other calls.
    Run {
        environment: BTreeMap<String, String>,
        words: Vec<String>,
        timeout: Duration,
    },
    /// Begins to measure how long the host's disk takes for an fsync.
    WatchDisk,
    /// Ends the measurement of `WatchDisk`. Returns the duration of the slowest fsync, or `None`.
    SlowestSync,
    /// Measures the offset of the server's clock from the host's, without blocking other calls.
    ReadClock {
        client: SocketAddr,
        timeout: Duration,
    },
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

/// The state of a node's last process.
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
