//! Formats the parts of a [`Summary`] that every report states alike.

use checker::{Finding, Verdict};

use super::summary::{Counts, Summary};
use crate::counterexample::explanation::{extent, meaning};
use crate::text::quantity;

/// Returns a sentence that explains the verdict of a run.
pub(crate) fn meaning_of_run(summary: &Summary, findings: &[Finding]) -> String {
    let meaning = meaning(summary.verdict, findings, &summary.faults)
        + &extent(findings, &summary.faults, &summary.contexts);
    match (summary.run.interrupted, summary.verdict) {
        (false, _) => meaning,
        (true, Verdict::Invalid) => format!("{meaning} The run was interrupted."),
        (true, _) => "The run was interrupted. No violation was found up to that point.".to_owned(),
    }
}

/// Formats the duration of a run, and whether it was interrupted.
pub(crate) fn lasted(summary: &Summary) -> String {
    let stopped = if summary.run.interrupted { ", interrupted" } else { "" };
    quantity::duration(summary.duration_ms) + stopped
}

/// Formats numbers of operations: `8 003 ok, 90 info, 27 fail`.
pub(crate) fn counts(counts: Counts) -> String {
    let [ok, info, fail] = [counts.ok, counts.info, counts.fail].map(quantity::count);
    format!("{ok} ok, {info} info, {fail} fail")
}
