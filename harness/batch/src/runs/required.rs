//! A suite may list violations that it expects (*known failures*), and mark them as `required`. This module checks that
//! each required one occurred in some run, so that users notice when its bug is fixed.

use std::collections::{BTreeMap, BTreeSet};

use results::batch::{Conclusion, Report, Run};
use results::known::KnownOutcome;

use super::invocation::{Invocation, InvocationEnd};
use super::record::BatchRecord;
use super::selection::Shard;

/// Makes `report` invalid if a required failure occurred in no run of `record`. Some reports only get a note, because a
/// missing run might have shown the failure: those that have not passed, and those of one CI job's share of the runs.
pub(super) fn check_required_failures(record: &BatchRecord, report: &mut Report) {
    // `calls` are the invocations of `schism`. An exploration's `cases` are one `Run` per bug, and a summary.
    let explored = record.explorations.iter().flat_map(|exploration| &exploration.cases);
    let mut missing = missing_failures(record.calls.iter().flat_map(|it| &it.runs).chain(explored));
    // An invocation that passed a whole batch is also checked alone, so that other invocations cannot hide a fix.
    for invocation in record.calls.iter().filter(|it| has_passed_whole_batch(it)) {
        missing.extend(missing_failures(invocation.runs.iter()));
    }
    let has_passed_all_runs = report.shard.is_none()
        && matches!(report.conclusion, Conclusion::Valid | Conclusion::Passed);
    for (suite, failure) in missing {
        if has_passed_all_runs {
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

/// Whether `invocation` ran a whole batch, not just one CI job's share (a shard), and all its runs succeeded.
fn has_passed_whole_batch(invocation: &Invocation) -> bool {
    invocation.shard() == Shard::UNSHARDED
        && invocation.ending == InvocationEnd::Complete
        && invocation.runs.iter().all(|run| run.status.is_success())
}

/// Returns the suite's name and a description for each required failure that occurred in none of `runs`.
fn missing_failures<'r>(runs: impl Iterator<Item = &'r Run>) -> BTreeSet<(String, String)> {
    let mut outcomes = BTreeMap::<String, KnownOutcome>::new();
    // A run's `subject` names its suite, and `scope.known` says which of the suite's known failures occurred.
    for (suite, known) in runs.filter_map(|run| Some((run.subject(), run.scope.known.as_ref()?))) {
        outcomes.entry(suite).and_modify(|all| all.merge(known)).or_insert_with(|| known.clone());
    }
    let failures = outcomes.iter().flat_map(|(suite, outcome)| {
        outcome.missing().map(move |entry| (suite.clone(), format!("{entry}: {}", entry.reason)))
    });
    failures.collect()
}
