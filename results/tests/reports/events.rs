//! Tests how a journal, logs and a history are merged.

use std::fmt::Write as _;
use std::fs;

use checker::{Anomaly, Checker as _, Finding, History, Operation, StaleReads};
use results::RunDirectory;
use results::events::{Filter, OutputFormat, RunEvents};
use serde_json::{Value, json};

use crate::sample;

/// A run with the history of a stale read, whose cluster took a second to start.
struct Recorded {
    _scratch: tempfile::TempDir,
    run: RunDirectory,
    history: History,
}

impl Recorded {
    /// Each step is a time of the history in milliseconds, a node, and a kind of event or `+` and output.
    fn new(steps: &[(i64, &str, &str)]) -> Recorded {
        let scratch = tempfile::tempdir().unwrap();
        let run = RunDirectory::open(scratch.path()).unwrap();
        let mut journal = "{\"time\":0,\"kind\":\"header\",\"number\":1}\n".to_owned();
        for (millis, node, step) in
            [(-900, "n1", "start"), (-900, "n2", "start"), (0, "", "origin")].iter().chain(steps)
        {
            let mut record =
                json!({ "time": (millis + 1000) * 1_000_000, "node": node, "kind": step });
            if let Some(output) = step.strip_prefix('+') {
                let path = run.node(node).join("node.log");
                let log = fs::read_to_string(&path).unwrap_or_default() + output;
                fs::create_dir_all(run.node(node)).and_then(|()| fs::write(path, &log)).unwrap();
                (record["kind"], record["number"]) = (json!("output"), json!(log.len()));
            }
            writeln!(journal, "{record}").unwrap();
        }
        fs::write(run.events(), journal + "{\"time\":99").unwrap();
        let history =
            History::parse(&include_bytes!("../../testdata/stale-read.invalid.jsonl")[..]).unwrap();
        Recorded { _scratch: scratch, run, history }
    }

    fn print(&self, filter: &Filter, format: OutputFormat) -> String {
        let mut out = Vec::new();
        RunEvents::load(&self.run, &self.history).unwrap().write(filter, format, &mut out).unwrap();
        String::from_utf8(out).unwrap()
    }

    fn report(&self, anomalies: usize) -> String {
        let anomaly = |number| {
            Anomaly::named(
                format!("anomaly {number}"),
                None,
                self.history.operations()[..3].to_vec(),
                String::new(),
            )
        };

        let anomalies = (0..anomalies).map(anomaly).collect();
        let finding = Finding::new("", "").with_anomalies(anomalies);
        results::render_all(&self.run, &sample::info("test", 1), &self.history, &[finding])
            .unwrap();
        fs::read_to_string(self.run.report_html()).unwrap()
    }
}

fn election() -> Recorded {
    Recorded::new(&[
        (-500, "n1", "+tick 1\n"),
        (10, "n1", "leader"),
        (110, "n2", "+won the "),
        (120, "n1", "+tick 2\r\n"),
        (130, "n1", "pause"),
        (140, "n2", "+\x1b[1;32melection\x1b[0m\n<script>\x1b[2J ##[error]\n"),
        (160, "n1", "resume"),
        (170, "n1", "follower"),
    ])
}

#[test]
fn a_line_has_the_time_at_which_it_was_complete() {
    let mut filter = Filter::default();
    [filter.from, filter.to] = [115, 165].map(|it| Some(it * 1_000_000));
    filter.key = Some("register:7".to_owned());
    insta::assert_snapshot!(election().print(&filter, OutputFormat::Text), @r"
    0.120 n1  | tick 2
    0.130 n1  * is paused
    0.140 n2  ! won the election
    0.140 n2  ! <script>\u001b[2J ##\u005berror]
    0.150 n1  > process 2 begins: register:7 write 41
    0.151 n1  > process 2 ends: register:7 write 41 → ok
    0.160 n1  * is resumed
    ");
}

#[test]
fn a_counterexample_shows_the_end_of_an_update_that_was_abandoned_long_after_it() {
    let line = |(millis, process, kind, f, value): (u64, u8, &str, &str, Value)| {
        let error = (kind == "info").then_some(Operation::ABANDONED);
        let time = millis * 1_000_000;
        json!({ "time": time, "process": process, "type": kind, "f": f, "key": "k:1", "value": value, "node": "n1", "error": error })
            .to_string()
    };
    let lines = [
        (1, 0, "invoke", "write", json!(1)),
        (2, 0, "ok", "write", json!(1)),
        (3, 1, "invoke", "write", json!(2)),
        (4, 0, "invoke", "read", Value::Null),
        (5, 0, "ok", "read", Value::Null),
        (5000, 1, "info", "write", json!(2)),
    ];
    let history = History::parse(lines.map(line).join("\n").as_bytes()).unwrap();
    let mut filter = Filter::default();
    filter.counterexample = StaleReads::new("k").check(&history).anomalies.pop();
    let recorded = Recorded { history, ..Recorded::new(&[]) };
    assert!(recorded.print(&filter, OutputFormat::Text).contains("write 2 → abandoned"));
    filter.to = Some(1_000_000_000);
    assert!(!recorded.print(&filter, OutputFormat::Text).contains("abandoned"));
}

#[test]
fn a_report_has_lanes_and_escaped_logs_unless_the_run_has_no_journal() {
    let recorded = election();
    let report = recorded.report(1);
    for part in
        ["paused, from 0.130 s to 0.160 s", "leader, from 0.010 s to 0.170 s", "won the election"]
    {
        assert!(report.contains(part), "no `{part}` in {report}");
    }
    assert!(!report.contains("<script") && !report.contains('\x1b'));
    fs::remove_file(recorded.run.events()).unwrap();
    assert!(recorded.report(1).contains("The operations of the counterexample in real time"));
}

#[test]
fn a_trace_has_no_negative_time_and_no_overlap_on_a_thread() {
    let mut filter = Filter::default();
    filter.all_operations = true;
    let trace: Value =
        serde_json::from_str(&election().print(&filter, OutputFormat::Trace)).unwrap();
    let slices: Vec<_> =
        trace["traceEvents"].as_array().unwrap().iter().filter(|it| it["ph"] == "X").collect();
    let period = |it: &Value| ["ts", "dur"].map(|name| it[name].as_f64().unwrap() as i64);
    assert_eq!(period(slices.iter().find(|it| it["name"] == "paused").unwrap()), [130_000, 30_000]);
    for (index, slice) in slices.iter().enumerate() {
        let earlier = slices[..index].iter().rfind(|it| it["tid"] == slice["tid"]);
        assert!(period(slice)[0] >= earlier.map_or(0, |it| period(it).iter().sum()), "{slice}");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_flood_neither_bloats_the_report_nor_hides_a_later_line() {
    let flood = format!("+{}", format!("{}\n", "\"<".repeat(2000)).repeat(8000));
    let report = Recorded::new(&[(140, "n1", &flood), (145, "n1", "+lease expired\n")]).report(20);
    assert!(report.len() < 3 << 20, "{} bytes", report.len());
    assert!(report.contains("lease expired") && report.contains("Some are left out"));
}

#[test]
fn an_edited_log_is_named_and_loses_no_line() {
    let recorded = election();
    let log = recorded.run.node("n1").join("node.log");
    fs::write(&log, "tick [REDACTED]\ntick 2\n").unwrap();
    assert_eq!(RunEvents::load(&recorded.run, &recorded.history).unwrap().changed_logs(), [&log]);
    assert!(recorded.print(&Filter::default(), OutputFormat::Text).contains("tick 2"));
}
