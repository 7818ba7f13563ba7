//! The text of results, for histories that are too long for the oracle.

use checker::{Budget, TypedHistory, Verdict, check, check_within};
use insta::assert_snapshot;

use super::Object::{Counter, Queue, Register};
use super::Op::{self, Get, Put};

/// Returns a history that puts each number up to `last`, and gets it back.
fn round_trips(last: i64) -> TypedHistory<Op, Option<i64>> {
    let history = TypedHistory::new();
    for value in 1..=last {
        history.invoke(Put(value)).ok(None);
        history.invoke(Get).ok(Some(value));
    }
    history
}

#[test]
fn a_stale_read_is_shown_with_the_write_that_it_missed() {
    let history = round_trips(50);
    history.invoke(Put(51)).ok(None);
    history.invoke(Get).ok(Some(7));
    history.invoke(Get).ok(Some(51));
    assert_snapshot!(check(&Register(0), &history), @"
    not linearizable:
      ├┤    Put(51) → None
        ├┤  Get → Some(7)
    No order explains these results, whichever other operations took effect.
    One order gets as far as Register(51), where Get returns Some(51).
    ");
}

#[test]
fn a_prefix_that_costs_too_much_to_minimize_is_assumed() {
    let history = round_trips(100);
    history.invoke(Get).ok(Some(100));
    let budget = Budget { configurations: 10_000, ..Budget::default() };
    assert_snapshot!(check_within(&Queue(Vec::new()), &history, &budget), @"
    not linearizable:
      ├┤    Get → Some(100)
        ├┤  Get → Some(100)
    No order explains these results together with the first 185 results, whichever other operations took effect.
    One order gets as far as Queue([]), where Get returns None.
    ");
}

#[test]
fn a_conflict_of_many_operations_shows_the_last_ones() {
    let history = TypedHistory::new();
    (0..40).for_each(|_| history.invoke(Put(1)).ok(None));
    history.invoke(Get).ok(Some(39));
    let checker::CheckResult::Invalid(it) = check(&Counter(0), &history) else { panic!() };
    assert_eq!((it.assumed(), it.operations()), (25, (25..=40).collect()));
}

#[test]
fn a_history_without_a_result_is_unknown() {
    let history = TypedHistory::new();
    assert_eq!(check(&Counter(0), &history).verdict(), Verdict::Unknown);
    history.invoke(Get).fail();
    history.invoke(Put(1)).indeterminate();
    assert_snapshot!(check(&Counter(0), &history), @"unknown: no operation succeeded");
}

#[test]
fn the_heap_of_a_state_counts_towards_the_budget() {
    let (history, budget) = (TypedHistory::new(), Budget { bytes: 10_000, ..Budget::default() });
    history.invoke(Get).ok(Some(0));
    let verdict = |items| check_within(&Queue(vec![0; items]), &history, &budget).verdict();
    assert_eq!([1, 10_000].map(verdict), [Verdict::Valid, Verdict::Unknown]);
}
