//! Tests `schism compare` on recorded runs: what it prints, and the exit code that CI relies on.

use std::path::{Path, PathBuf};

use crate::workspace::{Workspace, assert_has, expect};

/// Returns the output of `schism compare BEFORE AFTER`, which must end with `code`.
#[track_caller]
fn compare(before: &Path, after: &Path, code: i32) -> String {
    let printed = expect(Workspace::empty().command("compare").args([before, after]), code);
    printed.out + &printed.err
}

/// Copies the recorded run `times` times to `home`, where each took `factor` times as long to answer as the last.
/// Only its first checker remains, with this `verdict`.
fn runs(home: &Path, times: u32, factor: f64, verdict: &str) -> PathBuf {
    let recorded = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compat/f72168b/run");
    for number in 0..times {
        let run = home.join(format!("suite/{number}"));
        std::fs::create_dir_all(&run).unwrap();
        for file in ["plan.yaml", "history.jsonl"] {
            std::fs::copy(recorded.join(file), run.join(file)).unwrap();
        }
        let read = |file: &str| std::fs::read(recorded.join(file)).unwrap();
        let mut summary: results::Summary = serde_json::from_slice(&read("summary.json")).unwrap();
        let functions = summary.workloads.values_mut().flat_map(|it| it.functions.values_mut());
        for latency in functions.filter_map(|function| function.latency_us.as_mut()) {
            latency.count = 10_000;
            latency.p99 = (latency.p99 as f64 * factor * (1.0 + f64::from(number) / 100.0)) as u64;
        }
        summary.verdict = serde_json::from_value(verdict.into()).unwrap();
        let mut findings: Vec<serde_json::Value> =
            serde_json::from_slice(&read("findings.json")).unwrap();
        findings.truncate(1);
        findings[0]["verdict"] = verdict.into();
        std::fs::write(run.join("summary.json"), serde_json::to_vec(&summary).unwrap()).unwrap();
        std::fs::write(run.join("findings.json"), serde_json::to_vec(&findings).unwrap()).unwrap();
    }
    home.to_owned()
}

#[test]
fn the_exit_code_says_whether_the_second_side_is_worse() {
    let workspace = Workspace::empty();
    let make =
        |name: &str, times, factor, verdict| runs(&workspace.path(name), times, factor, verdict);
    let base = make("base", 4, 1.0, "valid");
    let output = compare(&base, &make("same", 3, 1.0, "valid"), 0);
    assert!(output.starts_with("No difference found (runs: 4 before, 3 after)."), "{output}");

    let slow = make("slow", 4, 3.0, "valid");
    let output = compare(&base, &slow, 1);
    assert!(
        output.starts_with("Worse") && output.contains("p99") && output.contains("3.00 ("),
        "{output}"
    );
    let output = compare(&slow, &base, 0);
    assert!(output.starts_with("Better"), "{output}");

    let output = compare(&base, &make("broken", 4, 1.0, "invalid"), 1);
    assert!(
        output.contains("0 of 4") && output.contains("4 of 4  violated more often"),
        "{output}"
    );
    let output = compare(&base, &make("once", 1, 1.0, "invalid"), 2);
    assert!(
        output.contains("not significant") && output.contains("three runs on each side"),
        "{output}"
    );
}

#[test]
fn what_could_not_be_compared_is_unknown_or_listed_as_not_checked() {
    let workspace = Workspace::empty();
    let [fast, slow] = [("fast", 1.0), ("slow", 50.0)]
        .map(|(name, factor)| runs(&workspace.path(name), 1, factor, "valid"));
    assert!(compare(&fast, &slow, 2).starts_with("Unknown: too few runs"));

    for (name, factor) in [("a", 5.0), ("b", 50.0), ("c", 500.0)] {
        runs(&workspace.path("varying").join(name), 1, factor, "valid");
    }
    let steady = runs(&workspace.path("steady"), 3, 1.0, "valid");
    assert!(compare(&steady, &workspace.path("varying"), 2).starts_with("Unknown: inconclusive"));

    for side in ["before", "after"] {
        runs(&workspace.path(side), 3, 1.0, "valid");
    }
    assert!(!workspace.schism("compare before after", 0).out.contains("Not checked"));
    let file = "after/suite/0/summary.json";
    workspace.write(file, &workspace.read(file).replace("\"count\":10000", "\"count\":500"));
    let output = workspace.schism("compare before after", 0).out;
    assert!(output.contains("Not checked: figures") && output.contains("read p99"), "{output}");
    workspace.write(file, &workspace.read(file).replace("\"count\":500", "\"count\":5"));
    assert!(
        workspace.schism("compare before after", 2).out.starts_with("Unknown: too few operations")
    );
}

