//! What a benchmark and a gate have in common: their checks, and how reports state their ruling.

use checker::{Ruling, Verdict, WaiverSyntax};
use serde::{Deserialize, Serialize, Serializer};

use crate::text::gaps;
use crate::text::plain::Style;

/// A requirement that the measurements decide, such as a threshold. What they do not decide is a gap.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Check {
    /// Whether it holds.
    #[serde(rename = "met")]
    pub is_met: bool,
    /// The requirement and the measurement, in a sentence.
    pub summary: String,
}

impl Check {
    /// Returns a violation.
    pub fn failed(summary: String) -> Check {
        Check { is_met: false, summary }
    }
}

/// Returns the first word of a report.
pub(super) fn word(ruling: &Ruling, checks: &[Check]) -> &'static str {
    match ruling.verdict() {
        Verdict::Invalid => "Failed",
        Verdict::Unknown => "Unknown",
        Verdict::Valid if checks.is_empty() => "Measured",
        Verdict::Valid => "Passed",
    }
}

/// Returns a line for each gap and waiver, and the remedies.
pub(super) fn gap_lines(ruling: &Ruling) -> Vec<String> {
    gaps::lines(ruling, WaiverSyntax::Option)
}

/// Renders [`gap_lines`] for a terminal.
pub(super) fn gap_text(ruling: &Ruling, style: Style) -> String {
    gaps::text(ruling, WaiverSyntax::Option, style)
}

/// Serializes `ruling` with its verdict, for the programs of users.
pub(super) fn with_verdict<S: Serializer>(
    ruling: &Ruling,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    #[derive(Serialize)]
    struct Written<'r> {
        verdict: Verdict,
        #[serde(flatten)]
        ruling: &'r Ruling,
    }

    Written { verdict: ruling.verdict(), ruling }.serialize(serializer)
}
