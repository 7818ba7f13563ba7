//! Tests the way from a failure to its cause: the journal, `schism logs`, captures and bundles.

use std::fs;

use serde_json::{Value, json};

use super::{assert_has, history, prepare, run, shell, suite};
use crate::require;
use crate::workspace::{Workspace, expect};

const RUN: &str = "runs/test/latest";

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest =
            rest.split_once(part).unwrap_or_else(|| panic!("`{part}` is not next in:\n{text}")).1;
    }
}

#[test]
#[ignore = "slow tier"]
fn processes_leaders_and_log_lines_share_one_clock() {
    let steps = "[{ start: { pause: { nodes: leader } } }, { sleep: 100ms }, { stop: pause }, { start: { kill: { nodes: leader } } }]";
    let mut suite = suite(
        2,
        "echo booted at $(date +%s%N) >/dev/stderr",
        &format!("scenario: {{ at: 0s, lasting: 5s, steps: {steps} }}"),
    );
    suite["phases"]["faults"] = json!("5s");
    suite["cluster"]["target"]["leader"] = json!({ "command": ["test", "{{node}}", "=", "n2"] });
    suite["cluster"]["target"]["version"] = shell("echo toy 1.2 >&2");
    suite["cluster"]["target"]["setup"] = shell("sleep 1");
    let run = run(&suite, 0);
    let text = run.schism(&format!("logs {RUN} --node n2"), 0).out;
    let story = [
        "is started",
        "booted",
        "it is the leader",
        "is paused",
        "is resumed",
        "SIGKILL",
        "is started",
        "booted",
    ];
    assert_in_order(&text, &story);
    assert_has(&run.read(&format!("{RUN}/report.html")), "toy 1.2\nSHA256 (");

    let summary: results::Summary =
        serde_json::from_str(&run.read(&format!("{RUN}/summary.json"))).unwrap();
    let mut started = i128::MAX;
    for line in run.schism(&format!("logs {RUN} --node n2 --json"), 0).out.lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        let time =
            summary.run.started.as_nanosecond() + i128::from(event["time"].as_i64().unwrap());
        if event["kind"] == "start" {
            started = time;
        } else if let Some(written) = event["text"].as_str().unwrap().strip_prefix("booted at ") {
            // The two clocks are not read at the same instant.
            let slack = 200_000_000;
            assert!(
                (started - slack..time + slack).contains(&written.parse().unwrap()),
                "{line} at {time}"
            );
        }
    }
    assert_has(&run.schism(&format!("logs {RUN} --node n9"), 254).err, "there are n1, n2");
    assert_has(&run.schism(&format!("logs {RUN} --counterexample"), 254).err, "the run has 0");
}

#[test]
#[ignore = "slow tier"]
fn a_capture_has_whole_frames_in_both_directions() {
    require::namespaces();
    let here = Workspace::new();
    here.schism("run good.yaml --pcap", 0);
    let capture = fs::read(here.path("runs/good/latest/pcap/n1.pcap")).unwrap();
    assert_eq!(capture[..8], [0xd4, 0xc3, 0xb2, 0xa1, 2, 0, 4, 0]);
    let (mut rest, mut senders) = (&capture[24..], Vec::new());
    while !rest.is_empty() {
        let length = u32::from_le_bytes(rest[8..12].try_into().unwrap());
        let (frame, next) = rest[16..].split_at(length as usize);
        senders.extend((frame[12..14] == [8, 0]).then_some(frame[29]));
        rest = next;
    }
    assert!(senders.contains(&1) && senders.contains(&254), "{senders:?}");
}

#[test]
#[ignore = "slow tier"]
fn the_whole_output_of_a_failed_program_is_kept() {
    let here = Workspace::empty();
    here.suite(
        "test",
        "200ms",
        "echo first of many; seq 500; echo the trace >&2; echo 1 failed >&2; false",
    );
    here.schism("run test.yaml", 1);
    let report = here.read(&format!("{RUN}/report.html"));
    assert_in_order(
        &report,
        &["outputs/01-finally_test.log", "first of many", "\n250\n", "the trace"],
    );
}

#[test]
#[ignore = "slow tier"]
fn a_bundle_replays_without_the_original_directory_and_has_no_secret() {
    require::target(&["python3", "tar"]);
    let here = prepare(&json!({}));
    here.write("tools/boot.py", "import words\nprint(words.TEXT)  # see .env\n");
    here.write("tools/words.py", "TEXT = 'BUG'\n");
    for file in [".env", "notes.txt", "good.template/.netrc"] {
        here.write(file, "hunter2");
    }
    here.write("good.template/id", "-----BEGIN PRIVATE KEY-----\nhunter2");
    let mut suite =
        suite(1, &format!("echo $TOKEN; python3 {}", here.path("tools/boot.py").display()), "");
    suite["cluster"]["target"]["fail-on-log"] = json!(["BUG"]);
    here.write("suite.yaml", &suite.to_string());
    expect(here.command("run suite.yaml --seed 1").env("TOKEN", "hunter2"), 1);

    let there = Workspace::empty();
    let bundle = format!("bundle {}", here.path(RUN).display());
    assert_has(&expect(there.command(&bundle).env("TOKEN", "hunter2"), 0).out, "tools/words.py");
    assert_has(&there.schism(&bundle, 254).err, "exists");
    drop(here);
    expect(there.program("tar").args(["xf", "test-1.tar.gz", "--strip-components=1"]), 0);
    expect(there.program("grep").args(["-r", "hunter2", "."]), 1);
    assert_has(&there.read("BUG.md"), "schism replay replay.yaml");
    assert_has(&there.schism("logs recorded", 0).out, "BUG");
    there.schism("replay replay.yaml", 1);
    assert_has(&history(&there), "matches `fail-on-log`: BUG");
}

#[test]
#[ignore = "slow tier"]
fn an_unfinished_line_does_not_hide_the_first_line_after_a_restart() {
    let script = "[ ! -e {{data}}/seen ] || echo panic; touch {{data}}/seen; printf working; exec >/dev/null 2>&1";
    let mut suite = suite(1, script, "kill: { at: 0s, lasting: 100ms }");
    suite["cluster"]["target"]["fail-on-log"] = json!(["^panic"]);
    assert_has(&history(&run(&suite, 1)), "line 2 of node.log matches");
}
