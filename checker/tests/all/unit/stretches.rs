//! Tests `src/algorithms/orders/stretches.rs`.

use checker::test_support::Stretches;

fn numbers(later: &[(u32, u32)]) -> Vec<i64> {
    let stretches = Stretches::of(&[0, 1, 2, 3, 4, 5, 6, 7], later.iter().copied());
    let number = |number: &u32| if *number == u32::MAX { -1 } else { i64::from(*number) };
    stretches.of_step.iter().map(number).collect()
}

#[test]
fn what_goes_along_the_order_is_no_stretch() {
    assert!(Stretches::of(&[2, 0, 1], [(2, 0), (0, 1)].into_iter()).is_empty());
}

#[test]
fn overwrites_that_overlap_are_one_stretch_and_others_are_several() {
    assert_eq!(numbers(&[(2, 1), (6, 4)]), [-1, 0, 0, -1, 1, 1, 1, -1]);
    assert_eq!(numbers(&[(3, 1), (5, 2)]), [-1, 0, 0, 0, 0, 0, -1, -1]);
    assert_eq!(numbers(&[(3, 1), (2, 1)]), [-1, 0, 0, 0, -1, -1, -1, -1]);
}

#[test]
fn stretches_that_touch_in_a_step_are_one() {
    // Both contain the step, so a cycle can lead through it from one to the other.
    assert_eq!(numbers(&[(2, 0), (4, 2)]), [0, 0, 0, 0, 0, -1, -1, -1]);
}
