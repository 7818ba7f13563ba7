//! Tests the general search against the oracle on registers with writes that no operation observes.
//!
//! The search drops such a write if it is indeterminate, and otherwise hides it behind the next
//! overwrite. That matters only if the write is open during a compare-and-set, which is rare in the
//! histories of other tests.

use checker::model::FailedCas;
use checker::{Function, History, Kind as Phase, Value};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use crate::models::{Kind, recorded};
use crate::search::{assert_is_order, by_search, oracle};
use crate::stores::seeds;
use crate::support::rng;

/// The value of the writes that no read returns.
const BLIND: i64 = 9;

/// Returns the completion of a random operation. It usually fits `held`, the latest value that is not blind.
fn operation(held: &mut i64, rng: &mut ChaCha8Rng) -> (Phase, Function, Value) {
    let other = rng.random_range(1..=3);
    let value = if rng.random_ratio(1, 6) { other } else { *held };
    let (phase, f, argument, next) = match rng.random_range(0..12) {
        0..3 => (Phase::Ok, Function::Write, Value::Int(BLIND), *held),
        3 => (Phase::Info, Function::Write, Value::Int(BLIND), *held),
        4 | 5 => (Phase::Info, Function::Write, Value::Int(value), value),
        6 => (Phase::Ok, Function::Write, Value::Int(other), other),
        7..10 => {
            let phase = [Phase::Info, Phase::Fail].get(rng.random_range(0..8)).copied();
            let next = if phase.is_none() { other } else { *held };
            (phase.unwrap_or(Phase::Ok), Function::Cas, Value::Set(vec![value, other]), next)
        }
        _ => (Phase::Ok, Function::Read, Value::Int(value), *held),
    };
    *held = next;
    (phase, f, argument)
}

/// Returns a write of 1, some random operations of which blind writes last longest, and a final read.
fn history(rng: &mut ChaCha8Rng) -> History {
    let (mut held, count) = (1, rng.random_range(3..=7));
    let mut operations = vec![(Phase::Ok, Function::Write, Value::Int(held))];
    operations.extend((0..count).map(|_| operation(&mut held, rng)));
    operations.push((Phase::Ok, Function::Read, Value::Int(held)));
    let mut events = Vec::new();
    for (process, (phase, f, value)) in (0..).zip(operations) {
        let is_long = value == Value::Int(BLIND) || rng.random_ratio(1, 5);
        let end = process + if is_long { rng.random_range(0..=3) } else { 0 };
        let argument = if f == Function::Read { Value::Nil } else { value.clone() };
        events.push((2 * process, (process, Phase::Invoke, f.clone(), argument)));
        events.push((2 * end + 1, (process, phase, f, value)));
    }
    events.sort_by_key(|(time, _)| *time);
    recorded(events.into_iter().map(|(_, event)| event).collect())
}

#[test]
fn registers_with_blind_writes_get_the_verdict_of_the_oracle() {
    let (mut valid, mut invalid) = (0, 0);
    for seed in seeds(0..100_000) {
        let failed_cas = [FailedCas::DidNotHappen, FailedCas::ObservedDifference];
        let kind = Kind::Register(failed_cas[seed as usize % 2]);
        let history = history(&mut rng(seed));
        let (truth, (found, order)) = (oracle(kind, &history), by_search(kind, &history));
        assert_eq!(found, [Some(truth); 3], "seed {seed}: {:#?}", history.operations());
        assert_eq!(order.is_some(), truth, "seed {seed}");
        if let Some(order) = order {
            assert_is_order(kind, &history, &order);
        }
        *(if truth { &mut valid } else { &mut invalid }) += 1;
    }
    assert!(5 * valid > invalid && 5 * invalid > valid, "{valid} valid, {invalid} invalid");
}
