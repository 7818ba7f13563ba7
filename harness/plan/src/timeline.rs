//! The remaining steps of a run in order: phases, and the begin and end of each fault.
//!
//! Most steps have a fixed time. A fault with `after-operations` is scheduled at its latest time,
//! and moved forward when clients have begun enough operations ([`Timeline::reached`]). A fault
//! that begins late, because an earlier step took long, still lasts at least half of its planned
//! duration.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use checker::notes;

use crate::plan::Plan;

/// One step of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Step {
    /// A fault ends. Ordered first, so that at equal times all faults have ended before a phase
    /// does.
    End(u64),
    /// A phase begins.
    Phase(Phase),
    /// A fault begins.
    Begin(u64),
}

/// The phases in which clients work.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Phase {
    /// No faults yet.
    WarmUp,
    /// Faults are injected and healed.
    Faults,
    /// All faults are healed, and clients go on.
    Recovery,
    /// Clients stop.
    Over,
}

impl Phase {
    /// Returns the name used in histories, reports and on the terminal.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Phase::WarmUp => notes::Phase::WARM_UP,
            Phase::Faults => notes::Phase::FAULTS,
            Phase::Recovery => notes::Phase::RECOVERY,
            Phase::Over => notes::Phase::QUIESCE,
        }
    }
}

/// The steps that remain.
#[derive(Clone, Debug)]
pub(crate) struct Timeline {
    /// Steps by time since the start of the run.
    steps: BTreeSet<(Duration, Step)>,
    /// Faults that wait for a number of operations.
    waiting: Vec<Waiting>,
    /// Scheduled end and planned duration of each fault.
    ends: BTreeMap<u64, (Duration, Duration)>,
    /// The faults phase: no fault begins before it or ends after it.
    faults: Range<Duration>,
}

/// A fault that waits for a number of operations.
#[derive(Clone, Copy, Debug)]
struct Waiting {
    operations: u64,
    fault: u64,
    at: Duration,
    lasting: Duration,
}

impl Timeline {
    /// Returns all steps of `plan`.
    pub(crate) fn of(plan: &Plan) -> Timeline {
        let phases = &plan.suite.phases;
        let mut steps = BTreeSet::from([
            (Duration::ZERO, Step::Phase(Phase::WarmUp)),
            (phases.warm_up, Step::Phase(Phase::Faults)),
            (phases.warm_up + phases.faults, Step::Phase(Phase::Recovery)),
            (plan.working_time(), Step::Phase(Phase::Over)),
        ]);
        let (mut waiting, mut ends) = (Vec::new(), BTreeMap::new());
        for planned in &plan.faults {
            let (fault, at, lasting) = (planned.fault, planned.at, planned.lasting);
            steps.insert((at, Step::Begin(fault)));
            steps.insert((planned.end(), Step::End(fault)));
            ends.insert(fault, (planned.end(), lasting));
            let waits = planned.after_operations;
            waiting.extend(waits.map(|operations| Waiting { operations, fault, at, lasting }));
        }
        let faults = phases.warm_up..phases.warm_up + phases.faults;
        Timeline { steps, waiting, ends, faults }
    }

    /// Returns when the next step is due, since the start of the run.
    pub(crate) fn next(&self) -> Option<Duration> {
        self.steps.first().map(|(at, _)| *at)
    }

    pub(crate) fn next_step(&self) -> Option<Step> {
        self.steps.first().map(|(_, step)| *step)
    }

    /// Removes and returns the next step. `now` is the time at which it is done; a fault that
    /// begins late has its end moved.
    pub(crate) fn take(&mut self, now: Duration) -> Option<Step> {
        let (_, step) = self.steps.pop_first()?;
        if let Step::Begin(fault) = step {
            self.waiting.retain(|waiting| waiting.fault != fault);
            if let Some(&(end, lasting)) = self.ends.get(&fault) {
                let least = (now + lasting / 2).min(self.faults.end);
                self.end_at(fault, end.max(least));
            }
        }
        Some(step)
    }

    fn end_at(&mut self, fault: u64, at: Duration) {
        let Some((end, _)) = self.ends.get_mut(&fault) else { return };
        self.steps.remove(&(std::mem::replace(end, at), Step::End(fault)));
        self.steps.insert((at, Step::End(fault)));
    }

