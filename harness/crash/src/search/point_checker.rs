//! Checks the states of one crash point, and finds the loss that explains each failure.
//!
//! A state that includes a loss which already fails in the same way belongs to that loss.

use anyhow::Result;
use results::known::KnownFailure;
use sandbox::disk::recording::{CrashPoint, Loss, LossKind, Snapshot};

use super::causes::{Candidate, Failure, Seen};
use super::explanation::Crash;
use super::lock;
use super::run::Run;
use super::symptoms::{self, Example};
use super::trial::{Trial, check_files};
use crate::report::{Cause, Status};
use crate::worker::Worker;
use crate::{Steps, Symptom};

/// Bounds the checks that reduce a combination to the losses that matter.
const REDUCTIONS_MAX: usize = 40;

/// Why a state is checked.
#[derive(Clone, Copy)]
pub(super) enum Origin<'a> {
    Systematic,
    Random,
    /// It was left by a second crash, during or after the recovery from this one.
    Recovery(&'a Crash<'a>),
}

pub(super) struct PointChecker<'a, 't> {
    trial: &'a Trial<'t>,
    run: &'a Run,
    point: &'a CrashPoint<'a>,
    origin: Origin<'a>,
    /// The failures so far, each with the operation that was lost.
    failures: Vec<(Option<usize>, Failure)>,
    /// The keys of the states with at most one loss that other workers were checking.
    running: Vec<(Option<usize>, (u64, u64))>,
}

impl<'a, 't> PointChecker<'a, 't> {
    pub(super) fn new(
        trial: &'a Trial<'t>,
        run: &'a Run,
        point: &'a CrashPoint<'a>,
        origin: Origin<'a>,
    ) -> Self {
        PointChecker { trial, run, point, origin, failures: Vec::new(), running: Vec::new() }
    }

    fn candidate<'f>(&'f self, files: &'f Snapshot) -> Candidate<'f> {
        Candidate { run: self.run, point: self.point.index, files }
    }

