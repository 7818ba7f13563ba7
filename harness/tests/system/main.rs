//! System tests: they call the `schism` binary as users do, and start real clusters.
//!
//! They share one binary, which is linked once, and their own [`runner`]. Write them like any other
//! test, but use `#[test]` for `async` functions too. A test that needs more than Rust and a C
//! compiler says so with [`require`].

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]
#![expect(clippy::print_stderr, reason = "the runner captures the output of tests")]

// Replaces the built-in `#[test]` in every module.
#[macro_use]
extern crate test_macro;

mod admission;
mod built_in_targets;
mod commands;
mod compat;
mod compose_files;
mod custom_workloads;
mod docker;
mod faults;
mod hosts;
mod jepsen;
mod leftovers;
mod library;
mod live;
mod manual;
mod measuring;
mod pipelines;
mod recording;
mod reproductions;
mod require;
mod runner;
mod runs;
mod sandbox;
mod schema;
mod targets;
mod users;
mod verdicts;
mod workspace;

use std::env;
use std::process::{ExitCode, Termination};

/// Runs the tests, unless a test has started this binary as one of its helper programs.
fn main() -> ExitCode {
    if env::current_exe().unwrap().ends_with(sandbox::program::NAME) {
        return sandbox::program::main().report();
    }
    if let Some(directory) = env::var_os(faults::disk::engine::WRITER) {
        faults::disk::engine::write_forever(directory.as_ref());
    }
    if env::var_os(faults::custom::AS_SCHISM).is_some() {
        return faults::custom::main();
    }
    runner::main()
}
