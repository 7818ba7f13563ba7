//! A user's model as a checker of recorded histories.

use checker::{Budget, Checker, History, ModelChecker, SequentialModel, Value, Verdict};
use insta::assert_snapshot;

/// A list whose only operation pushes a number and returns all numbers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct List(Vec<i64>);

#[derive(Debug, PartialEq, Eq, Hash)]
struct Push(i64);

impl SequentialModel for List {
    type Input = Push;
    type Output = Vec<i64>;

    fn step(&mut self, push: &Push) -> Vec<i64> {
        self.0.push(push.0);
        self.0.clone()
    }
}

fn lists() -> ModelChecker<List> {
    ModelChecker::new(
        "l",
        List(Vec::new()),
        |function, argument| argument.number().filter(|_| function == "push").map(Push),
        |_, result| result.elements().map(<[i64]>::to_vec),
    )
}

/// Parses sequential operations, each `key function argument completion result`.
fn history(operations: &[&str]) -> History {
    let mut lines = Vec::new();
    for (process, operation) in operations.iter().enumerate() {
        let words: Vec<&str> = operation.split(' ').collect();
        let [key, f, argument, completion, result] = words[..] else { panic!("{operation}") };
        let head = format!(r#""time":{process},"process":{process},"f":"{f}","key":"{key}""#);
        for (kind, value) in [("invoke", argument), (completion, result)] {
            lines.push(format!("{{{head},\"type\":\"{kind}\",\"value\":{value}}}\n"));
        }
    }
    History::parse(lines.concat().as_bytes()).unwrap()
}

fn summary(operations: &[&str]) -> String {
    let finding = lists().check(&history(operations));
    format!("{}: {}", finding.verdict(), finding.summary)
}

#[test]
fn the_keys_of_the_keyspace_are_checked_separately() {
    let summary = summary(&[
        "l:a push 3 info null",
        "l:a push 2 ok [2]",
        "l:b push 5 ok [5]",
        "l:a push 1 ok [2,3,1]",
        "l:a read-replica null ok []",
        "l:c push 1 fail null",
        "other:a push 1 ok []",
    ]);
    assert_eq!(summary, "valid: 2 keys, 4 operations: all linearizable");
}

#[test]
fn a_failed_operation_explains_nothing() {
    assert!(summary(&["l:a push 1 fail null", "l:a push 2 ok [1,2]"]).starts_with("invalid"));
}

#[test]
fn an_anomaly_has_the_recorded_operations_and_the_users_words() {
    let finding = lists().check(&history(&[
        "l:b pop null ok 1",
        "l:a push 9 fail null",
        "l:a push 3 ok [3]",
        "l:a push 2 ok [3,2]",
        "l:a push 1 ok [3,1]",
    ]));
    assert_eq!(finding.verdict(), Verdict::Invalid);
    assert!(finding.uses_custom_model());
    let [anomaly] = &finding.anomalies[..] else { panic!("{finding:?}") };
    assert_eq!(anomaly.key.as_deref(), Some("l:a"));
    let witness: Vec<_> = anomaly.witness.iter().map(|it| (it.line(), it.reply())).collect();
    assert_eq!(witness, [(7, Some(&Value::Set(vec![3, 2]))), (9, Some(&Value::Set(vec![3, 1])))]);
    assert_snapshot!(anomaly.because, @"Let O1 = process 3 runs Push(2) → [3, 2] and O2 = process 4 runs Push(1) → [3, 1]. No order explains these results, whichever other operations took effect. One order gets as far as List([3, 2]), where Push(1) returns [3, 2, 1].");
}

#[test]
fn an_operation_that_cannot_be_decoded_is_unknown() {
    for (operation, reason) in [
        ("l:b pop null ok 1", "line 3: failed to decode `pop` with the argument nil"),
        ("l:b push true fail null", "line 3: failed to decode `push` with the argument true"),
        ("l:b push 1 ok 7", "line 4: failed to decode `push` with the result 7"),
    ] {
        let summary = summary(&["l:a push 1 ok [1]", operation]);
        assert!(summary.starts_with("unknown") && summary.contains(reason), "{summary}");
    }
}

#[test]
fn nothing_to_check_is_unknown() {
    for operations in [&[][..], &["other:a push 1 ok [1]"], &["l:a push 1 info null"]] {
        assert!(summary(operations).starts_with("unknown"), "{operations:?}");
    }
}

#[test]
fn a_spent_budget_is_unknown() {
    let checker = lists().within(Budget { configurations: 0, ..Budget::default() });
    assert_eq!(checker.check(&history(&["l:a push 1 ok [1]"])).verdict(), Verdict::Unknown);
}

#[test]
fn a_history_without_real_time_is_unknown() {
    let history = History::read(&b"w(7,1,0,12)\n"[..], &checker::Options::default()).unwrap();
    let checker =
        ModelChecker::new(None, List(Vec::new()), |_, _| Some(Push(1)), |_, _| Some(vec![1]));
    assert_eq!(checker.check(&history).verdict(), Verdict::Unknown);
}

#[test]
fn a_certificate_claims_nothing_about_unknown_functions() {
    for result in ["[1]", "[2]"] {
        let history = history(&[&format!("l:a push 1 ok {result}"), "l:a read null ok [1]"]);
        let certificate = checker::Linearizability::guessed("l").certificate(&history);
        assert_eq!(checker::certificate::verify(&history, &certificate).unwrap(), Verdict::Unknown);
    }
}
