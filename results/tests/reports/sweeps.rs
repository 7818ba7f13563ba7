//! Tests what a sweep measures in a history whose every operation is known, and how it writes that.

use std::collections::BTreeMap;
use std::time::Duration;

use checker::{History, Verdict};
use itertools::Itertools as _;
use results::sweep::{Cell, Expected, Heading, PropertyVerdict, Proportion, Samples, Side, Sweep};
use serde_json::{Value, json};

/// Returns the samples of a run in which n3 is cut off from the 1st to the 3rd second.
fn samples() -> Samples {
    add_run(Samples::default(), "k")
}

fn add_run(mut samples: Samples, keyspace: &str) -> Samples {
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
        (4000, "info", "starved", &json!({ "of ms": 4000, "slowest sync ms": 336 })),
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
    samples.add(&History::parse(lines.as_bytes()).expect("a history"), keyspace);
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
fn each_data_centre_has_its_own_column() {
    let nodes = [("east", "n1"), ("north", "n2"), ("west", "n3")];
    let datacentres = nodes.map(|(name, node)| (name.to_owned(), vec![node.to_owned()])).into();
    let samples = add_run(Samples::new(&datacentres, Duration::ZERO), "k");
    let mut sweep = sweep("row", "partition");
    sweep.cells[0].datacentres = samples.clients_by_datacentre();
    let scratch = tempfile::tempdir().unwrap();
    sweep.write(scratch.path()).unwrap();
    let read = |file: &str| std::fs::read_to_string(scratch.path().join(file)).unwrap();
    let columns = "| east, no fault | east, majority | north, majority | west, minority |";
    assert!(read("report.md").contains(columns), "{}", read("report.md"));
    let csv = read("sweep.csv");
    let west = csv.lines().filter(|it| it.ends_with(",west")).collect_vec();
    assert!(west.len() == 2 && west[0].contains("minority,read,8,1"), "{csv}");
}

#[test]
fn a_property_is_exercised_only_by_an_operation_that_could_violate_it() {
    let only_writes = add_run(Samples::default(), "no");
    let nothing = add_run(Samples::default(), "unused");
    let no_fault = baseline("write", "ok", 1);
    for (checker, expected) in [
        ("stale-reads", [true, false, false, true]),
        ("linearizability", [true, false, false, true]),
        ("lost-writes", [true, true, false, true]),
        ("majority-availability", [true; 4]),
        ("crashes", [true; 4]),
    ] {
        let all = [&samples(), &only_writes, &nothing, &no_fault];
        assert_eq!(all.map(|it| it.has_exercised(checker)), expected, "{checker}");
    }
}

#[test]
fn the_headline_claims_only_what_was_guaranteed_and_exercised() {
    for (expected, not_exercised, headline, outcome) in [
        (Some(Expected::Holds), false, "With row, every property is guaranteed", "✓ held"),
        (None, false, "With row, no property was violated", "~ not violated in these runs"),
        (Some(Expected::Holds), true, "No configuration is known", "○ not exercised"),
    ] {
        let mut sweep = sweep("row", "partition");
        let name = "stale-reads".to_owned();
        sweep.cells[0].properties = vec![PropertyVerdict {
            name,
            verdict: Verdict::Valid,
            broken_runs: 0,
            expected,
            not_exercised,
        }];
        let scratch = tempfile::tempdir().unwrap();
        sweep.write(scratch.path()).unwrap();
        let page = std::fs::read_to_string(scratch.path().join("report.html")).unwrap();
        let csv = std::fs::read_to_string(scratch.path().join("sweep.csv")).unwrap();
        assert_eq!(csv.trim_end().ends_with(",stale-reads"), not_exercised, "{csv}");
        assert!(page.contains(headline) && page.contains(&format!("{outcome}</td>")), "{page}");
    }
}

#[test]
fn a_slow_disk_and_a_lack_of_clients_are_on_the_page() {
    let mut sweep = sweep("row", "partition");
    sweep.cells[0].busy = samples().describe_stalls().map(str::to_owned);
    sweep.cells[0].lacked_clients = samples().lacked_clients();
    let scratch = tempfile::tempdir().unwrap();
    sweep.write(scratch.path()).unwrap();
    let page = std::fs::read_to_string(scratch.path().join("report.html")).unwrap();
    let (header, _) = page.split_once("</header>").unwrap();
    assert!(header.contains("an fsync took 336 ms") && header.contains("never sent"), "{header}");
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
fn the_page_overlays_spectra_that_include_answers_after_the_healing() {
    let mut sweep = sweep("first", "partition");
    sweep.cells.push(Cell { configuration: "second".to_owned(), ..sweep.cells[0].clone() });
    let scratch = tempfile::tempdir().unwrap();
    sweep.write_with(scratch.path(), "", &[samples(), samples()]).unwrap();
    let page = std::fs::read_to_string(scratch.path().join("report.html")).unwrap();
    let (_, section) = page.split_once("Latency by percentile").unwrap();
    let (figure, _) = section.split_once("</figure>").unwrap();
    assert!(
        figure.contains("</i>first (25% answered)") && figure.contains("</i>second"),
        "{figure}"
    );
    assert!(figure.contains("max 1.7"), "{figure}");
}

#[test]
fn a_share_has_its_wilson_interval() {
    let interval = |count, total| format!("{:.4?}", Proportion::new(count, total).interval());
    assert_eq!(interval(81, 263), "[0.2553, 0.3662]");
    assert_eq!(interval(20, 20), "[0.8389, 1.0000]");
    assert_eq!(Proportion::new(81, 263).to_string(), "31% ±6");
}

/// Returns the samples of 300 operations without a fault, of which every `period`th ends as `outcome`. The first
/// 100 are left out as the time to connect. Operation i takes i µs.
fn baseline(f: &str, outcome: &str, period: u64) -> Samples {
    let mut events = (1..=300).flat_map(|number: u64| {
        let end = if number.is_multiple_of(period) { outcome } else { "ok" };
        [(0, "invoke"), (number * 1000 - 500, end)].map(|(offset, kind)| {
            let time = number * 1_000_000 + offset;
            json!({ "time": time, "process": number, "type": kind, "f": f, "key": "k:1", "value": number })
        })
    });
    let mut samples = Samples::default();
    samples.add(&History::parse(events.join("\n").as_bytes()).expect("a history"), "k");
    samples
}

#[test]
fn a_baseline_fails_by_errors_and_timeouts_but_not_by_contention_or_chance() {
    assert!(baseline("write", "fail", 5).fails_without_faults());
    assert!(baseline("dequeue", "info", 2).fails_without_faults());
    assert!(!baseline("dequeue", "fail", 2).fails_without_faults());
    assert!(!baseline("write", "fail", 9).fails_without_faults());
    assert!(!samples().fails_without_faults(), "failures under a fault are not the baseline's");
}

#[test]
fn reports_name_a_failing_baseline_and_show_only_measured_columns() {
    let samples = baseline("write", "fail", 2);
    let mut sweep = sweep("row", "none");
    let cell = &mut sweep.cells[0];
    cell.clients = samples.clients();
    cell.staleness = None;
    let name = PropertyVerdict::BASELINE.to_owned();
    cell.properties[1] = PropertyVerdict {
        name,
        verdict: Verdict::Unknown,
        expected: None,
        ..cell.properties[1].clone()
    };
    let scratch = tempfile::tempdir().unwrap();
    sweep.write_with(scratch.path(), "Policy: lww.", &[samples]).unwrap();
    for file in ["report.html", "report.md"] {
        let report = std::fs::read_to_string(scratch.path().join(file)).unwrap();
        for part in [
            "baseline already fails: row under none (50% of writes were",
            "guarantees it: row under none (no stale reads)",
            "Policy: lww.",
            "179\u{202f}µs to 221\u{202f}µs",
        ] {
            assert!(report.contains(part), "{file} lacks {part}:\n{report}");
        }
        let has_column = |name| {
            report.contains(&format!(">{name}</th>")) || report.contains(&format!("| {name} |"))
        };
        assert_eq!(["p90", "p99", "stale"].map(has_column), [true, false, false], "{file}");
    }
}

/// Returns a sweep of one cell, whose verdicts both differ from theory.
fn sweep(row: &str, column: &str) -> Sweep {
    let heading =
        |name: &str| vec![Heading { name: name.to_owned(), about: "<script>".to_owned() }];
    let promise = |name: &str, verdict, expected| {
        let broken_runs = usize::from(verdict == Verdict::Invalid);
        PropertyVerdict {
            name: name.to_owned(),
            verdict,
            broken_runs,
            expected: Some(expected),
            not_exercised: false,
        }
    };
    let cell = Cell {
        configuration: row.to_owned(),
        fault: column.to_owned(),
        keyspace: "+k".to_owned(),
        runs: vec!["cells/1".to_owned()],
        worst_run: "cells/1".to_owned(),
        properties: vec![
            promise("stale-reads", Verdict::Invalid, Expected::Holds),
            promise("lost-writes", Verdict::Valid, Expected::Breaks("<script>".to_owned())),
        ],
        clients: samples().clients(),
        staleness: samples().staleness("3/1/1".parse().ok()),
        fell_behind: true,
        datacentres: BTreeMap::new(),
        busy: None,
        lacked_clients: false,
    };
    Sweep {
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
    }
}

#[test]
fn names_of_the_user_stay_text_in_every_format() {
    let row = "=1+1,\"<script>|*";
    let sweep = sweep(row, "@cut;-2");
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
