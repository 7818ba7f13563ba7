//! Checks the states that a crash at each point can leave.
//!
//! Under the POSIX model, each pass first covers the states of ext4. A failure is thus marked as possible on ext4
//! whenever one of those shows it.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;

use anyhow::Result;
use rand::seq::SliceRandom;
use sandbox::disk::recording::CrashPoint;
use sandbox::seed::Seed;

use super::Fault;
use super::budget::Stage;
use super::point_checker::{Origin, PointChecker};
use super::recovery::Recoveries;
use super::run::Run;
use super::schedule::{Point, Schedule, depths};
use super::trial::{Task, Trial};
use crate::worker::Worker;

/// Random states at each point in a round.
const DRAWS: usize = 8;
/// The random states count as exhausted after this many rounds without a new one.
const EMPTY_ROUNDS: u64 = 8;

struct Enumeration<'a, 't> {
    trial: &'a Trial<'t>,
    run: &'a Run,
    schedule: Schedule,
    recoveries: Recoveries<'a, 't>,
}

type Visit<'v> = &'v (dyn Fn(&mut Worker<'_>, &CrashPoint<'_>, &Point) -> Result<()> + Sync);

impl Trial<'_> {
    pub(super) fn crash_at_each_point(&self, run: &Run) -> Result<()> {
        let options = &self.search.options;
        let schedule = Schedule::new(
            &run.recording,
            run.facts.first..=run.facts.last,
            &options.pattern,
            self.seed,
        )?;
        if schedule.points.len() == 1 {
            self.report_no("file operation");
            return Ok(());
        }
        let recoveries = Recoveries { trial: self, run, turns: Mutex::default() };
        let mut enumeration = Enumeration { trial: self, run, schedule, recoveries };
        enumeration.count_all()?;
        enumeration.survey(false)?;
        if !options.accepts_first_start {
            enumeration.survey(true)?;
        }
        enumeration.follow_up_causes()?;
        if !options.is_depth_required && options.fault != Fault::Kill {
            self.enter(Stage::DefaultDepth);
        }
        let result = enumeration.check_to_depth();
        if !self.has_budget() {
            self.note_not_checked("some kinds of single losses and of crashes during recovery; --depth alone checks them");
        }
        result?;
        self.enter(Stage::Extra);
        enumeration.check_extra()?;
        enumeration.follow_up_causes()?;
        self.enter(Stage::Optional);
        if self.has_budget() {
            enumeration.check_optional()?;
        }
        Ok(())
    }
}

impl Enumeration<'_, '_> {
    /// Is called between the stages, because a time limit leaves no time at the end.
    fn follow_up_causes(&self) -> Result<()> {
        self.trial.look_for_wrong_data(self.run, &self.schedule)?;
        self.trial.add_stacks(self.run)
    }

    fn check_to_depth(&self) -> Result<()> {
        let options = &self.trial.search.options;

        for depth in depths(1, options.depth) {
            self.check_points(depth, false)?;
            if !options.accepts_first_start {
                self.check_points(depth, true)?;
            }
            if depth == 1 || options.recovery_depth > 1 {
                self.recoveries.crash(&self.schedule, depth)?;
            }
        }
        Ok(())
    }

    /// Checks the states of the budget, which are the same at every depth.
    fn check_extra(&self) -> Result<()> {
        if !self.trial.has_budget() {
            return Ok(());
        }
        let budget = self.trial.budget();
        let mut points: Vec<&Point> = self.schedule.points.iter().collect();
        points.sort_by_key(|it| it.rank);
        let mut states = 0;
        let excess = points.iter().find(|it| {
            states += it.states;
            states > budget.systematic_states
        });
        let depth = excess.map_or(usize::MAX, |it| it.rank);
        self.check_deeper(depth)?;
        if self.trial.subject.commands().is_some() {
            self.recoveries.crash(&self.schedule, 2)?;
        }

        // With one way to lose one change, there is nothing to combine.
        points.retain(|it| it.states > 2);
        points.shuffle(&mut Seed(self.trial.seed).stream("random-points"));
        let visits = budget.random_states / DRAWS;
        let chosen: BTreeSet<usize> = points.iter().take(visits).map(|it| it.index).collect();
        for round in 0..visits.checked_div(chosen.len()).unwrap_or(0) {
            self.check_random(&format!("extra-{round}"), &|it| chosen.contains(&it.index))?;
        }
        Ok(())
    }

    fn check_optional(&self) -> Result<()> {
        let (options, all) = (&self.trial.search.options, self.run.recording.operations.len());
        for depth in depths(options.depth.saturating_mul(4), all) {
            self.check_deeper(depth)?;
            self.follow_up_causes()?;
        }

        let (mut recovery_depths, mut last_new) = (depths(4, all), 0);
        for round in 0_u64.. {
            let (before, depth) =
                (self.trial.search.report().distinct_states, recovery_depths.next());
            self.check_random(&round.to_string(), &|it| it.states > 2)?;
            depth.map_or(Ok(()), |depth| self.recoveries.crash(&self.schedule, depth))?;
            self.follow_up_causes()?;
            if depth.is_some() || self.trial.search.report().distinct_states > before {
                last_new = round;
            } else if round >= last_new + EMPTY_ROUNDS {
                break;
            }
        }
        Ok(())
    }

