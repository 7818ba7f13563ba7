//! Describes how a Dynamo-style database under test accepts read and write quorums (R and W), and what they guarantee.

use std::time::Duration;

use itertools::Itertools as _;
use jiff::fmt::serde::unsigned_duration::friendly::compact::optional as maybe_duration;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use workloads::Level;

use crate::schema::values::DurationText;

/// The read and write quorums of a target.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Quorums {
    /// Whether the client takes R and W from the fields `r` and `w` of each request.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub per_request: bool,
    /// The values that R and W can have: numbers, and names such as `QUORUM`. Default: 1 to N, the replica count.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub levels: Vec<Level>,
    /// Whether only the key's own replicas count towards R and W, and no fallback nodes. Only then do overlapping
    /// quorums guarantee fresh reads.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strict: bool,
    /// The longest time that a node takes to mark an unreachable peer as down.
    #[serde(with = "maybe_duration", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "DurationText")]
    pub failure_detection: Option<Duration>,
    /// Operations per second that `schism sweep` sends, summed over all R and W, without `--rate`. Default: 144.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("default" = 144))]
    pub rate: Option<u32>,
}

impl Quorums {
    /// Returns why R or W cannot be `level` if each key has `replicas` copies, or `None` if it can. The caller
    /// completes the message by putting the setting's name in front.
    pub fn unsupported_reason(&self, level: Level, replicas: usize) -> Option<String> {
        let is_known = match &self.levels[..] {
            [] => matches!(level, Level::Count(_)),
            levels => levels.contains(&level),
        };
        if !is_known {
            let levels =
                if self.levels.is_empty() { "numbers" } else { &self.levels.iter().join(", ") };
            return Some(format!("cannot be {level}: the target's `quorums.levels` are {levels}"));
        }
        let quorum_size = level.of(replicas);
        quorum_size.is_none().then(|| format!("is from 1 to N, which is {replicas}"))
    }
}
