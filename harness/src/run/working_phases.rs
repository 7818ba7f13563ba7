//! The phases in which clients work: follows the plan's timeline from the warm-up to the recovery.
//!
//! The timeline stands still while its next step has to wait, for the first acknowledged updates or
//! for the end of a quiet period. So all later steps keep their distances. After its last step, clients
//! continue until the cluster has served them for the length of the phase `recovery`.

use std::time::Duration;

use anyhow::{Context, Result};
use checker::Budget;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use super::evidence::recovery_phase::Recovery;
use super::evidence::warm_up::WarmUp;
use super::open_loops::OpenLoops;
use super::quiet::QuietPeriods;
use super::workers::Workers;
use super::{Conductor, GLANCE, fault};
use crate::plan::schedule::PlannedFault;
use crate::plan::targets::Capability;
use crate::plan::timeline::{Phase, Step, Timeline};

/// Interval between two checks while a fault waits for operations or a scenario runs.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A longer delay of the timeline is announced.
const SILENT_DELAY_MAX: Duration = Duration::from_secs(1);
/// Bounds the history of clients without a rate, while they wait for the cluster to serve.
const EXTRA_OPERATIONS_MAX: u64 = 200_000;

/// The state of the working phases.
struct Work {
    /// When the clients began.
    start: Instant,
    /// For how long the timeline has stood still.
    delay: Duration,
    last_poll: Option<Instant>,
    timeline: Timeline,
    workers: Workers,
    warm_up: WarmUp,
    quiet: QuietPeriods,
}

impl Work {
    /// Returns the current time on the timeline.
    fn position(&self) -> Duration {
        self.start.elapsed().saturating_sub(self.delay)
    }
}

impl<'p> Conductor<'p> {
    /// Runs the clients while the timeline is executed.
    pub(super) async fn work(&mut self) -> Result<()> {
        let warm_up = WarmUp::watch(self.plan, &self.recorder);
        self.service.follow(&self.recorder);
        let quiet = QuietPeriods::listen(&self.clients.workloads)?;
        let seats = self.take_seats().await;
        let delays = self.cluster.watch_delays(self.directory.path()).await?;
        let start = Instant::now();
        let (stop, stopped) = watch::channel(false);
        let open = OpenLoops::new(self.plan, start, self.recorder.clock())?;
        let workers = self.start_workers(seats, start, &open, &stopped);
        let (timeline, delay) = (Timeline::of(self.plan), Duration::ZERO);
        let mut work = Work { start, delay, last_poll: None, timeline, workers, warm_up, quiet };
        let followed = self.follow(&mut work).await;
        // Heals what a failed step has left active, and waits for nodes that were restarted.
        let healed = self.nemesis.heal(&mut self.cluster).await;
        followed.and(healed)?;
        self.recovery_start = Instant::now();
        let has_recovered = self.extend_recovery(&mut work).await?;
        self.phase(Phase::Over.name())?;
        let end = Instant::now();
        stop.send_replace(true);
        drop(work.quiet);
        while let Some(ended) = work.workers.join_next().await {
            ended.context("a worker panicked")??;
        }
        // The time that clients have waited in vain counts against `timeouts.recovery`.
        self.recovery_start =
            if has_recovered { Instant::now() } else { self.recovery_start + end.elapsed() };
        self.nemesis.arrivals(open.finish(self.plan, end).await)?;
        self.starvation.delays = delays.finish().await?;
        self.starvation.stall = Some(self.stalls.longest());
        self.nemesis.starved(&self.starvation)?;
        let wan = self.plan.suite.wan();
        wan.map_or(Ok(()), |wan| {
            self.nemesis.wan(fault::measure_wan(&wan, &self.cluster.links().carried())?)
        })
    }

    /// Lets the clients work until the cluster has served them for the whole phase `recovery`.
    /// Returns false if it has not served them in time.
    async fn extend_recovery(&mut self, work: &mut Work) -> Result<bool> {
        let suite = &self.plan.suite;
        let length = suite.phases.recovery;
        if self.plan.faults.is_empty() || !self.plan.script.is_empty() || !suite.expects_recovery()
        {
            return Ok(true);
        }
        // `liveness` has a deadline of its own, and any later success would satisfy it.
        let checkers = crate::plan::promises(suite, &Budget::default());
        let may_wait = !length.is_zero() && checkers.iter().all(|it| it.name() != "liveness");
        let operations_max = self.recorder.tally().invoked + EXTRA_OPERATIONS_MAX;
        let mut retries = self.retries();
        while !self.nemesis.has_seen_crash() && !self.nemesis.has_late_change() {
            match self.recovery() {
                Recovery::ServingSince(time) => {
                    let end =
                        self.recorder.clock().beginning() + Duration::from_nanos(time) + length;
                    if Instant::now() >= end {
                        break;
                    }
                    sleep_until(end.min(Instant::now() + GLANCE)).await;
                }
                Recovery::Awaiting(what) => {
                    let gap = format!("no {what} has succeeded since the last fault");
                    let has_room = self.recorder.tally().invoked < operations_max;
                    if !(may_wait && has_room && self.may_retry(&mut retries, &gap).await?) {
                        self.record_missing_traffic(&what, may_wait && has_room)?;
                        return Ok(false);
                    }
                }
            }
            self.poll(work).await?;
        }
        Ok(true)
    }

