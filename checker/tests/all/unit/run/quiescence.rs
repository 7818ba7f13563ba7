//! Tests `src/checkers/run/quiescence.rs`.

use checker::{Checker, History, Quiescence, Verdict};

fn judged(value: &str) -> (Verdict, String) {
    let line = format!(
        "{{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"quiesce\",\"value\":{value}}}"
    );
    let finding = Quiescence.check(&History::parse(line.as_bytes()).unwrap());
    (finding.verdict(), finding.summary_with_reasons())
}

#[test]
fn only_replicas_that_were_seen_at_rest_are_believed() {
    assert_eq!(judged(r#"{"quiescent":true}"#).0, Verdict::Valid);
    let (verdict, why) = judged(r#"{"quiescent":false,"because":"n2 believes 1 nodes down"}"#);
    assert_eq!(verdict, Verdict::Unknown);
    assert!(
        why.ends_with("did not converge: n2 believes 1 nodes down [reason: not-converged]"),
        "{why}"
    );
    assert_eq!(judged("{}").0, Verdict::Unknown);
}

#[test]
fn silence_is_not_rest() {
    let finding = Quiescence.check(&History::parse(&b""[..]).unwrap());
    assert_eq!(finding.verdict(), Verdict::Unknown);
}
