//! Checks the states that a crash at each point can leave, and crashes their recovery too.
//!
//! Under the POSIX model, each pass first covers the states of ext4. A failure is thus marked as possible on ext4
//! whenever one of those shows it.

use std::collections::{BTreeSet, HashMap};
use std::sync::Mutex;
use std::sync::atomic::Ordering::Relaxed;

use anyhow::Result;
use sandbox::disk::FilePattern;
use sandbox::disk::recording::{CrashPoint, Loss, Model, Operation, Recording};
use sandbox::seed::Seed;

use super::explanation::Crash;
use super::point_checker::{Origin, PointChecker};
use super::schedule::{Point, Schedule, depths};
use super::trial::{Run, Stage, Task, Trial, check_files};
use super::{Fault, lock};
use crate::Steps;
use crate::worker::Worker;

/// Random states at each point in a round.
const DRAWS: usize = 8;
/// The random states count as exhausted after this many rounds without a new one.
const EMPTY_ROUNDS: u64 = 8;
/// How many states with similar losses have their recovery recorded, for each level of depth.
const SIMILAR_LOSSES: usize = 4;

struct Enumeration<'a, 't> {
    trial: &'a Trial<'t>,
    run: &'a Run,
    schedule: Schedule,
    /// How many recoveries were recorded after each kind of loss, and crashed with each set of operations.
    recoveries: Mutex<HashMap<String, usize>>,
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
        let enumeration = Enumeration { trial: self, run, schedule, recoveries: Mutex::default() };
        enumeration.count_all()?;
        enumeration.survey(false)?;
        if !options.accepts_first_start {
            enumeration.survey(true)?;
        }
        if !options.is_depth_required && options.fault != Fault::Kill {
            self.enter(Stage::DefaultDepth);
        }
        let result = enumeration.check_to_depth();
        if !self.has_time() {
            let limit = "some kinds of single losses and of crashes during recovery, for lack of time; --depth alone checks them";
            self.search.report().not_checked.insert(limit.to_owned());
        }
        result?;
        self.end_required();
        enumeration.check_optional()
    }
}

impl Enumeration<'_, '_> {
    fn check_to_depth(&self) -> Result<()> {
        let options = &self.trial.search.options;

        for depth in depths(1, options.depth) {
            self.check_points(depth, false)?;
            if !options.accepts_first_start {
                self.check_points(depth, true)?;
            }
            if depth == 1 || options.recovery_depth > 1 {
                self.crash_recoveries(depth)?;
            }
        }
        Ok(())
    }

    fn check_optional(&self) -> Result<()> {
        let (options, all) = (&self.trial.search.options, self.run.recording.operations.len());
        for depth in depths(options.depth.saturating_mul(4), all) {
            self.check_points(depth, false)?;
            self.check_points(if options.accepts_first_start { 1 } else { depth }, true)?;
        }

        let (mut recovery_depths, mut last_new) = (depths(4, all), 0);
        for round in 0.. {
            let (before, depth) =
                (self.trial.search.report().distinct_states, recovery_depths.next());
            self.check_random(round)?;
            depth.map_or(Ok(()), |depth| self.crash_recoveries(depth))?;
            if depth.is_some() || self.trial.search.report().distinct_states > before {
                last_new = round;
            } else if round >= last_new + EMPTY_ROUNDS {
                break;
            }
        }
        Ok(())
    }

    fn models(&self) -> Vec<Model> {
        let model = self.trial.search.options.model;
        let mut models = vec![Model { posix: false, ..model }, model];
        models.dedup();
        models
    }

    fn loses_nothing(&self) -> bool {
        self.trial.search.options.fault == Fault::Kill
    }

    fn state_count(&self, crash: &CrashPoint<'_>) -> usize {
        if self.loses_nothing() { 1 } else { crash.systematic_count() }
    }

