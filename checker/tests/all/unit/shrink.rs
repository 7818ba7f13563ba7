//! Tests `src/verdict/shrink.rs`.

use checker::shrink::minimal;

#[test]
fn only_the_guilty_remain() {
    let items: Vec<u32> = (0..100).collect();
    let fails = |part: &[u32]| Some([17, 18, 93].iter().all(|guilty| part.contains(guilty)));
    assert_eq!(minimal(&items, fails), [17, 18, 93]);
}

#[test]
fn without_an_answer_the_smallest_known_so_far_remains() {
    let items: Vec<u32> = (0..32).collect();
    let mut asked = 0;
    let smaller = minimal(&items, |part| {
        asked += 1;
        (part.len() >= 8).then(|| part.contains(&17))
    });
    assert_eq!(smaller, [16, 17, 18, 19, 20, 21, 22, 23]);
    assert!(asked < 10, "fails was called {asked} times although it returned None");
}

#[test]
fn a_single_guilty_item_is_found() {
    let items: Vec<u32> = (0..33).collect();
    assert_eq!(minimal(&items, |part| Some(part.contains(&32))), [32]);
}
