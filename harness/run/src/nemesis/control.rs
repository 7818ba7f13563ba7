//! The control socket of a cluster that stays up, and its messages.
//!
//! A connection carries one call. The client sends the line `VERSION REQUEST`, with the request in JSON, and gets one
//! line with a [`ControlReply`]. Closing the connection cancels the call. The server closes it when the session ends.

use std::net::SocketAddr;
use std::os::unix::net::UnixListener;
use std::path::PathBuf;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use plan::fault::FaultTag;
use plan::scenario::ScenarioAct;
use plan::scenario::live::LiveRecording;
use sandbox::isolation::attach::NetworkAccess;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::sync::oneshot;

pub const PROTOCOL_VERSION: &str = "1";

/// What a run needs to take its steps from a socket.
pub struct LiveSession {
    pub listener: UnixListener,
    /// The scenario of the plan, which has no steps yet.
    pub scenario: ScenarioAct,
    /// The process that has entered the sandbox, as seen from outside.
    pub outer_process: u32,
    /// The user's command line, with its secrets masked. Empty for an interactive shell.
    pub command: String,
    pub outcome: Mutex<SessionOutcome>,
}

#[derive(Default)]
pub struct SessionOutcome {
    pub recording: LiveRecording,
    /// The exit code of the user's command, if it has ended the session.
    pub exit_code: Option<u8>,
}

impl LiveSession {
    /// Whether the session, which has ended, had a fault with `tag`.
    pub(crate) fn has_started(&self, tag: FaultTag) -> bool {
        self.outcome().recording.steps.iter().any(|it| it.tags().contains(&tag))
    }

    pub fn outcome(&self) -> MutexGuard<'_, SessionOutcome> {
        self.outcome.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Serialize, Deserialize)]
pub enum ControlRequest {
    /// Asks for an [`Attachment`].
    Attach,
    Status,
    Show {
        key: String,
    },
    Step(StepRequest),
    Finish {
        exit_code: u8,
    },
}

#[derive(Serialize, Deserialize)]
pub struct StepRequest {
    /// A step as a scenario spells it. `stop` also takes a node, or [`ALL_FAULTS`].
    pub step: Value,
    pub timeout: Duration,
    /// Whether the reply waits for restarted nodes, commands and membership changes.
    pub waits: bool,
}

pub const ALL_FAULTS: &str = "all";

pub type ControlReply = Result<ControlAnswer, CallError>;

/// The result of a call, for people and for programs.
#[derive(Default, Serialize, Deserialize)]
pub struct ControlAnswer {
    pub text: String,
    pub json: Value,
}

#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
pub enum CallError {
    /// The call was wrong, and has changed nothing.
    #[error("{0}")]
    Refused(String),
    /// The cluster did not do what the call waited for.
    #[error("{0}")]
    Failed(String),
}

/// What a command needs to reach the nodes.
#[derive(Serialize, Deserialize)]
pub struct Attachment {
    /// The names and client addresses of all nodes, in order.
    pub nodes: Vec<(String, SocketAddr)>,
    /// The members that serve clients.
    pub serving: Vec<String>,
    pub run_directory: PathBuf,
    /// `None`: the nodes are behind relays.
    pub network: Option<NetworkAccess>,
    /// The connection strings of the targets, by the name of their variable.
    #[serde(default)]
    pub connection: std::collections::BTreeMap<String, String>,
    /// The variables that `setup` has exported.
    #[serde(default)]
    pub exported: std::collections::BTreeMap<String, String>,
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
