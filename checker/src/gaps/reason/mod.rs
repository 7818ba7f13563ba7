//! Why a verdict is unknown: the [`Reason`], and the detail of one occurrence.

#[macro_use]
mod benchmarks;
#[macro_use]
mod crash_points;
#[macro_use]
mod histories;
#[macro_use]
mod runs;
mod table;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use self::table::Reason;

impl Reason {
    /// Returns the reason with this [`name`](Reason::name).
    pub fn from_name(name: &str) -> Option<Reason> {
        Reason::ALL.iter().copied().find(|it| it.name() == name)
    }

    /// Adds what happened in this case, as a clause.
    pub fn because(self, detail: impl Into<String>) -> Undecided {
        Undecided { reason: self, detail: detail.into(), node: None }
    }

    /// Returns the result of a check that is unknown for this reason, for [`Finding::of`](crate::Finding::of).
    pub fn unknown<T>(self, detail: impl Into<String>) -> Result<T, Undecided> {
        Err(self.because(detail))
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for Reason {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}

/// A name of a later release is read as [`Reason::Unnamed`].
impl<'de> Deserialize<'de> for Reason {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Reason, D::Error> {
        Ok(Reason::from_name(&String::deserialize(deserializer)?).unwrap_or(Reason::Unnamed))
    }
}

/// Why one check could not be decided. It is displayed as its detail and a tag such as `[reason: starved]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Undecided {
    /// What happened, as a clause.
    pub detail: String,
    /// The kind of cause, which determines the remedy.
    pub reason: Reason,
    /// The node, if it concerns only one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
}

impl Undecided {
    /// Names the node, so that a waiver can be limited to it.
    #[must_use]
    pub fn on(self, node: impl Into<String>) -> Undecided {
        Undecided { node: Some(node.into()), ..self }
    }

    /// Puts `text` before the detail.
    #[must_use]
    pub fn preceded_by(self, text: &str) -> Undecided {
        Undecided { detail: format!("{text}{}", self.detail), ..self }
    }

    /// Puts `text` after the detail.
    #[must_use]
    pub fn followed_by(self, text: &str) -> Undecided {
        Undecided { detail: self.detail + text, ..self }
    }
}

impl fmt::Display for Undecided {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} [reason: {}]", self.detail, self.reason)
    }
}
