//! Reads the files of earlier releases, and returns today's types.

use checker::AnomalyKind;
use itertools::Itertools as _;

use crate::saved::CauseFields;

/// Extracts the fields of a cause from its `report`, for a state that was saved without `cause.json`.
pub(crate) fn cause_fields(report: &str) -> CauseFields {
    let heading = report.lines().next().and_then(|it| Some(it.split_once(": ")?.1));
    let row = report.split_once("\n  Result").map(|(_, rest)| {
        rest.lines().take_while(|it| it.starts_with("   ")).map(str::trim).join(" ")
    });
    CauseFields {
        heading: heading.unwrap_or(AnomalyKind::FailedRecovery.name()).to_owned(),
        result: row.unwrap_or_else(|| "the state failed its check".to_owned()),
    }
}
