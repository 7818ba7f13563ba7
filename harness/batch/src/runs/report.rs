//! Builds the report for a `batch.json` file (a *record*): a status for each run, the missing results, and the verdict.
//!
//! A *batch* runs suites with many seeds. CI may split it into *shards*, one for each invocation of `schism`, and merge
//! their records. If a CI job was retried, the same suite and seed have several *attempts*. The worst verdict counts,
//! so a retry never clears a violation. An interrupted attempt has no verdict, and counts only if no other has one.
//! Other commands, such as `schism explore` (an *exploration*), record a list of *test cases*, all of which count.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools as _;
use plan::suite::variables::VariableValues;
use results::batch::{Conclusion, Report, Run, Status, Totals};

use super::invocation::{Invocation, InvocationEnd};
use super::record::BatchRecord;
use super::required;
use super::selection::{Selection, Shard};

/// The result that one invocation has for one run or test case.
#[derive(Clone, Copy)]
struct Attempt<'r> {
    status: Status,
    /// `None` if the run was never started.
    run: Option<&'r Run>,
    /// `None` if the run's shard is missing, or for a test case of a merged exploration.
    invocation: Option<&'r Invocation>,
}

/// The attempt that counts for each `((suite, seed), values of the suite's variables)`.
type CountedAttempts<'r> = BTreeMap<((&'r str, u64), &'r VariableValues), Attempt<'r>>;

/// The shards of one batch or exploration that a merged record lacks.
struct MissingShards<'r, T> {
    /// One of the shards that are present. It names the suites and seeds, which are the same for the missing ones.
    present_shard: &'r T,
    shard_count: u16,
    numbers: BTreeSet<u16>,
}

impl BatchRecord {
    /// Combines the results of all invocations of `schism`. A *call*, as in the field `calls`, is such an invocation.
    pub fn report(&self) -> Report {
        // A `Selection` holds the suites, seeds and shard of one invocation. Only a merged record must have all shards.
        let batches = self.calls.iter().filter_map(|call| call.selection.as_ref());
        let missing_shards = find_missing_shards(batches.filter(|_| self.merged), |batch| {
            ((&batch.suites, batch.seeds, &batch.variables), batch.shard)
        });
        let counted = choose_attempts(&self.calls, &missing_shards);
        let batch_runs =
            counted.iter().map(|(&((suite, _), _), &attempt)| (suite.to_owned(), attempt));
        let (mut suites, mut attempts) = (BTreeMap::<String, Totals>::new(), Vec::new());
        for (listed_name, attempt) in batch_runs.chain(self.test_cases()) {
            suites.entry(listed_name).or_default().add(attempt.status);
            attempts.push(attempt);
        }
        let mut runs = attempts.iter().filter_map(|attempt| attempt.run).cloned().collect_vec();
        runs.sort_by_key(|run| Status::IN_ORDER.iter().position(|&status| status == run.status));

        let problems = self.problems(&missing_shards);
        let conclusion = overall_verdict(&attempts, &problems);
        let shard = self.calls.first().map(Invocation::shard);
        let shard =
            shard.filter(|&shard| !self.merged && shard != Shard::UNSHARDED).map(String::from);
        let mut notes = describe_early_ends(&counted);
        notes.extend(describe_retries(&self.calls));
        // `explorations` holds the merged results of each exploration's shards. The last test case is a summary.
        for summary in self.explorations.iter().filter_map(|merged| merged.cases.last()) {
            notes.push(format!("Exploration of {}: {}", summary.suite, summary.message));
        }

        let mut report = Report { conclusion, shard, suites, runs, problems, notes };
        // A suite may require that a known failure occurs. The report becomes invalid if no run has shown it.
        required::check_required_failures(self, &mut report);
        report
    }