    /// Records that the clients stop before `what` has succeeded again. If they have waited for all of
    /// `timeouts.recovery`, a probe that succeeds a moment later must not make the run valid.
    fn record_missing_traffic(&self, what: &str, has_timed_out: bool) -> Result<()> {
        let suite = &self.plan.suite;
        let may_miss_leader = suite.cluster.supports(Capability::Leader)
            && suite.workloads.iter().any(|it| !self.members_by_placement(it).1.is_empty());
        let gap = format!("the clients stopped before any {what} succeeded again");
        if has_timed_out && !may_miss_leader {
            self.nemesis.lacks_evidence(&format!("`timeouts.recovery` ran out, and {gap}"))
        } else {
            self.nemesis.not_checked(&format!("traffic after the recovery: {gap}"))
        }
    }

    /// Executes every step of the timeline at its time.
    async fn follow(&mut self, work: &mut Work) -> Result<()> {
        while self.await_next_step(work).await? {
            self.postpone_next_step(work).await?;
            if let Some(step) = work.timeline.take(work.position()) {
                self.step(step, work).await?;
            }
        }
        Ok(())
    }

    async fn step(&mut self, step: Step, work: &mut Work) -> Result<()> {
        match step {
            // The recovery may have to be extended first.
            Step::Phase(Phase::Over) => Ok(()),
            Step::Phase(phase) => {
                if phase == Phase::Faults {
                    self.leaders.start(self.plan.suite.node_names());
                }
                self.phase(phase.name())
            }
            Step::Begin(number) => {
                let fault = self.planned(number)?;
                if work.quiet.admit(fault)? {
                    let fault = self.among_members(fault, work.position())?;
                    self.nemesis.begin(&mut self.cluster, &fault).await?;
                } else {
                    self.nemesis.skip(fault, "a test command ran ANTITHESIS_STOP_FAULTS")?;
                }
                self.progress.fault();
                Ok(())
            }
            Step::End(number) => self.nemesis.end(&mut self.cluster, number).await,
        }
    }

    fn planned(&self, number: u64) -> Result<&'p PlannedFault> {
        let fault = self.plan.faults.iter().find(|fault| fault.fault == number);
        fault.with_context(|| format!("fault {number} is not planned"))
    }

    /// Waits until the next step is due. Returns false if there are no more steps.
    async fn await_next_step(&mut self, work: &mut Work) -> Result<bool> {
        loop {
            self.poll(work).await?;
            self.nemesis.advance_scenario(&mut self.cluster).await?;
            let waits = work.timeline.waits();
            if waits {
                work.timeline.reached(self.recorder.tally().invoked, work.position());
            }
            let Some(at) = work.timeline.next() else { return Ok(false) };
            let due = work.start + work.delay + at;
            if Instant::now() >= due {
                return Ok(true);
            }
            let is_urgent = waits || self.nemesis.runs_scenario();
            let interval = if is_urgent { FAST_POLL_INTERVAL } else { GLANCE };
            sleep_until(due.min(Instant::now() + interval)).await;
        }
    }

    /// Stops the timeline for as long as its next step, which is due, has to wait.
    async fn postpone_next_step(&mut self, work: &mut Work) -> Result<()> {
        let (due, earlier_delay, mut was_announced) = (Instant::now(), work.delay, false);
        while let Some(awaited) = self.awaited(work, due.elapsed())? {
            if due.elapsed() > SILENT_DELAY_MAX && !std::mem::replace(&mut was_announced, true) {
                self.progress.note(&format!("the faults wait for {awaited}"));
            }
            sleep(FAST_POLL_INTERVAL).await;
            self.poll(work).await?;
            work.delay = earlier_delay + due.elapsed();
        }
        Ok(())
    }

    /// Describes what the next step waits for, which has been due for `waited`.
    fn awaited(&self, work: &Work, waited: Duration) -> Result<Option<String>> {
        Ok(match work.timeline.next_step() {
            Some(Step::Phase(Phase::Faults)) => {
                let is_futile = work.workers.is_empty() || self.nemesis.has_seen_crash();
                let awaited = work.warm_up.awaited(waited).filter(|_| !is_futile);
                awaited.map(|it| format!("{it} (`timeouts.warm-up`)"))
            }
            Some(Step::Begin(number)) if work.quiet.postpones(self.planned(number)?, waited) => {
                Some("the end of a test command's quiet period".to_owned())
            }
            _ => None,
        })
    }

    /// Does the periodic work, if it is time to.
    async fn poll(&mut self, work: &mut Work) -> Result<()> {
        if work.last_poll.is_some_and(|last| last.elapsed() < GLANCE) {
            return Ok(());
        }
        work.last_poll = Some(Instant::now());
        self.starvation.look(work.start.elapsed(), self.cluster.waits());
        self.record_crashes()?;
        self.cluster.apply_restart_policies().await?;
        self.nemesis.look(&mut self.cluster).await?;
        self.fail_over().await?;
        let may_scale =
            work.timeline.next_step().is_some_and(|it| it != Step::Phase(Phase::Faults));
        if let Some(scaling) = self.scaling.as_mut().filter(|_| may_scale) {
            scaling.look(work.position(), &mut self.cluster, &mut self.nemesis).await?;
        }
        if work.quiet.is_requested()? {
            self.heal_early(work).await?;
            work.quiet.grant()?;
        }
        while let Some(ended) = work.workers.try_join_next() {
            ended.context("a worker panicked")??;
        }
        Ok(())
    }

    /// Ends all faults. The wait for restarted nodes does not count on the timeline.
    async fn heal_early(&mut self, work: &mut Work) -> Result<()> {
        let start = Instant::now();
        self.nemesis.heal(&mut self.cluster).await?;
        work.delay += start.elapsed();
        Ok(())
    }
}
