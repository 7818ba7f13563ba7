//! Decides what the calls of a record show together: the status that stands for each run, and the conclusion.
//!
//! Of several attempts at one suite and seed the worst verdict stands, so that a retry never clears a violation. Any
//! verdict replaces the lack of one, so that a retry can complete a shard that was cut short. The cases of
//! other commands all count, from every attempt.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use plan::suite::variables::VariableValues;
use results::batch::{Conclusion, Report, Run, Status, Totals};

use super::invocation::{Invocation, InvocationEnd};
use super::record::BatchRecord;
use super::required;
use super::selection::{Selection, Shard};

/// What one call did about one suite and seed.
#[derive(Clone, Copy)]
struct Attempt<'r> {
    status: Status,
    /// `None` if it was never started.
    run: Option<&'r Run>,
    /// `None` if its shard is missing, or it is a case of several calls.
    call: Option<&'r Invocation>,
}

/// The shards of one batch that no call has reported on.
struct Gap<'r> {
    /// The selection of a shard that is there.
    sibling: &'r Selection,
    numbers: BTreeSet<u16>,
}

/// Returns what `record` shows.
pub(super) fn report(record: &BatchRecord) -> Report {
    let gaps = if record.merged { gaps(&record.calls) } else { Vec::new() };
    let standing = standing(&record.calls, &gaps);
    let united = &record.explorations;
    let calls = record.calls.iter();
    let cases = calls.flat_map(|call| {
        let is_repeated = call.is_repeated_by(&record.calls);
        let cases = call.own_cases(united);
        cases
            .filter(move |it| !is_repeated || it.status != Status::CutShort)
            .map(move |run| (run, Some(call)))
    });
    let cases = cases.chain(united.iter().flat_map(|it| &it.cases).map(|run| (run, None)));
    let cases = cases
        .map(|(run, call)| (run.subject(), Attempt { status: run.status, run: Some(run), call }));
    let batches = standing.iter().map(|(&((suite, _), _), &attempt)| (suite.to_owned(), attempt));
    let (subjects, attempts): (Vec<_>, Vec<_>) = batches.chain(cases).unzip();
    let mut suites = BTreeMap::<String, Totals>::new();
    for (subject, attempt) in subjects.into_iter().zip(&attempts) {
        suites.entry(subject).or_default().add(attempt.status);
    }
    let mut runs: Vec<Run> = attempts.iter().filter_map(|attempt| attempt.run).cloned().collect();
    runs.sort_by_key(|run| Status::IN_ORDER.iter().position(|&status| status == run.status));
    let errors = record.calls.iter().filter_map(|call| call.problem(&record.calls, united));
    let states =
        record.calls.iter().filter(|_| record.merged).filter_map(|it| it.missing_state(united));
    let errors = missing_explorers(record).into_iter().chain(states).chain(errors);
    let problems: Vec<String> =
        gaps.iter().map(Gap::sentence).chain(record.unread.clone()).chain(errors).collect();
    let searches = united.iter().filter_map(|it| it.cases.last());
    let efforts = searches.map(|it| format!("Exploration of {}: {}", it.suite, it.message));
    let shard = record.calls.first().map(Invocation::shard);
    let mut report = Report {
        conclusion: conclusion(&attempts, &problems),
        shard: shard.filter(|&it| !record.merged && it != Shard::WHOLE).map(String::from),
        suites,
        runs,
        problems,
        notes: early_ends(&standing)
            .into_iter()
            .chain(retries(&record.calls))
            .chain(efforts)
            .collect(),
    };
    required::check(record, &mut report);
    report
}

type BestAttempts<'r> = BTreeMap<((&'r str, u64), &'r VariableValues), Attempt<'r>>;

