//! Runs the clients and executes the *timeline*, which says when each phase (warm-up, faults, recovery) begins, and
//! when each fault begins and ends. A step may have to wait, for example for an election. The timeline's clock then
//! pauses, so that later steps keep their spacing. After the last step, the clients continue until the cluster has been
//! available for `phases.recovery`.
//! If the run proves less than intended, this module records why, as a *gap*. That usually makes the verdict Unknown.

pub mod container_workloads;
mod cpu_share;
mod final_kill;
mod live;
mod quiet_periods;
mod recovery_gate;
mod recovery_phase;
mod scaling;
mod served_load;
mod template_choice;
pub(crate) mod warm_up;

use std::time::Duration;

use anyhow::{Context, Result};
use checker::Budget;
use plan::schedule::PlannedFault;
use plan::timeline::{Phase, Timeline, TimelineStep};
use tokio::time::{Instant, sleep, sleep_until};

use crate::POLL_INTERVAL;
use crate::clients::abandon::AbandonState;
use crate::clients::open_loops::OpenLoopSchedules;
use crate::clients::worker::SharedGenerator;
use crate::clients::workers::{Workers, create_slots};
use crate::nemesis::control::LiveSession;
use crate::nemesis::fault;
use crate::supervisor::{
    LeaderChanges, MachineLoad, RecoveryTimer, RunContext, StabilityWatch, Supervisor,
};
use crate::timeline::live::Controller;
use crate::timeline::quiet_periods::QuietPeriods;
use crate::timeline::recovery_gate::RecoveryGate;
use crate::timeline::scaling::Scaling;
use crate::timeline::served_load::LoadPeriod;
use crate::timeline::warm_up::WarmUp;

/// The poll interval when timing matters, such as while a fault waits for a certain number of operations.
const FAST_POLL_INTERVAL: Duration = Duration::from_millis(5);
/// A longer pause of the timeline is announced in the progress output.
const UNANNOUNCED_PAUSE_MAX: Duration = Duration::from_secs(1);
/// How many operations clients may add after the planned end. This bounds the history if they have no rate limit.
const EXTRA_OPERATIONS_MAX: u64 = 200_000;

struct TimelineRunner<'a, 'r> {
    run: RunContext<'r>,
    supervisor: &'a mut Supervisor<'r>,
    machine_load: &'a mut MachineLoad, // Tracks whether the machine was too busy to run the nodes.
    leader_changes: &'a mut LeaderChanges,
    clients_started_at: Instant,
    paused_duration: Duration, // How long the timeline's clock has been paused in total.
    last_poll: Option<Instant>,
    success_count: u64, // The number of successful client operations seen so far.
    last_success_at: Instant,
    timeline: Timeline,
    workers: Workers,
    /// Tracks the requests that clients abandon on purpose, by disconnecting before the reply.
    abandonment: AbandonState,
    warm_up: WarmUp,
    /// Delays the next fault until it is known whether a tested client application recovered from the last one.
    recovery_gate: RecoveryGate,
    /// Periods without faults, which the user's test scripts can request.
    quiet_periods: QuietPeriods,
    /// `None` unless the suite scales the cluster with its load.
    scaling: Option<Scaling>,
}

