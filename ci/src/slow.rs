//! `cargo ci slow`: runs the tests that `cargo test` leaves out.
//!
//! They take long, or need servers, SSH, Docker or a browser. Tests of clusters mostly wait, so the
//! compiler and the simulation run beside them at the lowest priority.

use std::io::{Write, stderr, stdout};
use std::path::Path;
use std::thread;

use anyhow::{Context, Result, ensure};

use crate::command::{cargo, nice};

/// Arguments of `cargo test` for each phase: those that run in turn, and those that run beside them.
const PHASES: [(&[&str], &str); 2] = [
    (
        &["--lib --test all --test engine --test reports -- --ignored", "--test benchmarks --"],
        "--release --test system --test simulation --no-run --",
    ),
    // Unoptimized nodes would starve each other when several long runs share the machine.
    (
        &["--release --test system -- --ignored --skip ::nightly::"],
        "--release --test simulation -- --include-ignored",
    ),
];

/// Runs the slow tier. Every test binary gets `arguments`, such as a filter.
pub fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let test = |selection: &str| {
        let mut command = cargo(root, &format!("test --no-fail-fast {selection}"));
        command.args(arguments);
        command
    };
    let mut passed = true;
    for (foreground, background) in PHASES {
        let output = thread::scope(|scope| {
            let other = scope.spawn(|| nice(&test(background)).current_dir(root).output());
            for selection in foreground {
                passed &= test(selection).status()?.success();
            }
            writeln!(stderr(), "waiting for cargo test {background}")?;
            other.join().expect("waiting for cargo does not panic")
        });
        let output = output.context("failed to start cargo")?;
        stdout().write_all(&output.stdout)?;
        if !output.status.success() {
            stderr().write_all(&output.stderr)?;
            passed = false;
        }
    }
    ensure!(passed, "tests of the slow tier failed; search the output for FAILED");
    Ok(())
}
