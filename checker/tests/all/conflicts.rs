//! Tests which earlier updates of a register an update must win over.

use checker::{Checker, Conflicts, History, LostWrites, Reason, Resurrection, Verdict};
use serde_json::{Value, json};

const RULES: [Conflicts; 4] =
    [Conflicts::RealTime, Conflicts::WallClock, Conflicts::LogicalClock, Conflicts::Session];
const SECOND: usize = 1_000_000_000;

/// Parses sequential steps, with a second between events. A step is `PROCESS NODE F VALUE` with an optional
/// error, `skew` of n1, `heal MS` for a clock that was so far ahead, or `restart NODE`.
fn history(script: &str) -> History {
    let mut events = Vec::new();
    for step in script.split("; ") {
        let words: Vec<_> = step.split(' ').collect();
        let fault = |kind, f, ahead: u64| {
            let value = json!({ "fault": 1, "kind": "clock", "nodes": ["n1"], "evidence": { "ms ahead": ahead } });
            json!({ "process": "nemesis", "type": kind, "f": f, "value": value })
        };
        let (process, node, f, value, error) = match words[..] {
            ["skew"] => {
                events.extend(["invoke", "info"].map(|kind| fault(kind, "begin", 0)));
                continue;
            }
            ["heal", ms] => {
                events.extend(["invoke", "info"].map(|it| fault(it, "end", ms.parse().unwrap())));
                continue;
            }
            ["restart", node] => {
                let evidence = json!({ "ms until it answered": 1 });
                let value = json!({ "fault": events.len() + 2, "kind": "kill", "nodes": [node], "evidence": evidence });
                events.extend(["invoke", "info"].map(|kind| json!({ "process": "nemesis", "type": kind, "f": "end", "value": value })));
                continue;
            }
            [process, node, f, value, ref error @ ..] => (process, node, f, value, error.first()),
            _ => panic!("{step}"),
        };
        let value: Value = serde_json::from_str(value).unwrap();
        let argument = if f == "write" { value.clone() } else { Value::Null };
        let outcome = if error.is_some() { "fail" } else { "ok" };
        events.extend([("invoke", argument, None), (outcome, value, error)].map(
            |(kind, value, error)| {
                json!({
                    "process": process.parse::<u32>().unwrap(), "node": node, "type": kind, "f": f,
                    "key": "k:1", "value": value, "error": error,
                })
            },
        ));
    }
    let lines = events.into_iter().enumerate().map(|(line, mut event)| {
        event["time"] = json!(line * SECOND);
        format!("{event}\n")
    });
    History::parse(lines.collect::<String>().as_bytes()).unwrap()
}

/// Returns a letter for each rule: `I` if it is violated, and otherwise `-`.
fn violations<C: Checker>(script: &str, checker: impl Fn(Conflicts) -> C) -> String {
    let letter = |rule| match checker(rule).check(&history(script)).verdict() {
        Verdict::Valid => '-',
        Verdict::Invalid => 'I',
        Verdict::Unknown => panic!("{script} is unknown"),
    };
    RULES.map(letter).iter().collect()
}

