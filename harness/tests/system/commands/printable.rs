//! Tests that text in histories, in suites and from clients stays text in every output.

use serde_json::{Value, json};

use crate::workspace::{Workspace, expect};

const AWKWARD: &str = "\u{ffff}\n::error::a\r\x1b[1m\u{9b}\u{202e} ##[error]<script>x";

#[track_caller]
fn assert_printable(text: &str) {
    assert!(!text.contains(['\u{ffff}', '\r', '\x1b', '\u{9b}', '\u{202e}']), "{text:?}");
    assert!(text.len() < 60_000, "{} bytes", text.len());
}

#[track_caller]
fn assert_no_command(text: &str) {
    assert_printable(text);
    assert!(!text.contains("##[") && !text.lines().any(|it| it.trim().starts_with("::")), "{text}");
}

fn history(name: &str, operations: [(&str, Value); 2]) -> String {
    let events = operations.map(|(f, value)| {
        ["invoke", "ok"].map(|kind| json!({"process": 0, "type": kind, "f": f, "key": name, "node": name, "value": value}))
    });
    itertools::join(events.as_flattened(), "\n")
}

#[test]
fn keys_nodes_and_values_are_printable_and_short() {
    let workspace = Workspace::new();
    for text in [AWKWARD.to_owned(), "::error::a ".repeat(30), "é".repeat(70_000) + ":a"] {
        let register = [("write", json!(1)), ("read", json!(text))];
        let list = [("txn", json!([["append", text, text]])), ("txn", json!([["r", text, []]]))];
        for operations in [register, list] {
            workspace.write("h.jsonl", &history(&text, operations));
            assert_no_command(&workspace.schism("check h.jsonl --pictures svg", 1).out);
            for picture in workspace.list("svg") {
                assert_printable(&workspace.read(&format!("svg/{picture}")));
            }
        }
    }
}

#[test]
fn json_output_keeps_the_exact_text() {
    let workspace = Workspace::new();
    workspace.write("h.jsonl", &history(AWKWARD, [("write", json!(1)), ("read", json!(2))]));
    let out = workspace.schism("check h.jsonl --json -p linearizability", 1).out;
    assert_no_command(&out);
    let parsed: Value = serde_json::from_str(&out).unwrap();
    assert_eq!(parsed[0]["findings"][0]["anomalies"][0]["key"], AWKWARD);
}

#[test]
fn errors_quote_their_input_as_text() {
    let workspace = Workspace::new();
    for text in [AWKWARD.to_owned(), "a".repeat(70_000)] {
        workspace.write("h.jsonl", &json!({"process": 0, "type": text, "f": "read"}).to_string());
        assert_no_command(&workspace.schism("check h.jsonl", 254).err);
    }
    for suite in [r#""\e[1m\n::error::a": 1"#, "é"] {
        workspace.write("s.yaml", suite);
        assert_no_command(&workspace.schism("run s.yaml", 254).err);
    }
}

#[test]
fn the_output_of_a_client_stays_text_in_every_report() {
    let workspace = Workspace::new();
    workspace.write("output", AWKWARD);
    workspace.suite("loud", "200ms", "cat output; false");
    let mut run = workspace.command("run loud.yaml");
    let printed = expect(run.env("GITHUB_ACTIONS", "true").env("GITHUB_STEP_SUMMARY", "job.md"), 1);
    assert_no_command(&printed.out);
    assert_printable(&printed.err);
    assert_eq!(printed.err.lines().filter(|it| it.trim().starts_with("::")).count(), 1);
    for report in ["report.html", "timeline.html", "report.md", "junit.xml"] {
        let text = workspace.read(&format!("runs/loud/latest/{report}"));
        text.split('\n').for_each(assert_printable);
        assert!(!text.contains("<script>x"), "{report}");
    }
}
