//! Tests that the files of earlier releases still open. The fixtures are in `harness/tests/compat`.

use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools as _;
use plan::Plan;
use results::bench::{Bench, Gate};
use results::sweep::Sweep;

use crate::require;
use crate::workspace::{Workspace, assert_has, expect, project};

const RELEASES: [&str; 6] = ["f72168b", "97ef80c", "3c3ef07", "f65f71c", "bc3ef6f", "4289224"];

fn fixture(release: &str, name: &str) -> PathBuf {
    project("harness/tests/compat").join(release).join(name)
}

/// Returns the files in one folder of all releases. The latest has only those that were new in it.
fn files(folder: &str) -> Vec<PathBuf> {
    let entries = RELEASES.iter().flat_map(|it| fs::read_dir(fixture(it, folder))).flatten();
    let files = entries.map(|entry| entry.unwrap().path()).sorted().collect_vec();
    assert!(!files.is_empty(), "no release has {folder}");
    files
}

/// Returns a workspace with the contents of `folder`.
fn copy_of(folder: &Path) -> Workspace {
    let here = Workspace::new();
    expect(here.program("cp").arg("-r").arg(folder.join(".")).arg("."), 0);
    here
}

#[test]
fn a_run_directory_is_checked_and_reported_again() {
    for release in RELEASES {
        let run = copy_of(&fixture(release, "run"));
        run.schism("check .", 1);
        run.schism("report .", 1);
        assert_has(&run.read("report.html"), "stale read");
    }
}