    fn loss_sets(
        &self,
        crash: &CrashPoint<'_>,
        schedule: &Schedule,
        depth: usize,
    ) -> Vec<Vec<Loss>> {
        if self.loses_nothing() {
            vec![Vec::new()]
        } else {
            crash.systematic(0..depth.div_ceil(2), &schedule.classes)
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
    fn count_all(&self) -> Result<()> {
        for model in self.models() {
            let mut crash = CrashPoint::first(&self.run.recording, model);
            for point in self.schedule.points.iter().filter(|it| !self.is_accepted(it)) {
                crash.advance_to(point.index)?;
                self.trial.search.report().plan(
                    self.row(point),
                    usize::from(!model.posix),
                    self.state_count(&crash),
                );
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
        for model in self.models() {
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
            for losses in crash.most_telling().iter().take_while(|_| self.trial.has_time()) {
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
        self.sweep(
            if of_first_start { "first start" } else { "points" },
            &wanted,
            &|worker, crash, point| {
                if point.checked[usize::from(crash.model.posix)].load(Relaxed)
                    == self.state_count(crash)
                {
                    return Ok(());
                }
                // The states of earlier passes are duplicates now, but their failures may explain the new ones.
                let mut checker =
                    PointChecker::new(self.trial, self.run, crash, Origin::Systematic);
                for (index, losses) in
                    self.loss_sets(crash, &self.schedule, depth).iter().enumerate()
                {
                    if !self.trial.has_time() {
                        break;
                    }
                    checker.check(worker, losses)?;
                    self.count(crash, point, index);
                }
                Ok(())
            },
        )
    }

    fn check_random(&self, round: u64) -> Result<()> {
        self.sweep(
            "random",
            &|it| !self.loses_nothing() && !self.is_accepted(it),
            &|worker, crash, point| {
                let mut rng =
                    Seed(self.trial.seed).stream(&format!("crash-states/{round}/{}", point.index));
                let mut checker = PointChecker::new(self.trial, self.run, crash, Origin::Random);
                (0..DRAWS)
                    .take_while(|_| self.trial.has_time())
                    .try_for_each(|_| checker.check(worker, &crash.random(&mut rng)))
            },
        )
    }

    fn crash_recoveries(&self, depth: usize) -> Result<()> {
        let wanted = |it: &Point| {
            self.run.facts.can_crash_recovery
                && it.rank < depth
                && !self.run.is_first_start(it.index)
        };
        self.sweep("recoveries", &wanted, &|worker, point, _| {
            for losses in self
                .loss_sets(point, &self.schedule, depth)
                .iter()
                .take_while(|_| self.trial.has_time())
            {
                let crash = Crash { point, losses, state: point.apply(losses)? };
                // Recording costs more than a check, and similar losses need similar repairs.
                let kinds: Vec<_> = losses
                    .iter()
                    .take(2)
                    .map(|it| (it.kind, self.schedule.classes[it.operation]))
                    .collect();
                let is_rare = |count: usize| losses.is_empty() || count < SIMILAR_LOSSES * depth;
                let mut recoveries = lock(&self.recoveries);
                let count = recoveries.entry(format!("{:?} {kinds:?}", point.model)).or_default();
                if !is_rare(*count)
                    || !self
                        .trial
                        .claim_recovery(&crash.state.snapshot, self.run.position(point.index))
                {
                    continue;
                }
                *count += 1;
                drop(recoveries);
                let options = self.trial.recorder_options();
                let check =
                    self.run.check_at(point.index, Steps::RecordRecovery(options.clone()), None);
                // The state has passed already. If this start fails, so does the state that it ends in.
                check_files(worker, &crash.state.snapshot, check)?;
                self.crash_recovery(worker, &crash, &Recording::open(&options.directory)?, depth)?;
                std::fs::remove_dir_all(&options.directory)?;
            }
            Ok(())
        })
    }

    /// Checks the states of the `recovery` from `first`, unless enough similar recoveries or points were checked.
    fn crash_recovery(
        &self,
        worker: &mut Worker<'_>,
        first: &Crash<'_>,
        recovery: &Recording,
        depth: usize,
    ) -> Result<()> {
        let shapes: BTreeSet<String> =
            recovery.operations.iter().filter_map(Operation::shape).collect();
        let has_turn = |kind: String| {
            let mut counts = lock(&self.recoveries);
            let count = counts.entry(format!("{:?} {kind}", first.point.model)).or_default();
            let has_turn = *count <= depth;
            *count += usize::from(has_turn);
            has_turn
        };
        if !has_turn(format!("{shapes:?}")) {
            return Ok(());
        }
        let schedule = Schedule::new(
            recovery,
            0..=recovery.operations.len() - 1,
            &FilePattern::default(),
            self.trial.seed,
        )?;
        let mut second = CrashPoint::first(recovery, first.point.model);
        for point in schedule.points.iter().filter(|it| it.rank < depth) {
            let context: Vec<_> = recovery.operations[..point.index]
                .iter()
                .rev()
                .filter_map(Operation::shape)
                .take(2)
                .collect();
            if !has_turn(format!("{context:?} {:?}", recovery.operations[point.index].shape())) {
                continue;
            }
            second.advance_to(point.index)?;
            let mut checker =
                PointChecker::new(self.trial, self.run, &second, Origin::Recovery(first));
            let sets = self.loss_sets(&second, &schedule, depth);
            sets.iter()
                .take_while(|_| self.trial.has_time())
                .try_for_each(|losses| checker.check(worker, losses))?;
        }
        Ok(())
    }
}