    fn check_deeper(&self, depth: usize) -> Result<()> {
        self.check_points(depth, false)?;
        let is_accepted = self.trial.search.options.accepts_first_start;
        self.check_points(if is_accepted { 1 } else { depth }, true)
    }

    fn loses_nothing(&self) -> bool {
        self.trial.search.options.fault == Fault::Kill
    }

    fn state_count(&self, crash: &CrashPoint<'_>) -> usize {
        if self.loses_nothing() {
            1
        } else {
            crash.systematic_count() + crash.sole_survivor_count()
        }
    }

    /// Whether no failure at `point` can change the verdict, so that it does not count as coverage.
    fn is_accepted(&self, point: &Point) -> bool {
        self.trial.search.options.accepts_first_start && self.run.is_first_start(point.index)
    }

    fn row(&self, point: &Point) -> String {
        self.run.recording.operations[point.index].shape().unwrap_or("(the end)".to_owned())
    }

    /// Enters all points and their systematic states into the report.
    fn count_all(&mut self) -> Result<()> {
        for model in self.trial.models() {
            let mut crash = CrashPoint::first(&self.run.recording, model);
            for at in 0..self.schedule.points.len() {
                let point = &self.schedule.points[at];
                if self.is_accepted(point) {
                    continue;
                }
                crash.advance_to(point.index)?;
                let states = self.state_count(&crash);
                self.trial.search.report().plan(self.row(point), usize::from(!model.posix), states);
                self.schedule.points[at].states = states;
            }
        }
        Ok(())
    }

    /// Replays the recording under each model, and visits the points that are `wanted`.
    fn sweep(
        &self,
        phase: &str,
        wanted: &(dyn Fn(&Point) -> bool + Sync),
        visit: Visit<'_>,
    ) -> Result<()> {
        let points: Vec<&Point> = self.schedule.points.iter().filter(|it| wanted(it)).collect();
        let need = if self.trial.is_past_required() { "optional" } else { "required" };
        for model in self.trial.models() {
            let mut cursor = CrashPoint::first(&self.run.recording, model);
            self.trial.for_each(&mut points.iter().zip(1..).map(|(&point, number)| {
                self.trial.search.report().phase =
                    format!("{phase} {number}/{} ({need})", points.len());
                cursor.advance_to(point.index)?;
                let crash = cursor.clone();
                Ok(Box::new(move |worker: &mut Worker<'_>| visit(worker, &crash, point))
                    as Task<'_>)
            }))?;
        }
        Ok(())
    }

    /// Visits each kind of point briefly, so that a slow check reaches the end of the recording early.
    fn survey(&self, of_first_start: bool) -> Result<()> {
        let wanted = |it: &Point| {
            !self.loses_nothing()
                && it.rank == 0
                && self.run.is_first_start(it.index) == of_first_start
        };
        self.sweep("survey", &wanted, &|worker, crash, point| {
            let mut checker = PointChecker::new(self.trial, self.run, crash, Origin::Systematic);
            for losses in crash.most_telling().iter().take_while(|_| self.trial.has_budget()) {
                checker.check(worker, losses)?;
                self.count(crash, point, 0);
            }
            Ok(())
        })
    }

    /// Counts the systematic state of `point` with this `index`, unless an earlier pass has.
    fn count(&self, crash: &CrashPoint<'_>, point: &Point, index: usize) {
        if point.checked[usize::from(crash.model.posix)].fetch_max(index + 1, Relaxed) <= index
            && !self.is_accepted(point)
        {
            self.trial.search.report().count(&self.row(point), index == 0 && !crash.model.posix);
        }
    }

    fn check_points(&self, depth: usize, of_first_start: bool) -> Result<()> {
        let wanted =
            |it: &Point| it.rank < depth && self.run.is_first_start(it.index) == of_first_start;
        let phase = if of_first_start { "first start" } else { "points" };
        self.sweep(phase, &wanted, &|worker, crash, point| {
            if point.checked[usize::from(crash.model.posix)].load(Relaxed)
                == self.state_count(crash)
            {
                return Ok(());
            }
            // The states of earlier passes are duplicates now, but their failures may explain the new ones.
            let mut checker = PointChecker::new(self.trial, self.run, crash, Origin::Systematic);
            for (index, losses) in
                self.trial.loss_sets(crash, &self.schedule.classes, depth).enumerate()
            {
                if !self.trial.has_budget() {
                    break;
                }
                checker.check(worker, &losses)?;
                self.count(crash, point, index);
            }
            Ok(())
        })
    }

    fn check_random(&self, round: &str, wanted: &(dyn Fn(&Point) -> bool + Sync)) -> Result<()> {
        self.sweep("random", wanted, &|worker, crash, point| {
            let mut rng =
                Seed(self.trial.seed).stream(&format!("crash-states/{round}/{}", point.index));
            let mut checker = PointChecker::new(self.trial, self.run, crash, Origin::Random);
            (0..DRAWS)
                .take_while(|_| self.trial.has_budget())
                .try_for_each(|_| checker.check(worker, &crash.random(&mut rng)))
        })
    }
}
