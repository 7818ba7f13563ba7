//! Tests `src/checkers/run/crashes.rs`.

use checker::{Checker, Crashes, Finding, History, Verdict};

fn judged(lines: &str) -> Finding {
    Crashes.check(&History::parse(lines.as_bytes()).unwrap())
}

#[test]
fn a_node_that_ended_by_itself_is_a_violation() {
    let finding = judged(
        "{\"time\":1500000000,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"crash\",\
         \"value\":{\"node\":\"n2\",\"status\":\"exited with code 101\",\"last words\":\"boom\"}}\n",
    );
    assert_eq!(finding.verdict, Verdict::Invalid);
    let because = &finding.anomalies[0].because;
    assert!(because.contains("n2") && because.contains("1.500 s into the run it exited with"));
}

#[test]
fn a_node_that_the_nemesis_killed_is_none() {
    let finding = judged(
        "{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"begin\",\
         \"value\":{\"fault\":1,\"kind\":\"kill\",\"nodes\":[\"n2\"]}}\n",
    );
    assert_eq!(finding.verdict, Verdict::Valid);
}
