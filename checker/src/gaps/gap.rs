//! A gap: something that a result does not show to hold.

use serde::{Deserialize, Serialize};

use super::reason::{Reason, Undecided};

/// Something that a result does not show to hold.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Gap {
    /// A symptom or an unmet demand. The result is unknown, unless it is waived.
    Undecided(Undecided),
    /// Something that the input did not ask for, as a noun phrase. Reports list it as not checked.
    Scope(String),
}

/// What a gap means for the verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GapKind {
    /// Something was seen to go wrong, and is unexplained.
    Symptom,
    /// The input asks for something that was not done or not observed.
    UnmetDemand,
    /// The input does not ask for it.
    Scope,
}

impl Gap {
    /// Returns a note on something that the input did not ask for.
    pub fn scope(what: impl Into<String>) -> Gap {
        Gap::Scope(what.into())
    }

    /// Returns what it means for the verdict.
    pub fn kind(&self) -> GapKind {
        match self {
            Gap::Undecided(why) => why.reason.kind(),
            Gap::Scope(_) => GapKind::Scope,
        }
    }
}

impl From<Undecided> for Gap {
    fn from(why: Undecided) -> Gap {
        Gap::Undecided(why)
    }
}

impl Undecided {
    /// Whether the system under test may have caused it, so that other runs that pass do not make up for it.
    pub fn may_be_a_bug(&self) -> bool {
        self.reason.kind() == GapKind::Symptom && self.reason != Reason::Starved
    }
}

impl GapKind {
    /// Returns its name in the manual.
    pub fn name(self) -> &'static str {
        match self {
            GapKind::Symptom => "symptom",
            GapKind::UnmetDemand => "unmet demand",
            GapKind::Scope => "scope",
        }
    }
}
