//! Notes of the final reads. In a history without them, the last read
//! of each replica decides.
//!
//! ```text
//! info final-reads-begin {"target":"ready","recovery ms":60000,"members":["n1","n2"],…}
//! info round             {"keyspace":"register","reads":"local","due":41000000000,…}
//! info final-reads-end   {}
//! ```

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::RunNote;

/// The final reads begin. Its fields are the facts that neither the plan nor the operations show.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FinalReadsBegin {
    /// What the target has reported.
    pub target: TargetState,
    /// How much of `timeouts.recovery` is left for nodes that do not answer.
    #[serde(rename = "recovery ms")]
    pub recovery_ms: u64,
    /// How long TCP may still back off, after a partition between clients and nodes.
    #[serde(rename = "backoff ms", default)]
    pub backoff_ms: u64,
    /// The members that serve clients.
    pub members: Vec<String>,
    /// By keyspace, the members that served reads side by side before the faults.
    #[serde(default)]
    pub peers: BTreeMap<String, Vec<String>>,
}

impl RunNote for FinalReadsBegin {
    const NAME: &'static str = "final-reads-begin";
}

/// What a target reports before the final reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum TargetState {
    /// Every node is ready. Only reads can tell whether copies are equal.
    #[default]
    Ready,
    /// The digests of the replicas are equal, but work may be outstanding.
    Converged,
    /// The replicas are equal, and their background work is done.
    Idle,
    /// The target has used up `quiesce` without becoming ready or converging.
    Unsettled,
    /// A single server has started on a crash state.
    Restarted,
}

/// A round begins. The operations up to the next of these notes are its reads.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Round {
    /// The workload's keyspace.
    pub keyspace: String,
    /// What it sends.
    pub reads: RoundKind,
    /// When the obligations are due, in nanoseconds since the run began.
    pub due: u64,
    /// How long an indeterminate update may take to spread, once a final read has shown it.
    #[serde(rename = "quiesce ms")]
    pub quiesce_ms: u64,
    /// How much time the machine has taken from the nodes since the final reads began.
    #[serde(rename = "lost ms", default)]
    pub lost_ms: u64,
    /// The nodes that clients may use, if it sends their reads. Checkers of every read then see those.
    #[serde(rename = "client nodes", default, skip_serializing_if = "Vec::is_empty")]
    pub client_nodes: Vec<String>,
    /// Whether it reads only some keys.
    #[serde(rename = "sample", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_sample: bool,
    /// In how many rounds directly before it everything held.
    #[serde(default)]
    pub held: usize,
    /// Whether an earlier round has missed data that the one before it had shown.
    #[serde(rename = "went back", default, skip_serializing_if = "std::ops::Not::not")]
    pub went_back: bool,
}

impl RunNote for Round {
    const NAME: &'static str = "round";
}

/// What a round sends, in the order in which a workload gets its rounds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RoundKind {
    /// Reads of each node's own copy.
    #[default]
    Local,
    /// The final transactions, of which only a [`Comparison`] is recorded.
    Comparison,
    /// The reads of clients, through each node.
    Ordinary,
    /// The final transactions, or the final reads of a custom workload.
    Transactions,
    /// One pass over queues or logs.
    Drain,
}

/// The result of a round that compares the nodes' replies. These are no operations of the history,
/// because a lagging replica may give replies that the workload's checkers forbid.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Comparison {
    /// The keyspace of its round.
    pub keyspace: String,
    /// Whether two nodes answered the same read.
    #[serde(rename = "compared")]
    pub has_compared: bool,
    /// The first key on which replies differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub differing: Option<String>,
    /// Whether replies differ in more than the effects of indeterminate updates.
    #[serde(default, rename = "unexplained", skip_serializing_if = "std::ops::Not::not")]
    pub is_unexplained: bool,
    /// Hashes of those effects that only some nodes show, in groups whose members may hide each other.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spreading: Vec<Vec<String>>,
    /// The nodes that answered no read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent: Vec<String>,
}

impl RunNote for Comparison {
    const NAME: &'static str = "comparison";
}

/// Every node is now partitioned from all others for local reads, or no longer.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ReadIsolation {
    /// Whether the partition begins.
    #[serde(rename = "active")]
    pub is_active: bool,
    /// Whether it begins after an uninterrupted `quiesce`, so that its rounds are due.
    #[serde(rename = "due", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_due: bool,
}

impl RunNote for ReadIsolation {
    const NAME: &'static str = "read-isolation";
}

/// The target's repair command has run again, for updates that may have appeared after its first run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Repaired {}

impl RunNote for Repaired {
    const NAME: &'static str = "repaired";
}

/// The final reads are complete.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct FinalReadsEnd {}

impl RunNote for FinalReadsEnd {
    const NAME: &'static str = "final-reads-end";
}
