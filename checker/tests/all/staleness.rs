//! Tests the staleness of reads against a simple count for each read.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::Distribution;
use checker::pbs::PartialQuorum;
use checker::{Checker, Function, History, Operation, Staleness, Value, Verdict};
use test_size::{sample, scaled};

use crate::support::{Plan, Shape, history, rng};
use crate::zones::{shorthand, tell, telling};

/// Returns the value that an update leaves.
fn left(operation: &Operation) -> Option<Value> {
    match (&operation.f, &operation.argument) {
        (Function::Write, value) => Some(value.clone()),
        (Function::Cas, Value::Set(both)) => Some(Value::Int(both[1])),
        (Function::Cas, Value::List(both)) => Some(both[1].clone()),
        _ => None,
    }
}

fn is_on(operation: &Operation, value: &Value) -> bool {
    let found = operation.reply().filter(|_| operation.f == Function::Read);
    found == Some(value) || left(operation).as_ref() == Some(value)
}

/// Returns the updates that may have left `value`.
fn writers<'h>(operations: &'h [Operation], value: &Value) -> Vec<&'h Operation> {
    let leaves = |o: &&Operation| o.may_have_happened() && left(o).as_ref() == Some(value);
    operations.iter().filter(leaves).collect()
}

/// Returns the first operation to end that shows that `update` took effect.
fn settled<'h>(operations: &'h [Operation], update: &'h Operation) -> Option<&'h Operation> {
    let value = left(update)?;
    if writers(operations, &value).len() > 1 {
        return update.is_ok().then_some(update);
    }
    let ended = operations.iter().filter(|o| o.is_ok() && is_on(o, &value));
    ended.min_by_key(|operation| operation.completed)
}

/// Returns for each measured read how many versions and nanoseconds it was behind: the least for
/// any write that it may show.
fn counted(operations: &[Operation]) -> Vec<(u32, u64)> {
    let updates = || operations.iter().filter(|o| o.may_have_happened() && left(o).is_some());
    let behind = |read: &Operation, source: Option<&Operation>| {
        let since = source.map(|source| settled(operations, source));
        let is_later = |update: &&Operation| {
            since.is_none_or(|since| since.is_some_and(|since| since.precedes(update)))
        };
        let versions = updates().filter(is_later).filter(|update| update.precedes(read)).count();
        let shown = updates().filter(is_later).filter_map(|update| settled(operations, update));
        let shown =
            shown.filter(|shown| shown.precedes(read)).filter_map(|shown| shown.ended).min();
        (versions as u32, shown.map_or(0, |shown| read.began - shown))
    };
    let least = |read: &Operation| {
        let value = read.reply().expect("it was answered");
        if value.is_nil() {
            return Some(behind(read, None));
        }
        let mut sources = writers(operations, value);
        if sources.len() > 1 {
            sources.retain(|source| !read.precedes(source));
        }
        sources.into_iter().map(|source| behind(read, Some(source))).min()
    };
    operations.iter().filter(|o| o.f == Function::Read && o.is_ok()).filter_map(least).collect()
}

fn distribution(history: &History) -> Distribution {
    Staleness::new("k").distribution(history)
}

#[test]
fn reads_are_as_far_behind_as_counting_says() {
    agree(|seed| tell(telling(seed), &mut rng(seed)));
}

#[test]
fn reads_of_repeated_values_are_as_far_behind_as_the_latest_write_allows() {
    let shape = Shape::Register { unique: false };
    let plan =
        Plan { shape, key: "k:1", operations: 14, clients: 3, info: 100, fail: 50, lies: 400 };
    agree(|seed| history(plan, &mut rng(seed)));
}

