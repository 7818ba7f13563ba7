//! Checks that each required known failure occurred in some run of its suite, so that a fix is noticed.

use std::collections::BTreeMap;

use results::batch::{Conclusion, Report};
use results::known::KnownOutcome;

use super::call::Call;

/// Fails `report` for each required failure that no run of `calls` shows. If a run that is lacking or has failed
/// could have shown it, there is only a note.
pub(super) fn check(calls: &[Call], report: &mut Report) {
    let mut outcomes = BTreeMap::<String, KnownOutcome>::new();
    for run in calls.iter().flat_map(|call| &call.runs) {
        if let Some(known) = &run.scope.known {
            outcomes
                .entry(run.subject())
                .and_modify(|it| it.merge(known))
                .or_insert_with(|| known.clone());
        }
    }
    let is_decided = report.shard.is_none() && report.conclusion == Conclusion::Valid;
    for (subject, outcome) in &outcomes {
        for entry in outcome.missing() {
            let failure = format!("{entry}: {}", entry.reason);
            if is_decided {
                report.conclusion = Conclusion::Invalid;
                report.problems.push(format!(
                    "A required known failure of {subject} did not occur ({failure}). If it is fixed, remove the entry."
                ));
            } else {
                report.notes.push(format!(
                    "A required known failure of {subject} did not occur in these runs ({failure})."
                ));
            }
        }
    }
}
