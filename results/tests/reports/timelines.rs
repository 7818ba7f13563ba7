//! Tests what timelines draw, and that they say exactly what they leave out.

use std::collections::BTreeSet;
use std::fs;

use checker::{Anomaly, Finding, History, Operation, Verdict};
use results::{View, timeline};

use crate::sample::{self, finding};
use crate::whole_runs::rendered;

fn page(history: &History, findings: &[Finding], query: Option<&str>) -> String {
    let view = query.map(|query| View::parse(query).unwrap());
    timeline("a run", history, findings, view.as_ref()).unwrap().replace('\u{202f}', "")
}

fn body(page: &str) -> &str {
    page.split_once("<body>").unwrap().1.trim()
}

fn stale_read(witness: &[&Operation]) -> [Finding; 1] {
    let anomaly = Anomaly::named(
        "stale read",
        witness[0].key.clone(),
        witness.iter().copied().cloned().collect(),
        sample::because(),
    );
    [finding("linearizability", Some("register"), Verdict::Invalid, "", vec![anomaly])]
}

/// Returns the number after each `cue`.
fn numbers(text: &str, cue: &str) -> Vec<usize> {
    let number = |rest: &str| rest.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok();
    text.split(cue).skip(1).filter_map(number).collect()
}

/// Returns the lines of the operations that have a box in `text`.
fn drawn(text: &str) -> BTreeSet<usize> {
    numbers(text, ", line ").into_iter().collect()
}