    /// Returns the test cases of the commands other than batches, each with the name under which the report lists it.
    fn test_cases(&self) -> impl Iterator<Item = (String, Attempt<'_>)> {
        let of_invocations = self.calls.iter().flat_map(|invocation| {
            // Interrupted test cases do not count if the same command was later run to completion. `unmerged_cases`
            // leaves out the test cases that a merged exploration reports instead.
            let was_rerun = invocation.was_rerun_in(&self.calls);
            let is_counted = move |run: &&Run| !was_rerun || run.status != Status::CutShort;
            let cases = invocation.unmerged_cases(&self.explorations).filter(is_counted);
            cases.map(move |run| (run, Some(invocation)))
        });
        let explored =
            self.explorations.iter().flat_map(|merged| &merged.cases).map(|run| (run, None));
        of_invocations.chain(explored).map(|(run, invocation)| {
            (run.subject(), Attempt { status: run.status, run: Some(run), invocation })
        })
    }

    /// Returns a sentence for each reason why results are missing.
    fn problems(&self, missing_shards: &[MissingShards<'_, Selection>]) -> Vec<String> {
        let mut problems = Vec::new();
        for missing in missing_shards {
            let Selection { suites, seeds, variables, .. } = missing.present_shard;
            let values = variables.iter().map(|(name, value)| format!(", {name}={value}")).join("");
            let suites = suites.iter().join(", ");
            problems.push(missing.describe(&format!("seeds {seeds} of {suites}{values}")));
        }
        problems.extend(self.unread.clone()); // The errors of records that the merge could not read.
        let invocations = || self.calls.iter();
        if self.merged {
            let shards = invocations().filter_map(|call| call.exploration.as_ref());
            // Shards belong together if they have the same name and `round`, a hash of the exploration's inputs.
            for missing in find_missing_shards(shards, |it| ((&it.name, &it.round), it.shard)) {
                let name = &missing.present_shard.name;
                problems.push(missing.describe(&format!("exploration of {name}")));
            }
            // Each completed shard of an exploration must also have supplied its state, the file `explore.json`.
            problems.extend(
                invocations().filter_map(|call| call.missing_state_error(&self.explorations)),
            );
        }
        problems.extend(
            invocations().filter_map(|call| call.why_incomplete(&self.calls, &self.explorations)),
        );
        problems
    }
}

/// Chooses the attempt with the highest precedence for each run of a batch. In a tie, the later attempt wins.
fn choose_attempts<'r>(
    invocations: &'r [Invocation],
    missing_shards: &[MissingShards<'r, Selection>],
) -> CountedAttempts<'r> {
    let mut counted = CountedAttempts::new();
    let mut consider = |key, status, run, invocation| {
        let attempt = Attempt { status, run, invocation };
        let chosen = counted.entry(key).or_insert(attempt);
        if precedence(status) >= precedence(chosen.status) {
            *chosen = attempt;
        }
    };
    for &MissingShards { present_shard, ref numbers, .. } in missing_shards {
        let variables = &present_shard.variables;
        for key in present_shard.runs_of_shards(|number| numbers.contains(&number)) {
            consider((key, variables), Status::Missing, None, None);
        }
    }
    for invocation in invocations {
        let Some(selection) = &invocation.selection else { continue };
        let variables = &selection.variables;
        for key in selection.runs() {
            consider((key, variables), Status::NotStarted, None, Some(invocation));
        }
        for run in &invocation.runs {
            consider(((&run.suite, run.seed), variables), run.status, Some(run), Some(invocation));
        }
    }
    counted
}

