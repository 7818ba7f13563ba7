//! `cargo ci soak`: runs the tests that are too long for CI.

use std::path::Path;

use anyhow::{Context, Result, bail};

use crate::command::{self, cargo, output};
use crate::mutants;

/// The parts of a soak, in the order in which they run.
pub const PARTS: &[&str] = &["seeds", "kills", "mutants", "fuzz"];

const SEEDS: &str = "10000";
const KILLS: &str = "100";
const FUZZ_SECONDS_PER_TARGET: &str = "600";

/// Directories whose files are the first inputs of a fuzz target.
const FUZZ_SEEDS: &[(&str, &str)] = &[
    ("history", "checker/tests/histories"),
    ("history", "checker/testdata"),
    ("history", "ci/fuzz/seeds"),
    ("resp", "ci/fuzz/seeds"),
    ("suite", "ci/suites"),
    ("suite", "harness/tests/compat"),
];

/// Runs the parts with these names, or all if there are none. Progress goes to `report`.
pub fn run(root: &Path, parts: &[String], report: impl Fn(&str)) -> Result<()> {
    if let Some(unknown) = parts.iter().find(|part| !PARTS.contains(&part.as_str())) {
        bail!("a soak has no part `{unknown}`; its parts are {}", PARTS.join(", "));
    }
    let includes = |name: &str| parts.is_empty() || parts.iter().any(|part| part == name);

    // First, so that a missing tool does not end the soak after an hour.
    let fuzz_targets = if includes("fuzz") { list_fuzz_targets(root)? } else { String::new() };
    if includes("seeds") {
        report(&format!(
            "soak: {SEEDS} seeds of the simulated cluster, and all cases of other tests"
        ));
        let line =
            "test --profile soak --package store --package checker --tests -- --include-ignored";
        command::run(cargo(root, line).env("SCHISM_TEST_SEEDS", SEEDS))?;
    }
    if includes("kills") {
        for tests in ["runs::killed::", "hosts::deaths::"] {
            report(&format!("soak: {KILLS} kills in {tests}"));
            let mut test = cargo(root, "test --test system -- --include-ignored");
            command::run(test.arg(tests).env("SCHISM_TEST_KILLS", KILLS))?;
        }
    }
    if includes("mutants") {
        report("soak: mutants of the checkers");
        mutants::run(root, &[], &report)?;
    }
    let seconds = std::env::var("SCHISM_TEST_FUZZ_SECONDS");
    let seconds = seconds.as_deref().unwrap_or(FUZZ_SECONDS_PER_TARGET);
    for target in fuzz_targets.lines() {
        report(&format!("soak: fuzzing `{target}` for {seconds} s"));
        fuzz(root, target, seconds)?;
    }
    Ok(())
}

fn fuzz(root: &Path, target: &str, seconds: &str) -> Result<()> {
    // libFuzzer writes new inputs to the first directory, and only reads the others.
    let corpus = root.join("ci/fuzz/corpus").join(target);
    std::fs::create_dir_all(&corpus).context("failed to create the corpus directory")?;
    let seeds = FUZZ_SEEDS.iter().filter(|(name, _)| *name == target).map(|(_, path)| path);
    // A sanitizer needs a nightly compiler, and finds little in safe Rust.
    let mut fuzz = cargo(root, &format!("fuzz run --fuzz-dir ci/fuzz --sanitizer none {target}"));
    fuzz.arg(corpus).args(seeds).args(["--", "-max_len=4096", "-timeout=60"]);
    command::run(fuzz.arg(format!("-max_total_time={seconds}")))
}

fn list_fuzz_targets(root: &Path) -> Result<String> {
    output(&mut cargo(root, "fuzz list --fuzz-dir ci/fuzz")).context(
        "fuzzing needs cargo-fuzz: run `cargo install cargo-fuzz --locked`, or name the other parts",
    )
}