    fn first_crash(&self) -> Option<&Crash<'a>> {
        if let Origin::Recovery(first) = self.origin { Some(first) } else { None }
    }

    pub(super) fn check(&mut self, worker: &mut Worker<'_>, losses: &[Loss]) -> Result<()> {
        let crash = Crash::new(self.run, self.point, losses)?;
        let state = self.candidate(&crash.state.snapshot);
        let key = self.run.key(state.files, state.point);
        let seen = if let Some(seen) = self.trial.claim(key) {
            seen
        } else {
            let result = self.check_claimed(worker, &crash);
            let seen = result.inspect_err(|_| {
                lock(&self.trial.seen).remove(&key);
            })?;
            lock(&self.trial.seen).insert(key, seen);
            seen
        };
        let operation = losses.first().map(|it| it.operation);
        match seen {
            Seen::Failed(failure) if losses.len() < 2 => self.failures.push((operation, failure)),
            Seen::Running if losses.len() < 2 => self.running.push((operation, key)),
            _ => {}
        }
        Ok(())
    }

    fn check_claimed(&mut self, worker: &mut Worker<'_>, crash: &Crash<'_>) -> Result<Seen> {
        let symptom = self.trial.check(worker, self.candidate(&crash.state.snapshot))?;
        match self.origin {
            Origin::Systematic => {}
            Origin::Random => self.trial.search.report().random_states += 1,
            Origin::Recovery(_) => self.trial.search.report().recovery_states += 1,
        }
        let Some(symptom) = symptom else { return Ok(Seen::Passed) };
        // A simpler state may explain this one, whichever worker has reached it first.
        for (operation, key) in std::mem::take(&mut self.running) {
            self.failures.extend(self.trial.await_failure(key).map(|it| (operation, it)));
        }
        self.attribute(worker, crash, symptom).map(Seen::Failed)
    }

    fn attribute(
        &mut self,
        worker: &mut Worker<'_>,
        crash: &Crash<'_>,
        symptom: Symptom,
    ) -> Result<Failure> {
        // No loss is to blame at a point that fails without any.
        if let Some((_, failure)) = self.failures.iter().find(|(operation, _)| operation.is_none())
            && self.trial.count_under(failure.cause, &symptom)
        {
            return Ok(*failure);
        }
        if let Some(first) =
            self.trial.first_cause_of(self.candidate(&crash.state.snapshot), &symptom)
        {
            let included = self.failures.iter().find(|(operation, failure)| {
                failure.symptom == first
                    && operation.is_some_and(|it| crash.state.lost.contains_key(&it))
            });
            let is_combination = crash.losses.len() > 1 || matches!(self.origin, Origin::Random);
            // An equal symptom is only a guess at the cause, which must not excuse a failure.
            let guess = (is_combination && !self.has_known_causes()).then_some(first);
            if let Some(cause) = included.map(|(_, it)| it.cause).or(guess)
                && self.trial.count_under(cause, &symptom)
            {
                return Ok(Failure { cause, symptom: first, is_example: false });
            }
        }
        let known_part = self.find_known_part(worker, crash, &symptom)?;
        let losses = &known_part.unwrap_or_else(|| self.reduce(worker, crash, &symptom));
        let crash = Crash::new(self.run, self.point, losses)?;
        let state = self.candidate(&crash.state.snapshot);
        let failure = self.trial.add_failure(worker, state, self.explain(&crash)?, symptom)?;
        if failure.is_example {
            self.plan_follow_up(&crash, failure.cause)?;
        }
        if let [loss] = &losses[..] {
            self.failures.push((Some(loss.operation), failure));
        }
        Ok(failure)
    }

    /// Queues the call stacks of the `crash` that describes a cause, and the search for a worse symptom.
    fn plan_follow_up(&self, crash: &Crash<'_>, cause: usize) -> Result<()> {
        let is_violation = |it: &&Cause| it.status == Status::Violation;
        if self.trial.search.report().causes[cause].status != Status::Violation {
            return Ok(());
        }
        if self.trial.search.options.has_call_stacks {
            let wanted = crash.wanted_stacks(self.first_crash())?;
            lock(&self.trial.wanted_stacks).insert(cause, wanted);
        }
        let earlier =
            self.trial.search.report().causes[..cause].iter().filter(is_violation).count();
        if earlier < symptoms::CAUSES_MAX && self.first_crash().is_none() {
            lock(&self.trial.examples).push(Example {
                cause,
                model: self.point.model,
                point: self.point.index,
                losses: crash.losses.to_vec(),
            });
        }
        Ok(())
    }

    fn has_known_causes(&self) -> bool {
        self.trial.search.options.known_failures.iter().any(KnownFailure::is_cause)
    }

    fn explain(&self, crash: &Crash<'_>) -> Result<Cause> {
        Ok(Cause {
            equivalent_title: crash.equivalent_title(),
            before_first_acknowledgement: self.run.is_first_start(self.point.index),
            ..crash.explain(self.first_crash())?
        })
    }

    /// Returns a known cause within `crash` that fails with the same result: no loss, or one of its losses.
    /// `worker` checks that state last.
    fn find_known_part(
        &self,
        worker: &mut Worker<'_>,
        crash: &Crash<'_>,
        symptom: &Symptom,
    ) -> Result<Option<Vec<Loss>>> {
        if !self.has_known_causes() {
            return Ok(None);
        }
        let entries = &self.trial.search.options.known_failures;
        let whole = crash.state.lost.iter().filter(|(_, kind)| matches!(kind, LossKind::Whole));
        let singles = crash.losses.iter().cloned().chain(whole.map(|(it, _)| Loss::whole(*it)));
        let mut is_last_checked = true;
        for losses in
            [Vec::new()].into_iter().chain(singles.take(REDUCTIONS_MAX).map(|it| vec![it]))
        {
            let part = Crash::new(self.run, self.point, &losses)?;
            // A loss that takes others along may owe its failure to one of those.
            let is_minimal = part.state.lost.len() <= 1;
            if !is_minimal || self.explain(&part)?.matching(entries, symptom).is_empty() {
                continue;
            }
            is_last_checked &= part.state.snapshot.digest() == crash.state.snapshot.digest();
            if is_last_checked || self.fails_alike(worker, &losses, symptom) {
                return Ok(Some(losses));
            }
        }
        if !is_last_checked {
            self.fails_alike(worker, crash.losses, symptom);
        }
        Ok(None)
    }

    /// Checks the state with `losses`. An error here must not discard the failure; it recurs at the next state.
    fn fails_alike(&self, worker: &mut Worker<'_>, losses: &[Loss], symptom: &Symptom) -> bool {
        let Ok(state) = self.point.apply(losses) else { return false };
        let check = self.run.check_at(self.point.index, Steps::All, self.trial.quick_timeout);
        matches!(check_files(worker, &state.snapshot, check), Ok(Some(it)) if it.class() == symptom.class())
    }

    /// Drops the losses without which the state still fails in the same way. `worker` checks the result last.
    fn reduce(&self, worker: &mut Worker<'_>, crash: &Crash<'_>, symptom: &Symptom) -> Vec<Loss> {
        let mut fails = |losses: &[Loss]| self.fails_alike(worker, losses, symptom);
        let (mut kept, mut chunk, mut at, mut is_last_checked) =
            (crash.losses.to_vec(), crash.losses.len() / 2, 0, true);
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
        // A change of the journal takes all later ones along, and one of those may be what matters.
        if let [loss] = &kept[..]
            && self.point.recording.operations[loss.operation].written().is_none()
        {
            let later =
                crash.state.lost.range(loss.operation + 1..).map(|(it, _)| Loss::whole(*it));
            for dependent in later.rev().take(REDUCTIONS_MAX) {
                is_last_checked = false;
                if fails(std::slice::from_ref(&dependent)) {
                    return vec![dependent];
                }
            }
        }
        if !is_last_checked {
            fails(&kept);
        }
        kept
    }
}