#[test]
fn a_write_is_lost_only_to_one_that_it_must_win_over() {
    for (updates, copy, expected) in [
        ("1 n1 write 1; 2 n2 write 2", "1", "II--"),
        ("1 n1 write 1; 2 n1 write 2", "1", "III-"),
        ("1 n1 write 1; 1 n1 write 2", "1", "IIII"),
        ("1 n1 write 1; 3 n2 read 1; 2 n2 write 2", "1", "III-"),
        ("1 n1 write 1; 2 n2 read 1; 2 n2 write 2", "1", "IIII"),
        ("1 n1 write 1; 2 n2 write 2; 2 n2 read 1", "1", "II--"),
        // A client's clock ends with its connection.
        ("1 n1 write 1; 1 n2 write 2", "1", "II--"),
        // The first write to follow is concurrent, but the second is not.
        ("1 n1 write 1; 2 n2 write 2; 1 n1 write 3", "1", "IIII"),
        ("1 n1 write 1; 2 n2 write 2", "2", "----"),
        ("skew; 1 n1 write 1; heal 0", "null", "IIII"),
        ("1 n1 delete null; 2 n2 delete null; 1 n1 write 1", "null", "II--"),
        ("1 n1 delete null; 1 n1 delete null; 1 n1 write 1", "null", "IIII"),
        ("skew; 1 n1 write 1; heal 0; 2 n2 write 2", "1", "I---"),
        ("1 n1 write 1; skew; 2 n2 write 2; heal 0", "1", "I---"),
        ("1 n1 write 1; skew; heal 0; 2 n2 write 2", "1", "II--"),
        // A server may keep the time at which it started.
        ("skew; restart n1; heal 0; 2 n2 write 1; 1 n1 write 2", "1", "I---"),
        ("skew; restart n1; heal 0; restart n1; 2 n2 write 1; 1 n1 write 2", "1", "II--"),
        ("skew; restart n2; heal 0; 2 n2 write 1; 1 n1 write 2", "1", "II--"),
        // A clock that was a minute ahead may stay there for a minute.
        ("skew; heal 60000; 1 n1 write 1; 2 n2 write 2", "1", "I---"),
        ("skew; heal 500; 1 n1 write 1; 2 n2 write 2", "1", "II--"),
    ] {
        let script = format!("{updates}; 9 n1 read-replica {copy}");
        let found = violations(&script, |rule| LostWrites::new("k").with_conflicts(rule));
        assert_eq!(found, expected, "{script}");
    }
}

#[test]
fn a_delete_removes_only_the_values_that_it_must_win_over() {
    for (script, expected) in [
        ("1 n1 write 1; 2 n2 delete null; 3 n3 read 1", "II--"),
        ("1 n1 write 1; 1 n1 delete null; 3 n3 read 1", "IIII"),
        ("skew; 1 n1 write 1; heal 0; 2 n2 delete null; 3 n3 read 1", "I---"),
    ] {
        let found = violations(script, |rule| Resurrection::new("k").with_conflicts(rule));
        assert_eq!(found, expected, "{script}");
    }
}

#[test]
fn a_counterexample_has_the_read_that_orders_its_updates() {
    let history = history("1 n1 write 1; 2 n2 read 1; 2 n2 delete null; 9 n1 read-replica 1");
    let lost = LostWrites::new("k").with_conflicts(Conflicts::Session).check(&history);
    let returned = Resurrection::new("k").with_conflicts(Conflicts::Session).check(&history);
    for anomaly in [&lost.anomalies[0], &returned.anomalies[0]] {
        assert_eq!(anomaly.witness.len(), 4);
        assert!(anomaly.because.ends_with("because its client had completed R1."), "{anomaly:?}");
    }
}

#[test]
fn updates_are_counted_as_skewed_while_a_clock_may_be_ahead() {
    let history = history("1 n1 write 1; skew; heal 2500; 1 n1 write 2; 1 n1 write 3");
    let updates: Vec<_> = history.operations().iter().collect();
    assert_eq!(RULES.map(|rule| rule.count_skewed(&history, &updates)), [0, 1, 0, 0]);
}

#[test]
fn a_key_needs_all_its_replicas_however_many_nodes_disown_it() {
    for (copies, replicas, is_valid) in [
        (["1", "1", "null NOTREPLICA"], 2, true),
        (["1", "1", "null NOTREPLICA"], 3, false),
        (["null NOTREPLICA"; 3], 0, false),
    ] {
        let reads =
            copies.iter().zip(1..).map(|(it, node)| format!("; 9 n{node} read-replica {it}"));
        let history = history(&format!("1 n1 write 1{}", reads.collect::<String>()));
        let finding = LostWrites::new("k").with_replicas(replicas).check(&history);
        assert_eq!(finding.verdict() == Verdict::Valid, is_valid, "{}", finding.summary);
        assert_eq!(finding.reasons().contains(&Reason::ReplicaCount), !is_valid);
    }
}
