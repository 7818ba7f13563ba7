//! Checks states once each, and groups their failures by cause.
//!
//! A cause is the kind of loss and the shape of the lost operation, or the symptom if nothing was lost. A state that
//! includes a loss which already fails in the same way at its point belongs to that loss.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use results::shell_word;
use sandbox::disk::recording::{CrashPoint, Loss, Snapshot};

use super::explanation::Crash;
use super::trial::{Run, Trial, check_files};
use super::{Fault, lock};
use crate::report::{Cause, Status};
use crate::saved::DATA;
use crate::worker::Worker;
use crate::{SavedState, Steps, Symptom, SymptomKind};

/// Bounds the memory for duplicates. When it is full it starts again, and some states are checked twice.
const SEEN_MAX: usize = 400_000;
/// Bounds the saved states of each status, and so the causes in the report.
const CAUSES_MAX: usize = 20;
const SYMPTOMS_MAX: usize = 1_000;
/// Bounds the checks that reduce a combination to the losses that matter.
const REDUCTIONS_MAX: usize = 40;

/// What is known about a state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Seen {
    /// Its check runs, or could not decide.
    Undecided,
    Passed,
    /// It has passed, and its recovery was recorded.
    Recovered,
    Failed(Failure),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Failure {
    /// An index into the report's causes.
    cause: usize,
    /// The cause that first showed its symptom.
    symptom: usize,
}

/// Indexes the report's causes.
#[derive(Default)]
pub(super) struct Causes {
    by_key: BTreeMap<String, usize>,
    by_symptom: BTreeMap<String, usize>,
}

/// Why a state is checked.
#[derive(Clone, Copy)]
pub(super) enum Origin<'a> {
    Systematic,
    Random,
    /// It was left by a second crash, during the recovery from this one.
    Recovery(&'a Crash<'a>),
}

/// A state, and the point of the workload that it is checked against.
#[derive(Clone, Copy)]
pub(super) struct Candidate<'a> {
    pub(super) run: &'a Run,
    pub(super) point: usize,
    pub(super) files: &'a Snapshot,
}

impl Candidate<'_> {
    fn symptom_key(&self, symptom: &Symptom) -> String {
        format!("{} {}", self.run.is_first_start(self.point), symptom.signature())
    }
}

