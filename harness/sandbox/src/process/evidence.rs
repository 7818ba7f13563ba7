//! What operations on a node show, or why they failed.

use std::fmt;
use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::ExitStatus;

use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::EVIDENCE_DEADLINE;

/// Why an operation on a node failed. The cause is the harness or the machine, never the store.
#[derive(Debug, Error)]
pub enum ProcessError {
    /// The program could not be started.
    #[error("failed to start node {name} ({}): {source}", program.display())]
    Start {
        /// Name of the node.
        name: String,
        /// The program to run.
        program: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The log file could not be opened.
    #[error("failed to open the log of node {name} ({}): {source}", path.display())]
    Log {
        /// Name of the node.
        name: String,
        /// Path of its log.
        path: PathBuf,
        /// Error of the system.
        source: io::Error,
    },
    /// The node is not running.
    #[error("failed to {doing} node {name}: it is not running, it {exit}")]
    NotRunning {
        /// The operation that was requested.
        doing: &'static str,
        /// Name of the node.
        name: String,
        /// How the node ended.
        exit: ExitEvidence,
    },
    /// A signal was sent, but had no visible effect.
    #[error(
        "failed to {doing} node {name} within {EVIDENCE_DEADLINE:?}: its threads are in state {seen}"
    )]
    NoEffect {
        /// The operation.
        doing: &'static str,
        /// Name of the node.
        name: String,
        /// The last thread states.
        seen: String,
    },
    /// The system refused an operation that should succeed.
    #[error("failed to {doing} node {name}: {source}")]
    System {
        /// The operation.
        doing: &'static str,
        /// Name of the node.
        name: String,
        /// Error of the system.
        source: io::Error,
    },
}

/// How a process ended: its wait status. Exactly one of the two fields is present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExitEvidence {
    /// Exit code, if the process ended by itself.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub code: Option<i32>,
    /// Signal that ended the process.
    #[serde(skip_serializing_if = "Option::is_none", default)]
    pub signal: Option<i32>,
}

impl From<ExitStatus> for ExitEvidence {
    fn from(status: ExitStatus) -> Self {
        ExitEvidence { code: status.code(), signal: status.signal() }
    }
}

impl fmt::Display for ExitEvidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.signal, self.code) {
            (Some(number), _) => match Signal::try_from(number) {
                Ok(signal) => write!(f, "was killed by signal {number} ({signal})"),
                Err(_) => write!(f, "was killed by signal {number}"),
            },
            (None, Some(code)) => write!(f, "exited with code {code}"),
            (None, None) => f.write_str("ended"),
        }
    }
}

/// The state of every thread of a process, as reported by the kernel. `T` for each thread of a
/// paused process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateEvidence {
    /// Process id within the run's PID namespace.
    pub pid: i32,
    /// One letter for each thread, main thread first: `R` running, `S` sleeping, `D` waiting for
    /// the disk, `T` stopped.
    pub states: String,
}

/// Open files of a process and their limit, read while the process can open no more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilesEvidence {
    /// Number of open files and connections.
    pub open: usize,
    /// The soft limit. New files get numbers below it, and all of these are in use.
    pub limit: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exit_reads_as_what_the_node_did() {
        let killed = ExitEvidence { code: None, signal: Some(9) };
        assert_eq!(killed.to_string(), "was killed by signal 9 (SIGKILL)");
        let ended = ExitEvidence { code: Some(3), signal: None };
        assert_eq!(ended.to_string(), "exited with code 3");
    }
}
