//! Tests `src/algorithms/linearizability/zones/numbering.rs`.

use checker::ledger::Datum;
use checker::test_support::{Span, ZoneNumbering as Numbering};

fn numbers(written: &[Datum], asked: &[Datum]) -> (bool, Vec<Option<u32>>) {
    let mut span = Span::default();
    for datum in written {
        span.widen(*datum);
    }
    let mut numbering = Numbering::of(&span);
    let is_dense = matches!(numbering, Numbering::Dense { .. });
    (is_dense, asked.iter().map(|datum| numbering.number(*datum)).collect())
}

#[test]
fn values_are_numbered_as_they_appear_and_nil_is_nought() {
    let [one, far, no] = [Datum::Int(-7), Datum::Int(1 << 60), Datum::Bool(false)];
    let asked = [far, Datum::Nil, one, far, one];
    let expected = [Some(1), Some(0), Some(2), Some(1), Some(2)];
    assert_eq!(numbers(&[one, far], &asked), (false, expected.to_vec()));
    let near = Datum::Int(-9);
    let asked = [near, Datum::Nil, one, near];
    assert_eq!(numbers(&[one, near], &asked), (true, vec![Some(1), Some(0), Some(2), Some(1)]));
    assert_eq!(numbers(&[no, one], &[no, one, no]).1, [Some(1), Some(2), Some(1)]);
}

#[test]
fn what_lies_outside_of_all_that_is_written_has_no_number() {
    let written: Vec<Datum> = (0..100).map(Datum::Int).collect();
    let asked = [i64::MIN, -1, 99, 100, i64::MAX].map(Datum::Int);
    assert_eq!(numbers(&written, &asked), (true, vec![None, None, Some(1), None, None]));
    assert_eq!(numbers(&written, &[Datum::Bool(true)]), (true, vec![None]));
}

#[test]
fn extremes_and_nothing_at_all_are_numbered_too() {
    let ends = [Datum::Int(i64::MIN), Datum::Int(i64::MAX)];
    assert_eq!(numbers(&ends, &ends), (false, vec![Some(1), Some(2)]));
    assert_eq!(numbers(&[], &[Datum::Nil, Datum::Int(1)]), (false, vec![Some(0), Some(1)]));
}