impl Trial<'_> {
    /// Returns what is known about a state. If that is nothing, the caller must check it.
    pub(super) fn claim(&self, key: (u64, u64)) -> Option<Seen> {
        let mut seen = lock(&self.seen);
        if seen.len() >= SEEN_MAX {
            seen.clear();
        }
        seen.get(&key).copied().or_else(|| seen.insert(key, Seen::Undecided))
    }

    /// Returns true once for each state that has passed.
    pub(super) fn claim_recovery(&self, files: &Snapshot, position: u64) -> bool {
        let mut seen = lock(&self.seen);
        seen.get_mut(&(files.digest(), position))
            .filter(|it| **it == Seen::Passed)
            .map(|it| *it = Seen::Recovered)
            .is_some()
    }

    /// Checks a state, and returns its violation. A new kind of timeout is confirmed with the full timeout.
    pub(super) fn check(
        &self,
        worker: &mut Worker<'_>,
        state: Candidate<'_>,
    ) -> Result<Option<Symptom>> {
        let steps = if self.search.options.fault == Fault::Corruption {
            Steps::ReadCorrupted
        } else {
            Steps::All
        };
        let mut attempt = |timeout| {
            check_files(
                worker,
                state.files,
                state.run.check_at(state.point, steps.clone(), timeout),
            )
        };
        let mut outcome = attempt(self.quick_timeout)?;
        if outcome.as_ref().is_some_and(|it| {
            it.kind == SymptomKind::Timeout && self.first_cause_of(state, it).is_none()
        }) {
            outcome = attempt(None)?;
        }
        self.search.report().distinct_states += 1;
        Ok(outcome.filter(|it| self.is_violation(it)))
    }

    /// Enters any other symptom into the report.
    pub(super) fn is_violation(&self, symptom: &Symptom) -> bool {
        let mut report = self.search.report();
        match symptom.kind {
            SymptomKind::Detected => report.detected_corruptions += 1,
            SymptomKind::Undecided if report.unknown.is_empty() => {
                report.unknown.insert(format!("a state could not be decided: {}", symptom.summary));
            }
            _ => {}
        }
        matches!(symptom.kind, SymptomKind::Violation | SymptomKind::Timeout)
    }

    fn first_cause_of(&self, state: Candidate<'_>, symptom: &Symptom) -> Option<usize> {
        lock(&self.search.causes).by_symptom.get(&state.symptom_key(symptom)).copied()
    }

    /// Counts a failure under its cause, and saves the state if that is new. *Requires* that `worker` checked it last.
    pub(super) fn add_failure(
        &self,
        worker: &mut Worker<'_>,
        state: Candidate<'_>,
        mut cause: Cause,
        symptom: Symptom,
    ) -> Result<Failure> {
        cause.before_first_acknowledgement = state.run.is_first_start(state.point);
        self.set_status(&mut cause, state.run);
        let symptom_key = state.symptom_key(&symptom);
        let key = if cause.losses.is_empty() { &symptom_key } else { &cause.title };
        let key =
            format!("{} {} {key}", cause.before_first_acknowledgement, cause.first_crash.is_some());
        let (mut index, mut report) = (lock(&self.search.causes), self.search.report());
        let is_like = |at: &usize| {
            let other = &report.causes[*at];
            (other.status, other.before_first_acknowledgement)
                == (cause.status, cause.before_first_acknowledgement)
        };
        let overflow = (0..report.causes.len()).filter(is_like).nth(CAUSES_MAX - 1);
        let at = match (index.by_key.get(&key), overflow) {
            (Some(at), _) => *at,
            (None, Some(last)) => {
                report.not_checked.insert(format!(
                    "further causes, whose states are counted with cause {}",
                    last + 1
                ));
                last
            }
            (None, None) => *index.by_key.entry(key).or_insert(report.causes.len()),
        };
        let first = index.by_symptom.get(&symptom_key).copied().unwrap_or(at);
        if index.by_symptom.len() < SYMPTOMS_MAX {
            index.by_symptom.insert(symptom_key, first);
        }
        let known = report.causes.get(at);
        if known.is_none_or(|it| cause.possible_on_ext4 && !it.possible_on_ext4) {
            (cause.number, cause.states) = (at + 1, known.map_or(1, |it| it.states + 1));
            (cause.symptom, cause.output) = (symptom.summary, symptom.detail);
            cause.directory = self.search.options.home.join(format!("cause-{}", cause.number));
            cause.repeat =
                format!("{} {}", self.search.options.replay_command, shell_word(&cause.directory));
            report.causes.resize_with((at + 1).max(index.by_key.len()), Cause::default);
            report.causes[at] = cause.clone();
            drop(report);
            self.save(worker, state.files, &cause)
                .with_context(|| format!("failed to save {}", cause.directory.display()))?;
        } else {
            report.causes[at].states += 1;
        }
        Ok(Failure { cause: at, symptom: first })
    }

    fn set_status(&self, cause: &mut Cause, run: &Run) {
        let options = &self.search.options;
        let doubt = match options.fault {
            _ if cause.before_first_acknowledgement && options.accepts_first_start => {
                cause.status = Status::Accepted;
                return;
            }
            Fault::Kill if run.facts.has_mapped_writes => {
                "stores to a memory map survive a kill, but are recorded only at writeback; use --live or --by power-loss"
            }
            Fault::PowerLoss if !run.facts.sees_syncs && !cause.losses.is_empty() => {
                "this machine refuses a seccomp listener, so the failures are real only if the program does not rely on sync(2) or syncfs(2)"
            }
            _ => return,
        };
        cause.status = Status::Unconfirmed;
        self.search.report().unknown.insert(doubt.to_owned());
    }

    fn save(&self, worker: &mut Worker<'_>, files: &Snapshot, cause: &Cause) -> Result<()> {
        self.search.monitor.note(&format!("found cause {}: {}", cause.number, cause.heading()));
        let _ = std::fs::remove_dir_all(&cause.directory);
        files.write_to(&cause.directory.join(DATA))?;
        SavedState::write(
            &cause.directory,
            self.subject,
            self.search.options.fault == Fault::Corruption,
        )?;
        worker.save_evidence(&cause.directory, &cause.repeat)
    }
}

