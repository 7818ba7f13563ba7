//! Decides what the calls of a record show together: the status that stands for each run, and the conclusion.
//!
//! Of several attempts at one suite and seed the worst verdict stands, so that a retry never clears a violation. Any
//! verdict replaces the lack of one, so that a retry can complete a shard that was cut short. The cases of
//! other commands all count, from every attempt.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use results::batch::{Conclusion, Report, Run, Status, Totals};

use super::call::{Call, Ending};
use super::record::Record;
use super::required;
use super::selection::{Selection, Shard};

/// What one call did about one suite and seed.
#[derive(Clone, Copy)]
struct Attempt<'r> {
    status: Status,
    /// `None` if it was never started.
    run: Option<&'r Run>,
    /// `None` if its shard is missing.
    call: Option<&'r Call>,
}

/// The shards of one batch that no call has reported on.
struct Gap<'r> {
    /// The selection of a shard that is there.
    sibling: &'r Selection,
    numbers: BTreeSet<u16>,
}

/// Returns what `record` shows.
pub(super) fn report(record: &Record) -> Report {
    let gaps = if record.merged { gaps(&record.calls) } else { Vec::new() };
    let standing = standing(&record.calls, &gaps);
    let cases = record.calls.iter().filter(|call| call.selection.is_none()).flat_map(|call| {
        call.runs.iter().map(move |run| {
            (run.subject(), Attempt { status: run.status, run: Some(run), call: Some(call) })
        })
    });
    let batches = standing.iter().map(|(&(suite, _), &attempt)| (suite.to_owned(), attempt));
    let (subjects, attempts): (Vec<_>, Vec<_>) = batches.chain(cases).unzip();
    let mut suites = BTreeMap::<String, Totals>::new();
    for (subject, attempt) in subjects.into_iter().zip(&attempts) {
        suites.entry(subject).or_default().add(attempt.status);
    }
    let mut runs: Vec<Run> = attempts.iter().filter_map(|attempt| attempt.run).cloned().collect();
    runs.sort_by_key(|run| Status::IN_ORDER.iter().position(|&status| status == run.status));
    let errors = record.calls.iter().filter_map(|call| call.problem(&record.calls));
    let problems: Vec<String> =
        gaps.iter().map(Gap::sentence).chain(record.unread.clone()).chain(errors).collect();
    let shard = record.calls.first().map(Call::shard);
    let mut report = Report {
        conclusion: conclusion(&attempts, &problems),
        shard: shard.filter(|&it| !record.merged && it != Shard::WHOLE).map(String::from),
        suites,
        runs,
        problems,
        notes: early_ends(&standing).into_iter().chain(retries(&record.calls)).collect(),
    };
    required::check(&record.calls, &mut report);
    report
}

type Standing<'r> = BTreeMap<(&'r str, u64), Attempt<'r>>;