fn left_out(page: &str) -> usize {
    let gaps = page.lines().filter(|line| line.starts_with(r#"<p class="gap">"#));
    gaps.map(|gap| numbers(gap, " ms: ")[0]).sum()
}

fn history(lines: impl IntoIterator<Item = String>) -> History {
    History::parse(lines.into_iter().map(|it| it + "\n").collect::<String>().as_bytes()).unwrap()
}

fn event(time: usize, process: usize, kind: &str, rest: &str) -> String {
    format!(r#"{{"time":{time}000000,"process":{process},"type":"{kind}",{rest}}}"#)
}

#[test]
fn a_short_run_is_drawn_whole_with_its_fault_and_its_witness() {
    let history = crate::texts::recorded("stale-read.invalid.jsonl");
    let is_witness = |it: &&Operation| [2, 5, 9, 3].contains(&it.process);
    let witness: Vec<_> = history.operations().iter().filter(is_witness).collect();
    insta::assert_snapshot!(body(&page(&history, &stale_read(&witness), None)));
}

#[test]
fn a_long_run_is_drawn_in_whole_windows_and_all_else_is_counted() {
    let history = sample::valid(7, 38, 850).history;
    let all = history.operations();
    let witness = [&all[4_321], &all[17_000]];
    let page = page(&history, &stale_read(&witness), None);
    let shown = drawn(&page);
    assert!(page.contains(&format!("{} of {} operations", shown.len(), all.len())));
    assert_eq!(shown.len() + left_out(&page), all.len());
    assert!(page.len() < 800_000, "the page is too large: {} bytes", page.len());
    for window in page.split(r#"<div class="window">"#).skip(1) {
        let begun = numbers(window, r#"id="line-"#);
        let (first, last) = (begun[0], begun[begun.len() - 1]);
        let overlaps = |it: &&Operation| it.line() <= last && it.completed.unwrap() + 1 > first;
        assert_eq!(drawn(window), all.iter().filter(overlaps).map(Operation::line).collect());
    }
    for operation in [&all[0], witness[0], witness[1], &all[all.len() - 1]] {
        assert!(page.contains(&format!(r#"id="line-{}""#, operation.line())), "{operation:?}");
    }
    assert_eq!(page.matches(r#" witness""#).count(), 2);
    for edge in ["start", "end"] {
        assert_eq!(numbers(&page, &format!("ms: {edge} of fault ")).len(), 12);
    }
}

#[test]
fn boxes_are_side_by_side_exactly_if_their_operations_overlap() {
    let history = sample::valid(3, 10, 100).history;
    let page = page(&history, &[], None);
    let rows = |tile: &str| {
        (numbers(tile, "--y:")[0], numbers(tile, "--y:")[0] + numbers(tile, "--h:")[0])
    };
    let boxes: Vec<_> = page.split(r#"<p id="line-"#).skip(1).map(rows).collect();
    assert_eq!(boxes.len(), history.operations().len());
    for (one, (_, bottom)) in history.operations().iter().zip(&boxes) {
        for (other, (top, _)) in history.operations().iter().zip(&boxes) {
            assert_eq!(one.completed.unwrap() < other.invoked, bottom <= top, "{one:?} {other:?}");
        }
    }
}

#[test]
fn of_thousands_of_operations_in_flight_those_without_room_are_counted() {
    let read = |process| event(process + 1, process, "invoke", r#""f":"read","key":"r:1""#);
    let page = page(&history((0..9_000).map(read)), &[], None);
    assert_eq!((drawn(&page).len(), left_out(&page)), (3_000, 6_000));
    assert!(page.contains("7000 more began earlier and were still in flight"));
}

#[test]
fn a_reader_gets_the_window_or_the_key_asked_for() {
    let history = sample::valid(7, 10, 400).history;
    let all = history.operations();
    let begun = |query: &str| numbers(&page(&history, &[], Some(query)), r#"id="line-"#);
    let lines = |of: &[Operation]| of.iter().map(Operation::line).collect::<Vec<_>>();
    assert_eq!(begun(&format!("line={}", all[700].line())), lines(&all[700..1200]));
    let later = all.partition_point(|it| it.began < 2_000_500_000);
    assert_eq!(begun("key=&from=2000.5"), lines(&all[later..later + 500]));
    assert_eq!(begun("from=1e9"), lines(&all[all.len() - 500..]));
    let of_key = all.iter().filter(|it| it.key.as_deref() == Some("set:3"));
    assert_eq!(begun("key=set%3A3"), of_key.map(Operation::line).collect::<Vec<_>>());
    assert!(page(&history, &[], Some("key=nope")).contains("has no operation on nope."));
    assert_eq!(View::parse("from=soon").unwrap_err(), "`from` must be a number, not `soon`");
}

#[test]
fn transactions_show_their_steps_and_are_found_by_any_of_their_keys() {
    let txn = |steps: &str| format!(r#""f":"txn","key":"append:db","value":{steps}"#);
    let history = history([
        event(1, 0, "invoke", &txn(r#"[["r",1,null],["r",2,null],["append",3,7]]"#)),
        event(2, 1, "invoke", &txn(r#"[["append",1,8]]"#)),
        event(3, 0, "ok", &txn(r#"[["r",1,[5]],["r",2,[]],["append",3,7]]"#)),
        event(4, 1, "fail", &txn(r#"[["append",1,8]]"#)),
    ]);
    assert!(page(&history, &[], None).contains(">r(1)=[5] r(2)=[] append(3, 7) → ok<"));
    let lines = |key| Vec::from_iter(drawn(&page(&history, &[], Some(key))));
    assert_eq!(
        [lines("key=3"), lines("key=1"), lines("key=append")],
        [vec![1], vec![1, 2], vec![1, 2]]
    );
}

#[test]
fn nothing_a_server_replied_becomes_part_of_the_page() {
    let rest = r#""f":"read","key":"\"><script>","node":"<script>","error":"\"><script>""#;
    let history = history([event(1, 0, "invoke", rest), event(2, 0, "fail", rest)]);
    let findings = stale_read(&[&history.operations()[0]]);
    for query in [None, Some("key=%22%3E%3Cscript%3E")] {
        let page = page(&history, &findings, query);
        assert!(drawn(&page).len() == 1 && !page.contains("<script"), "{page}");
    }
}

#[test]
fn the_report_links_an_anomaly_to_its_last_operation_in_the_timeline() {
    let mut run = sample::valid(3, 20, 400);
    let all = run.history.operations();
    let line = all[3_000].line();
    run.findings = stale_read(&[&all[2_000], &all[3_000]]).into();
    let (dir, _) = rendered("timeline", &run);
    let [report, page] =
        [dir.report_html(), dir.timeline()].map(|it| fs::read_to_string(it).unwrap());
    assert!(report.contains(&format!(r#"href="timeline.html#line-{line}""#)));
    assert!(page.contains(&format!(r#"id="line-{line}""#)));
}
