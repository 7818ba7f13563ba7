//! Tests what a sweep measures in a history whose every operation is known, and how it writes that.

use checker::{History, Verdict};
use itertools::Itertools as _;
use results::sweep::{Cell, Expected, Heading, Promise, Samples, Side, Sweep};
use serde_json::{Value, json};

/// Returns the samples of a run in which n3 is cut off from the 1st to the 3rd second.
fn samples() -> Samples {
    let cut = json!({ "fault": 1, "kind": "partition", "sides": [["n1", "n2"], ["n3"]] });
    let shed = json!({
        "keyspace": "k", "nodes": ["n3"], "due": 99, "late": 0, "waiting": 0, "seconds": 4, "shed": { "2000": 8 },
    });
    let nemesis = [
        (1000, "invoke", "begin", &cut),
        (1001, "info", "begin", &cut),
        (3000, "invoke", "end", &cut),
        (3001, "info", "end", &cut),
        (4000, "info", "arrivals", &shed),
    ];
    let event = |ms: u64, process: Value, kind: &str, f: &str, value: &Value| json!({ "time": ms * 1_000_000, "process": process, "type": kind, "f": f, "value": value });
    let mut events =
        nemesis.map(|(ms, kind, f, note)| event(ms, json!("nemesis"), kind, f, note)).to_vec();
    let operations = [
        (0, 1, "n1", "k:1", "write", 1),        // while clients connect
        (500, 501, "n1", "k:1", "read", 1),     // without a fault
        (1100, 1101, "n1", "k:1", "write", 2),  // on the majority side
        (1200, 1201, "n2", "k:1", "read", 2),   // there, and fresh
        (1300, 1301, "n3", "k:1", "read", 1),   // on the minority side, and stale
        (1400, 3100, "n3", "k:1", "read", 2),   // answered only after the healing
        (1500, 1501, "n3", "no:1", "write", 1), // of another keyspace
        (2900, 3100, "n1", "k:1", "read", 2),   // in the margin
        (3500, 3501, "n3", "k:1", "read", 1),   // after the fault
    ];
    for (process, (began, ended, node, key, f, value)) in operations.into_iter().enumerate() {
        for (ms, kind) in [(began, "invoke"), (ended, "ok")] {
            let value = json!((f == "write" || kind == "ok").then_some(value));
            let mut event = event(ms, json!(process), kind, f, &value);
            (event["node"], event["key"]) = (json!(node), json!(key));
            events.push(event);
        }
    }
    events.sort_by_key(|event| event["time"].as_u64());
    let lines = events.iter().map(Value::to_string).join("\n");
    let mut samples = Samples::default();
    samples.add(&History::parse(lines.as_bytes()).expect("a history"), "k");
    samples
}

#[test]
fn an_operation_counts_on_its_side_and_is_answered_only_before_the_healing() {
    let sides = samples().clients().into_iter();
    let answered =
        sides.map(|it| (it.side, [it.reads, it.writes].map(|it| (it.latency_us.count, it.due))));
    // Three quarters of the operations are reads, and so are six of the eight that were shed.
    let expected = [
        (Side::NoFault, [(1, 1), (0, 0)]),
        (Side::Majority, [(1, 1), (1, 1)]),
        (Side::Minority, [(1, 8), (0, 2)]),
    ];
    assert_eq!(answered.collect::<Vec<_>>(), expected);
}

#[test]
fn staleness_is_that_of_the_reads_during_the_fault() {
    let staleness = samples().staleness("3/1/1".parse().ok()).unwrap();
    assert_eq!(format!("{:.2?}", staleness.behind_versions), "[0.33, 0.00, 0.00, 0.00, 0.00]");
    assert_eq!(format!("{:.2?}", staleness.closed_form), "[0.67, 0.44, 0.30, 0.20, 0.13]");
    // The stale read began 199 ms after the write.
    assert!(staleness.behind_ns.iter().all(|(ns, share)| (*share > 0.0) == (*ns < 199_000_000)));
}

#[test]
fn names_of_the_user_stay_text_in_every_format() {
    let (row, column) = ("=1+1,\"<script>|*", "@cut;-2");
    let heading =
        |name: &str| vec![Heading { name: name.to_owned(), about: "<script>".to_owned() }];
    let promise = |name: &str, verdict, expected| {
        let broken_runs = usize::from(verdict == Verdict::Invalid);
        Promise { name: name.to_owned(), verdict, broken_runs, expected: Some(expected) }
    };
    let cell = Cell {
        configuration: row.to_owned(),
        fault: column.to_owned(),
        keyspace: "+k".to_owned(),
        runs: vec!["cells/1".to_owned()],
        worst_run: "cells/1".to_owned(),
        promises: vec![
            promise("stale-reads", Verdict::Invalid, Expected::Holds),
            promise("lost-writes", Verdict::Valid, Expected::Breaks("<script>".to_owned())),
        ],
        clients: samples().clients(),
        staleness: samples().staleness("3/1/1".parse().ok()),
        fell_behind: true,
    };
    let sweep = Sweep {
        format: Sweep::FORMAT,
        repeat: "schism sweep".to_owned(),
        started: jiff::Timestamp::UNIX_EPOCH,
        duration_ms: 4000,
        jobs: 2,
        runs: 1,
        missing_runs: 1,
        configurations: heading(row),
        faults: heading(column),
        cells: vec![cell],
    };
    let scratch = tempfile::tempdir().unwrap();
    sweep.write(scratch.path()).unwrap();
    let read = |file: &str| std::fs::read_to_string(scratch.path().join(file)).unwrap();
    assert!(!read("report.html").contains("<script"));
    assert_eq!(
        serde_json::from_str::<Sweep>(&read("sweep.json")).unwrap().cells[0].configuration,
        row
    );
    insta::assert_snapshot!("sweep", [read("sweep.csv"), read("report.md")].join("\n"));
}