/// Ranks the statuses without a verdict below all verdicts, and the verdicts by severity.
fn precedence(status: Status) -> u8 {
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

fn overall_verdict(attempts: &[Attempt<'_>], problems: &[String]) -> Conclusion {
    let any = |conclusion| attempts.iter().any(|attempt| attempt.conclusion() == conclusion);
    if any(Conclusion::Invalid) {
        Conclusion::Invalid
    } else if any(Conclusion::Incomplete) || !problems.is_empty() {
        Conclusion::Incomplete
    } else if any(Conclusion::Unknown) {
        Conclusion::Unknown
    } else if any(Conclusion::Passed)
        && attempts.iter().all(|attempt| attempt.status != Status::Valid)
        || attempts.iter().any(Attempt::is_accepted_unknown)
    {
        Conclusion::Passed
    } else {
        Conclusion::Valid
    }
}

impl Attempt<'_> {
    /// Whether the verdict was unknown, and the run passed only because its snapshot (stored expected result) says so.
    fn is_accepted_unknown(&self) -> bool {
        self.status == Status::Passed && self.run.is_some_and(|run| !run.reasons.is_empty())
    }

    fn conclusion(&self) -> Conclusion {
        let ending = self.invocation.map(|invocation| invocation.ending);
        let was_stopped =
            matches!(ending, Some(InvocationEnd::TimeLimit | InvocationEnd::FailFast));
        match self.status {
            Status::Valid | Status::Known => Conclusion::Valid,
            Status::Passed => Conclusion::Passed,
            Status::Invalid => Conclusion::Invalid,
            Status::Unknown => Conclusion::Unknown,
            // `--time-limit` and `--fail-fast` are expected to leave runs undone.
            Status::CutShort | Status::NotStarted if was_stopped => Conclusion::Unknown,
            Status::CutShort | Status::NotStarted | Status::Error | Status::Missing => {
                Conclusion::Incomplete
            }
        }
    }
}

/// Returns the shards that are not among the `present` ones. `identify` returns a key for the work that a shard is
/// part of, and the shard. Shards belong together if they have the same key and the same number of shards.
fn find_missing_shards<'r, T, K: Ord>(
    present: impl Iterator<Item = &'r T>,
    identify: impl Fn(&'r T) -> (K, Shard),
) -> Vec<MissingShards<'r, T>> {
    let mut groups = BTreeMap::new();
    for sibling in present {
        let (key, Shard { number, count }) = identify(sibling);
        let all = || MissingShards {
            present_shard: sibling,
            shard_count: count,
            numbers: (1..=count).collect(),
        };
        groups.entry((key, count)).or_insert_with(all).numbers.remove(&number);
    }
    groups.into_values().filter(|group| !group.numbers.is_empty()).collect()
}

impl<T> MissingShards<'_, T> {
    /// Returns the sentence that reports these shards as missing. `work` names the batch or exploration.
    fn describe(&self, work: &str) -> String {
        let shards =
            self.numbers.iter().map(|number| format!("{number}/{}", self.shard_count)).join(", ");
        match self.numbers.len() {
            1 => format!("Shard {shards} is missing ({work})."),
            _ => format!("Shards {shards} are missing ({work})."),
        }
    }
}

/// Returns a sentence for each shard that left runs undone, with the reason.
fn describe_early_ends(counted: &CountedAttempts<'_>) -> Vec<String> {
    let is_undone = |status| matches!(status, Status::CutShort | Status::NotStarted);
    let undone = counted.values().filter(|attempt| is_undone(attempt.status));
    let invocations = undone.filter_map(|attempt| attempt.invocation);
    let ends: BTreeSet<_> = invocations.map(|call| (call.shard(), call.ending)).collect();
    let describe = |(shard, ending): (Shard, InvocationEnd)| {
        let subject = if shard == Shard::UNSHARDED {
            "The batch".to_owned()
        } else {
            format!("Shard {shard}")
        };
        let reason = match ending {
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
        Some(format!("{subject} {reason}."))
    };
    ends.into_iter().filter_map(describe).collect()
}

fn describe_retries(invocations: &[Invocation]) -> Option<String> {
    let batches =
        invocations.iter().filter_map(|call| Some((call.selection.as_ref()?, &call.runs)));
    let runs = batches.flat_map(|(selection, runs)| {
        runs.iter().map(move |run| (&run.suite, run.seed, &selection.variables))
    });
    let retried = runs.duplicates().count();
    (retried > 0).then(|| {
        format!("Runs that were tried more than once: {retried}. The worst verdict of each counts.")
    })
}

#[cfg(test)]
mod tests;
