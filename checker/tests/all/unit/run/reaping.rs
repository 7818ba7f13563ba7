//! Tests `src/checkers/run/reaping.rs`.

use checker::{Checker, History, Reaping, Verdict};

fn judged(value: &str) -> (Verdict, String) {
    let line = format!(
        "{{\"time\":1,\"process\":\"nemesis\",\"type\":\"info\",\"f\":\"reaped\",\"value\":{value}}}"
    );
    let finding = Reaping.check(&History::parse(line.as_bytes()).unwrap());
    (finding.verdict(), finding.summary)
}

#[test]
fn a_tombstone_reaped_anywhere_is_evidence_and_none_is_not() {
    let (verdict, told) = judged(r#"{"tombstones":{"n1":0,"n2":12}}"#);
    assert_eq!((verdict, told.as_str()), (Verdict::Valid, "12 tombstones reaped"));
    assert_eq!(judged(r#"{"tombstones":{"n1":0,"n2":0}}"#).0, Verdict::Unknown);
    assert_eq!(judged(r#"{"tombstones":{"n1":-3,"n2":"many"}}"#).0, Verdict::Unknown);
    assert_eq!(judged("{}").0, Verdict::Unknown);
}

#[test]
fn silence_is_no_evidence() {
    assert_eq!(Reaping.check(&History::default()).verdict(), Verdict::Unknown);
}
