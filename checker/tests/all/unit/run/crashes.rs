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
    assert_eq!(finding.verdict(), Verdict::Invalid);
    let because = &finding.anomalies[0].because;
    assert!(because.contains("n2") && because.contains("1.500 s into the run it exited with"));
}

#[test]
fn a_node_that_the_nemesis_killed_is_none() {
    let finding = judged(
        "{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"begin\",\
         \"value\":{\"fault\":1,\"kind\":\"kill\",\"nodes\":[\"n2\"]}}\n",
    );
    assert_eq!(finding.verdict(), Verdict::Valid);
}

#[test]
fn crashes_have_the_same_signature_only_if_they_have_the_same_cause() {
    let signature = |run: u32, cause: Option<&str>| {
        let value = serde_json::json!({
            "node": format!("n{run}"),
            "status": "was killed by signal 11 (SIGSEGV)",
            "cause": cause.map(|it| it.replace('#', &run.to_string())),
            "last output": "serving".repeat(run as usize),
        });
        let event = serde_json::json!({"time": run, "process": "nemesis", "type": "info", "f": "crash", "value": value});
        Crashes::signature(&judged(&format!("{event}\n")).anomalies[0].because).unwrap()
    };
    let mut seen = std::collections::BTreeSet::new();
    for cause in [
        None,
        Some("panicked at /runs/#/wal.rs:7:1: no entry # from 10.0.0.#:80"),
        Some("panicked at /runs/#/wal.rs:9:1: no entry # from 10.0.0.#:80"),
        Some("KeyError: # at \"db.py\", line 7, in load"),
        Some("KeyError: # at \"db.py\", line 9, in load"),
        Some("Assertion `is_sorted' failed in line #."),
        Some("Assertion `is_synced' failed in line #."),
    ] {
        assert_eq!(signature(1, cause), signature(2, cause));
        assert!(seen.insert(signature(1, cause)), "{cause:?}");
    }
}
