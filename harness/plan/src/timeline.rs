//! The queue of a run's pending steps, ordered by time: phase changes, and the start and end of each fault.
//!
//! A suite can start a fault after a number of client operations (`after-operations`). Such a fault is queued at the
//! latest time at which it may start, and is moved earlier once the clients reach that number.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use checker::notes;

use crate::Plan;

/// One step of a run. A `u64` is the number of a fault in the plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimelineStep {
    /// A fault ends. This variant sorts first, so that a fault ends before a phase that begins at the same time.
    End(u64),
    /// A phase begins.
    Phase(Phase),
    /// A fault begins.
    Begin(u64),
}

/// The phases of a run, in order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Clients run, and no fault has begun yet.
    WarmUp,
    /// Faults are injected and healed.
    Faults,
    /// All faults are healed, and clients go on.
    Recovery,
    /// Clients stop, and the cluster gets time to converge. Histories call this phase `quiesce`.
    Over,
}

impl Phase {
    /// Returns the name used in histories, reports and on the terminal.
    pub fn name(self) -> &'static str {
        match self {
            Phase::WarmUp => notes::Phase::WARM_UP,
            Phase::Faults => notes::Phase::FAULTS,
            Phase::Recovery => notes::Phase::RECOVERY,
            Phase::Over => notes::Phase::QUIESCE,
        }
    }
}

/// The steps of a run that have not happened yet.
#[derive(Clone, Debug)]
pub struct Timeline {
    /// Steps by time since the start of the run.
    steps: BTreeSet<(Duration, TimelineStep)>,
    /// Faults that wait for a number of operations.
    waiting: Vec<WaitingFault>,
    /// Scheduled end and planned duration of each fault.
    ends: BTreeMap<u64, (Duration, Duration)>,
    /// The faults phase: no fault begins before it or ends after it.
    faults_phase: Range<Duration>,
}

#[derive(Clone, Copy, Debug)]
struct WaitingFault {
    operations: u64,
    fault: u64,
    latest_start: Duration,
    lasting: Duration,
}

impl Timeline {
    /// Returns all steps of `plan`.
    pub fn from_plan(plan: &Plan) -> Timeline {
        let phases = &plan.suite.phases;
        let mut steps = BTreeSet::from([
            (Duration::ZERO, TimelineStep::Phase(Phase::WarmUp)),
            (phases.warm_up, TimelineStep::Phase(Phase::Faults)),
            (phases.warm_up + phases.faults, TimelineStep::Phase(Phase::Recovery)),
            (plan.workload_duration(), TimelineStep::Phase(Phase::Over)),
        ]);
        let (mut waiting, mut ends) = (Vec::new(), BTreeMap::new());
        for planned in &plan.faults {
            let (fault, at, lasting) = (planned.fault, planned.at, planned.lasting);
            steps.insert((at, TimelineStep::Begin(fault)));
            steps.insert((planned.end(), TimelineStep::End(fault)));
            ends.insert(fault, (planned.end(), lasting));
            if let Some(operations) = planned.after_operations {
                waiting.push(WaitingFault { operations, fault, latest_start: at, lasting });
            }
        }
        let faults_phase = phases.warm_up..phases.warm_up + phases.faults;
        Timeline { steps, waiting, ends, faults_phase }
    }

    /// Returns the scheduled time of the next step, relative to the start of the run.
    pub fn next_step_time(&self) -> Option<Duration> {
        self.steps.first().map(|(at, _)| *at)
    }

    /// Returns the next step without removing it.
    pub fn next_step(&self) -> Option<TimelineStep> {
        self.steps.first().map(|(_, step)| *step)
    }

    /// Removes and returns the next step. If it starts a fault late, the fault's end is postponed so that it lasts at
    /// least half as long as planned, but never beyond the faults phase.
    pub fn pop_step(&mut self, now: Duration) -> Option<TimelineStep> {
        let (_, step) = self.steps.pop_first()?;
        if let TimelineStep::Begin(fault) = step {
            self.waiting.retain(|waiting| waiting.fault != fault);
            if let Some(&(end, lasting)) = self.ends.get(&fault) {
                let earliest_end = (now + lasting / 2).min(self.faults_phase.end);
                self.reschedule_end(fault, end.max(earliest_end));
            }
        }
        Some(step)
    }

    fn reschedule_end(&mut self, fault: u64, at: Duration) {
        let Some((end, _)) = self.ends.get_mut(&fault) else { return };
        self.steps.remove(&(std::mem::replace(end, at), TimelineStep::End(fault)));
        self.steps.insert((at, TimelineStep::End(fault)));
    }

    /// Returns whether any fault still waits for operations.
    pub fn awaits_operations(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Takes the number of `operations` invoked so far, and reschedules the faults that waited for it to start `now`.
    pub fn observe_operation_count(&mut self, operations: u64, now: Duration) {
        if now < self.faults_phase.start {
            return;
        }
        let is_triggered =
            |fault: &mut WaitingFault| fault.operations <= operations && now < fault.latest_start;
        let triggered: Vec<WaitingFault> = self.waiting.extract_if(.., is_triggered).collect();
        for &WaitingFault { fault, latest_start: at, lasting, operations } in &triggered {
            // Faults that wait for the same number of operations keep their offsets from each other.
            let together = triggered.iter().filter(|other| other.operations == operations);
            let first = together.map(|other| other.latest_start).min().unwrap_or(at);
            let moved = now + at.saturating_sub(first);
            self.steps.remove(&(at, TimelineStep::Begin(fault)));
            self.steps.insert((moved, TimelineStep::Begin(fault)));
            self.reschedule_end(fault, moved + lasting);
        }
    }
}