#[test]
fn both_sides_need_the_same_load_and_a_verdict_and_the_baseline_must_have_passed() {
    let workspace = Workspace::empty();
    for (name, verdict) in
        [("good", "valid"), ("other", "valid"), ("bad", "invalid"), ("mixed", "valid")]
    {
        runs(&workspace.path(name), 3, 1.0, verdict);
    }
    runs(&workspace.path("mixed/one"), 1, 1.0, "unknown");
    let plan = "other/suite/1/plan.yaml";
    workspace.write(plan, &workspace.read(plan).replace("read-ratio: 0.5", "read-ratio: 0.9"));
    for (sides, gap) in [
        ("good other", "other-load"),
        ("bad good", "failed-baseline"),
        ("good mixed", "unnamed"),
        ("mixed good", "unnamed"),
    ] {
        assert_has(
            &workspace.schism(&format!("compare {sides}"), 2).out,
            &format!("--waive '{gap}=WHY'"),
        );
        let results = sides.replace(' ', "-");
        let output = workspace
            .schism(&format!("compare {sides} --waive {gap}=intended --results {results}"), 0)
            .out;
        let files = ["batch.json", "junit.xml", "report.md"]
            .map(|it| workspace.read(&format!("{results}/{it}")));
        files.iter().chain([&output]).for_each(|it| assert_has(it, "intended"));
    }
}

#[test]
fn suites_with_different_loads_are_refused_before_they_run() {
    let workspace = Workspace::new();
    let file = |mix| {
        format!("{{ suite: b, cluster: {{ nodes: 1, target: redis }}, bench: {{ mix: {mix} }} }}")
    };
    workspace.write("a.yaml", &file("a"));
    workspace.write("c.yaml", &file("c"));
    for sides in ["a.yaml c.yaml", "smoke tombstones"] {
        assert_has(&workspace.schism(&format!("compare {sides}"), 254).err, "[reason: other-load]");
    }
}

#[test]
fn directories_that_happen_to_be_called_before_and_after_are_compared_like_any_others() {
    let workspace = Workspace::empty();
    let [before, after] = [("before", 4), ("after", 3)]
        .map(|(name, times)| runs(&workspace.path(name), times, 1.0, "valid"));
    let output = compare(&before, &after, 0);
    assert!(output.starts_with("No difference found (runs: 4 before, 3 after)."), "{output}");
}

#[test]
fn a_round_that_lacks_a_run_is_left_out_on_both_sides() {
    let workspace = Workspace::empty();
    for (side, rounds) in [("before", 1..=4), ("after", 2..=5)] {
        for round in rounds {
            runs(&workspace.path(&format!("{side}/{round:04}")), 1, 1.0, "valid");
        }
    }
    let output = compare(&workspace.path("before"), &workspace.path("after"), 0);
    assert!(output.starts_with("No difference found (runs: 3 before, 3 after)."), "{output}");
}

#[test]
fn sides_that_cannot_be_compared_are_refused_with_a_reason() {
    let workspace = Workspace::empty();
    let run = runs(&workspace.path("run"), 1, 1.0, "valid");
    for (after, reason) in [
        (workspace.path("empty"), "has no finished run"),
        (PathBuf::from("smoke"), "one side has runs already"),
        (workspace.path("nowhere"), "nowhere"),
    ] {
        if after.ends_with("empty") {
            std::fs::create_dir(&after).unwrap();
        }
        let output = compare(&run, &after, 254);
        assert!(output.contains(reason), "{output}");
    }
}
