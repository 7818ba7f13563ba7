//! Lets each fsync fail in turn.
//!
//! What a program does next cannot be derived from a recording, so each failure gets one of its own. That run restarts
//! the program with the page cache intact, and writes again. Its states are then checked with the cache evicted.
//!
//! Source: Rebello et al., "Can Applications Recover from fsync Failures?", USENIX ATC 2020.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use sandbox::disk::recording::{CrashPoint, CrashState, Loss, Model, Operation};

use super::budget::Stage;
use super::causes::Candidate;
use super::explanation::Crash;
use super::run::Run;
use super::schedule::Schedule;
use super::trial::{Task, Trial};
use crate::report::Cause;
use crate::worker::Worker;

/// The restart with the cache intact, and evictions at the next acknowledgement, at the restart and at the end.
const STATES: usize = 4;

impl Trial<'_> {
    pub(super) fn fail_each_fsync(&self, run: &Run) -> Result<()> {
        anyhow::ensure!(
            run.facts.is_repeatable,
            crate::UsageError(
                "--by fsync-error needs a `write` command that also works a second time".into()
            )
        );
        let (options, operations) = (&self.search.options, &run.recording.operations);
        let schedule = Schedule::new(
            &run.recording,
            run.facts.ready..=run.facts.restart,
            &options.pattern,
            self.seed,
        )?;
        let mut fsyncs = BTreeMap::<usize, Vec<usize>>::new();
        for point in schedule.points.iter().filter(|it| operations[it.index].is_fsync()) {
            // The last fsync of a kind may not recur in another run, so the first takes its place.
            fsyncs.entry(point.rank.saturating_sub(1)).or_default().push(point.index);
            let shape = operations[point.index].shape().unwrap_or_default();
            self.search.report().plan(shape, 1, STATES);
        }
        let rest: Vec<usize> = fsyncs.split_off(&options.depth).into_values().flatten().collect();
        let required: Vec<usize> = fsyncs.into_values().flatten().collect();
        let (extra, optional) = rest.split_at(rest.len().min(self.budget().failed_fsyncs));
        for (stage, fsyncs) in
            [(Stage::Required, &required[..]), (Stage::Extra, extra), (Stage::Optional, optional)]
        {
            self.enter(stage);
            let task = |index| {
                Ok(Box::new(move |worker: &mut Worker<'_>| {
                    self.fail_fsync(worker, &operations[..=index])
                }) as Task<'_>)
            };
            self.for_each(&mut fsyncs.iter().copied().map(task))?;
        }
        if self.search.report().points.checked == 0 {
            self.report_no("fsync");
        }
        Ok(())
    }

    /// Repeats the workload, and lets the fsync fail that ends `operations`.
    fn fail_fsync(&self, worker: &mut Worker<'_>, operations: &[Operation]) -> Result<()> {
        let mut shapes =
            operations.iter().rev().filter(|it| it.is_fsync()).filter_map(Operation::shape);
        let shape = shapes.next().unwrap_or_default();
        let (run, mut recorder) =
            self.record(Some((shape.clone(), shapes.filter(|it| *it == shape).count())))?;
        let Some(failed) =
            run.recording.operations[..run.facts.restart].iter().position(Operation::has_failed)
        else {
            self.note_not_checked("fsyncs that did not recur when the workload was repeated");
            return Ok(());
        };
        self.search.report().distinct_states += 1;
        if !self.report_restart(&run, &mut recorder, Some(failed))? {
            self.check_evictions(worker, &run, failed)?;
        }
        (0..STATES).for_each(|index| self.search.report().count(&shape, index == 0));
        Ok(())
    }

    fn check_evictions(&self, worker: &mut Worker<'_>, run: &Run, failed: usize) -> Result<()> {
        let acknowledged =
            (failed..run.facts.restart).find(|it| run.position(*it) > run.position(failed));
        let mut point = CrashPoint::first(&run.recording, self.search.options.model);
        for index in acknowledged
            .into_iter()
            .chain([run.facts.restart, run.facts.last])
            .collect::<BTreeSet<_>>()
        {
            point.advance_to(index)?;
            let mut lost = point.apply(&[])?.lost;
            // The fsync of a directory has no pages to evict, but a power loss undoes what it should have covered.
            let is_eviction = !lost.is_empty();
            if !is_eviction {
                let covered =
                    (0..failed).rev().find(|it| run.recording.operations[*it].changes_names());
                lost = point.apply(covered.map(Loss::whole).as_slice())?.lost;
            }
            let losses: Vec<Loss> = lost.into_keys().map(Loss::whole).collect();
            let crash = Crash {
                run,
                point: &point,
                losses: &losses,
                state: point.apply(if is_eviction { &[] } else { &losses })?,
            };
            let state = Candidate { run, point: index, files: &crash.state.snapshot };
            if let Some(symptom) = self.check(worker, state)? {
                let then = if !is_eviction {
                    "and a power loss"
                } else if index > run.facts.restart {
                    "a restart, and then the eviction of its pages"
                } else {
                    "and the eviction of its pages"
                };
                let failure =
                    self.add_failure(worker, state, explain(&crash, failed, then)?, symptom)?;
                if !self.is_known(failure.cause) {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Reports a violation at the restart within `run`, and returns whether there was one that is not known.
    pub(super) fn report_restart(
        &self,
        run: &Run,
        recorder: &mut Worker<'_>,
        failed: Option<usize>,
    ) -> Result<bool> {
        let Some(symptom) = run.facts.after_restart.clone().filter(|it| self.is_violation(it))
        else {
            return Ok(false);
        };
        let point = CrashPoint::at(&run.recording, Model::default(), run.facts.restart)?;
        let crash = Crash {
            run,
            point: &point,
            losses: &[],
            state: CrashState { snapshot: point.cached.clone(), lost: BTreeMap::new() },
        };
        let cause = match failed {
            Some(failed) => explain(&crash, failed, "and a restart with the page cache intact")?,
            None => Cause {
                title: "restart after the workload, with nothing lost".to_owned(),
                ..crash.explain(None)?
            },
        };
        let state = Candidate { run, point: point.index, files: &point.cached };
        let failure = self.add_failure(recorder, state, cause, symptom)?;
        Ok(!self.is_known(failure.cause))
    }
}

fn explain(crash: &Crash<'_>, failed: usize, then: &str) -> Result<Cause> {
    let (fsync, cause) = (&crash.point.recording.operations[failed], crash.explain(None)?);
    let title = format!("failed `{}`, {then}", fsync.shape().unwrap_or_default());
    Ok(Cause {
        title,
        crash: format!("{}, following #{failed} {fsync}", cause.crash),
        repair: None,
        ..cause
    })
}
