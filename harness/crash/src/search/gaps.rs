//! Crashes the write that fills a gap.
//!
//! A crash that loses one write and keeps a later one leaves stale data behind the gap. A recovery must
//! remove that durably before new data fills the gap, or the next crash brings it back.

use std::collections::HashMap;

use anyhow::Result;
use itertools::Itertools as _;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::{CrashPoint, Loss, Operation};

use super::explanation::Crash;
use super::point_checker::{Origin, PointChecker};
use super::recovery::{Recoveries, SIMILAR_LOSSES};
use super::run::Run;
use super::schedule::Schedule;
use super::trial::check_files;
use crate::worker::Worker;
use crate::{Recorded, Steps};

/// How many syncs of each kind of file are crashed. A program may sync when it opens, before it writes.
const SYNCS_MAX: usize = 2;

impl Recoveries<'_, '_> {
    /// If the `first` crash has left a gap, loses each repair under the next write. `recovered` is the
    /// recording of the check and the write.
    pub(super) fn crash_after_gap(
        &self,
        worker: &mut Worker<'_>,
        first: &Crash<'_>,
        recovered: &Run,
        depth: usize,
    ) -> Result<()> {
        let kind = format!("gap {}", ends_page(first.point, first.losses));
        if !self.is_thorough(depth)
            || first.survivor().is_none()
            || !self.take_turn(first.point, &kind, SIMILAR_LOSSES.saturating_mul(depth))
        {
            return Ok(());
        }
        self.lose_repairs(worker, first, recovered, depth, &|_| true)?;

        let Recorded { first: start, ready, last, .. } = recovered.facts;
        if self.trial.subject.commands().is_none() || ready == last {
            return Ok(());
        }

        // A write command recovers a second time, and a sync at its start hides what the check left unsynced.
        // So it also runs without the check. It may rely on the check, so only repairs that it repeats count.
        let mut after_check = first.point.continue_in(&recovered.recording)?;
        after_check.advance_to(ready)?;
        let unsynced = after_check.unsynced().into_iter().filter(|it| *it >= start);
        let repairs = unsynced.map(|it| &recovered.recording.operations[it]).collect_vec();
        if repairs.is_empty() {
            return Ok(());
        }
        let unchecked = self.record(worker, first, false, Steps::Write)?;
        let of_write = &unchecked.recording.operations[start..];
        let is_repeated =
            |repair: &&Operation| of_write.iter().any(|it| is_same_change(it, repair));
        let is_repair = |operation: &Operation| {
            repairs.iter().any(|it| is_same_change(it, operation))
                && repairs.iter().filter(|it| it.path() == operation.path()).all(is_repeated)
        };
        self.lose_repairs(worker, first, &unchecked, depth, &is_repair)
    }

    /// Loses or tears each unsynced repair at the first syncs of the write in `run`.
    fn lose_repairs(
        &self,
        worker: &mut Worker<'_>,
        first: &Crash<'_>,
        run: &Run,
        depth: usize,
        is_repair: &dyn Fn(&Operation) -> bool,
    ) -> Result<()> {
        let Recorded { first: start, ready, last, .. } = run.facts;
        let operations = &run.recording.operations;
        let schedule =
            Schedule::new(&run.recording, start..=last, &FilePattern::default(), self.trial.seed)?;
        let points = schedule.points.iter().map(|it| it.index);
        let mut second = first.point.continue_in(&run.recording)?;
        let mut crashed_syncs = HashMap::<_, usize>::new();
        for index in points.filter(|it| *it >= ready && operations[*it].is_sync()) {
            let count = crashed_syncs.entry(operations[index].shape()).or_default();
            if *count == SYNCS_MAX {
                continue;
            }
            second.advance_to(index)?;
            let mut sets = self.trial.loss_sets(&second, &schedule.classes, depth).collect_vec();
            sets.retain(|losses| {
                matches!(&losses[..], [loss] if loss.operation >= start && is_repair(&operations[loss.operation]))
            });
            if sets.is_empty() {
                continue;
            }
            *count += 1;
            if run.steps == Steps::Write {
                // A failure without any loss shows only that the write needs the check.
                let check = run.check_at(index, Steps::All, self.trial.quick_timeout);
                if check_files(worker, &second.cached, check)?.is_some() {
                    break;
                }
            }
            let mut checker = PointChecker::new(self.trial, run, &second, Origin::Recovery(first));
            for losses in sets.iter().take_while(|_| self.trial.has_budget()) {
                checker.check(worker, losses)?;
            }
        }
        Ok(())
    }
}

/// Whether the first of `losses` is a write from within a page to its end. A truncation at that gap zeroes
/// nothing else, so the stale pages behind it are whole until the new length is durable.
pub(super) fn ends_page(point: &CrashPoint<'_>, losses: &[Loss]) -> bool {
    losses.first().is_some_and(|it| point.recording.operations[it.operation].completes_page())
}

fn is_same_change(one: &Operation, other: &Operation) -> bool {
    one.shape() == other.shape() && one.written() == other.written()
}
