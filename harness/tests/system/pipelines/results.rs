//! Tests what the results of all commands share.

use std::process::Stdio;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::github::{annotations, on_github};
use crate::require;
use crate::workspace::{SCHISM, Workspace, assert_has, expect, project};

const BENCH: &str =
    "bench good.yaml --records 1 --connections 1 --rates 50 --warm-up 0 --timeout 30";
const KNOWN: &str = "known-failures:
  - { anomaly: failed test command, message: balance is wrong, reason: see bug 7, required: true, allow-unknown: evidence }
";

fn append(here: &Workspace, file: &str, text: &str) {
    here.write(file, &(here.read(file) + text));
}

/// Runs a command and merges its result. Returns every form of both results.
#[track_caller]
fn forms(here: &Workspace, line: &str, code: i32) -> Vec<String> {
    let mut forms = Vec::new();
    for (line, results) in [(line, "out"), ("merge out", "merged")] {
        here.write("summary", "");
        let printed = expect(&mut on_github(here, &format!("{line} --results {results}")), code);
        forms.extend([
            annotations(&printed).concat(),
            printed.out.replace('\n', " "),
            here.read("summary"),
        ]);
        forms.extend(
            ["batch.json", "junit.xml", "report.md"]
                .map(|it| here.read(&format!("{results}/{it}"))),
        );
    }
    forms
}

#[test]
fn every_form_says_what_was_not_checked() {
    let here = Workspace::new();
    append(&here, "good.yaml", "expect-recovery: false\n");
    for form in forms(&here, "run good.yaml", 0) {
        assert_has(&form, "whether the cluster recovers");
        assert_has(&form, "crashes");
    }
}

#[test]
fn every_form_has_the_waiver_for_a_gap_and_then_shows_it() {
    let here = Workspace::new();
    let fault = r#"command: { run: ["true"], evidence: ["false"], at: 0s, lasting: 100ms }"#;
    let suite = here.read("good.yaml").replace("faults: 0s", "faults: 300ms");
    let suite = format!("{suite}faults: [{{ {fault} }}]\n");
    let waiver = "waive: [{ gap: fault-without-effect, reason: WHY }]";
    here.write("good.yaml", &suite);
    assert_has(&here.schism("run good.yaml --seed 1", 2).out, waiver);
    here.write("good.yaml", &(suite + &waiver.replace("WHY", "a dry run")));
    for form in forms(&here, "run good.yaml", 0) {
        assert_has(&form, "a dry run");
    }
}

