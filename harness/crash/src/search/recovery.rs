//! Records the recovery from a crash state and a write after it, and crashes both.
//!
//! A first crash that loses nothing is a kill, so the second can still lose what was unsynced before it.

use std::collections::{BTreeSet, HashMap};
use std::sync::Mutex;

use anyhow::Result;
use itertools::Itertools as _;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::{CrashPoint, Loss, Operation, Recording};

use super::causes::Seen;
use super::explanation::Crash;
use super::gaps::ends_page;
use super::point_checker::{Origin, PointChecker};
use super::run::Run;
use super::schedule::Schedule;
use super::trial::{Task, Trial, check_files};
use super::{Fault, lock};
use crate::worker::Worker;
use crate::{Check, Recorded, Steps};

/// How many states with similar losses have their recovery recorded, for each level of depth.
pub(super) const SIMILAR_LOSSES: usize = 4;

pub(super) struct Recoveries<'a, 't> {
    pub(super) trial: &'a Trial<'t>,
    pub(super) run: &'a Run,
    /// How often each kind of loss, of recovery and of point within one was chosen.
    pub(super) turns: Mutex<HashMap<String, usize>>,
}

impl Recoveries<'_, '_> {
    /// Crashes the recoveries from the states up to `depth` that have passed.
    pub(super) fn crash(&self, schedule: &Schedule, depth: usize) -> Result<()> {
        let Recoveries { trial, run, .. } = *self;
        let points = schedule.points.iter().filter(|it| {
            run.facts.can_crash_recovery && it.rank < depth && !run.is_first_start(it.index)
        });
        let steps = if run.facts.is_repeatable { Steps::RecoverAndWrite } else { Steps::Recover };
        "recoveries".clone_into(&mut trial.search.report().phase);
        for model in trial.models() {
            let mut cursor = CrashPoint::first(&run.recording, model);
            // The states are chosen here, in order, so that the choice does not depend on the workers.
            trial.for_each(&mut points.clone().map(|point| {
                cursor.advance_to(point.index)?;
                let point = cursor.clone();
                let is_kill = self.can_kill(&point)?;
                let sets = self.choose(&point, is_kill, &schedule.classes, depth)?;
                Ok(Box::new(move |worker: &mut Worker<'_>| -> Result<()> {
                    for losses in sets.iter().take_while(|_| trial.has_budget()) {
                        let first = Crash::new(run, &point, losses)?;
                        let is_kill = is_kill && losses.is_empty();
                        let joined = self.record(worker, &first, is_kill, steps)?;
                        self.crash_again(worker, &first, &joined, depth)?;
                        self.crash_after_gap(worker, &first, &joined, depth)?;
                    }
                    Ok(())
                }) as Task<'_>)
            }))?;
        }
        Ok(())
    }

    /// Whether a kill at `point` leaves unsynced changes whose loss does not fail by itself.
    fn can_kill(&self, point: &CrashPoint<'_>) -> Result<bool> {
        let unsynced = point.unsynced();
        // No kill separates a synchronous write from its sync.
        let is_in_call =
            unsynced.iter().any(|it| point.recording.operations[*it].is_synchronous_write());
        if unsynced.is_empty() || is_in_call || self.trial.search.options.fault == Fault::Kill {
            return Ok(false);
        }
        // Mapped stores survive a kill, and are all recorded only at an intercepted sync or at a mark.
        let next = &point.recording.operations[point.index];
        let intercepts = self.run.facts.sees_syncs && self.trial.intercepts_file_calls();
        let is_written_back = next.is_mark() || next.is_sync() && intercepts;
        if self.run.facts.has_mapped_writes && !is_written_back {
            self.trial.note_not_checked(
                "a power loss after a kill, except for kills at an intercepted sync, because the program writes through a memory map",
            );
            return Ok(false);
        }
        let state = point.apply(&unsynced.into_iter().map(Loss::whole).collect_vec())?;
        let key = self.run.key(&state.snapshot, point.index);
        Ok(!matches!(lock(&self.trial.seen).get(&key), Some(Seen::Failed(_))))
    }

    fn choose(
        &self,
        point: &CrashPoint<'_>,
        is_kill: bool,
        classes: &[usize],
        depth: usize,
    ) -> Result<Vec<Vec<Loss>>> {
        let mut chosen = Vec::new();
        let mut singles = point.unsynced().into_iter().map(|it| vec![Loss::whole(it)]);
        let page_end = singles.find(|it| depth > 1 && ends_page(point, it));
        for losses in self.trial.loss_sets(point, classes, depth).chain(page_end) {
            let key = self.run.key(&point.apply(&losses)?.snapshot, point.index);
            let seen = lock(&self.trial.seen).get(&key).copied();
            // Recording costs more than a check, and similar losses need similar repairs.
            let kinds =
                losses.iter().take(2).map(|it| (it.kind, classes[it.operation])).collect_vec();
            let is_chosen = match seen {
                Some(Seen::Passed | Seen::Recovered) if is_kill && losses.is_empty() => {
                    self.take_turn(point, &format!("kill {}", point.index), 1)
                }
                Some(Seen::Passed) => {
                    losses.is_empty()
                        || self.take_turn(
                            point,
                            &format!("{kinds:?} {}", ends_page(point, &losses)),
                            SIMILAR_LOSSES.saturating_mul(depth),
                        )
                }
                _ => false,
            };
            if is_chosen {
                lock(&self.trial.seen).insert(key, Seen::Recovered);
                chosen.push(losses);
            }
        }
        Ok(chosen)
    }

