//! Executes and checks one run for `run`, `replay` and `up`, and turns its verdict into an exit code. The [`Pipeline`]
//! does the work. The parameter `repro` is the command line that the reports show for reproducing the run.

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
use vm::RunEnd;

use super::check::CheckerOptions;
use crate::output::{Reporter, Terminal, exit_code, print_run_header, print_verdict, program_name};

pub(crate) fn plan_yaml(plan: &Plan) -> Result<String, Failure> {
    plan::references::to_yaml(plan).context("failed to write the plan").map_err(Failure::harness)
}

pub(crate) fn create_run_dir(
    plan: &Plan,
    runs: &Path,
    reporter: &mut Reporter,
) -> Result<RunDirectory, Failure> {
    let directory = reporter.create_run_dir(runs, &plan.suite.suite, plan.seed)?;
    results::write_atomically(&directory.plan(), plan_yaml(plan)?.as_bytes())
        .map_err(Failure::usage)?;
    Ok(directory)
}

/// Runs the plan and checks its history. With `record_in_vm`, the cluster runs in QEMU for a later exact replay.
pub(crate) fn execute_run(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
    record_in_vm: bool,
    repro: &str,
    checkers: CheckerOptions,
) -> Result<u8, Failure> {
    print_run_header(plan, directory, repro);
    if !record_in_vm {
        let work = |pipeline: &Pipeline<'_>| pipeline.execute(network_mode);
        return with_pipeline(plan, directory, repro, checkers, work);
    }
    let outcome =
        recording::record(plan, directory, network_mode, &Terminal).map_err(Failure::harness)?;
    // A recorded run is reproduced by replaying the recording, not by running the plan again.
    let path = shell_word(directory.path());
    let exact_repro = format!("{} replay --exact {path}{}", program_name(), checkers.flags());
    check_run(plan, directory, &outcome, &exact_repro, checkers, None)
}

/// Checks the history of a finished run, writes the reports, and returns the exit code. `outcome` says whether the
/// cluster ran to completion, failed or was interrupted.
pub(crate) fn check_run(
    plan: &Plan,
    directory: &RunDirectory,
    outcome: &RunEnd,
    repro: &str,
    checkers: CheckerOptions,
    progress: Option<Arc<ProgressDisplay>>,
) -> Result<u8, Failure> {
    with_pipeline(plan, directory, repro, checkers, |pipeline| pipeline.check(outcome, progress))
}

fn with_pipeline(
    plan: &Plan,
    directory: &RunDirectory,
    repro: &str,
    checkers: CheckerOptions,
    work: impl FnOnce(&Pipeline<'_>) -> anyhow::Result<Verdict>,
) -> Result<u8, Failure> {
    let pipeline = Pipeline {
        plan,
        directory,
        reproduce_command: repro,
        time_budget: checkers.time_budget,
        is_child: is_child(),
        observer: &Terminal,
        on_checked: &|summary, findings| {
            print_verdict(summary, findings, directory, checkers.verbose)
                .map_err(|failure| failure.error)
        },
    };
    work(&pipeline).map(exit_code).map_err(Failure::harness)
}

/// Overrides the exit `code` of a run's verdict by its `status`. `Known` means that the suite expects all its failures.
/// `Passed` means that `schism up` ran only a user's command, which succeeded. `CutShort` means it was interrupted.
pub(crate) fn adjust_exit_code(code: u8, status: Option<Status>) -> u8 {
    match status {
        Some(Status::Known | Status::Passed) => exit_code(Verdict::Valid),
        Some(Status::Unknown | Status::CutShort) => exit_code(Verdict::Unknown),
        _ => code,
    }
}
