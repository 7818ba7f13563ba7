//! Crashes the write that fills a gap.
//!
//! A crash that loses one write and keeps a later one leaves stale data behind the gap. A recovery must
//! remove that durably before new data fills the gap, or the next crash brings it back.

use anyhow::Result;
use itertools::Itertools as _;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::{LossKind, Operation};

use super::explanation::Crash;
use super::point_checker::{Origin, PointChecker};
use super::recovery::{Recoveries, SIMILAR_LOSSES};
use super::run::Run;
use super::schedule::Schedule;
use super::trial::check_files;
use crate::worker::Worker;
use crate::{Recorded, Steps};

/// How many syncs of the write are crashed. A program may sync when it opens, before it writes.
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
        if !self.is_thorough(depth)
            || first.survivor().is_none()
            || !self.take_turn(first.point, "gap", SIMILAR_LOSSES.saturating_mul(depth))
        {
            return Ok(());
        }
        self.lose_repairs(worker, first, recovered, depth, &|_| true)?;

        // A write command recovers a second time, and a sync at its start makes the check's repairs durable.
        // So it also runs without the check. It may rely on the check, so only repairs that it repeats count.
        let Recorded { first: start, ready, last, .. } = recovered.facts;
        let of_check = &recovered.recording.operations[start..ready];
        let repairs =
            of_check.iter().filter(|it| !it.is_sync() && it.shape().is_some()).collect_vec();
        let has_write_command = self.trial.subject.commands().is_some() && ready < last;
        if repairs.is_empty() || !has_write_command {
            return Ok(());
        }
        let is_repair = |operation: &Operation| {
            repairs
                .iter()
                .any(|it| it.shape() == operation.shape() && it.written() == operation.written())
        };
        let unchecked = self.record(worker, first, false, Steps::Write)?;
        self.lose_repairs(worker, first, &unchecked, depth, &is_repair)
    }

    /// Loses each unsynced repair at the first syncs of the write in `run`.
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
        for index in points.filter(|it| *it >= ready && operations[*it].is_sync()).take(SYNCS_MAX) {
            second.advance_to(index)?;
            let mut sets = self.trial.loss_sets(&second, &schedule.classes, depth).collect_vec();
            sets.retain(|losses| {
                matches!(&losses[..], [loss] if loss.kind == LossKind::Whole
                    && loss.operation >= start
                    && is_repair(&operations[loss.operation]))
            });
            if sets.is_empty() {
                continue;
            }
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
