//! Tests that unrequested levels get a small budget, and the requested level all that it needs.

use checker::certificate::verify;
use checker::{CheckSettings, Event, Finding, History, Kind, Process, Property, Value, Verdict};
use test_size::quick_or_full;

use super::database::event;
use super::{judge, level};
use crate::simulator::{CausalStore, Workload};

fn causal_store(operations: i64) -> Vec<Event> {
    Workload { seed: operations as u64, operations, clients: 20, timeouts: 0.0 }
        .run(CausalStore::new(20))
}

fn check_causal(events: Vec<Event>) -> Finding {
    judge(&History::from_events(events).unwrap(), level("causal"))
}

fn has_full_table(finding: &Finding) -> bool {
    finding.levels.iter().all(|it| it.verdict != Verdict::Unknown)
}

#[test]
fn only_a_small_history_of_a_weak_store_gets_a_verdict_on_every_level() {
    let findings = [150, 1_500].map(causal_store).map(check_causal);
    assert_eq!(findings.each_ref().map(Finding::verdict), [Verdict::Valid; 2]);
    assert_eq!(findings.each_ref().map(has_full_table), [true, false]);
}

#[test]
fn an_order_that_takes_several_rounds_of_repairs_is_certified() {
    for transactions in 1_000..quick_or_full(1_001, 1_050) {
        // Moving half of the processes to the end hides the order of commits.
        let mut events = causal_store(transactions);
        events.sort_by_key(|it| matches!(it.process, Process::Client(0..10)));
        let history = History::from_events(
            events.into_iter().map(|it| Event { time: 0, ..it }).collect::<Vec<_>>(),
        )
        .unwrap();
        let certificate =
            Property::Isolation(level("causal")).certificate(&history, &CheckSettings::default());
        assert_eq!(verify(&history, &certificate.unwrap()), Ok(Verdict::Valid), "{transactions}");
    }
}

#[test]
fn each_violation_of_a_weak_level_in_a_large_history_is_explained_by_a_cycle() {
    let step = |name: &str, key, value| vec![Value::Text(name.into()), Value::Int(key), value];
    let mut transactions = vec![vec![step("r", 0, Value::Nil); 20_000]];
    for key in [1, 2] {
        transactions.push(vec![step("w", key, Value::Int(1)), step("w", -key, Value::Int(1))]);
        transactions.push(vec![step("r", key, Value::Int(1)), step("r", -key, Value::Nil)]);
    }
    let events = (0..).zip(transactions).flat_map(|(process, steps)| {
        [Kind::Invoke, Kind::Ok].map(|kind| event(0, process, kind, steps.clone()))
    });
    let anomalies = check_causal(events.collect()).anomalies;
    assert_eq!(anomalies.iter().map(|it| it.cycle.len()).collect::<Vec<_>>(), [2, 2]);
}