#[test]
fn a_backup_is_read() {
    for release in ["3c3ef07", "f65f71c", "bc3ef6f", "4289224"] {
        let backup = fixture(release, "store.backup");
        let lines = expect(Workspace::new().command("store export").arg(backup), 0).out;
        assert_has(&lines, r#"{"key":"cas:ttl1","values":["1"],"expires_at_ms":4102444801000}"#);
        assert_has(&lines, r#"{"key":"vec:110","values":["v110"]}"#);
    }
}

#[test]
fn a_journal_and_its_logs_are_printed() {
    for release in ["f65f71c", "bc3ef6f", "4289224"] {
        assert_has(&copy_of(&fixture(release, "run")).schism("logs .", 0).out, "serving");
    }
}

#[test]
fn a_snapshot_still_matches() {
    for release in ["bc3ef6f", "4289224"] {
        let here = copy_of(&fixture(release, "snapshot"));
        here.schism("check history.jsonl --snapshot history.snap", 0);
    }
}

#[test]
fn a_result_is_merged_into_the_newest_format() {
    for release in ["bc3ef6f", "4289224"] {
        let here = Workspace::new();
        expect(here.command("merge --results all").arg(fixture(release, "results")), 1);
        assert_has(&here.read("all/batch.json"), r#""format": 5"#);
    }
}

#[test]
fn each_format_of_sweeps_and_benchmarks_is_read() {
    let read = |folder, name| fs::read_to_string(fixture(folder, name)).unwrap();
    for folder in ["sweep-format-1", "sweep-format-2"] {
        let sweep: Sweep = serde_json::from_str(&read(folder, Sweep::FILE)).unwrap();
        assert_eq!([&sweep.faults[0].name, &sweep.cells[0].fault], ["partition"; 2]);
        assert!(sweep.cells[0].properties.iter().any(|it| it.name == "lost-writes"));
    }
    for folder in ["bench-format-1", "4289224/bench", "bench-format-2", "bench-format-3"] {
        let bench: Bench = serde_json::from_str(&read(folder, Bench::FILE)).unwrap();
        assert!(!bench.run.network_mode.is_empty() && !bench.steps.is_empty());
    }
}

#[test]
fn benchmarks_and_gates_keep_their_recorded_verdicts() {
    let read = |folder, name| fs::read_to_string(fixture(folder, name)).unwrap();
    let recorded =
        |text: &str| serde_json::from_str::<serde_json::Value>(text).unwrap()["verdict"].clone();
    for folder in ["bench-format-1", "bench-format-2", "bench-format-3"] {
        let text = read(folder, Bench::FILE);
        let bench: Bench = serde_json::from_str(&text).unwrap();
        assert_eq!(recorded(&text), bench.ruling.verdict().to_string(), "{folder}");
    }
    for (folder, file, is_within) in [
        ("gate-format-2", "failed.json", vec![Some(false), None]),
        ("gate-format-2", "unknown.json", vec![Some(true), None]),
        ("gate-format-3", Gate::FILE, vec![Some(false)]),
    ] {
        let text = read(folder, file);
        let gate: Gate = serde_json::from_str(&text).unwrap();
        assert_eq!(recorded(&text), gate.ruling.verdict().to_string(), "{folder}/{file}");
        assert_eq!(gate.metrics.iter().map(|it| it.is_within).collect::<Vec<_>>(), is_within);
    }
}

#[test]
fn the_newest_formats_of_plans_batches_and_explorations_are_read() {
    let plan = |path| Plan::parse("plan", &fs::read_to_string(path).unwrap()).unwrap();
    assert_eq!(
        plan(fixture("plan-format-2", "plan.yaml")),
        plan(fixture("4289224", "plans/renamed-faults.yaml"))
    );
    assert_has(
        &copy_of(&fixture("batch-format-5", "")).schism("merge . --results all", 0).out,
        "1 valid",
    );
    copy_of(&fixture("explore-format-3", "")).schism("explore --resume . --time-limit 0s", 0);
}

#[test]
fn a_report_writes_the_findings_and_the_summary_with_todays_names() {
    let run = copy_of(&fixture("4289224", "run"));
    run.schism("report .", 1);
    let written = run.read("findings.json") + &run.read("summary.json");
    for (former, current) in
        [("witness", "counterexample"), ("tier", "network_mode"), ("bit", "took_effect")]
    {
        assert!(!written.contains(&format!("\"{former}\"")), "{former}");
        assert_has(&written, &format!("\"{current}\""));
    }
}

#[test]
fn a_former_option_or_key_is_refused_with_a_pointer_to_the_changelog() {
    let here = Workspace::new();
    here.write("old.yaml", &here.schism("suites smoke", 0).out.replace("- kill:", "- storm:"));
    for line in ["run smoke --tier relays", "swarm", "sweep --fault calm", "run old.yaml"] {
        assert_has(&here.schism(line, 254).err, "CHANGELOG.md");
    }
}

#[test]
#[ignore = "slow tier"]
fn a_crash_test_and_its_saved_state_still_fail() {
    require::fuse();
    for release in ["f65f71c", "bc3ef6f", "4289224"] {
        let here = copy_of(&fixture(release, "crash"));
        here.schism("replay cause-1", 1);
        here.schism("crash-points overwrite.yaml --no-call-stacks", 1);
    }
}

#[test]
fn every_plan_is_read() {
    for path in files("plans") {
        let plan = Plan::parse(&path.to_string_lossy(), &fs::read_to_string(&path).unwrap());
        assert_eq!(plan.err().map(|error| error.to_string()), None);
    }
}

#[test]
fn a_plan_is_replayed() {
    let replay = |release| {
        let (here, plan) = (Workspace::new(), fixture(release, "plans/stale-reads.yaml"));
        // Whether the anomaly returns depends on timing.
        let mut outputs =
            (0..5).map(|_| here.command("replay --runs runs").arg(&plan).output().unwrap());
        let output = outputs.find(|it| !matches!(it.status.code(), Some(0 | 2)));
        assert_eq!(
            output.as_ref().and_then(|it| it.status.code()),
            Some(1),
            "{release}: {output:?}"
        );
    };
    std::thread::scope(|scope| {
        for release in RELEASES {
            scope.spawn(move || replay(release));
        }
    });
}

#[test]
fn a_benchmark_file_is_run() {
    let line = "bench --records 10 --rates 20 --warm-up 0s --duration 1s --timeout 1m";
    expect(Workspace::new().command(line).arg(fixture("97ef80c", "bench.yaml")), 0);
}

#[test]
#[ignore = "slow tier"]
fn the_client_protocol_and_test_templates_still_find_a_race() {
    require::target(&["python3"]);
    let here = copy_of(&fixture("97ef80c", "own-server"));
    assert_has(&here.schism("run suite.yaml --seed 1", 1).out, "stale read");
    assert_has(&here.schism("run template.yaml --seed 1", 1).out, "failed test command");
}
