//! Notes of what the harness measured or decided while clients worked.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::RunNote;

/// What became of the operations of one open loop.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Arrivals {
    /// The workload's keyspace.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub keyspace: String,
    /// The nodes that its clients use.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// Operations that were due.
    pub due: u64,
    /// Operations that were sent late although a client was free.
    pub late: u64,
    /// Operations that still waited for a free client at the end.
    pub waiting: u64,
    /// How long the clients worked.
    pub seconds: f64,
    /// Operations that were never sent, by the millisecond of the run around which they were due.
    pub shed: BTreeMap<u64, u64>,
}

impl RunNote for Arrivals {
    const NAME: &'static str = "arrivals";
}

impl Arrivals {
    /// Returns the entries of `shed` with their times in nanoseconds.
    pub fn shed(&self) -> impl Iterator<Item = (u64, u64)> {
        self.shed.iter().map(|(ms, count)| (ms.saturating_mul(1_000_000), *count))
    }
}

/// The delays that the machine caused.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Starved {
    /// For how long CPU waits were sampled.
    #[serde(rename = "of ms")]
    pub sampled_ms: u64,
    /// Each node's CPU waits.
    pub nodes: BTreeMap<String, CpuWait>,
    /// The slowest fsync on the nodes' disk.
    #[serde(rename = "slowest sync ms", skip_serializing_if = "Option::is_none")]
    pub slowest_sync_ms: Option<u64>,
    /// The longest delay with which a host answered a heartbeat.
    #[serde(rename = "latest host ms", skip_serializing_if = "Option::is_none")]
    pub latest_host_ms: Option<u64>,
    /// The longest time for which the harness did not run.
    #[serde(rename = "harness stall ms", skip_serializing_if = "Option::is_none")]
    pub harness_stall_ms: Option<u64>,
    /// The time that the machine took from the sampled period: CPU waits plus stalls of the harness.
    /// Releases without this field did not extend deadlines by stalls.
    #[serde(rename = "lost ms", skip_serializing_if = "Option::is_none")]
    pub lost_ms: Option<u64>,
}

impl RunNote for Starved {
    const NAME: &'static str = "starved";
}

/// A wait for the cluster to recover has run out, and was [starved](super::Period::is_starved).
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct StarvedDeadline {
    /// How long the nodes waited for a CPU, or the harness did not run.
    #[serde(rename = "waited ms")]
    pub waited_ms: u64,
    /// The length of the whole wait, with its extensions.
    #[serde(rename = "of ms")]
    pub elapsed_ms: u64,
}

impl RunNote for StarvedDeadline {
    const NAME: &'static str = "starved-deadline";
}

/// How long a node was ready to run, and waited for a CPU.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CpuWait {
    /// The sum of all waits.
    #[serde(rename = "waited ms")]
    pub total_ms: u64,
    /// The longest single wait.
    #[serde(rename = "at a stretch ms")]
    pub longest_ms: u64,
}

/// How many tombstones were removed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Reaped {
    /// Each node's count since its last start.
    pub tombstones: BTreeMap<String, u64>,
}

impl RunNote for Reaped {
    const NAME: &'static str = "reaped";
}

/// A decision of the autoscaler.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Scale {
    /// What it decided.
    pub decision: ScaleDecision,
    /// Why.
    #[serde(default)]
    pub reason: String,
    /// The measured load, for people who read the history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub load: Option<serde_json::Value>,
    /// The number of the `join` or `leave` that carries it out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fault: Option<u64>,
}

impl RunNote for Scale {
    const NAME: &'static str = "scale";
}

/// A change of the number of members.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum ScaleDecision {
    /// The members stay.
    #[default]
    Hold,
    /// One member is added.
    Grow,
    /// One member is removed.
    Shrink,
}

/// The harness promoted a node to primary, or tried to.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Failover {
    /// The former primary, if the promotion succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// The promoted node.
    pub to: String,
    /// The error, if the promotion failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failed: Option<String>,
}

impl RunNote for Failover {
    const NAME: &'static str = "failover";
}

/// Some roles have no clients, such as a database behind a service.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Backends {
    /// The nodes of these roles.
    pub nodes: Vec<String>,
}

impl RunNote for Backends {
    const NAME: &'static str = "backends";
}

/// Leaders were observed.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Leaders {
    /// How often another node claimed to lead after the warm-up.
    pub changes: u64,
}

impl RunNote for Leaders {
    const NAME: &'static str = "leaders";
}

/// What each server did to its data directory, by node. Only nodes on the harness's own file system have an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct DiskWrites(pub BTreeMap<String, NodeWrites>);

impl RunNote for DiskWrites {
    const NAME: &'static str = "disk-writes";
}

/// What one server did to its data directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeWrites {
    /// The bytes that it wrote.
    pub bytes: u64,
    /// The files with data that it removed, emptied or renamed another over, as a compaction does.
    pub replaced_files: u64,
}

/// The coverage marks of all nodes, by name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Marks(pub BTreeMap<String, MarkHits>);

impl RunNote for Marks {
    const NAME: &'static str = "marks";
}

/// One coverage mark.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct MarkHits {
    /// What happens at the mark.
    pub about: String,
    /// How often nodes reached it.
    pub hits: u64,
}

/// The counters of the links between data centres, by name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Wan(pub BTreeMap<String, u64>);

impl RunNote for Wan {
    const NAME: &'static str = "wan";
}
