//! Tests that each fault's example parses and can be drawn, and that unsupported faults are refused.

use plan::Plan;
use plan::fault::catalogue::catalogue;
use plan::suite::{EmbeddedSuite, STORE_SUITES, Suite};

/// Returns the smoke suite with this fault instead of its own.
fn suite_with(example: &str) -> Suite {
    let smoke = STORE_SUITES[0].text;
    let (above, _) = smoke.split_once("faults:\n").expect("it has faults");
    let needs_spare = example.starts_with("join") || example.starts_with("replace");
    let spares = if needs_spare { "cluster:\n  spares: 1" } else { "cluster:" };
    let mut above = above.replace("cluster:", spares);
    if example.starts_with("lose-datacentre") {
        let centres = "cluster:\n  datacentres: { east: [n1, n2], west: [n3, n4], north: [n5] }";
        above = above.replace("cluster:", centres);
        above = above.replace("n: 3, r: 2, w: 2", "n: 1, r: QUORUM, w: QUORUM");
    }
    if example.starts_with("crash-point") {
        let etcd = EmbeddedSuite::named("etcd").expect("it is embedded").text;
        etcd.split_once("faults:\n").expect("it has faults").0.clone_into(&mut above);
    }
    let text = format!("{above}faults:\n  - {example}\n");
    Suite::parse("example.yaml", &text).unwrap_or_else(|error| panic!("{example}:\n{error}"))
}

#[test]
fn a_fault_that_the_target_does_not_support_is_refused_in_suites_and_plans() {
    let mut plan = Plan::resolve(suite_with("leave: { at: 1s, lasting: 1s }"), 1);
    plan.suite.cluster.target = serde_yaml::from_str("redis").unwrap();
    for path in ["suite.faults[0]", "faults[0].act"] {
        let text = serde_yaml::to_string(&plan).unwrap();
        let error = Plan::parse("plan.yaml", &text).unwrap_err().to_string();
        let expected =
            format!("{path}: `leave` needs a target with membership changes, which redis");
        assert!(error.contains(&expected), "{error}");
        assert!(error.contains("power-loss, disk, corruption, wipe, rollback"), "{error}");
        plan.suite.faults.clear();
    }
}

#[test]
fn every_example_is_read_as_what_it_stands_for_and_drawn() {
    for entry in catalogue() {
        let suite = suite_with(entry.example);
        assert_eq!(suite.faults[0].kind(), entry.kind);
        let plan = Plan::resolve(suite, 1);
        assert!(!plan.faults.is_empty(), "{}", entry.example);
        assert!(plan.faults.iter().all(|fault| fault.act.kind() == entry.kind));
        let text = serde_yaml::to_string(&plan).expect("a plan is plain data");
        assert_eq!(Plan::parse("plan.yaml", &text).expect("no mistake"), plan);
    }
}
