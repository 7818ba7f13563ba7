//! Checks that every known failure that a suite marks as `required` occurred in some run, so that a fix is noticed.
//!
//! A known failure is a violation that the suite expects. `record.calls` are the recorded invocations of `schism`.

use std::collections::{BTreeMap, BTreeSet};

use results::batch::{Conclusion, Report, Run};
use results::known::KnownOutcome;

use super::invocation::{Invocation, InvocationEnd};
use super::record::BatchRecord;
use super::selection::Shard;

/// Makes `report` invalid if a required failure occurred in no run of `record`. If the report covers only one shard, or
/// has not passed anyway, only a note is added, because a missing run might have shown the failure.
pub(super) fn check_required_failures(record: &BatchRecord, report: &mut Report) {
    let explored = record.explorations.iter().flat_map(|merged| &merged.cases);
    let mut failures =
        missing_failures(record.calls.iter().flat_map(|call| &call.runs).chain(explored));
    // A complete, unsharded invocation must show the failures itself. Merging it with others must not excuse it.
    for invocation in record.calls.iter().filter(|call| is_whole_job(call)) {
        failures.extend(missing_failures(invocation.runs.iter()));
    }
    let is_decided = report.shard.is_none()
        && matches!(report.conclusion, Conclusion::Valid | Conclusion::Passed);
    for (suite, failure) in failures {
        if is_decided {
            report.conclusion = Conclusion::Invalid;
            report.problems.push(format!(
                "A required known failure of {suite} did not occur ({failure}). If it is fixed, remove the entry."
            ));
        } else {
            report.notes.push(format!(
                "A required known failure of {suite} did not occur in these runs ({failure})."
            ));
        }
    }
}

/// Whether `invocation` is not a shard, ran to completion, and had only successful runs.
fn is_whole_job(invocation: &Invocation) -> bool {
    invocation.shard() == Shard::UNSHARDED
        && invocation.ending == InvocationEnd::Complete
        && invocation.runs.iter().all(|run| run.status.is_success())
}

/// Returns the suite's name and a description for each required failure that occurred in none of `runs`.
fn missing_failures<'r>(runs: impl Iterator<Item = &'r Run>) -> BTreeSet<(String, String)> {
    let mut outcomes = BTreeMap::<String, KnownOutcome>::new();
    for (suite, known) in runs.filter_map(|run| Some((run.subject(), run.scope.known.as_ref()?))) {
        outcomes.entry(suite).and_modify(|all| all.merge(known)).or_insert_with(|| known.clone());
    }
    let failures = outcomes.iter().flat_map(|(suite, outcome)| {
        outcome.missing().map(move |entry| (suite.clone(), format!("{entry}: {}", entry.reason)))
    });
    failures.collect()
}