/// Runs the timeline. Returns each workload's operation generator, and a timer for the cluster's recovery timeout.
pub(crate) async fn run_timeline(
    supervisor: &mut Supervisor<'_>,
    machine_load: &mut MachineLoad,
    leader_changes: &mut LeaderChanges,
) -> Result<(Vec<SharedGenerator>, RecoveryTimer)> {
    let run @ RunContext { plan, clients, recorder, .. } = supervisor.run;
    let warm_up = WarmUp::watch(plan, recorder);
    let recovery_gate = RecoveryGate::watch(plan, recorder);
    run.availability.subscribe_to(recorder);
    let quiet_periods = QuietPeriods::listen(&clients.workloads)?;
    let abandonment = AbandonState::new(plan);
    let mut connections = create_slots(plan, clients, &abandonment).await;
    for slot in &mut connections {
        slot.paused_nodes = Some(supervisor.scheduler.paused_clients());
    }
    let machine_delays = supervisor.cluster.watch_delays(run.directory.path()).await?;
    let (cpu_time_before, began) = (cpu_share::cpu_time(), recorder.clock().now());
    let start = Instant::now();
    // In an *open loop*, operations become due on a schedule, whether or not earlier ones have completed.
    let open_loops = OpenLoopSchedules::new(plan, start, recorder.clock())?;
    let mut runner = TimelineRunner {
        run,
        supervisor,
        machine_load,
        leader_changes,
        clients_started_at: start,
        paused_duration: Duration::ZERO,
        last_poll: None,
        success_count: 0,
        last_success_at: start,
        timeline: Timeline::from_plan(plan),
        workers: Workers::start(plan, clients, recorder, connections, start, &open_loops),
        abandonment,
        warm_up,
        recovery_gate,
        quiet_periods,
        scaling: Scaling::from_plan(plan),
    };
    let result = runner.run_steps().await;
    // A failed step may have left faults active.
    result.and(runner.supervisor.scheduler.heal_all(&mut runner.supervisor.cluster).await)?;
    // If the plan has a fixed list of client operations, let the clients finish it.
    if !plan.script.is_empty() && !runner.supervisor.scheduler.has_seen_crash() {
        runner.supervisor.cluster.supervise_during(runner.workers.await_script()).await??;
    }
    runner.abandonment.record_gaps(plan, recorder)?;
    let (mut has_recovered, mut timer) = runner.await_recovery().await?;
    // The nodes that have outlived a full disk must still show that their updates last.
    while has_recovered && runner.kill_survivors().await? {
        (has_recovered, timer) = runner.await_recovery().await?;
    }
    runner.record_spared_survivors()?;
    run.begin_phase(Phase::Over.name())?;
    let (end, period) = (Instant::now(), began..recorder.clock().now());
    let generators = runner.stop().await?;
    // A recovered cluster gets a fresh recovery timeout. Otherwise, just do not count the time spent stopping clients.
    if has_recovered {
        timer = RecoveryTimer::start(supervisor);
    } else {
        timer.exclude_time(end);
    }
    open_loops.finish(plan, end).await.iter().try_for_each(|note| recorder.record_note(note))?;
    machine_load.record(machine_delays.finish().await?, recorder)?;
    let is_available = has_recovered && plan.suite.expects_recovery();
    let recovery = if is_available { plan.suite.phases.recovery } else { Duration::ZERO };
    // Record a gap if too few operations succeeded. The machine may be to blame: it may have stalled, or other programs
    // may have taken the CPU ("crowded out").
    let stalls = machine_load.period;
    let was_crowded_out = cpu_share::was_crowded_out(stalls, cpu_time_before);
    LoadPeriod { period, recovery, stalls, was_crowded_out }.record_gaps(plan, recorder)?;
    // `measure_wan` checks any emulated network, also a LAN. It fails if the packet counters show no emulation.
    let mut packet_counters = || supervisor.cluster.links().packet_counters();
    if let Some(lan) = plan.suite.lan() {
        fault::measure_wan(&lan, &packet_counters()).context("`cluster.lan`")?;
    }
    if let Some(wan) = plan.suite.wan() {
        recorder.record_note(&fault::measure_wan(&wan, &packet_counters())?)?;
    }
    Ok((generators, timer))
}

