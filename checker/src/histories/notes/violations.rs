//! Notes of violations that no operation in the history shows.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::RunNote;

/// A node exited unexpectedly.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Crash {
    /// The node's name.
    pub node: String,
    /// How its process ended, such as `exited with code 101`.
    pub status: String,
    /// The failed assertion, panic or other fatal message in its log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The end of its log.
    #[serde(rename = "last output")]
    pub last_output: String,
}

impl RunNote for Crash {
    const NAME: &'static str = "crash";
    const IS_VIOLATION: bool = true;
}

impl Default for Crash {
    fn default() -> Crash {
        Crash { node: unknown(), status: unknown(), cause: None, last_output: unknown() }
    }
}

/// A node keeps refusing an operation although the cluster is quiescent.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Unserved {
    /// The node's name.
    pub node: String,
    /// The kind of operation. Releases without this field probed only reads.
    pub operation: String,
    /// The key of the last attempt.
    pub key: String,
    /// The error of the last attempt.
    pub error: String,
}

impl RunNote for Unserved {
    const NAME: &'static str = "unserved";
    const IS_VIOLATION: bool = true;
}

impl Default for Unserved {
    fn default() -> Unserved {
        Unserved { node: unknown(), operation: "read".to_owned(), key: unknown(), error: unknown() }
    }
}

/// A request that is not in the history, such as a probe, received a corrupt value.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct CorruptValue {
    /// The node that answered.
    pub node: String,
    /// The request's function.
    pub operation: String,
    /// The request's key.
    pub key: String,
    /// The client's error.
    pub error: String,
}

impl RunNote for CorruptValue {
    const NAME: &'static str = "corrupt-value";
    const IS_VIOLATION: bool = true;
}

impl Default for CorruptValue {
    fn default() -> CorruptValue {
        CorruptValue { node: unknown(), operation: unknown(), key: unknown(), error: unknown() }
    }
}

/// A connected majority had no leader, or several, for longer than the suite allows.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ElectionTimeout {
    /// The nodes that ran and reached each other.
    pub majority: Vec<String>,
    /// Those that claimed to lead, when last several did.
    pub leaders: Vec<String>,
    /// Whether other nodes, or none, claimed to lead at other times of the period.
    #[serde(rename = "leaders changed", default, skip_serializing_if = "std::ops::Not::not")]
    pub have_leaders_changed: bool,
    /// When this was first observed, on the history's clock.
    #[serde(rename = "since ms")]
    pub since_ms: u64,
    /// For how long it was observed.
    #[serde(rename = "for ms")]
    pub duration_ms: u64,
}

impl RunNote for ElectionTimeout {
    const NAME: &'static str = "election-timeout";
}

/// The results of a node's assertions, or of its `fail-on-log` patterns.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Assertions {
    /// The node's name, or `a client`.
    #[serde(default = "unknown")]
    pub node: String,
    /// How many were evaluated and held.
    #[serde(default)]
    pub passed: u64,
    /// A description of each failure, by message or pattern.
    pub failed: BTreeMap<String, String>,
}

impl RunNote for Assertions {
    const NAME: &'static str = "assertions";
}

fn unknown() -> String {
    "unknown".to_owned()
}