/// Returns the attempt that stands for each suite and seed. Of equal ones it is the last.
fn standing<'r>(calls: &'r [Call], gaps: &[Gap<'r>]) -> Standing<'r> {
    let mut standing = Standing::new();
    let mut offer = |key, status, run, call| {
        let attempt = Attempt { status, run, call };
        let known = standing.entry(key).or_insert(attempt);
        if weight(status) >= weight(known.status) {
            *known = attempt;
        }
    };
    for gap in gaps {
        let missing = gap.sibling.runs_of(|number| gap.numbers.contains(&number));
        missing.for_each(|key| offer(key, Status::Missing, None, None));
    }
    for call in calls {
        let Some(selection) = &call.selection else { continue };
        selection.runs().for_each(|key| offer(key, Status::NotStarted, None, Some(call)));
        for run in &call.runs {
            offer((&run.suite, run.seed), run.status, Some(run), Some(call));
        }
    }
    standing
}

/// Of two attempts, that with the greater weight stands.
fn weight(status: Status) -> u8 {
    match status {
        Status::Missing => 0,
        Status::NotStarted => 1,
        Status::CutShort => 2,
        Status::Error => 3,
        Status::Valid | Status::Passed => 4,
        Status::Known => 5,
        Status::Unknown => 6,
        Status::Invalid => 7,
    }
}

fn conclusion(attempts: &[Attempt<'_>], problems: &[String]) -> Conclusion {
    let any = |conclusion| attempts.iter().any(|attempt| attempt.conclusion() == conclusion);
    if any(Conclusion::Invalid) {
        Conclusion::Invalid
    } else if any(Conclusion::Incomplete) || !problems.is_empty() {
        Conclusion::Incomplete
    } else if any(Conclusion::Unknown) {
        Conclusion::Unknown
    } else if any(Conclusion::Passed) && attempts.iter().all(|it| it.status != Status::Valid) {
        Conclusion::Passed
    } else {
        Conclusion::Valid
    }
}

impl Attempt<'_> {
    fn conclusion(&self) -> Conclusion {
        let was_asked_to_stop =
            |call: &Call| matches!(call.ending, Ending::TimeLimit | Ending::FailFast);
        match self.status {
            Status::Valid | Status::Known => Conclusion::Valid,
            Status::Passed => Conclusion::Passed,
            Status::Invalid => Conclusion::Invalid,
            Status::Unknown => Conclusion::Unknown,
            Status::CutShort | Status::NotStarted if self.call.is_some_and(was_asked_to_stop) => {
                Conclusion::Unknown
            }
            Status::CutShort | Status::NotStarted | Status::Error | Status::Missing => {
                Conclusion::Incomplete
            }
        }
    }
}

/// Returns the missing shards. Calls belong to one batch if they have the same suites, seeds and number of shards.
fn gaps(calls: &[Call]) -> Vec<Gap<'_>> {
    let mut gaps = BTreeMap::new();
    for selection in calls.iter().filter_map(|call| call.selection.as_ref()) {
        let Selection { suites, seeds, shard } = selection;
        let all = || Gap { sibling: selection, numbers: (1..=shard.of).collect() };
        gaps.entry((suites, seeds, shard.of)).or_insert_with(all).numbers.remove(&shard.number);
    }
    gaps.into_values().filter(|gap| !gap.numbers.is_empty()).collect()
}

impl Gap<'_> {
    fn sentence(&self) -> String {
        let Selection { suites, seeds, shard } = self.sibling;
        let shards = self.numbers.iter().map(|number| format!("{number}/{}", shard.of)).join(", ");
        let subject = if self.numbers.len() == 1 { "Shard" } else { "Shards" };
        let verb = if self.numbers.len() == 1 { "is" } else { "are" };
        format!(
            "{subject} {shards} {verb} missing (seeds {seeds} of {}).",
            suites.iter().join(", ")
        )
    }
}

/// Says of each call that has left runs undone why it has.
fn early_ends(standing: &Standing<'_>) -> Vec<String> {
    let undone =
        standing.values().filter(|it| matches!(it.status, Status::CutShort | Status::NotStarted));
    let ends: BTreeSet<_> =
        undone.filter_map(|it| it.call).map(|it| (it.shard(), it.ending)).collect();
    let sentence = |(shard, ending): (Shard, Ending)| {
        let subject =
            if shard == Shard::WHOLE { "The batch".to_owned() } else { format!("Shard {shard}") };
        let predicate = match ending {
            Ending::Complete | Ending::Failed | Ending::WrongUsage => return None,
            Ending::Unfinished => {
                "had not ended when its record was written: it is still running, or it was killed"
            }
            Ending::TimeLimit => "reached its time limit",
            Ending::FailFast => "stopped at its first failure",
            Ending::Interrupted => "was interrupted",
        };
        Some(format!("{subject} {predicate}."))
    };
    ends.into_iter().filter_map(sentence).collect()
}

fn retries(calls: &[Call]) -> Option<String> {
    let runs = calls.iter().filter(|call| call.selection.is_some()).flat_map(|call| &call.runs);
    let retried = runs.map(|run| (&run.suite, run.seed)).duplicates().count();
    (retried > 0).then(|| {
        format!("Runs that were tried more than once: {retried}. The worst verdict of each counts.")
    })
}

#[cfg(test)]
mod tests;
