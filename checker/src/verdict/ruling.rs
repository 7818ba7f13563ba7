//! The one rule that derives a verdict from violations, gaps and waivers.
//!
//! A result is valid only if everything that its input asks for was observed to hold, and nothing that went wrong
//! is unexplained. Adding a gap never improves a result, and a waiver never clears a violation.

use serde::{Deserialize, Serialize};

use super::finding::Finding;
use super::waiver::{Waived, Waiver};
use crate::gaps::gap::Gap;
use crate::gaps::reason::{Reason, Undecided};

/// The verdict on a history, ordered by severity, so that the maximum combines several verdicts:
/// `Invalid` outranks `Unknown`, and `Unknown` outranks `Valid`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Verdict {
    /// Every property that was checked holds.
    Valid,
    /// No violation was found, but not everything could be decided. [`Finding::undecided`] says why.
    Unknown,
    /// A property is violated, and a counterexample shows it.
    Invalid,
}

impl Verdict {
    /// Applies the rule to what is left after the waivers.
    pub fn of(is_violated: bool, undecided: &[Undecided]) -> Verdict {
        match (is_violated, undecided) {
            (true, _) => Verdict::Invalid,
            (false, [_, ..]) => Verdict::Unknown,
            (false, []) => Verdict::Valid,
        }
    }

    /// Returns the most severe of `verdicts`; `Unknown` if there are none, because nothing was
    /// checked.
    pub fn worst(verdicts: impl IntoIterator<Item = Verdict>) -> Verdict {
        verdicts.into_iter().max().unwrap_or(Verdict::Unknown)
    }
}

impl std::fmt::Display for Verdict {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Verdict::Valid => "valid",
            Verdict::Unknown => "unknown",
            Verdict::Invalid => "invalid",
        })
    }
}

/// The result of a test: whether it found a violation, and its gaps, sorted by their effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Ruling {
    /// Whether a property was violated, or a threshold missed.
    #[serde(rename = "violated")]
    pub is_violated: bool,
    /// The symptoms and unmet demands that no waiver accepts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undecided: Vec<Undecided>,
    /// Those that a waiver accepts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waived: Vec<Waived>,
    /// What the input did not ask for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_checked: Vec<String>,
}

impl Ruling {
    /// Sorts `gaps` by their kind and by `waivers`.
    pub fn of(
        is_violated: bool,
        gaps: impl IntoIterator<Item = Gap>,
        waivers: &[Waiver],
    ) -> Ruling {
        let (mut undecided, mut waived, mut not_checked) = (Vec::new(), Vec::new(), Vec::new());
        for gap in gaps {
            match gap {
                Gap::Scope(what) => not_checked.push(what),
                Gap::Undecided(gap) => match waivers.iter().find(|it| it.covers(&gap)) {
                    Some(it) => waived.push(Waived { gap, waiver: it.reason.clone() }),
                    None => undecided.push(gap),
                },
            }
        }
        Ruling { is_violated, undecided, waived, not_checked }
    }

    /// Combines `findings`, to which the waivers have been [applied](Finding::waive). Without any, it is unknown.
    pub fn of_findings(findings: &[Finding]) -> Ruling {
        let idle =
            findings.is_empty().then(|| Reason::NothingSucceeded.because("nothing was checked"));
        Ruling {
            is_violated: findings.iter().any(|it| !it.anomalies.is_empty()),
            undecided: findings.iter().flat_map(|it| it.undecided.clone()).chain(idle).collect(),
            waived: findings.iter().flat_map(|it| it.waived.clone()).collect(),
            not_checked: Vec::new(),
        }
    }

    /// Returns the verdict.
    pub fn verdict(&self) -> Verdict {
        Verdict::of(self.is_violated, &self.undecided)
    }
}