impl<'r> TimelineRunner<'_, 'r> {
    async fn stop(self) -> Result<Vec<SharedGenerator>> {
        self.workers.request_stop();
        // Release any test command that is waiting for a pause in the faults.
        drop(self.quiet_periods);
        self.supervisor.cluster.supervise_during(self.workers.finish()).await?
    }

    /// Keeps the clients running after the last fault. Returns whether the cluster has recovered, and its timer.
    async fn await_recovery(&mut self) -> Result<(bool, RecoveryTimer)> {
        self.await_blocked_clients().await?; // Waits for clients whose replies a power loss dropped.
        let timer = RecoveryTimer::start(self.supervisor);
        let has_recovered = self.extend_recovery(&timer).await?;
        if has_recovered {
            self.await_stable_nodes().await?;
        }
        Ok((has_recovered, timer))
    }

    fn may_extend_run(&self) -> bool {
        // The `liveness` checker has its own deadline, which a success during an extension would wrongly satisfy.
        !self.run.plan.suite.phases.recovery.is_zero() && !self.checks_liveness()
    }

    fn checks_liveness(&self) -> bool {
        let checkers = plan::suite_checkers(&self.run.plan.suite, &Budget::default());
        checkers.iter().any(|it| it.name() == "liveness")
    }

    /// Keeps the clients running until restarted nodes stay up, because a crash loop may only show under load.
    async fn await_stable_nodes(&mut self) -> Result<()> {
        if !self.may_extend_run() || self.supervisor.scheduler.has_overdue_fault() {
            return Ok(());
        }
        let operations_max = self.run.recorder.counts().invoked + EXTRA_OPERATIONS_MAX;
        let mut watch = StabilityWatch::start();
        while !watch.is_over(self.supervisor).await? {
            if self.run.recorder.counts().invoked >= operations_max {
                return self.run.recorder.record_unchecked(
                    "whether restarted nodes stay up under load: give the clients a `rate`",
                );
            }
            sleep(POLL_INTERVAL).await;
            self.poll().await?;
        }
        Ok(())
    }

    /// Returns the current time on the timeline.
    fn position(&self) -> Duration {
        self.clients_started_at.elapsed().saturating_sub(self.paused_duration)
    }

    async fn run_steps(&mut self) -> Result<()> {
        while self.await_next_step().await? {
            self.postpone_next_step().await?;
            if let Some(step) = self.timeline.pop_step(self.position()) {
                self.execute_step(step).await?;
            }
        }
        Ok(())
    }

    async fn execute_step(&mut self, step: TimelineStep) -> Result<()> {
        if let TimelineStep::Phase(phase) = &step {
            self.abandonment.set_active(*phase == Phase::Faults);
        }
        match step {
            // `run_timeline` ends the last phase itself, because it may have to extend the recovery first.
            TimelineStep::Phase(Phase::Over) => Ok(()),
            TimelineStep::Phase(phase) => {
                if phase == Phase::Faults {
                    self.leader_changes.start(self.run.plan.suite.node_names());
                }
                self.run.begin_phase(phase.name())
            }
            TimelineStep::Begin(_) if let Some(session) = self.run.session => {
                self.serve_session(session).await
            }
            TimelineStep::Begin(number) => {
                let fault = self.planned_fault(number)?;
                if self.quiet_periods.admit(fault)? {
                    let fault = self.supervisor.with_spares_replaced(fault, self.position())?;
                    self.supervisor.scheduler.begin(&mut self.supervisor.cluster, &fault).await?;
                } else {
                    let reason = "a test command ran ANTITHESIS_STOP_FAULTS";
                    self.supervisor.scheduler.record_skipped(fault, reason)?;
                }
                self.run.progress.count_fault();
                Ok(())
            }
            TimelineStep::End(number) => {
                self.supervisor.scheduler.end(&mut self.supervisor.cluster, number).await
            }
        }
    }

    /// Serves fault requests from the control socket until the interactive session ends. The timeline pauses meanwhile.
    async fn serve_session(&mut self, session: &LiveSession) -> Result<()> {
        let position = self.position();
        let mut controller = Controller::start(session, self.supervisor)?;
        while Box::pin(controller.serve(self.supervisor, POLL_INTERVAL)).await? {
            self.poll().await?;
        }
        self.paused_duration = self.clients_started_at.elapsed().saturating_sub(position);
        Ok(())
    }

    fn planned_fault(&self, number: u64) -> Result<&'r PlannedFault> {
        let fault = self.run.plan.faults.iter().find(|fault| fault.fault == number);
        fault.with_context(|| format!("fault {number} is not planned"))
    }

    /// Waits until the next step is due. Returns false if there are no more steps.
    async fn await_next_step(&mut self) -> Result<bool> {
        loop {
            self.poll().await?;
            self.supervisor.scheduler.advance_scenario(&mut self.supervisor.cluster).await?;
            let awaits_operations = self.timeline.awaits_operations();
            if awaits_operations {
                self.timeline
                    .observe_operation_count(self.run.recorder.counts().invoked, self.position());
            }
            let Some(at) = self.timeline.next_step_time() else { return Ok(false) };
            let due = self.clients_started_at + self.paused_duration + at;
            if Instant::now() >= due {
                return Ok(true);
            }
            let is_urgent = awaits_operations || self.supervisor.scheduler.has_active_scenario();
            let interval = if is_urgent { FAST_POLL_INTERVAL } else { POLL_INTERVAL };
            sleep_until(due.min(Instant::now() + interval)).await;
        }
    }

    /// Pauses the timeline for as long as its next step, whose time has come, has to wait for something.
    async fn postpone_next_step(&mut self) -> Result<()> {
        let (due, earlier_delay, mut was_announced) = (Instant::now(), self.paused_duration, false);
        while let Some(awaited) = self.wait_reason(due.elapsed())? {
            if due.elapsed() > UNANNOUNCED_PAUSE_MAX && !std::mem::replace(&mut was_announced, true)
            {
                self.run.progress.print_note(&format!("the faults wait for {awaited}"));
            }
            sleep(FAST_POLL_INTERVAL).await;
            self.poll().await?;
            if matches!(self.timeline.next_step(), Some(TimelineStep::End(_))) {
                self.supervisor.scheduler.advance_scenario(&mut self.supervisor.cluster).await?;
            }
            self.paused_duration = earlier_delay + due.elapsed();
        }
        Ok(())
    }

    /// Describes what the next step still waits for, if anything. Its planned time was `waited` ago.
    fn wait_reason(&self, waited: Duration) -> Result<Option<String>> {
        let is_futile = self.workers.is_empty() || self.supervisor.scheduler.has_seen_crash();
        Ok(match self.timeline.next_step() {
            Some(TimelineStep::Phase(Phase::Faults)) => {
                let awaited = self.warm_up.describe_awaited(waited).filter(|_| !is_futile);
                awaited.map(|it| format!("{it} (`timeouts.warm-up`)"))
            }
            Some(TimelineStep::Begin(_) | TimelineStep::Phase(Phase::Over))
                if !is_futile && self.recovery_gate.must_wait(waited) =>
            {
                Some("the application to serve (`recovery-seconds`)".to_owned())
            }
            Some(TimelineStep::Begin(number))
                if self.quiet_periods.postpones(self.planned_fault(number)?, waited) =>
            {
                Some("the end of a test command's quiet period".to_owned())
            }
            Some(TimelineStep::End(number))
                if !is_futile && self.supervisor.scheduler.is_in_overtime(number, waited) =>
            {
                Some("a complete round of the scenario (`overtime`)".to_owned())
            }
            Some(TimelineStep::End(number))
                if !is_futile && self.awaits_election(self.planned_fault(number)?, waited) =>
            {
                Some("an election or a scenario's first round (`must-elect-within`)".to_owned())
            }
            _ => None,
        })
    }

    /// Whether `fault` must outlast its planned end, `waited` ago, for an election or a scenario's first iteration.
    fn awaits_election(&self, fault: &PlannedFault, waited: Duration) -> bool {
        let Supervisor { elections, scheduler, .. } = &*self.supervisor;
        // If no operation has succeeded for the whole election timeout, do not wait that long again for the scenario.
        let may_finish = elections.has_time_left(self.last_success_at.elapsed());
        fault.needs_leader()
            && elections.has_time_left(waited)
            && (elections.is_pending() || may_finish && scheduler.awaits_first_round(fault.fault))
    }

    /// Supervises the nodes and clients, and handles scaling and quiet periods, at most once per `POLL_INTERVAL`.
    async fn poll(&mut self) -> Result<()> {
        if self.last_poll.is_some_and(|last| last.elapsed() < POLL_INTERVAL) {
            return Ok(());
        }
        self.last_poll = Some(Instant::now());
        let successes = self.run.recorder.counts().ok;
        if successes > self.success_count {
            (self.success_count, self.last_success_at) = (successes, Instant::now());
        }
        self.machine_load.sample(self.clients_started_at.elapsed(), &self.supervisor.cluster);
        self.supervisor.poll().await?;
        let now = self.position();
        let may_scale =
            self.timeline.next_step().is_some_and(|it| it != TimelineStep::Phase(Phase::Faults));
        if let Some(scaling) = self.scaling.as_mut().filter(|_| may_scale) {
            scaling.poll(now, self.supervisor).await?;
        }
        if self.quiet_periods.is_requested()? {
            // The timeline pauses while the healed nodes restart.
            let start = Instant::now();
            self.supervisor.scheduler.heal_all(&mut self.supervisor.cluster).await?;
            self.paused_duration += start.elapsed();
            self.quiet_periods.grant()?;
        }
        self.workers.reap_finished()
    }
}
