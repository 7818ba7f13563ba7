//! The status of a run in a result.

use checker::Verdict;
use serde::{Deserialize, Serialize};

/// What became of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// A property was violated, also if the run was stopped later.
    Invalid,
    /// The harness failed.
    Error,
    /// No violation was found, but not everything could be checked.
    Unknown,
    /// The run was stopped before its end, and no violation was found.
    CutShort,
    /// The batch stopped before it started the run.
    NotStarted,
    /// The run belongs to a shard of which there is no record.
    Missing,
    /// All checked properties hold.
    Valid,
    /// Only known failures occurred.
    Known,
    /// The user's command under `schism up` succeeded, or an unknown history matches its snapshot. That is no verdict.
    Passed,
}

impl Status {
    /// All statuses, in the order of the reports.
    pub const IN_ORDER: &[Status] = &[
        Status::Invalid,
        Status::Error,
        Status::Unknown,
        Status::CutShort,
        Status::NotStarted,
        Status::Missing,
        Status::Known,
        Status::Valid,
        Status::Passed,
    ];

    /// Whether a run with this status lets a job pass.
    pub fn is_success(self) -> bool {
        matches!(self, Status::Valid | Status::Known | Status::Passed)
    }

    /// Returns the name of the status in reports.
    pub fn word(self) -> &'static str {
        match self {
            Status::Invalid => "invalid",
            Status::Error => "error",
            Status::Unknown => "unknown",
            Status::CutShort => "cut short",
            Status::NotStarted => "not started",
            Status::Missing => "missing",
            Status::Valid => "valid",
            Status::Known => "known",
            Status::Passed => "passed",
        }
    }
}

impl From<Verdict> for Status {
    fn from(verdict: Verdict) -> Status {
        match verdict {
            Verdict::Valid => Status::Valid,
            Verdict::Unknown => Status::Unknown,
            Verdict::Invalid => Status::Invalid,
        }
    }
}
