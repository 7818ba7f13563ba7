//! Tests `src/checkers/consistency/pipelines.rs`.

use checker::{Checker, Finding, History, Keyspace, Pipelines, Verdict};
use serde_json::json;

fn judged(replies: &str, at_the_end: &str) -> Finding {
    Pipelines::new("p").check(&history(replies, at_the_end))
}

fn history(replies: &str, at_the_end: &str) -> History {
    let commands = "MSET a 1 b 2; DEL b c; MGET a b; SET a 3; EXISTS a b";
    let events = [
        ("invoke", "pipeline", commands),
        ("ok", "pipeline", replies),
        ("invoke", "read-replica", ""),
        ("ok", "read-replica", at_the_end),
    ];
    let lines = events.map(|(kind, f, value)| {
        let source = r#""time":1,"process":0,"key":"p:1""#;
        format!(r#"{{{source},"type":"{kind}","f":"{f}","value":"{value}"}}"#)
    });
    History::parse(lines.join("\n").as_bytes()).unwrap()
}

#[test]
fn each_reply_and_the_last_value_must_be_those_of_a_map() {
    assert_eq!(judged("OK; 1; 1 nil; OK; 1", "3").verdict(), Verdict::Valid);
    let overtaken = judged("OK; 1; 3 nil; OK; 1", "3");
    assert!(overtaken.anomalies[0].because.starts_with("Command 3, `MGET a b`, returned 3 nil"));
    assert_eq!(judged("OK; 1; 1 nil; OK; 1", "1").anomalies[0].name, "lost acknowledged write");
}

#[test]
fn pipelines_are_judged_without_a_suite() {
    let verdict = |history: History| {
        let checkers = checker::for_history(&history, &checker::CheckSettings::default());
        Verdict::worst(checkers.iter().map(|it| it.check(&history).verdict()))
    };
    assert_eq!(verdict(half_reaped("SET a 1; DEL a", "OK; 1")), Verdict::Valid);
    assert_eq!(verdict(history("OK; 1; 3 nil; OK; 1", "3")), Verdict::Invalid);
}

/// Returns a pipeline after which n1 holds a tombstone, and n2 nothing.
fn half_reaped(commands: &str, replies: &str) -> History {
    let events = [
        format!(r#""type":"invoke","f":"pipeline","value":"{commands}""#),
        format!(r#""type":"ok","f":"pipeline","value":"{replies}""#),
        r#""type":"invoke","f":"read-replica","node":"n1""#.to_owned(),
        r#""type":"ok","f":"read-replica","node":"n1","version":"tag=2""#.to_owned(),
        r#""type":"invoke","f":"read-replica","node":"n2""#.to_owned(),
        r#""type":"ok","f":"read-replica","node":"n2","version":"""#.to_owned(),
    ];
    let lines = events.map(|event| format!(r#"{{"time":1,"process":0,"key":"p:1",{event}}}"#));
    History::parse(lines.join("\n").as_bytes()).unwrap()
}

#[test]
fn a_tombstone_may_be_reaped_between_two_final_reads_only_after_a_delete() {
    let verdicts = |history: History| {
        [checker::Convergence::new("p").check(&history), Pipelines::new("p").check(&history)]
            .map(|it| it.verdict())
    };
    assert_eq!(verdicts(half_reaped("SET a 1; DEL a", "OK; 1")), [Verdict::Valid; 2]);
    assert_eq!(verdicts(half_reaped("DEL b a; GET a", "0; nil")), [Verdict::Valid; 2]);
    assert_eq!(verdicts(half_reaped("DEL b; GET a", "0; nil"))[0], Verdict::Invalid);
    assert_eq!(verdicts(half_reaped("SET a 1; GET a", "OK; 1")), [Verdict::Invalid; 2]);
}

#[test]
fn a_surplus_reply_is_wrong() {
    assert_eq!(judged("OK; 1; 1 nil; OK; 1; 1", "3").verdict(), Verdict::Invalid);
}

#[test]
fn a_history_in_another_form_is_unknown_and_says_why() {
    let lines = |operation: serde_json::Value| {
        let [f, key, argument, reply] = [0, 1, 2, 3].map(|index| &operation[index]);
        [("invoke", argument), ("ok", reply)].map(|(kind, value)| {
            json!({"time": 1, "process": 0, "type": kind, "f": f, "key": key, "value": value})
                .to_string()
        })
    };
    let sound = lines(json!(["pipeline", "x", "SET a 1", "OK"]));
    for (operation, why) in [
        (json!(["pipeline", null, "GET a", "1"]), "has no key"),
        (json!(["pipeline", "x", "GET a", "1"]), "two pipelines have the key x"),
        (json!(["pipeline", "y", 1, "1"]), "the commands for y are not a string"),
        (json!(["pipeline", "y", "get a", "1"]), "\"get a\" for y is unknown"),
        (json!(["pipeline", "y", "GET a;GET b", "nil;nil"]), "for y is unknown"),
        (json!(["pipeline", "y", "GET a", null]), "a reply for y is not a string"),
        (json!(["read-replica", "x", null, 7]), "a reply for x is not a string"),
    ] {
        let text = [sound.clone(), lines(operation)].concat().join("\n");
        let history = History::parse(text.as_bytes()).unwrap();
        let finding = Pipelines::new(Keyspace::all()).check(&history);
        let (verdict, summary) = (finding.verdict(), finding.summary);
        assert!(verdict == Verdict::Unknown && summary.contains(why), "{why}: {summary}");
    }
}

#[test]
fn only_replies_before_an_error_are_judged() {
    assert_eq!(judged("OK; 1", "3").verdict(), Verdict::Unknown);
    assert_eq!(judged("OK; 2", "3").verdict(), Verdict::Invalid);
}
