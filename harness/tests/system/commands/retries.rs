//! When a report suggests that an update was applied twice.

use std::fmt::Write as _;

use itertools::Itertools as _;

use crate::workspace::{Workspace, assert_has};

/// Checks operations in a row, each written as `FUNCTION ARGUMENT TYPE RESULT MILLISECONDS`, and returns the
/// explanation of the violation.
fn explain(options: &str, operations: &str) -> String {
    let mut history = String::new();
    let mut time = 0;
    for (process, operation) in operations.split(';').enumerate() {
        let (f, argument, kind, result, took) =
            operation.split_whitespace().collect_tuple().unwrap();
        for (kind, value, wait) in [("invoke", argument, "1"), (kind, result, took)] {
            time += wait.parse::<u64>().unwrap() * 1_000_000;
            writeln!(
                history,
                "{{:process {process} :type :{kind} :f :{f} :value {value} :time {time}}}"
            )
            .unwrap();
        }
    }
    let workspace = Workspace::empty();
    workspace.write("history.edn", &history);
    workspace.schism(&format!("check history.edn {options}"), 1).out.split_whitespace().join(" ")
}

#[test]
fn a_surplus_names_the_slow_add_that_no_earlier_read_rules_out() {
    let operations = "add 2 ok 2 900; read nil ok 2 1; add 2 ok 2 1; add 2 ok 2 500; add 2 ok 2 1; \
                      add 4 ok 4 700; read nil ok 14 1";
    for options in ["-p counter", "-p linearizability -m counter"] {
        let text = explain(options, operations);
        assert_has(&text, "applied twice");
        assert_has(&text, "The likeliest is this: process 3 adds 2");
    }
    assert_has(&explain("-p counter", "add -3 ok -3 1; read nil ok -6 1"), "applied twice");
    let gap = explain("-p counter", "add 2 ok 2 1; add 5 info 5 1; read nil ok 4 1");
    assert_has(&gap, "The likeliest is this: process 0 adds 2");
    let failed = explain("-p counter", "add 3 ok 3 1; add 3 fail 3 9; read nil ok 6 1");
    assert_has(&failed, "process 0 adds 3 (1.000–2.000 ms). An add that took effect although");
}

#[test]
fn a_result_that_no_repeated_add_explains_gets_no_suggestion() {
    for operations in [
        "add 2 ok 2 1; add 4 ok 4 1; read nil ok 7 1",
        "add 2 ok 2 1; add 4 ok 4 1; read nil ok 4 1",
        "add 2 ok 2 1; read nil ok 5 1; add 3 ok 3 1",
        "add 5 info 5 1; read nil ok 6 1",
        "add 2 ok 2 1; add 5 info 5 1; read nil ok 5 1",
        "add 2 ok 2 1; add 3 fail 3 1; read nil ok 5 1",
    ] {
        let text = explain("-p counter", operations);
        assert!(!text.contains("twice"), "{text}");
    }
}

#[test]
fn a_duplicate_suggests_a_retry() {
    let queue = "enqueue 1 ok 1 1; dequeue nil ok 1 1; dequeue nil ok 1 1";
    assert_has(&explain("-p at-most-once", queue), "the enqueue may have been applied twice");
    let list = "txn [[:append,1,5]] ok [[:append,1,5]] 1; txn [[:r,1,nil]] ok [[:r,1,[5,5]]] 1";
    assert_has(&explain("", list), "The append may have been applied twice");
}
