//! Tests `schism compare` on recorded runs: what it prints, and the exit code that CI relies on.

use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns exit code and output of `schism compare BEFORE AFTER`.
fn compare(before: &Path, after: &Path) -> (Option<i32>, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_schism"))
        .arg("compare")
        .args([before, after])
        .output()
        .expect("the binary can be started");
    let said = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8_lossy(&said).into_owned())
}

/// Copies the recorded run `times` times to `home`, where each took `factor` times as long to answer as the last.
/// `verdict` is that of its first checker.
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
        let mut findings: Vec<checker::Finding> =
            serde_json::from_slice(&read("findings.json")).unwrap();
        findings[0].verdict = serde_json::from_value(verdict.into()).unwrap();
        std::fs::write(run.join("summary.json"), serde_json::to_vec(&summary).unwrap()).unwrap();
        std::fs::write(run.join("findings.json"), serde_json::to_vec(&findings).unwrap()).unwrap();
    }
    home.to_owned()
}

#[test]
fn the_exit_code_says_whether_the_second_side_is_worse() {
    let scratch = tempfile::tempdir().unwrap();
    let make = |name: &str, times, factor, verdict| {
        runs(&scratch.path().join(name), times, factor, verdict)
    };
    let base = make("base", 4, 1.0, "valid");
    let (code, said) = compare(&base, &make("same", 3, 1.0, "valid"));
    assert_eq!(code, Some(0), "{said}");
    assert!(said.starts_with("No difference found (runs: 4 before, 3 after)."), "{said}");

    let slow = make("slow", 4, 3.0, "valid");
    let (code, said) = compare(&base, &slow);
    assert_eq!(code, Some(1), "{said}");
    assert!(said.starts_with("Worse") && said.contains("p99") && said.contains("3.00 ("), "{said}");
    let (code, said) = compare(&slow, &base);
    assert_eq!(code, Some(0), "{said}");
    assert!(said.starts_with("Better"), "{said}");

    let (code, said) = compare(&base, &make("broken", 4, 1.0, "invalid"));
    assert_eq!(code, Some(1), "{said}");
    assert!(said.contains("0 of 4") && said.contains("4 of 4  violated more often"), "{said}");
    let (code, said) = compare(&base, &make("once", 1, 1.0, "invalid"));
    assert_eq!(code, Some(2), "{said}");
    assert!(said.contains("not significant") && said.contains("three runs on each side"), "{said}");
}

#[test]
fn directories_that_happen_to_be_called_before_and_after_are_compared_like_any_others() {
    let scratch = tempfile::tempdir().unwrap();
    let [before, after] = [("before", 4), ("after", 3)]
        .map(|(name, times)| runs(&scratch.path().join(name), times, 1.0, "valid"));
    let (code, said) = compare(&before, &after);
    assert_eq!(code, Some(0), "{said}");
    assert!(said.starts_with("No difference found (runs: 4 before, 3 after)."), "{said}");
}

#[test]
fn a_round_that_lacks_a_run_is_left_out_on_both_sides() {
    let scratch = tempfile::tempdir().unwrap();
    for (side, rounds) in [("before", 1..=4), ("after", 2..=5)] {
        for round in rounds {
            runs(&scratch.path().join(format!("{side}/{round:04}")), 1, 1.0, "valid");
        }
    }
    let (code, said) = compare(&scratch.path().join("before"), &scratch.path().join("after"));
    assert_eq!(code, Some(0), "{said}");
    assert!(said.starts_with("No difference found (runs: 3 before, 3 after)."), "{said}");
}

#[test]
fn sides_that_cannot_be_compared_are_refused_with_a_reason() {
    let scratch = tempfile::tempdir().unwrap();
    let run = runs(&scratch.path().join("run"), 1, 1.0, "valid");
    for (after, reason) in [
        (scratch.path().join("empty"), "has no finished run"),
        (PathBuf::from("smoke"), "one side has runs already"),
        (scratch.path().join("nowhere"), "nowhere"),
    ] {
        if after.ends_with("empty") {
            std::fs::create_dir(&after).unwrap();
        }
        let (code, said) = compare(&run, &after);
        assert_eq!(code, Some(254), "{said}");
        assert!(said.contains(reason), "{said}");
    }
}
