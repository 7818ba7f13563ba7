//! Tests that counterexamples of queues, sets and counters have no order, and that each of their
//! operations is needed. `SCHISM_TEST_SEEDS` sets the number of histories for each object.

use checker::{AnomalyKind, Function, History, Operation, Outcome, Value};

use super::oracle::has_order;
use super::store::Object;
use super::{GROW_ONLY_SET, SET, TESTED_SET, UNORDERED, check, counter};
use crate::simulator::Workload;

/// Returns the value of a queue or the element of a set that `operation` is about.
fn value(operation: &Operation) -> Option<i64> {
    match operation.f {
        Function::Dequeue => operation.reply()?.number(),
        _ => operation.argument.number(),
    }
}

fn is_read(operation: &Operation) -> bool {
    operation.f == Function::Read || operation.reply() == Some(&Value::Nil) && is_take(operation)
}

fn is_take(operation: &Operation) -> bool {
    matches!(operation.f, Function::Dequeue | Function::Drain)
}

/// Returns `operations` as if the values that are `gone` had never been written.
fn without_values(operations: &[Operation], gone: impl Fn(i64) -> bool) -> Vec<Operation> {
    let mut rest = operations.to_vec();
    rest.retain(|it| !value(it).is_some_and(&gone));
    for operation in &mut rest {
        if let Outcome::Ok(Value::Set(elements)) = &mut operation.outcome {
            elements.retain(|element| !gone(*element));
        }
    }
    rest
}

/// Returns `witness` without `operation` and what depends on it. `None` if it cannot be left out,
/// because any result may depend on it.
fn without(object: Object, witness: &[Operation], operation: &Operation) -> Option<Vec<Operation>> {
    let mut rest = witness.to_vec();
    rest.retain(|it| it != operation);
    let may_be_seen = |read: &Operation| is_read(read) && !read.precedes(operation);
    let is_queue = matches!(object, Object::Fifo | Object::Unordered { .. });
    if is_read(operation) || !is_queue && !rest.iter().any(may_be_seen) {
        return Some(rest);
    }
    let own = value(operation).filter(|_| !matches!(object, Object::Counter { .. }))?;
    Some(without_values(witness, |value| value == own))
}

/// Returns the `operations` that began before `end` ended. Those that were still open need not take
/// effect.
fn up_to(operations: &[Operation], end: &Operation) -> Vec<Operation> {
    let mut prefix = operations.to_vec();
    prefix.retain(|it| !end.precedes(it));
    for open in prefix.iter_mut().filter(|it| it.completed > end.completed) {
        open.completed = None;
    }
    prefix
}

/// Returns `witness` with all dequeues of `history` that timed out, which may have taken its values.
fn with_timeouts(witness: &[Operation], history: &History) -> Vec<Operation> {
    let is_timeout = |it: &&Operation| is_take(it) && !it.is_ok();
    let timeouts = history.operations().iter().filter(is_timeout);
    witness.iter().filter(|it| !is_timeout(it)).chain(timeouts).cloned().collect()
}

/// Checks the counterexample of `history`, and returns its length.
fn check_counterexample(object: Object, history: &History, seed: u64) -> Option<usize> {
    let anomaly = check(object, history, 1 << 20).anomalies.pop()?;
    // The first also shows the update that came too late. The second holds whatever was added.
    let is_fall =
        anomaly.kind == AnomalyKind::NewOldInversion && matches!(object, Object::Counter { .. });
    if anomaly.kind == AnomalyKind::ReadFromFuture || is_fall {
        return None;
    }
    let context = format!("{object:?}, seed {seed}: {}", anomaly.because);
    let is_updated = |operations: &[Operation], element| {
        let mut begun = operations.iter().filter(|it| !is_read(it));
        begun
            .any(|it| value(it) == Some(element) && anomaly.witness.iter().any(|w| !w.precedes(it)))
    };
    let witness = without_values(&anomaly.witness, |element| {
        is_updated(history.operations(), element)
            && anomaly.witness.iter().all(|it| value(it) != Some(element))
    });
    let mut ends: Vec<&Operation> = witness.iter().filter(|it| it.is_ok()).collect();
    ends.sort_by_key(|end| end.completed);
    let (early, late) =
        ends.split_at(ends.partition_point(|end| witness.iter().any(|it| end.precedes(it))));
    let violation = late.iter().map(|end| up_to(&witness, end)).find(|it| !has_order(object, it));
    let violation = violation.unwrap_or_else(|| panic!("has an order: {context}"));
    // Values that keep a queue from being empty in turns may be redundant if several are lost.
    if anomaly.kind == AnomalyKind::NotLinearizable && anomaly.because.contains("never returned") {
        return None;
    }
    let mut parts: Vec<_> =
        violation.iter().filter_map(|it| without(object, &violation, it)).collect();
    parts.extend(early.last().map(|end| up_to(&with_timeouts(&witness, history), end)));
    for (at, part) in parts.iter().enumerate() {
        let lines: Vec<usize> = part.iter().map(Operation::line).collect();
        assert!(
            parts[..at].contains(part) || has_order(object, part),
            "{lines:?} suffice: {context}"
        );
    }
    Some(witness.len())
}

/// Checks short and long histories, and returns how many counterexamples have over 48 operations.
fn count_long_counterexamples(objects: &[Object], fault_rate: f64) -> usize {
    let seeds = crate::stores::seeds(0..3_000);
    let lengths = seeds.iter().filter_map(|&seed| {
        let object = objects[(seed / 2 % objects.len() as u64) as usize];
        let (operations, timeouts, fault_rate) =
            if seed % 2 == 0 { (14, 0.2, 0.4) } else { (128, 0.02, fault_rate) };
        let workload = Workload { seed, operations, clients: 2 + seed as usize / 7 % 3, timeouts };
        let values = [0, 2, 2, 3, 6][seed as usize % 5];
        check_counterexample(object, &object.history(workload, values, fault_rate), seed)
    });
    let lengths: Vec<usize> = lengths.collect();
    assert!(lengths.len() > seeds.len() / 8, "{} invalid", lengths.len());
    let long = lengths.iter().filter(|length| **length > 48).count();
    println!(
        "{objects:?}: {} invalid, {long} long, {} operations",
        lengths.len(),
        lengths.iter().sum::<usize>()
    );
    long
}

#[test]
fn counterexamples_of_fifo_queues_are_minimal() {
    assert!(count_long_counterexamples(&[Object::Fifo], 0.05) > 0);
}

#[test]
fn counterexamples_of_unordered_queues_are_minimal() {
    assert!(count_long_counterexamples(&[UNORDERED, Object::Unordered { drains: true }], 0.1) > 0);
}

#[test]
fn counterexamples_of_sets_are_minimal() {
    let tested = Object::Set { removes: false, tests: 0.4 };
    count_long_counterexamples(&[SET, GROW_ONLY_SET, SET, TESTED_SET, SET, tested], 0.05);
}

#[test]
fn counterexamples_of_counters_are_minimal() {
    assert!(count_long_counterexamples(&[counter(1, 3), counter(-2, 2)], 0.05) > 0);
}