#[test]
fn a_known_failure_passes_with_its_reason_in_every_form() {
    let here = Workspace::new();
    append(&here, "bad.yaml", KNOWN);
    for form in forms(&here, "run bad.yaml --fail-fast", 0) {
        assert_has(&form, "see bug 7");
    }
    assert_eq!(here.totals("merged"), "1 known");
    assert_has(&here.read("merged/junit.xml"), r#"tests="1" failures="0" errors="0""#);
}

#[test]
#[ignore = "slow tier"]
fn a_required_failure_must_occur_in_some_shard() {
    let here = Workspace::new();
    here.suite("flaky", "200ms", "echo the balance is wrong; test ! -e broken");
    append(&here, "flaky.yaml", KNOWN);
    let shard = |number, results| {
        here.schism(&format!("run flaky.yaml --seeds 2 --shard {number}/2 --results {results}"), 0)
    };
    shard(1, "first");
    shard(2, "fixed");
    assert_has(&here.schism("merge first fixed --results merged", 1).out, "did not occur");
    assert_has(&here.read("merged/junit.xml"), r#"errors="1""#);
    here.schism("merge first", 255);
    here.schism("run flaky.yaml", 1);
    here.write("broken", "");
    shard(2, "second");
    here.schism("merge first second", 0);
    here.schism("run flaky.yaml", 0);
}

#[test]
fn wrong_usage_fails_a_merge_and_does_not_block_the_corrected_command() {
    let here = Workspace::new();
    for command in [
        "run",
        "explore",
        "swarm",
        "crash-points",
        "sweep",
        "matrix",
        "bench",
        "selftest",
        "demo",
        "check",
        "compare a",
        "bisect --good a --bad b",
    ] {
        here.schism(&format!("{command} absent.yaml --results out"), 254);
        assert_has(&here.schism("merge out", 255).out, &format!("`schism {command} absent.yaml"));
        assert_has(&here.read("out/junit.xml"), r#"errors="1""#);
    }
}

#[test]
#[ignore = "slow tier"]
fn a_command_that_is_killed_or_interrupted_merges_as_incomplete() {
    require::namespaces();
    require::fuse();
    let here = Workspace::new();
    here.suite("long", "1h", "true");
    here.write("crash.yaml", "{ workload: sleep 600, check: 'true' }");
    let bench = format!("{BENCH} --duration 10m");
    for line in [
        &bench,
        "explore long.yaml",
        "sweep --lasting 1m",
        "compare long.yaml long.yaml",
        "crash-points crash.yaml",
        "run long.yaml",
    ] {
        for signal in [Signal::SIGTERM, Signal::SIGKILL] {
            let mut command = here.command(&format!("{line} --runs {signal}"));
            let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
            let deadline = Instant::now() + Duration::from_mins(1);
            while here.try_schism(&format!("merge {signal}")).0 == Some(254)
                && Instant::now() < deadline
            {}
            kill(Pid::from_raw(child.id().cast_signed()), signal).unwrap();
            child.wait().unwrap();
            assert_has(
                &here.schism(&format!("merge {signal}"), 255).out,
                &format!("`schism {}", &line[..9]),
            );
            std::fs::rename(here.path(signal.as_str()), here.path(&format!("{line} {signal}")))
                .unwrap();
        }
    }
}

#[test]
#[ignore = "slow tier"]
fn every_command_leaves_its_result_at_latest_and_a_merge_keeps_the_verdict() {
    require::namespaces();
    require::fuse();
    let here = Workspace::new();
    here.write(
        "crash.yaml",
        "{ workload: 'echo 1 >$DATA/a; echo 1', check: 'test ! -s $OUTPUT || test -s $DATA/a' }",
    );
    here.suite("by-build", "200ms", "test \"$(cat build)\" = ./v1");
    for build in ["v1", "v2"] {
        here.script(build, &format!("echo $0 >build; exec '{SCHISM}' \"$@\""));
    }
    for (line, runs, code) in [
        (&*format!("{BENCH} --duration 1 --thresholds throughput=9000"), "bench/good", 1),
        (&format!("{BENCH} --duration 4 --spike 51,at=1,lasting=1"), "bench/good", 2),
        ("explore bad.yaml --seeds 1 --fail-fast", "explore", 1),
        ("crash-points crash.yaml --depth 1 --no-call-stacks", "crash-points", 1),
        ("crash-points crash.yaml --depth 1 --by kill", "crash-points", 0),
        ("bisect by-build.yaml --times 1 --good ./v1 --bad ./v2", "bisect", 0),
    ] {
        let printed = here.schism(&format!("{line} --json"), code);
        let read = |file| here.read(&format!("runs/{runs}/latest/{file}"));
        assert_eq!(printed.out, read("batch.json"));
        assert_eq!(read("junit.xml").contains(r#"failures="0" errors="0""#), code == 0, "{line}");
        assert!(!read("report.md").is_empty());
        let merged = here.schism(&format!("merge runs/{runs}/latest"), code).out;
        assert_has(&merged, if code == 1 { "\nFiles   runs/" } else { "hecked by " });
    }
}

#[test]
fn records_of_each_format_merge() {
    let here = Workspace::empty();
    let merge = |line: &str, record: &str, code| {
        expect(here.command(line).arg(project("harness/tests/compat").join(record)), code).out
    };
    assert_has(&merge("merge", "f65f71c/batch", 0), "2 runs: 2 valid");
    assert_has(&merge("merge", "bc3ef6f/results", 1), "stale read");
    assert_has(&merge("merge", "batch-format-2", 0), "2 cases: 1 known, 1 valid");
    assert_has(&merge("merge", "batch-format-3", 0), "1 case: 1 passed");
}
