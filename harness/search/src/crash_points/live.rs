//! Tests crash points on a live cluster. A crash point is the moment before one of a node's file operations. A first
//! run counts these operations. Each point then gets one run per crash state (disk content that the crash can leave).
//!
//! Threads interleave differently in every run, so a point is identified as the n-th operation of one *shape*. A shape
//! is an operation's kind and path, with `*` for numbers and random names. A point that is never reached is not a pass.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use batch::executor::{Executor, LOG_INTERVAL};
use batch::{RunOutcome, read_json};
use checker::{FaultWindow, Undecided, Verdict};
use faults::crash_point::{CrashPoint, CrashPointAct};
use plan::Plan;
use results::known::KnownOutcome;
use results::{RunDirectory, Summary};
use run::progress::status_line;
use sandbox::disk::recording::Model;
use serde_json::Value;

/// The maximum number of runs of one crash state. It is run again only if its verdict is unknown.
const ATTEMPTS: usize = 3;
/// The first run counts the operations, and crashes the node after the last one. This label stands in for its shape.
const FINAL_CRASH_SHAPE: &str = "(the end)";

/// The options for trying all crash points of a plan.
pub struct CrashPointEnumeration {
    /// Only the first `depth` operations of each shape are tried.
    pub depth: u64,
    /// Which states a crash can leave on the disk.
    pub model: Model,
    /// The directory in which each run gets a subdirectory. Those of valid runs are removed.
    pub directory: PathBuf,
    /// Executes each run in a process of its own.
    pub executor: Executor,
}

/// The result for one crash point, taken from its last run.
pub struct CrashTrial {
    shape: String,
    /// The history's record of the injected crash. Its `evidence` map has the number of possible crash states.
    pub fault: FaultWindow,
    /// The result of the run.
    pub outcome: RunOutcome,
    /// Descriptions of what the verdicts of this point's runs do not cover.
    not_checked: Vec<String>,
    /// The failures that the suite lists as known bugs, which do not fail the test, over all runs of this point.
    known_failures: Option<KnownOutcome>,
    /// How many crash states of the point were tried.
    pub states_tried: usize,
}

/// The results of all crash points that were tried.
#[derive(Default)]
pub struct LiveCrashResults {
    /// The number of operations by shape.
    pub operation_counts: BTreeMap<String, u64>,
    /// One trial for each point that was tried.
    pub trials: Vec<CrashTrial>,
}

impl CrashPointEnumeration {
    /// Tries the points of `plan` until one fails. *Requires* that its only fault is a `crash-point`.
    pub fn execute(&self, plan: &Plan, results: &mut LiveCrashResults) -> Result<()> {
        let start = Instant::now();
        let first = self.try_point(plan, /* number */ 1, /* point */ None)?;
        let (evidence, verdict) =
            (first.fault.evidence.clone(), first.outcome.verdict_ignoring_known());
        *results.operation_counts.entry(first.shape.clone()).or_default() += 1;
        results.trials.push(first);
        // Under this key, the fault has recorded how many operations of each shape the node made.
        let counts = evidence.get(CrashPointAct::OPERATIONS).cloned().unwrap_or_default();
        let counts: BTreeMap<String, u64> = serde_json::from_value(counts).unwrap_or_default();
        let mut points = Vec::new();
        for (shape, &count) in &counts {
            *results.operation_counts.entry(shape.clone()).or_default() += count;
            points.extend((1..=count.min(self.depth)).map(|nth| (nth, shape.as_str())));
        }
        if verdict != Verdict::Valid {
            return Ok(());
        }
        ensure!(!counts.is_empty(), NoFileOperations);
        points.sort_unstable();
        let (has_failed, total) = (Cell::new(false), points.len());
        status_line::print_above(&format!("seed {}: trying {total} more crash points", plan.seed));
        self.executor.for_each_with_status(
            (2..).zip(points).take_while(|_| !has_failed.get()), // The first run had the number 1.
            |&(number, point)| self.try_point(plan, number, Some(point)),
            |_, trial| {
                results.trials.push(trial);
                has_failed.set(results.verdict() == Verdict::Invalid);
                Ok(())
            },
            |ended, running| {
                let seconds = start.elapsed().as_secs();
                status_line::update(LOG_INTERVAL, || {
                    format!("{seconds} s  {ended} of {total} done, {running} running")
                });
            },
        )
    }

    /// Runs each crash state of `point` until one is not valid. `point` is the n-th operation of a shape, or `None` for
    /// the first run, which counts the operations. `number` counts the points from 1, and names the run's directory.
    fn try_point(
        &self,
        plan: &Plan,
        number: u64,
        point: Option<(u64, &str)>,
    ) -> Result<CrashTrial> {
        let mut trial = self.try_state(plan, number, point, /* state */ 0)?;
        let state_count = trial.fault.evidence.get(CrashPointAct::STATES).and_then(Value::as_u64);
        while trial.outcome.verdict_ignoring_known() == Verdict::Valid
            && Some(trial.states_tried as u64) < state_count
        {
            let mut next = self.try_state(plan, number, point, trial.states_tried)?;
            next.known_failures =
                merge_known(trial.known_failures.iter().chain(&next.known_failures));
            next.not_checked.append(&mut trial.not_checked);
            trial = next;
        }
        Ok(trial)
    }

