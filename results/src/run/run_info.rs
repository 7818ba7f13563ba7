//! The facts about a run that are neither in its history nor in its findings.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

/// The facts about a run that only the harness knows. They are stored in `summary.json`, so that every report can be
/// rendered again from the run directory alone.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct RunInfo {
    /// Name of the suite.
    pub suite: String,
    /// Random seed.
    pub seed: u64,
    /// How the nodes were isolated, such as `namespaces (root)`.
    pub network_mode: String,
    /// Wall-clock time at which the run began, in UTC. Times in the history are relative to it.
    pub started: Timestamp,
    /// The command that repeats the run.
    pub repeat: String,
    /// Names of the nodes, in the order of the reports.
    pub nodes: Vec<String>,
    /// Whether the run was stopped before its end, so that only its beginning was judged.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub interrupted: bool,
    /// Replication settings of each keyspace, such as `register` → `N=3 R=2 W=2, strict`, for the head of the report.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub configuration: BTreeMap<String, String>,
}
