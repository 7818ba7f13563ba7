//! Notes of how far a test got, and of what it left unchecked.
//!
//! Where an absent field means success, unknown fields are errors: one may be that field, misspelled.

use serde::{Deserialize, Deserializer, Serialize};

use super::RunNote;
use crate::{Gap, Undecided};

/// A phase begins.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Phase {
    /// Its name.
    #[serde(rename = "phase")]
    pub name: String,
}

impl RunNote for Phase {
    const NAME: &'static str = "phase";
}

impl Phase {
    /// Clients work, and there are no faults yet.
    pub const WARM_UP: &str = "warm-up";
    /// Faults are injected and healed.
    pub const FAULTS: &str = "faults";
    /// All faults are healed, and clients go on.
    pub const RECOVERY: &str = "recovery";
    /// Clients have stopped, and replicas converge.
    pub const QUIESCE: &str = "quiesce";
    /// All data is read.
    pub const FINAL_READS: &str = "final reads";
}

/// The wait for quiescence has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Quiesce {
    /// Whether the cluster became quiescent in time.
    #[serde(rename = "quiescent")]
    pub is_quiescent: bool,
    /// Why it did not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub because: Option<String>,
    /// `Some(false)`: all nodes were ready, but no replicas were compared.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compared: Option<bool>,
}

impl RunNote for Quiesce {
    const NAME: &'static str = "quiesce";
}

/// The result of the final probe of one kind of operation.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Probe {
    /// The workload's keyspace.
    pub keyspace: String,
    /// `read`, `update`, `read of KEY`, and so on.
    pub operation: String,
    /// The last error and its node, if the probe never succeeded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// After an error: a node outside the workload's placement that did serve.
    #[serde(rename = "served by", skip_serializing_if = "Option::is_none")]
    pub served_by: Option<String>,
}

impl RunNote for Probe {
    const NAME: &'static str = "probe";
}

/// Some nodes refused the final drain because they do not lead.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Followers {
    /// The workload's keyspace.
    pub keyspace: String,
    /// The nodes' names.
    pub nodes: Vec<String>,
}

impl RunNote for Followers {
    const NAME: &'static str = "followers";
}

/// Limits of the verdict.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// What the verdict does not cover. Reports list it.
    #[serde(rename = "not checked", skip_serializing_if = "Vec::is_empty")]
    pub not_checked: Vec<String>,
    /// The symptoms and unmet demands, which keep the run from being valid.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub undecided: Vec<Undecided>,
    /// A keyspace whose client has no replica reads.
    #[serde(rename = "no local reads", skip_serializing_if = "Option::is_none")]
    pub no_local_reads: Option<String>,
    /// A node that has answered the final reads of some keys, and kept failing those of others.
    #[serde(rename = "partly readable", skip_serializing_if = "Option::is_none")]
    pub partly_readable: Option<String>,
    /// A keyspace whose latest round was not due after all, because the machine starved the nodes during it.
    #[serde(rename = "starved round", skip_serializing_if = "Option::is_none")]
    pub starved_round: Option<String>,
    /// In a history without rounds: the keyspace whose final reads are repeated while data is missing.
    /// `Some(None)` ends that.
    #[serde(
        rename = "awaits data",
        deserialize_with = "present",
        skip_serializing_if = "Option::is_none"
    )]
    pub awaits_data: Option<Option<String>>,
}

impl From<Gap> for Limits {
    fn from(gap: Gap) -> Limits {
        match gap {
            Gap::Undecided(why) => Limits { undecided: vec![why], ..Limits::default() },
            Gap::Scope(what) => Limits { not_checked: vec![what], ..Limits::default() },
        }
    }
}

impl RunNote for Limits {
    const NAME: &'static str = "limits";
}

/// The user's command under `schism up` has exited.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CommandExit {
    /// The command line. Empty for an interactive shell.
    pub command: String,
    /// Its exit code.
    pub code: u8,
}

impl RunNote for CommandExit {
    const NAME: &'static str = "command-exit";
}

/// A single server is started on a recorded crash state. Earlier operations precede the crash.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct CrashState {
    /// Whether the files were corrupted, so that the server may refuse to work on them.
    pub corrupted: bool,
}

impl RunNote for CrashState {
    const NAME: &'static str = "crash-state";
}

/// The check of a crash state has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CrashRecovery {
    /// Why the server failed to start, to read or to write, if it did.
    #[serde(deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl RunNote for CrashRecovery {
    const NAME: &'static str = "crash-recovery";
}

/// Reads an optional field for which `null` does not mean absent.
fn present<'de, D: Deserializer<'de>, T: Deserialize<'de>>(
    field: D,
) -> Result<Option<T>, D::Error> {
    T::deserialize(field).map(Some)
}
