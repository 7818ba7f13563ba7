//! `cargo ci slow`: runs the tests that `cargo test` leaves out.
//!
//! They take long, or need servers, SSH, Docker or a browser. The system tests mostly wait, so the
//! others, which mostly compute, run at the same time with a lower priority. Their output follows at
//! the end.

use std::io::{Write, stderr, stdout};
use std::path::Path;
use std::process::Command;
use std::thread;

use anyhow::{Context, Result, ensure};

use crate::command::{self, cargo};

/// Unoptimized nodes would starve each other when several long runs share the machine.
const SYSTEM_TESTS: &str = "--release --test system -- --ignored";
const OTHER_TESTS: [&str; 3] = [
    // In a release build, randomized and exhaustive tests try all their cases.
    "--release --test all --test simulation -- --include-ignored",
    "--lib --test reports -- --ignored",
    "--test benchmarks --",
];

/// Runs the slow tier. Every test binary gets `arguments`, such as a filter.
pub fn run(root: &Path, arguments: &[String]) -> Result<()> {
    let test = |selection: &str| {
        let mut command = cargo(root, &format!("test --no-fail-fast {selection}"));
        command.args(arguments);
        command
    };
    command::run(&mut cargo(root, "test --no-run --release --test system"))?;
    let (system, others) = thread::scope(|scope| {
        let others = scope.spawn(|| {
            OTHER_TESTS.map(|selection| nice(&test(selection)).current_dir(root).output())
        });
        (test(SYSTEM_TESTS).status(), others.join().expect("waiting for cargo does not panic"))
    });
    let mut passed = system.context("failed to start cargo")?.success();
    for output in others {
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

fn nice(command: &Command) -> Command {
    let mut nice = Command::new("nice");
    nice.args(["-n", "5"]).arg(command.get_program()).args(command.get_args());
    nice
}
