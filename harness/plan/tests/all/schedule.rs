//! Tests the subsets of faults that a swarm draws, and entries that find no free nodes.

use std::collections::BTreeSet;

use plan::schedule::*;
use plan::seed::Seed;
use plan::suite::{STORE_SUITES, Suite};

#[test]
fn a_swarm_has_another_part_of_its_faults_with_each_seed_and_never_none() {
    let mut suite =
        Suite::parse("smoke", STORE_SUITES[0].text).expect("the embedded suite is valid");
    suite.swarm = true;
    let kinds = |seed| -> BTreeSet<usize> {
        draw(&suite, Seed(seed)).0.iter().map(|fault| fault.spec).collect()
    };
    let parts: BTreeSet<BTreeSet<usize>> = (0..100).map(kinds).collect();
    assert_eq!(parts.len(), 7, "all 7 non-empty subsets of 3 faults must be drawn: {parts:?}");
}

#[test]
fn an_entry_without_free_nodes_is_reported() {
    let smoke = STORE_SUITES[0].text;
    let (above, _) = smoke.split_once("faults:\n").expect("it has faults");
    let pauses = "  - pause: { nodes: [n1], at: 1s, lasting: 9s }\n";
    let with = |kill: &str| {
        let text =
            format!("{above}faults:\n{pauses}  - kill: {{ nodes: [n1], {kill}, lasting: 1s }}\n");
        draw(&Suite::parse("taken", &text).expect("a suite"), Seed(1)).1
    };
    assert_eq!(with("at: 2s"), [1]);
    assert!(with("at: 12s").is_empty());
    assert!(with("every: 8s").is_empty(), "a later kill must find its node free");
}