/// Checks the states of one crash point.
pub(super) struct PointChecker<'a, 't> {
    trial: &'a Trial<'t>,
    run: &'a Run,
    point: &'a CrashPoint<'a>,
    origin: Origin<'a>,
    /// The failures so far, each with the operation that was lost.
    failures: Vec<(Option<usize>, Failure)>,
}

impl<'a, 't> PointChecker<'a, 't> {
    pub(super) fn new(
        trial: &'a Trial<'t>,
        run: &'a Run,
        point: &'a CrashPoint<'a>,
        origin: Origin<'a>,
    ) -> Self {
        PointChecker { trial, run, point, origin, failures: Vec::new() }
    }

    fn candidate<'f>(&'f self, files: &'f Snapshot) -> Candidate<'f> {
        let point = self.first_crash().map_or(self.point, |first| first.point).index;
        Candidate { run: self.run, point, files }
    }

    fn first_crash(&self) -> Option<&Crash<'a>> {
        if let Origin::Recovery(first) = self.origin { Some(first) } else { None }
    }

    pub(super) fn check(&mut self, worker: &mut Worker<'_>, losses: &[Loss]) -> Result<()> {
        let crash = Crash { point: self.point, losses, state: self.point.apply(losses)? };
        let state = self.candidate(&crash.state.snapshot);
        let key = (state.files.digest(), self.run.position(state.point));
        let seen = if let Some(seen) = self.trial.claim(key) {
            seen
        } else {
            let symptom = self.trial.check(worker, state)?;
            match self.origin {
                Origin::Systematic => {}
                Origin::Random => self.trial.search.report().random_states += 1,
                Origin::Recovery(_) => self.trial.search.report().recovery_states += 1,
            }
            let seen = symptom.map_or(Ok(Seen::Passed), |it| {
                self.attribute(worker, &crash, it).map(Seen::Failed)
            })?;
            lock(&self.trial.seen).insert(key, seen);
            seen
        };
        if let (Seen::Failed(failure), [] | [_]) = (seen, losses) {
            self.failures.push((losses.first().map(|it| it.operation), failure));
        }
        Ok(())
    }

    fn attribute(
        &self,
        worker: &mut Worker<'_>,
        crash: &Crash<'_>,
        symptom: Symptom,
    ) -> Result<Failure> {
        if let Some(first) =
            self.trial.first_cause_of(self.candidate(&crash.state.snapshot), &symptom)
        {
            let included = self.failures.iter().find(|(operation, failure)| {
                failure.symptom == first
                    && operation.is_none_or(|it| crash.state.lost.contains_key(&it))
            });
            let is_combination = crash.losses.len() > 1 || matches!(self.origin, Origin::Random);
            if let Some(cause) =
                included.map(|(_, it)| it.cause).or(is_combination.then_some(first))
            {
                self.trial.search.report().causes[cause].states += 1;
                return Ok(Failure { cause, symptom: first });
            }
        }
        let losses = &self.reduce(worker, crash.losses, &symptom);
        let crash = Crash { point: self.point, losses, state: self.point.apply(losses)? };
        let cause = crash.explain(self.first_crash())?;
        self.trial.add_failure(worker, self.candidate(&crash.state.snapshot), cause, symptom)
    }

    /// Drops the losses without which the state still fails in the same way. `worker` checks the result last.
    fn reduce(&self, worker: &mut Worker<'_>, losses: &[Loss], symptom: &Symptom) -> Vec<Loss> {
        // An error here must not discard the failure. It recurs at the next state.
        let mut fails = |losses: &[Loss]| {
            let Ok(state) = self.point.apply(losses) else { return false };
            let check = self.run.check_at(
                self.candidate(&state.snapshot).point,
                Steps::All,
                self.trial.quick_timeout,
            );
            matches!(check_files(worker, &state.snapshot, check), Ok(Some(it)) if it.signature() == symptom.signature())
        };
        let (mut kept, mut chunk, mut at, mut is_last_checked) =
            (losses.to_vec(), losses.len() / 2, 0, true);
        for _ in 0..REDUCTIONS_MAX {
            if at >= kept.len() {
                (chunk, at) = (chunk / 2, 0);
            }
            if chunk == 0 {
                break;
            }
            let rest = [&kept[..at], kept.get(at + chunk..).unwrap_or_default()].concat();
            is_last_checked = fails(&rest);
            if is_last_checked { kept = rest } else { at += chunk }
        }
        if !is_last_checked {
            fails(&kept);
        }
        kept
    }
}