fn agree(generate: impl Fn(u64) -> History) {
    let seeds = std::env::var("SCHISM_TEST_SEEDS").map_or(30_000, |it| it.parse().unwrap());
    let (mut stale, mut most) = (0, 0);
    for seed in sample(0..seeds) {
        let history = generate(seed);
        // Reads of nil after a delete are not measured, and a compare-and-set from a value to
        // itself counts as a read.
        let is_apart = |o: &Operation| {
            let same = matches!(&o.argument, Value::Set(both) if both[0] == both[1]);
            o.f == Function::Delete || same
        };
        if history.operations().iter().any(is_apart) {
            continue;
        }
        let found = distribution(&history);
        let counted = counted(history.operations());
        let mut versions = BTreeMap::new();
        for (behind, _) in &counted {
            *versions.entry(*behind).or_insert(0_usize) += 1;
        }
        let mut measured = found.versions.clone();
        measured.retain(|_, reads| *reads > 0);
        assert_eq!(
            (found.reads, measured),
            (counted.len(), versions),
            "seed {seed}: {:?}",
            history.operations()
        );
        let late = counted.iter().filter(|(_, late)| *late > 0).count();
        assert_eq!(
            found.late.values().sum::<usize>(),
            late,
            "seed {seed}: {:?}",
            history.operations()
        );
        let latest = counted.iter().map(|(_, late)| *late).max().unwrap_or_default();
        assert_eq!(found.latest, latest, "seed {seed}: {:?}", history.operations());
        stale += late;
        most = most.max(found.most());
    }
    assert!(stale > scaled(1_000) && most >= 3, "{stale} stale reads, at most {most} behind");
}

#[test]
fn versions_are_counted_from_when_the_value_was_settled() {
    let history = shorthand("w1 0-1 w2 2-3 w3 4-9 w4 5-6 r1 7-8");
    let found = distribution(&history);
    assert_eq!(found.versions, BTreeMap::from([(0, 0), (2, 1)]));
    assert_eq!((found.latest, found.most()), (4_000_000, 2));
    assert!(found.within(2) < 0.5 && found.within(3) > 0.5);
}

#[test]
fn a_value_shown_but_not_acknowledged_makes_a_read_late_and_no_version_behind() {
    let found = distribution(&shorthand("w1 0-1 w2 2-9 r2 3-4 r1 5-6"));
    assert_eq!((found.most(), found.latest), (0, 1_000_000));
}

#[test]
fn staleness_is_held_against_nobody_unless_a_bound_is_asked_for() {
    let history = shorthand("w1 0-1 w2 2-3 w3 4-5 r1 6-7");
    let quorum = PartialQuorum { replicas: 3, read: 1, write: 1 };
    let finding = Staleness::new("k").expecting(quorum).check(&history);
    assert_eq!(finding.verdict(), Verdict::Valid);
    assert_eq!(
        finding.summary,
        "1 read, within the last versions 1: 0.00 % (expected 33.33 %), 2: 0.00 % (expected \
         55.56 %), 3: 100.00 % (expected 70.37 %); at most 2 behind; 1 stale, the worst by 3.000 \
         ms; 0 of 1 key 1-atomic; 1 key, 4 operations: all measured"
    );
    let bounded = |versions, ms| {
        Staleness::new("k").bounded(versions, Duration::from_millis(ms)).check(&history)
    };
    assert_eq!(bounded(2, 3).verdict(), Verdict::Valid);
    assert_eq!(bounded(2, 2).verdict(), Verdict::Invalid);
    let finding = bounded(1, 3);
    assert_eq!(finding.verdict(), Verdict::Invalid);
    let anomaly = &finding.anomalies[0];
    assert_eq!((anomaly.name.as_str(), anomaly.witness.len()), ("stale read", 3));
    insta::assert_snapshot!(anomaly.because);
}

#[test]
fn a_key_with_a_repeated_value_is_measured() {
    let finding = Staleness::new("k").check(&shorthand("w1 0-1 w2 2-3 w1 4-5 r1 6-7"));
    assert_eq!(finding.verdict(), Verdict::Valid);
    assert!(finding.summary.contains("0 stale"), "{}", finding.summary);
    assert!(finding.summary.contains("1 of 1 key 1-atomic"), "{}", finding.summary);
}

#[test]
fn reads_without_a_known_write_are_not_measured() {
    let found = distribution(&shorthand("w1 0-1 x 2-3 r0 4-5 r7 6-7"));
    assert_eq!(found.reads, 0, "a nil after a delete, and a value nobody wrote");
}
