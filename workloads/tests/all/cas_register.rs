//! Tests what a compare-and-set proves, and how a subprocess client reports it.

use checker::Verdict::{self, Invalid, Unknown, Valid};
use checker::{Budget, Function, History, Value};
use workloads::Invocation;

use crate::custom::history;
use crate::multiplexing::{LONG, connect};
use crate::registry::parse;

#[test]
fn a_mismatch_observes_the_register_and_an_error_does_not() {
    let checkers = parse("cas-register: { keyspace: k, checkers: [linearizable] }")
        .unwrap()
        .build()
        .checkers(1, &Budget::default());
    let (write, swap) = (["write", "1", "ok", "1"], ["cas", "[1,2]", "ok", "[1,2]"]);
    let (mismatch, error) = (["cas", "[1,3]", "ok", "false"], ["cas", "[1,3]", "fail", "[1,3]"]);
    for (operations, expected) in [
        ([write, swap, mismatch], Valid),
        ([write, mismatch, swap], Invalid),
        ([write, error, swap], Valid),
        ([write, swap, ["cas", "[1,3]", "ok", "[1,3]"]], Invalid),
        ([write, error, ["read", "null", "ok", "3"]], Invalid),
        ([write, error, ["read", "null", "ok", "1"]], Unknown),
    ] {
        let findings = checker::check_all(&history("k:0", &operations), &checkers);
        assert_eq!(
            Verdict::worst(findings.iter().map(checker::Finding::verdict)),
            expected,
            "{findings:?}"
        );
    }
}

#[test]
fn a_run_without_a_successful_swap_says_so() {
    let workload = parse("cas-register: { keyspace: k }").unwrap().build();
    let activity = workload.checkers(1, &Budget::default()).remove(0);
    let write = ["write", "1", "ok", "1"];
    let read = ["read", "null", "ok", "1"];
    let mismatch = ["cas", "[5,2]", "ok", "false"];
    for (last, expected) in [
        (mismatch, Unknown),
        (["cas", "[1,3]", "fail", "[1,3]"], Unknown),
        (["cas", "[1,3]", "ok", "[1,3]"], Valid),
    ] {
        let history = history("k:0", &[write, read, mismatch, last]);
        assert_eq!(activity.check(&history).verdict(), expected, "{last:?}");
        assert!(workload.gaps(&history).is_empty());
    }
    let gaps = workload.gaps(&history("k:0", &[write, read]));
    assert_eq!(
        gaps,
        [checker::Reason::OperationUnused.because("no compare-and-set of k was sent").into()]
    );
}

#[test]
fn the_final_value_counts_as_a_read_only_after_quiescence() {
    let checkers =
        parse("cas-register: { keyspace: k }").unwrap().build().checkers(1, &Budget::default());
    let lost = history("k:0", &[["write", "1", "ok", "1"], ["read-replica", "null", "ok", "null"]]);
    assert_eq!(checkers[1].check(&lost).verdict(), Valid);
    let mut events = lost.events().to_vec();
    let quiesce =
        r#"{"time":1,"process":"nemesis","type":"info","f":"quiesce","value":{"quiescent":true}}"#;
    events.insert(2, serde_json::from_str(quiesce).unwrap());
    assert_eq!(checkers[1].check(&History::from_events(events).unwrap()).verdict(), Invalid);
}

#[tokio::test]
async fn a_program_reports_a_mismatch_with_the_codes_of_maelstrom() {
    for (reply, expected) in [
        ("cas_ok", "Ok(Set([2, 1])"),
        (r#"cas_ok '"value":false'"#, "Ok(Bool(false)"),
        (r#"error '"code":22'"#, "Ok(Bool(false)"),
        (r#"error '"code":20'"#, "Ok(Bool(false)"),
        (r#"error '"code":11'"#, "Fail"),
        (r#"error '"code":0'"#, "Info"),
    ] {
        let request = r#"{"from":2,"key":"k:0","msg_id":1,"to":1,"type":"cas"}"#;
        let script = format!("expect init; reply 0 init_ok; expect '{request}'; reply 1 {reply}");
        let cas = Invocation { f: Function::Cas, key: "k:0".into(), value: Value::Set(vec![2, 1]) };
        let completion = connect("cas-register:", &script, LONG).await.invoke(&cas).await;
        assert!(format!("{completion:?}").starts_with(expected), "{reply}: {completion:?}");
    }
}
