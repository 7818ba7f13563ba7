//! Tests `src/checkers/run/recovery.rs`.

use checker::{Checker, Finding, History, Recovery, Verdict};

fn judged(notes: &[(&str, &str)]) -> Finding {
    let lines = notes.iter().map(|(f, note)| {
        format!(r#"{{"time":1,"process":"nemesis","type":"info","f":"{f}","value":{note}}}"#) + "\n"
    });
    Recovery.check(&History::parse(lines.collect::<String>().as_bytes()).unwrap())
}

#[test]
fn unrest_and_a_refusal_at_rest_are_violations() {
    let rest = ("quiesce", r#"{"quiescent":true}"#);
    assert_eq!(judged(&[]).verdict(), Verdict::Unknown);
    assert_eq!(judged(&[rest]).verdict(), Verdict::Valid);
    let unrest = judged(&[("quiesce", r#"{"quiescent":false,"because":"n2 is down"}"#)]);
    assert_eq!(unrest.verdict(), Verdict::Invalid);
    assert!(unrest.anomalies[0].because.ends_with("but n2 is down."));
    let refusal = judged(&[rest, ("unserved", r#"{"node":"n2","key":"a:1","error":"no"}"#)]);
    assert_eq!(refusal.anomalies[0].name, "post-recovery outage");
}

#[test]
fn a_deadline_that_starved_nodes_miss_is_unknown() {
    let starved = ("starved-deadline", r#"{"waited ms":3800,"of ms":4000}"#);
    let missed = judged(&[starved, ("quiesce", r#"{"quiescent":false}"#)]);
    assert_eq!(missed.verdict(), Verdict::Unknown);
    assert!(missed.summary.contains("waited for a CPU during 3800 of 4000 ms"), "{missed:?}");
    assert_eq!(judged(&[starved, ("quiesce", r#"{"quiescent":true}"#)]).verdict(), Verdict::Valid);
}

#[test]
fn a_stall_excuses_a_missed_deadline_only_if_it_did_not_extend_it() {
    for (note, verdict) in [
        (r#"{"harness stall ms":1000}"#, Verdict::Unknown),
        (r#"{"harness stall ms":999}"#, Verdict::Invalid),
        (r#"{"harness stall ms":1000,"lost ms":1000}"#, Verdict::Invalid),
    ] {
        let finding = judged(&[("starved", note), ("quiesce", r#"{"quiescent":false}"#)]);
        assert_eq!(finding.verdict(), verdict, "{note}");
    }
}