/// Returns the attempt that stands for each suite, seed and set of variables. Of equal ones it is the last.
fn standing<'r>(calls: &'r [Invocation], gaps: &[Gap<'r>]) -> BestAttempts<'r> {
    let mut standing = BestAttempts::new();
    let mut offer = |key, status, run, call| {
        let attempt = Attempt { status, run, call };
        let known = standing.entry(key).or_insert(attempt);
        if weight(status) >= weight(known.status) {
            *known = attempt;
        }
    };
    for gap in gaps {
        let missing = gap.sibling.runs_of(|number| gap.numbers.contains(&number));
        missing.for_each(|key| offer((key, &gap.sibling.variables), Status::Missing, None, None));
    }
    for call in calls {
        let Some(selection) = &call.selection else { continue };
        let variables = &selection.variables;
        selection
            .runs()
            .for_each(|key| offer((key, variables), Status::NotStarted, None, Some(call)));
        for run in &call.runs {
            offer(((&run.suite, run.seed), variables), run.status, Some(run), Some(call));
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
    } else if any(Conclusion::Passed) && attempts.iter().all(|it| it.status != Status::Valid)
        || attempts.iter().any(Attempt::is_accepted_unknown)
    {
        Conclusion::Passed
    } else {
        Conclusion::Valid
    }
}

impl Attempt<'_> {
    /// Whether it has passed only because its snapshot is unknown too.
    fn is_accepted_unknown(&self) -> bool {
        self.status == Status::Passed && self.run.is_some_and(|it| !it.reasons.is_empty())
    }

    fn conclusion(&self) -> Conclusion {
        let was_asked_to_stop = |call: &Invocation| {
            matches!(call.ending, InvocationEnd::TimeLimit | InvocationEnd::FailFast)
        };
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

/// Returns the missing shards. Calls belong to one batch if they have the same suites, seeds, variables and number
/// of shards.
fn gaps(calls: &[Invocation]) -> Vec<Gap<'_>> {
    let mut gaps = BTreeMap::new();
    for selection in calls.iter().filter_map(|call| call.selection.as_ref()) {
        let Selection { suites, seeds, shard, variables } = selection;
        let all = || Gap { sibling: selection, numbers: (1..=shard.of).collect() };
        gaps.entry((suites, seeds, variables, shard.of))
            .or_insert_with(all)
            .numbers
            .remove(&shard.number);
    }
    gaps.into_values().filter(|gap| !gap.numbers.is_empty()).collect()
}

impl Gap<'_> {
    fn sentence(&self) -> String {
        let Selection { suites, seeds, shard, variables } = self.sibling;
        let set = variables.iter().map(|(name, it)| format!(", {name}={it}")).join("");
        missing_shards(
            &self.numbers,
            shard.of,
            &format!("seeds {seeds} of {}{set}", suites.iter().join(", ")),
        )
    }
}

/// Returns a sentence for each round of an exploration that lacks shards.
fn missing_explorers(record: &BatchRecord) -> Vec<String> {
    let mut rounds = BTreeMap::<_, BTreeSet<u16>>::new();
    for part in
        record.calls.iter().filter(|_| record.merged).filter_map(|it| it.exploration.as_ref())
    {
        let Shard { number, of } = part.shard;
        rounds
            .entry((&part.name, &part.round, of))
            .or_insert_with(|| (1..=of).collect())
            .remove(&number);
    }
    let gaps = rounds.iter().filter(|(_, numbers)| !numbers.is_empty());
    gaps.map(|((name, _, of), it)| missing_shards(it, *of, &format!("exploration of {name}")))
        .collect()
}

fn missing_shards(numbers: &BTreeSet<u16>, of: u16, whole: &str) -> String {
    let shards = numbers.iter().map(|number| format!("{number}/{of}")).join(", ");
    match numbers.len() {
        1 => format!("Shard {shards} is missing ({whole})."),
        _ => format!("Shards {shards} are missing ({whole})."),
    }
}

/// Says of each call that has left runs undone why it has.
fn early_ends(standing: &BestAttempts<'_>) -> Vec<String> {
    let undone =
        standing.values().filter(|it| matches!(it.status, Status::CutShort | Status::NotStarted));
    let ends: BTreeSet<_> =
        undone.filter_map(|it| it.call).map(|it| (it.shard(), it.ending)).collect();
    let sentence = |(shard, ending): (Shard, InvocationEnd)| {
        let subject =
            if shard == Shard::WHOLE { "The batch".to_owned() } else { format!("Shard {shard}") };
        let predicate = match ending {
            InvocationEnd::Complete | InvocationEnd::Failed | InvocationEnd::WrongUsage => {
                return None;
            }
            InvocationEnd::Unfinished => {
                "had not ended when its record was written: it is still running, or it was killed"
            }
            InvocationEnd::TimeLimit => "reached its time limit",
            InvocationEnd::FailFast => "stopped at its first failure",
            InvocationEnd::Interrupted => "was interrupted",
        };
        Some(format!("{subject} {predicate}."))
    };
    ends.into_iter().filter_map(sentence).collect()
}

fn retries(calls: &[Invocation]) -> Option<String> {
    let batches =
        calls.iter().filter_map(|call| Some((&call.selection.as_ref()?.variables, &call.runs)));
    let runs =
        batches.flat_map(|(set, runs)| runs.iter().map(move |run| (&run.suite, run.seed, set)));
    let retried = runs.duplicates().count();
    (retried > 0).then(|| {
        format!("Runs that were tried more than once: {retried}. The worst verdict of each counts.")
    })
}

#[cfg(test)]
mod tests;
