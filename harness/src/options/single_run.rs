//! Turns the options of `run`, `replay` and `up` into a run's [`Pipeline`], and its verdict into an exit code.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use batch::executor::is_child;
use batch::recording;
use checker::Verdict;
use cluster::network_mode::NetworkMode;
use plan::Plan;
use results::batch::Status;
use results::{RunDirectory, shell_word};
use run::pipeline::Pipeline;
use run::progress::ProgressDisplay;
use store_cli::Failure;
use vm::Ending;

use super::check::CheckerOptions;
use crate::output::{Reporter, Terminal, command_name, exit_code, print_header, print_verdict};

pub(crate) fn plan_text(plan: &Plan) -> Result<String, Failure> {
    plan::references::to_yaml(plan).context("failed to write the plan").map_err(Failure::harness)
}

/// Creates the directory of a run that starts now, with its plan.
pub(crate) fn create_directory(
    plan: &Plan,
    runs: &Path,
    reporter: &mut Reporter,
) -> Result<RunDirectory, Failure> {
    let directory = reporter.run_directory(runs, &plan.suite.suite, plan.seed)?;
    results::write_atomically(&directory.plan(), plan_text(plan)?.as_bytes())
        .map_err(Failure::usage)?;
    Ok(directory)
}

/// Runs the plan, on this machine or in a recording guest, and checks its history.
pub(crate) fn execute(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
    is_recorded: bool,
    repeat: &str,
    checkers: CheckerOptions,
) -> Result<u8, Failure> {
    print_header(plan, directory, repeat);
    if !is_recorded {
        return with_pipeline(plan, directory, repeat, checkers, |it| it.execute(network_mode));
    }
    let ending =
        recording::record(plan, directory, network_mode, &Terminal).map_err(Failure::harness)?;
    // The reports show the command that replays the run exactly.
    let path = shell_word(directory.path());
    let repeat = format!("{} replay --exact {path}{}", command_name(), checkers.words());
    check_run(plan, directory, &ending, &repeat, checkers, None)
}

/// Checks the history of a run that has ended, writes the reports, and returns the exit code.
pub(crate) fn check_run(
    plan: &Plan,
    directory: &RunDirectory,
    ending: &Ending,
    repeat: &str,
    checkers: CheckerOptions,
    progress: Option<Arc<ProgressDisplay>>,
) -> Result<u8, Failure> {
    with_pipeline(plan, directory, repeat, checkers, |it| it.check(ending, progress))
}

fn with_pipeline(
    plan: &Plan,
    directory: &RunDirectory,
    repeat: &str,
    checkers: CheckerOptions,
    work: impl FnOnce(&Pipeline<'_>) -> anyhow::Result<Verdict>,
) -> Result<u8, Failure> {
    let pipeline = Pipeline {
        plan,
        directory,
        repeat,
        time_budget: checkers.time_budget,
        is_child: is_child(),
        observer: &Terminal,
        on_checked: &|summary, findings| {
            print_verdict(summary, findings, directory, checkers.verbose).map_err(|it| it.error)
        },
    };
    work(&pipeline).map(exit_code).map_err(Failure::harness)
}

/// Returns the exit code of a run. Its status is better than its verdict after only known failures, and if the
/// user's command under `up` is its only result and has passed.
pub(crate) fn with_known_failures(code: u8, status: Option<Status>) -> u8 {
    match status {
        Some(Status::Known | Status::Passed) => exit_code(Verdict::Valid),
        Some(Status::Unknown | Status::CutShort) => exit_code(Verdict::Unknown),
        _ => code,
    }
}
