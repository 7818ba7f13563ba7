//! Tests `src/histories/numbering.rs`.

use checker::ledger::Datum;
use checker::test_support::Numbering;

fn numbers(values: &[Datum]) -> Vec<usize> {
    let numbering = Numbering::of(values.iter().copied());
    values.iter().map(|value| numbering.find(*value).unwrap()).collect()
}

#[test]
fn values_are_numbered_by_first_appearance_whatever_they_are() {
    let int = Datum::Int;
    assert_eq!(numbers(&[int(7), int(5), int(7), int(6)]), [0, 1, 0, 2]);
    let apart = [int(i64::MIN), int(i64::MAX), int(0), int(i64::MIN)];
    assert_eq!(numbers(&apart), [0, 1, 2, 0]);
    let mixed = [Datum::Bool(true), int(1), Datum::Nil, int(1), Datum::Bool(false)];
    assert_eq!(numbers(&mixed), [0, 1, 2, 1, 3]);
}

#[test]
fn a_value_that_comes_late_gets_a_number_inside_the_table_and_outside() {
    let mut numbering = Numbering::of([1, 3].map(Datum::Int).into_iter());
    assert_eq!(numbering.find(Datum::Int(2)), None);
    assert_eq!(numbering.find(Datum::Int(900)), None);
    assert_eq!([2, 900, -4].map(|late| numbering.number(Datum::Int(late))), [2, 3, 4]);
    assert_eq!((numbering.find(Datum::Int(900)), numbering.len()), (Some(3), 5));
}