    fn try_state(
        &self,
        plan: &Plan,
        number: u64,
        point: Option<(u64, &str)>,
        state: usize,
    ) -> Result<CrashTrial> {
        let (mut plan, (nth, shape)) = (plan.clone(), point.unzip());
        plan.faults[0].act.edit::<CrashPoint>(|act| {
            (act.before.nth, act.before.shape) = (nth, shape.map(str::to_owned));
            act.select_crash_state(self.model, state);
        });
        let mut directory = self.directory.join(format!("{}-{number}", plan.seed));
        // An earlier crash state of this point keeps its directory if it had a known failure, so use another name.
        if directory.exists() {
            directory.set_extension(state.to_string());
        }
        let mut outcome = self.executor.run_plan(&plan, &directory)?;
        for _ in 1..ATTEMPTS {
            // Do not retry a run that may show a bug: a server that fails only sometimes would pass in the end.
            let findings = outcome.unexpected_findings();
            let may_be_a_bug =
                findings.iter().flat_map(|finding| &finding.undecided).any(Undecided::may_be_a_bug);
            if outcome.verdict_ignoring_known() == Verdict::Unknown && !may_be_a_bug {
                std::fs::remove_dir_all(&directory)?;
                let earlier =
                    std::mem::replace(&mut outcome, self.executor.run_plan(&plan, &directory)?);
                // The retry's verdict counts, but the known failures of the earlier attempt are still reported.
                if let (Some(known), Some(mut earlier)) =
                    (&mut outcome.known_failures, earlier.known_failures)
                {
                    earlier.conclusion = known.conclusion;
                    known.merge(&earlier);
                }
            }
        }
        let Summary { mut faults, not_checked, .. } =
            read_json(&RunDirectory::open(&directory)?.summary())?;
        let fault = faults.pop().with_context(|| {
            format!("the run in {} ended before its fault", directory.display())
        })?;
        if outcome.verdict == Verdict::Valid {
            let _ = std::fs::remove_dir_all(&directory);
        }
        Ok(CrashTrial {
            shape: shape.unwrap_or(FINAL_CRASH_SHAPE).to_owned(),
            fault,
            known_failures: outcome.known_failures.clone(),
            outcome,
            not_checked,
            states_tried: state + 1,
        })
    }
}

fn merge_known<'k>(mut outcomes: impl Iterator<Item = &'k KnownOutcome>) -> Option<KnownOutcome> {
    let mut all = outcomes.next()?.clone();
    outcomes.for_each(|it| all.merge(it));
    Some(all)
}

/// The error for a node that made no file operation, and so has no crash points.
#[derive(Debug, thiserror::Error)]
#[error(
    "the node made no matching file operation; check that it writes to {{{{data}}}}, or raise --window"
)]
pub struct NoFileOperations;

impl LiveCrashResults {
    /// Returns the first trial with the worst verdict.
    pub fn worst(&self) -> Option<&CrashTrial> {
        self.trials.iter().rev().max_by_key(|it| it.outcome.verdict_ignoring_known())
    }

    /// Returns the known failures of all trials together.
    pub fn known(&self) -> Option<KnownOutcome> {
        merge_known(self.trials.iter().filter_map(|it| it.known_failures.as_ref()))
    }

    /// Returns the verdict on everything but the known failures.
    pub fn verdict(&self) -> Verdict {
        self.worst().map_or(Verdict::Unknown, |it| it.outcome.verdict_ignoring_known())
    }

    /// Returns the descriptions of everything that some trial could not check.
    pub fn not_checked(&self) -> BTreeSet<&String> {
        self.trials.iter().flat_map(|it| &it.not_checked).collect()
    }

    /// Returns a table with the results of each shape's points.
    pub fn table(&self) -> String {
        let header = ["crash before", "valid", "invalid", "unknown", "not reached", "not tried"];
        let mut rows = vec![header.map(str::to_owned).to_vec()];
        for (shape, &seen) in &self.operation_counts {
            let mut counts = [0, 0, 0, 0, seen]; // In the order of `header`. All points begin as not tried.
            for trial in self.trials.iter().filter(|it| it.shape == *shape) {
                let is_known =
                    trial.known_failures.as_ref().is_some_and(|it| it.occurred().next().is_some());
                let column = match trial.outcome.verdict_ignoring_known() {
                    Verdict::Valid if is_known => 1,
                    Verdict::Valid => 0,
                    Verdict::Invalid => 1,
                    Verdict::Unknown if trial.fault.took_effect => 2,
                    Verdict::Unknown => 3,
                };
                counts[column] += 1;
                counts[4] -= 1;
            }
            let counts = counts.map(|it| it.to_string());
            rows.push([shape.clone()].into_iter().chain(counts).collect());
        }
        results::align_columns("", &rows, 1..header.len())
    }
}
