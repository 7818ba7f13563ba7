//! Looks for states in which a cause that makes the program fail gives wrong data instead.

use anyhow::Result;
use itertools::Itertools as _;
use sandbox::disk::recording::{CrashPoint, Loss, Model};

use super::budget::Stage;
use super::lock;
use super::point_checker::{Origin, PointChecker};
use super::run::Run;
use super::schedule::Schedule;
use super::trial::{Task, Trial};
use crate::worker::Worker;

/// Only the first causes are followed up.
pub(super) const CAUSES_MAX: usize = 4;
const TEARS: usize = 24;
/// How many points are tried from the example's on, and how many across the recording.
const POINTS: usize = 6;

/// The state that describes a cause.
pub(super) struct Example {
    pub(super) cause: usize,
    pub(super) model: Model,
    pub(super) point: usize,
    pub(super) losses: Vec<Loss>,
}

impl Trial<'_> {
    /// Varies the example of each cause that was found since the last call.
    pub(super) fn look_for_wrong_data(&self, run: &Run, schedule: &Schedule) -> Result<()> {
        let examples = std::mem::take(&mut *lock(&self.examples));
        let has_exit_code =
            self.subject.commands().is_some_and(|it| it.corruption_exit_code.is_some());
        if examples.is_empty() || !self.search.options.has_extra_states && !has_exit_code {
            return Ok(());
        }
        "looking for wrong data".clone_into(&mut self.search.report().phase);
        let stage = self.enter(Stage::Symptoms);
        let result = self.for_each(&mut examples.iter().map(|example| {
            Ok(Box::new(move |worker: &mut Worker<'_>| self.vary(worker, run, schedule, example))
                as Task<'_>)
        }));
        self.enter(stage);
        result
    }

    /// Tries other tears of the same write, later crashes, and the same loss of similar operations.
    fn vary(
        &self,
        worker: &mut Worker<'_>,
        run: &Run,
        schedule: &Schedule,
        example: &Example,
    ) -> Result<()> {
        let Some((last, others)) = example.losses.split_last() else { return Ok(()) };
        let kind = |loss: &Loss| (loss.kind, schedule.classes[loss.operation]);
        let all = schedule.points.iter().map(|it| it.index);
        let later = all.clone().filter(|it| *it >= example.point).take(POINTS);
        let spread = all.step_by(schedule.points.len().div_ceil(POINTS));
        let mut point = CrashPoint::first(&run.recording, example.model);
        for index in later.merge(spread).dedup() {
            point.advance_to(index)?;
            let mut sets = point.systematic(0..1, &schedule.classes);
            sets.retain(|set| set.len() < 2 && set.iter().all(|it| kind(it) == kind(last)));
            let unsynced = point.unsynced();
            if example.losses.iter().all(|it| unsynced.contains(&it.operation)) {
                sets.push(example.losses.clone());
            }
            if index == example.point {
                sets.extend(
                    last.other_tears(&run.recording, TEARS)
                        .into_iter()
                        .map(|it| [others.to_vec(), vec![it]].concat()),
                );
            }
            let mut checker = PointChecker::new(self, run, &point, Origin::Systematic);
            for losses in &sets {
                if self.search.report().causes[example.cause].wrong_data {
                    return Ok(());
                }
                checker.check(worker, losses)?;
            }
        }
        Ok(())
    }
}