    /// Whether the write after a recovery is crashed at its own points too.
    pub(super) fn is_thorough(&self, depth: usize) -> bool {
        let is_server = self.trial.subject.commands().is_none();
        depth > 1 || self.trial.search.options.has_extra_states && !is_server
    }

    /// Returns true for the first `limit` calls with each `kind` and model.
    pub(super) fn take_turn(&self, point: &CrashPoint<'_>, kind: &str, limit: usize) -> bool {
        let mut turns = lock(&self.turns);
        let count = turns.entry(format!("{:?} {kind}", point.model)).or_default();
        let has_turn = *count < limit;
        *count += usize::from(has_turn);
        has_turn
    }

    /// Returns the run up to the `first` crash, continued by its recovery. That ends at `facts.ready`.
    pub(super) fn record(
        &self,
        worker: &mut Worker<'_>,
        first: &Crash<'_>,
        is_kill: bool,
        steps: Steps,
    ) -> Result<Run> {
        let options = self.trial.recorder_options();
        // The state has passed already. If this start fails, so does the state that it ends in.
        self.trial.record_uninterrupted(options.clone(), |options| {
            let check = self.run.check_at(first.point.index, steps, None);
            check_files(worker, &first.state.snapshot, Check { recorder: Some(options), ..check })
        })?;
        let recording = first
            .point
            .join((!is_kill).then_some(first.losses), &Recording::open(&options.directory)?)?;
        let last = recording.operations.len() - 1;
        let ready = (first.point.index..last)
            .find(|it| recording.operations[*it].is_mark())
            .unwrap_or(last);
        let facts = Recorded { first: first.point.index, ready, last, ..self.run.facts.clone() };
        let mut run = Run::new(recording, facts, options.directory, self.trial.subject)?;
        run.shared_position = self.run.position(first.point.index);
        run.steps = steps;
        Ok(run)
    }

    /// Checks the systematic states of `run`, unless enough similar recoveries or points were checked. Every
    /// run loses its unsynced changes after the recovery, at the next sync and acknowledgement, and at its end.
    fn crash_again(
        &self,
        worker: &mut Worker<'_>,
        first: &Crash<'_>,
        run: &Run,
        depth: usize,
    ) -> Result<()> {
        let Recorded { first: start, ready, last, .. } = run.facts;
        let operations = &run.recording.operations;
        let schedule =
            Schedule::new(&run.recording, start..=last, &FilePattern::default(), self.trial.seed)?;
        let is_server = self.trial.subject.commands().is_none();
        let points = || schedule.points.iter().map(|it| it.index);
        let recovered = points().find(|it| *it >= ready).unwrap_or(last);
        let acknowledged =
            points().find(|it| !is_server && run.position(*it) > run.shared_position);
        let end = if self.is_thorough(depth) { last } else { recovered };
        let shapes: BTreeSet<String> =
            operations[start..end].iter().filter_map(Operation::shape).collect();
        let has_turn = |kind: String| self.take_turn(first.point, &kind, depth.saturating_add(1));
        let is_rare = has_turn(format!("{shapes:?}"));
        // Until this sync, the write can reach the disk without what a killed process has left unsynced.
        let next_sync = points()
            .find(|it| *it >= ready && operations[*it].is_sync())
            .filter(|_| self.is_thorough(depth));
        let mut second = first.point.continue_in(&run.recording)?;
        for point in &schedule.points {
            second.advance_to(point.index)?;
            let context = || {
                operations[start..=point.index]
                    .iter()
                    .rev()
                    .filter_map(Operation::shape)
                    .take(3)
                    .collect_vec()
            };
            let mut sets = Vec::new();
            if is_rare
                && point.index <= end
                && point.rank < depth
                && has_turn(format!("{:?} {}", context(), point.index == last))
            {
                sets.extend(self.trial.loss_sets(&second, &schedule.classes, depth));
            }
            let follows_write =
                point.index == last && recovered != last || Some(point.index) == acknowledged;
            if self.trial.search.options.fault != Fault::Kill
                && (follows_write || point.index == recovered || Some(point.index) == next_sync)
            {
                sets.extend(bulk_losses(&second, if follows_write { last } else { start }));
            }
            let mut checker = PointChecker::new(self.trial, run, &second, Origin::Recovery(first));
            for losses in sets.iter().take_while(|_| self.trial.has_budget()) {
                checker.check(worker, losses)?;
            }
        }
        Ok(())
    }
}

/// Lists three sets of the unsynced changes before `end`: the writes that precede the restart, all writes, and all.
fn bulk_losses(point: &CrashPoint<'_>, end: usize) -> Vec<Vec<Loss>> {
    let all = point.unsynced().into_iter().filter(|it| *it < end).map(Loss::whole).collect_vec();
    let mut writes = all.clone();
    writes.retain(|it| point.recording.operations[it.operation].written().is_some());
    let mut inherited = writes.clone();
    inherited.retain(|it| it.operation < point.recording.restart_index());
    [inherited, writes, all].into_iter().filter(|it| !it.is_empty()).dedup().collect()
}
