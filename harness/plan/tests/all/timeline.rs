//! Tests when faults begin and end, also if they wait for operations or begin late.

use std::collections::BTreeSet;
use std::time::Duration;

use plan::Plan;
use plan::suite::{STORE_SUITES, Suite};
use plan::timeline::*;

fn plan(seed: u64) -> Plan {
    let suite = Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
    Plan::resolve(suite, seed)
}

fn steps(mut timeline: Timeline) -> Vec<TimelineStep> {
    std::iter::from_fn(|| timeline.pop_step(timeline.next_step_time()?)).collect()
}

#[test]
fn every_fault_begins_and_ends_within_its_phase() {
    for seed in 0..200 {
        let steps = steps(Timeline::from_plan(&plan(seed)));
        let at = |wanted| steps.iter().position(|step| *step == wanted);
        let (begin, end) =
            (at(TimelineStep::Phase(Phase::Faults)), at(TimelineStep::Phase(Phase::Recovery)));
        let mut open = BTreeSet::new();
        for (place, step) in steps.iter().enumerate() {
            match step {
                TimelineStep::Begin(fault) => assert!(Some(place) > begin && open.insert(*fault)),
                TimelineStep::End(fault) => assert!(Some(place) < end && open.remove(fault)),
                TimelineStep::Phase(_) => {}
            }
        }
        assert!(open.is_empty(), "seed {seed}: faults {open:?} never end");
    }
}

#[test]
fn a_fault_that_waits_for_operations_begins_when_they_have_come_and_no_sooner_than_faults_may() {
    let ms = Duration::from_millis;
    let mut plan = plan(1);
    plan.faults.truncate(1);
    let fault = &mut plan.faults[0];
    (fault.at, fault.lasting, fault.after_operations) = (ms(20_000), ms(1000), Some(500));
    let mut timeline = Timeline::from_plan(&plan);
    timeline.observe_operation_count(900, ms(1500));
    assert!(timeline.awaits_operations(), "no fault may begin during the warm-up");
    assert_eq!(timeline.pop_step(ms(0)), Some(TimelineStep::Phase(Phase::WarmUp)));
    assert_eq!(timeline.pop_step(ms(2000)), Some(TimelineStep::Phase(Phase::Faults)));
    timeline.observe_operation_count(499, ms(3000));
    assert_eq!(
        timeline.next_step_time(),
        Some(ms(20_000)),
        "the fault waits for 500 operations, and 499 have begun"
    );
    timeline.observe_operation_count(500, ms(3100));
    assert!(!timeline.awaits_operations());
    assert_eq!(
        (timeline.next_step_time(), timeline.pop_step(ms(3100))),
        (Some(ms(3100)), Some(TimelineStep::Begin(1)))
    );
    assert_eq!(
        (timeline.next_step_time(), timeline.pop_step(ms(4100))),
        (Some(ms(4100)), Some(TimelineStep::End(1)))
    );
    assert_eq!(timeline.pop_step(ms(22_000)), Some(TimelineStep::Phase(Phase::Recovery)));
}

#[test]
fn a_fault_that_begins_late_has_half_of_its_time_and_ends_within_the_phase() {
    let ms = Duration::from_millis;
    let late = |now| {
        let mut plan = plan(1);
        plan.faults.truncate(1);
        (plan.faults[0].at, plan.faults[0].lasting) = (ms(5000), ms(1000));
        let mut timeline = Timeline::from_plan(&plan);
        while timeline.pop_step(ms(now)) != Some(TimelineStep::Begin(1)) {}
        timeline.next_step_time()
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
    let mut timeline = Timeline::from_plan(&plan);
    timeline.observe_operation_count(7, Duration::from_secs(3));
    assert_eq!(steps(timeline)[2..4], [TimelineStep::Begin(1), TimelineStep::End(1)]);
}
