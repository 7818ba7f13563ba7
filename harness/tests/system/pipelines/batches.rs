//! Tests batches that run to their end, and those that are refused.

use serde_json::Value;

use crate::workspace::{Workspace, assert_has, expect};

#[test]
fn a_batch_leaves_three_files_and_its_failed_runs_each_with_a_command_that_repeats_it() {
    let here = Workspace::new();
    std::fs::rename(here.path("bad.yaml"), here.path("it's bad.yaml")).unwrap();
    let printed =
        expect(here.command("run good.yaml --seeds 7..8 --jobs 4").arg("it's bad.yaml"), 1);
    assert!(printed.out.starts_with("Invalid. 4 runs: 2 invalid, 2 valid."), "{}", printed.out);
    assert_has(&printed.err, "[4/4] ");
    let results = "runs/batch/latest";
    assert_eq!(here.list(results), ["bad", "batch.json", "junit.xml", "report.md"]);
    assert_eq!(here.list("runs/batch/latest/bad"), ["seed-7", "seed-8"]);
    assert_eq!(here.totals(results), "2 invalid, 2 valid");
    assert_has(&here.read("runs/batch/latest/junit.xml"), r#"tests="4" failures="2" errors="0""#);
    assert_has(&here.read("runs/batch/latest/report.md"), "the balance is wrong");
    here.schism("check runs/batch/latest/bad/seed-8", 1);

    let repeat = printed.out.lines().rev().find_map(|line| line.strip_prefix("Repeat  ")).unwrap();
    assert_has(&here.read("runs/batch/latest/bad/seed-8/report.md"), repeat);
    expect(here.program("sh").args(["-c", repeat]), 1);
    assert_eq!(
        here.read("runs/bad/latest/plan.yaml"),
        here.read("runs/batch/latest/bad/seed-8/plan.yaml")
    );
}

#[test]
fn all_runs_are_kept_or_none_if_that_is_asked_for() {
    let here = Workspace::new();
    here.schism("run good.yaml --seed 3 --keep all --results all", 0);
    assert!(here.path("all/good/seed-3/report.html").is_file());
    here.schism("run bad.yaml --keep none --results none", 1);
    assert_eq!(here.list("none"), ["batch.json", "junit.xml", "report.md"]);
    assert_has(&here.read("none/junit.xml"), "the balance is wrong");
}

#[test]
fn a_failure_of_the_harness_is_no_verdict_and_stops_no_other_run() {
    let here = Workspace::new();
    let target = "target: { start: [no-such-server], client: { command: [cat] } }";
    let keyspaces = "keyspaces:\n    register: { policy: register, n: 1, r: 1, w: 1 }";
    here.write("bad.yaml", &here.read("bad.yaml").replace(keyspaces, target));
    here.schism("run bad.yaml good.yaml --jobs 1 --results out", 255);
    assert_eq!(here.totals("out"), "1 error, 1 valid");
    assert_has(&here.read("out/report.md"), "The harness failed: ");
}

#[test]
fn ndjson_has_a_line_for_each_event_and_nothing_else() {
    let here = Workspace::new();
    let mut command = here.command("run bad.yaml --seeds 1 --output ndjson");
    let printed =
        expect(command.env("GITHUB_ACTIONS", "true").env_remove("GITHUB_STEP_SUMMARY"), 1);
    assert_has(&printed.err, "::error ");
    let lines: Vec<Value> =
        printed.out.lines().map(|it| serde_json::from_str(it).unwrap()).collect();
    let events: Vec<_> = lines.iter().map(|line| line["event"].as_str().unwrap()).collect();
    assert_eq!(events, ["batch-started", "run-started", "run-ended", "batch-ended"]);
    assert_eq!((&lines[2]["status"], &lines[2]["seed"]), (&"invalid".into(), &1.into()));
    assert_eq!((&lines[3]["exit_code"], &lines[3]["totals"]["invalid"]), (&1.into(), &1.into()));
}

#[test]
fn every_mistake_is_named_before_anything_starts() {
    let here = Workspace::new();
    here.write("typo.yaml", &here.read("bad.yaml").replace("clients:", "clinets:"));
    here.write("twin.yaml", &here.read("good.yaml").replace("clients: 1", "clients: 2"));
    for (line, parts) in [
        ("good.yaml typo.yaml absent.yaml", &["typo.yaml:8", "the suite absent.yaml"][..]),
        ("good.yaml twin.yaml", &["good.yaml and twin.yaml are both named `good`"]),
        ("good.yaml --shard 1/2", &["--shard needs --seeds"]),
        ("good.yaml --seeds 4 --shard 0/2", &["counted from 1/2 to 2/2"]),
        ("good.yaml --seeds 9..3", &["no seeds from 9 to 3"]),
        ("good.yaml --seeds 0", &["is a count of seeds"]),
        ("good.yaml --seed 1..3", &["for several, use --seeds"]),
        ("good.yaml --seeds 1000000", &["use fewer seeds"]),
        ("good.yaml --seeds 2 --seed 1", &["cannot be used with"]),
        ("good.yaml bad.yaml --plan-only", &["--plan-only takes one suite"]),
        ("good.yaml --results good.yaml/out", &["failed to create good.yaml/out"]),
    ] {
        let printed = here.schism(&format!("run {line}"), 254);
        for part in parts {
            assert_has(&printed.err, part);
        }
        assert!(printed.out.is_empty() && !here.path("runs").exists(), "{line}");
    }
}

#[test]
fn earlier_results_are_never_replaced() {
    let here = Workspace::new();
    here.schism("run good.yaml --time-limit 0s --results out", 2);
    let before = here.read("out/batch.json");
    assert_has(&here.schism("run bad.yaml --results out", 254).err, "never replace");
    assert_has(&here.schism("merge out --results out", 254).err, "never replace");
    assert_eq!(here.read("out/batch.json"), before);
}