    /// Returns whether any fault still waits for operations.
    pub(crate) fn waits(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Moves faults that waited for at most `operations` operations to `now`. Call this as clients
    /// begin operations.
    pub(crate) fn reached(&mut self, operations: u64, now: Duration) {
        if now < self.faults.start {
            return;
        }
        let is_due = |waiting: &mut Waiting| waiting.operations <= operations && now < waiting.at;
        let due: Vec<Waiting> = self.waiting.extract_if(.., is_due).collect();
        for &Waiting { fault, at, lasting, operations } in &due {
            // Faults that were drawn together keep their distances.
            let together = due.iter().filter(|other| other.operations == operations);
            let first = together.map(|other| other.at).min().unwrap_or(at);
            let moved = now + at.saturating_sub(first);
            self.steps.remove(&(at, Step::Begin(fault)));
            self.steps.insert((moved, Step::Begin(fault)));
            self.end_at(fault, moved + lasting);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::suite::{EMBEDDED, Suite};

    fn plan(seed: u64) -> Plan {
        let suite = Suite::parse("smoke", EMBEDDED[0].text).expect("the embedded suite is valid");
        Plan::resolve(suite, seed)
    }

    fn steps(mut timeline: Timeline) -> Vec<Step> {
        std::iter::from_fn(|| timeline.take(timeline.next()?)).collect()
    }

    #[test]
    fn every_fault_begins_and_ends_within_its_phase() {
        for seed in 0..200 {
            let steps = steps(Timeline::of(&plan(seed)));
            let at = |wanted| steps.iter().position(|step| *step == wanted);
            let (begin, end) = (at(Step::Phase(Phase::Faults)), at(Step::Phase(Phase::Recovery)));
            let mut open = BTreeSet::new();
            for (place, step) in steps.iter().enumerate() {
                match step {
                    Step::Begin(fault) => assert!(Some(place) > begin && open.insert(*fault)),
                    Step::End(fault) => assert!(Some(place) < end && open.remove(fault)),
                    Step::Phase(_) => {}
                }
            }
            assert!(open.is_empty(), "seed {seed}: faults {open:?} never end");
        }
    }

    #[test]
    fn a_fault_that_waits_for_operations_begins_when_they_have_come_and_no_sooner_than_faults_may()
    {
        let ms = Duration::from_millis;
        let mut plan = plan(1);
        plan.faults.truncate(1);
        let fault = &mut plan.faults[0];
        (fault.at, fault.lasting, fault.after_operations) = (ms(20_000), ms(1000), Some(500));
        let mut timeline = Timeline::of(&plan);
        timeline.reached(900, ms(1500));
        assert!(timeline.waits(), "no fault may begin during the warm-up");
        assert_eq!(timeline.take(ms(0)), Some(Step::Phase(Phase::WarmUp)));
        assert_eq!(timeline.take(ms(2000)), Some(Step::Phase(Phase::Faults)));
        timeline.reached(499, ms(3000));
        assert_eq!(
            timeline.next(),
            Some(ms(20_000)),
            "the fault waits for 500 operations, and 499 have begun"
        );
        timeline.reached(500, ms(3100));
        assert!(!timeline.waits());
        assert_eq!(
            (timeline.next(), timeline.take(ms(3100))),
            (Some(ms(3100)), Some(Step::Begin(1)))
        );
        assert_eq!(
            (timeline.next(), timeline.take(ms(4100))),
            (Some(ms(4100)), Some(Step::End(1)))
        );
        assert_eq!(timeline.take(ms(22_000)), Some(Step::Phase(Phase::Recovery)));
    }

    #[test]
    fn a_fault_that_begins_late_has_half_of_its_time_and_ends_within_the_phase() {
        let ms = Duration::from_millis;
        let late = |now| {
            let mut plan = plan(1);
            plan.faults.truncate(1);
            (plan.faults[0].at, plan.faults[0].lasting) = (ms(5000), ms(1000));
            let mut timeline = Timeline::of(&plan);
            while timeline.take(ms(now)) != Some(Step::Begin(1)) {}
            timeline.next()
        };
        assert_eq!(late(5001), Some(ms(6000)));
        assert_eq!(late(5900), Some(ms(6400)));
        assert_eq!(late(21_900), Some(ms(22_000)), "a fault must end with the faults phase");
    }

    #[test]
    fn a_fault_that_waits_in_vain_begins_at_the_latest() {
        let mut plan = plan(1);
        plan.faults.truncate(1);
        plan.faults[0].after_operations = Some(u64::MAX);
        let mut timeline = Timeline::of(&plan);
        timeline.reached(7, Duration::from_secs(3));
        assert_eq!(steps(timeline)[2..4], [Step::Begin(1), Step::End(1)]);
    }
}
