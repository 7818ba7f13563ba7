//! The protocol of the control socket, through which `schism ctl` injects faults into a *session*: a cluster that
//! `schism up` keeps running. The requests are recorded as a *scenario* (a script of faults), so they can be replayed.
//!
//! A connection carries one call. The client sends the line `VERSION REQUEST`, with the request in JSON, and gets one
//! line with a [`ControlReply`]. Closing the connection cancels the call. The server closes it when the session ends.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use plan::fault::FaultTag;
use plan::scenario::ScenarioAct;
use plan::scenario::live::LiveRecording;
use sandbox::isolation::attach::NetworkAccess;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::oneshot;

use crate::lock;

/// The first word of every request. Client and server must have the same version.
pub const PROTOCOL_VERSION: &str = "1";

/// The state of a run whose faults come from the control socket instead of the plan.
pub struct LiveSession {
    /// The control socket.
    pub listener: UnixListener,
    /// A scenario without steps. A copy of it, with the session's steps appended, becomes the script for a replay.
    pub scenario: ScenarioAct,
    /// This process runs in a PID namespace. This is its PID outside, which clients need to enter the nodes' network.
    pub outer_pid: u32,
    /// The command that the user runs against the cluster, with its secrets masked. Empty for an interactive shell.
    pub command: String,
    /// Filled in when the session ends.
    pub outcome: Mutex<SessionOutcome>,
}

/// The result of a session that has ended.
#[derive(Default)]
pub struct SessionOutcome {
    /// The recorded steps, from which the session can be replayed.
    pub recording: LiveRecording,
    /// The exit code of the user's command, if it has ended the session.
    pub exit_code: Option<u8>,
}

impl LiveSession {
    /// Whether the session injected a fault with `tag`. *Requires* that the session has ended.
    pub(crate) fn has_injected(&self, tag: FaultTag) -> bool {
        self.outcome().recording.steps.iter().any(|step| step.tags().contains(&tag))
    }

    /// Locks the outcome.
    pub fn outcome(&self) -> MutexGuard<'_, SessionOutcome> {
        lock(&self.outcome)
    }
}

/// A call on the control socket.
#[derive(Serialize, Deserialize)]
pub enum ControlRequest {
    /// Asks for a [`ConnectionInfo`].
    Attach,
    /// Asks for the state of each node, and the active faults.
    Status,
    /// Asks for each replica's copy of a key.
    Show {
        /// The key, with its keyspace.
        key: String,
    },
    /// Executes one scenario step, such as starting a fault, stopping it, or waiting for an event.
    Step(StepRequest),
    /// Heals all faults and ends the session.
    Finish {
        /// The exit code of the user's command.
        exit_code: u8,
    },
}

/// A step, and how to wait for it.
#[derive(Serialize, Deserialize)]
pub struct StepRequest {
    /// The step, in the syntax of a scenario in a suite. `stop` also accepts a node name, or [`ALL_FAULTS`].
    pub step: Value,
    /// How long the call may wait before it fails.
    pub timeout: Duration,
    /// Whether to reply only once the step has had its effect, for example once restarted nodes answer again.
    pub waits: bool,
}

/// The argument of `stop` that selects every active fault.
pub const ALL_FAULTS: &str = "all";

/// The server's reply to a [`ControlRequest`].
pub type ControlReply = Result<ControlAnswer, CallError>;

/// The result of a successful call, as text and as JSON.
#[derive(Default, Serialize, Deserialize)]
pub struct ControlAnswer {
    /// The output for a terminal.
    pub text: String,
    /// The result as JSON, for programs.
    pub json: Value,
}

/// Why a call did not succeed.
#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
pub enum CallError {
    /// The request was invalid, and has changed nothing.
    #[error("{0}")]
    Refused(String),
    /// The cluster did not do what the call waited for.
    #[error("{0}")]
    Failed(String),
}

/// What a user's command needs to connect to the nodes.
#[derive(Serialize, Deserialize)]
pub struct ConnectionInfo {
    /// The names and client addresses of all nodes, in order.
    pub nodes: Vec<(String, SocketAddr)>,
    /// The names of the cluster members that serve clients.
    pub serving: Vec<String>,
    /// The absolute path of the run's files.
    pub run_directory: PathBuf,
    /// How to enter the nodes' network namespace. It is `None` if there is none, and TCP proxies link the nodes.
    pub network: Option<NetworkAccess>,
    /// The connection strings for database drivers, by the name of the environment variable that holds each.
    #[serde(default)]
    pub connection: BTreeMap<String, String>,
    /// The environment variables that the target's `setup` commands have exported.
    #[serde(default)]
    pub exported: BTreeMap<String, String>,
}

pub(crate) struct ControlCall {
    pub(crate) request: ControlRequest,
    pub(crate) responder: Responder,
}

pub(crate) struct Responder(pub(crate) oneshot::Sender<ControlReply>);

impl Responder {
    pub(crate) fn send(self, reply: ControlReply) {
        // The client may have disconnected.
        let _ = self.0.send(reply);
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.0.is_closed()
    }
}
