//! Checks that each required known failure occurred in some run of its suite, so that a fix is noticed.

use std::collections::{BTreeMap, BTreeSet};

use results::batch::{Conclusion, Report, Run};
use results::known::KnownOutcome;

use super::invocation::{Invocation, InvocationEnd};
use super::record::BatchRecord;
use super::selection::Shard;

/// Fails `report` for each required failure that no run of `record` shows. If a run that is lacking or has failed
/// could have shown it, there is only a note.
pub(super) fn check_required_failures(record: &BatchRecord, report: &mut Report) {
    let explored = record.explorations.iter().flat_map(|it| &it.cases);
    let mut failures =
        missing_failures(record.calls.iter().flat_map(|it| &it.runs).chain(explored));
    // Such an invocation has failed by itself, which a merge must not clear.
    for invocation in record.calls.iter().filter(|it| is_whole_job(it)) {
        failures.extend(missing_failures(invocation.runs.iter()));
    }
    let is_decided = report.shard.is_none()
        && matches!(report.conclusion, Conclusion::Valid | Conclusion::Passed);
    for (subject, failure) in failures {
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

/// Whether `invocation` leaves no run to another shard or to a retry.
fn is_whole_job(invocation: &Invocation) -> bool {
    invocation.shard() == Shard::WHOLE
        && invocation.ending == InvocationEnd::Complete
        && invocation.runs.iter().all(|it| it.status.is_success())
}

/// Returns the subject and the description of each required failure that none of `runs` shows.
fn missing_failures<'r>(runs: impl Iterator<Item = &'r Run>) -> BTreeSet<(String, String)> {
    let mut outcomes = BTreeMap::<String, KnownOutcome>::new();
    for run in runs {
        if let Some(known) = &run.scope.known {
            let outcome = outcomes.entry(run.subject());
            outcome.and_modify(|it| it.merge(known)).or_insert_with(|| known.clone());
        }
    }
    let failures = outcomes.iter().flat_map(|(subject, outcome)| {
        outcome.missing().map(move |entry| (subject.clone(), format!("{entry}: {}", entry.reason)))
    });
    failures.collect()
}
