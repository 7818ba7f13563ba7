//! `schism run`, `demo` and `replay`: run a suite or a plan, and judge its history.
//!
//! Mistakes of the user are reported before the first namespace is created.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use checker::Verdict;
use clap::Args;
use results::batch::Status;
use results::{RunDirectory, RunInfo, shell_word};
use store_cli::Failure;
use vm::Ending;

use super::batch::{self, BatchArguments};
use super::check::JudgeArguments;
use super::input::seed;
use super::invocation::{command_name, runs_option};
use super::result::{Reporter, ResultOptions};
use super::run_options::RunOptions;
use super::snapshot::{Origin, SnapshotOptions};
use super::withhold::SealOnDrop;
use super::{
    exit_code, faults, github, network, print_error, recording, say, without_repeated_causes,
};
use crate::cluster::network_mode::NetworkMode;
use crate::cluster::tasks::{block_on, spawn, spawn_blocking};
use crate::plan::Plan;
use crate::run::nemesis::control::Session;
use crate::run::progress::signals::{Interrupted, interrupted};
use crate::run::progress::{Progress, status_line};

/// Arguments of `schism run`
#[derive(Debug, Default, Args)]
#[command(after_help = faults::summary())]
pub(crate) struct RunArguments {
    #[command(flatten)]
    options: RunOptions,
    #[command(flatten)]
    batch: BatchArguments,
    #[command(flatten)]
    result: ResultOptions,
    #[command(flatten)]
    snapshot: SnapshotOptions,
}

/// Arguments of `schism demo`
#[derive(Debug, Args)]
pub(crate) struct DemoArguments {
    /// Random seed; generated if omitted
    #[arg(long)]
    seed: Option<u64>,
    /// Directory for runs
    #[arg(long, value_name = "DIR", default_value = "runs", conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    result: ResultOptions,
}

/// Runs a suite or a batch.
pub(crate) fn run(
    RunArguments { options, batch, result, snapshot }: &RunArguments,
) -> Result<u8, Failure> {
    let is_single = *batch == BatchArguments::default() && *result == ResultOptions::default();
    match &options.suites[..] {
        _ if let Some(snapshots) = snapshot.directory() => result.report("run", |reporter| {
            batch::run(options, batch, Some(snapshots), result.output(), reporter).map(|()| 0)
        }),
        suites if snapshot.is_given() => result.report(
            "run",
            snapshot.after(Origin::Live, |reporter| match suites {
                [source] if *batch == BatchArguments::default() && !options.plan_only => {
                    super::console::hold_text();
                    run_one(source, options, reporter)
                }
                _ => Err(Failure::usage(anyhow::anyhow!(
                    "for a batch, give --snapshot a directory, such as snapshots/"
                ))),
            }),
        ),
        [source] if is_single && options.plan_only => {
            print_plan(source, options).inspect_err(github::publish_failure)
        }
        [source] if is_single => {
            result.report("run", |reporter| run_one(source, options, reporter))
        }
        _ => result.report("run", |reporter| {
            batch::run(options, batch, None, result.output(), reporter).map(|()| 0)
        }),
    }
}

fn resolve(source: &str, arguments: &RunOptions) -> Result<Plan, Failure> {
    let suite = arguments.load(source)?;
    network::check(&suite, arguments.network_mode)?;
    Ok(Plan::resolve(suite, seed(arguments.seed)?))
}

fn print_plan(source: &str, arguments: &RunOptions) -> Result<u8, Failure> {
    let plan = resolve(source, arguments)?;
    network::announce(&plan.suite, plan.cuts_links());
    super::say_verbatim(plan_text(&plan)?.trim_end()).map(|()| 0)
}

/// Runs a suite in this process.
fn run_one(source: &str, arguments: &RunOptions, reporter: &mut Reporter) -> Result<u8, Failure> {
    let plan = resolve(source, arguments)?;
    let seed = plan.seed;
    let (command, kept) = (command_name(), runs_option(&arguments.runs));
    let (network_mode, judged) = (arguments.network_mode.words(), arguments.judge.words());
    let healthy = if arguments.healthy { " --control" } else { "" };
    let pcap = if arguments.pcap { " --pcap" } else { "" };
    let record = if arguments.record { " --record" } else { "" };
    let suite = shell_word(source) + &arguments.variables.words() + &arguments.waive.words();
    let repeat = format!(
        "{command} run {suite} --seed {seed}{healthy}{pcap}{record}{kept}{network_mode}{judged}"
    );
    let directory = create_directory(&plan, &arguments.runs, reporter)?;
    let result = execute(
        &plan,
        &directory,
        arguments.network_mode,
        arguments.record,
        &repeat,
        arguments.judge,
    );
    let status = reporter.add_run(directory.path(), source);
    result.map(|code| with_known_failures(code, status))
}

/// Returns the exit code of a run. Its status is better than its verdict after only known failures, and if the
/// user's command under `up` is its only result and has passed.
pub(super) fn with_known_failures(code: u8, status: Option<Status>) -> u8 {
    match status {
        Some(Status::Known | Status::Passed) => exit_code(Verdict::Valid),
        Some(Status::Unknown | Status::CutShort) => exit_code(Verdict::Unknown),
        _ => code,
    }
}

/// Runs the suite `stale-reads`, whose weak quorums return stale reads during a partition.
pub(crate) fn demo(arguments: &DemoArguments) -> Result<u8, Failure> {
    let options = RunOptions {
        seed: arguments.seed,
        runs: arguments.runs.clone(),
        network_mode: arguments.network_mode,
        ..RunOptions::default()
    };
    arguments.result.report("demo", |reporter| {
        say(
            "One replica may answer alone (N=3, R=1, W=1) while n1 is partitioned from n2 and n3.",
        )?;
        say("Clients are expected to read values that were overwritten long before.\n")?;
        run_one("stale-reads", &options, reporter)
    })
}

fn plan_text(plan: &Plan) -> Result<String, Failure> {
    crate::plan::references::to_yaml(plan)
        .context("failed to write the plan")
        .map_err(Failure::harness)
}

/// Creates the directory of a run that starts now, with its plan.
pub(super) fn create_directory(
    plan: &Plan,
    runs: &Path,
    reporter: &mut Reporter,
) -> Result<RunDirectory, Failure> {
    let directory = reporter.run_directory(runs, &plan.suite.suite, plan.seed)?;
    results::write_atomically(&directory.plan(), plan_text(plan)?.as_bytes())
        .map_err(Failure::usage)?;
    Ok(directory)
}

pub(super) fn print_header(plan: &Plan, directory: &RunDirectory, repeat: &str) {
    print_error(&format!("suite   {}: {}", plan.suite.suite, plan.headline()));
    print_error(&format!("seed    {}", plan.seed));
    print_error(&format!("repeat  {repeat}"));
    print_error(&format!("plan    {}", directory.plan().display()));
}

/// Runs the plan, on this machine or in a recording guest, and checks its history.
pub(super) fn execute(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
    is_recorded: bool,
    repeat: &str,
    judge: JudgeArguments,
) -> Result<u8, Failure> {
    print_header(plan, directory, repeat);
    if is_recorded {
        return recording::record(plan, directory, network_mode, judge);
    }
    let network_mode = network::enter(plan, network_mode)?;
    let progress = Progress::new(plan.faults.len());
    let ending = run_cluster(plan, directory, network_mode, &progress, None);
    check_run(plan, directory, &ending, repeat, judge, Some(progress))
}

/// Runs the cluster until its history is complete or a signal arrives.
pub(super) fn run_cluster(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: String,
    progress: &Arc<Progress>,
    session: Option<&Session>,
) -> Ending {
    let error = until_signal(record(plan, directory, progress, session)).err();
    Ending {
        network_mode,
        command_findings: None,
        origin: progress.origin().filter(|_| progress.finish_history()),
        is_interrupted: error.as_ref().is_some_and(anyhow::Error::is::<Interrupted>),
        error: error.as_ref().map(without_repeated_causes),
    }
}

/// Checks the history of a run that has ended, writes the reports, and returns the exit code.
pub(super) fn check_run(
    plan: &Plan,
    directory: &RunDirectory,
    ending: &Ending,
    repeat: &str,
    arguments: JudgeArguments,
    progress: Option<Arc<Progress>>,
) -> Result<u8, Failure> {
    let _seal = SealOnDrop(directory.path());
    let incomplete = |error: anyhow::Error| {
        status_line::clear();
        let left = directory.path().display();
        Failure::harness(
            error.context(format!("the run did not complete; its files are in {left}")),
        )
    };
    // A result tells an interruption from a failure by this type.
    let stopped = |text: String| match (ending.is_interrupted, text.starts_with("terminated")) {
        (true, true) => anyhow::Error::new(Interrupted("terminated")).context(text),
        (true, false) => anyhow::Error::new(Interrupted("interrupted")).context(text),
        (false, _) => anyhow::Error::msg(text),
    };
    let commands = ending.command_findings.as_deref();
    let has_violation = || super::check::is_invalid(directory, plan, commands, arguments);
    let started = match (ending.origin, &ending.error) {
        // After a signal, the history recorded so far is checked.
        (Some(origin), error) if error.is_none() || ending.is_interrupted => origin,
        // Otherwise a retry of the failed run would clear the violation.
        (Some(origin), Some(error)) if has_violation() => {
            print_error(&format!("note: the run did not complete: {error}"));
            origin
        }
        (_, error) => {
            return Err(incomplete(stopped(
                error.as_deref().unwrap_or("it has no history").into(),
            )));
        }
    };
    let info = RunInfo {
        suite: plan.suite.suite.clone(),
        seed: plan.seed,
        network_mode: ending.network_mode.clone(),
        started,
        repeat: repeat.to_owned(),
        nodes: plan.suite.node_names(),
        interrupted: ending.error.is_some(),
        configuration: plan.suite.cluster.database().settings(plan),
    };
    let show_phase = move || match progress {
        Some(progress) => progress.phase("checking"),
        None => status_line::update(Duration::ZERO, || "checking".to_owned()),
    };
    let judge = {
        let (plan, directory) = (plan.clone(), directory.clone());
        let commands = ending.command_findings.clone();
        move || {
            show_phase();
            super::check::judge_and_render(&directory, &info, &plan, commands.as_deref(), arguments)
        }
    };
    // The signal with which an executor stops its runs must not discard a history that is being judged.
    // The handlers stay installed, so it has no effect from here on.
    let judged = if crate::trials::executor::is_child() {
        Ok(judge())
    } else {
        until_signal(async { spawn_blocking(judge).await.context("a checker panicked") })
    };
    let verdict = judged.map_err(incomplete)??;
    match &ending.error {
        // A violation found by then counts. A valid beginning is no verdict on the whole run.
        Some(signal) if verdict != Verdict::Invalid => {
            let left = directory.path().display();
            Err(Failure::harness(stopped(format!(
                "{signal}: there is no verdict on the whole run; its files are in {left}"
            ))))
        }
        _ => Ok(exit_code(verdict)),
    }
}

/// Runs the cluster until its history is complete, and shows the progress.
async fn record(
    plan: &Plan,
    directory: &RunDirectory,
    progress: &Arc<Progress>,
    session: Option<&Session>,
) -> anyhow::Result<()> {
    let shown = spawn(Arc::clone(progress).show());
    let done = crate::run::run_with(plan, directory, progress, session).await;
    shown.abort();
    done
}

/// Runs `work` to its end, or until a signal arrives: then the error is an [`Interrupted`].
pub(super) fn until_signal<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .context("failed to start the runtime")?;
    let done = block_on(&runtime, async {
        tokio::select! {
            // Signal handlers are installed first: without them a signal would kill this process.
            biased;
            signal = interrupted() => Err(signal),
            done = work => done,
        }
    });
    // Checkers on blocking threads cannot be cancelled. They end with the process, so this does not
    // wait for them.
    runtime.shutdown_background();
    done
}

#[cfg(test)]
mod tests {
    use nix::sys::signal::{Signal, raise};

    use super::*;

    #[test]
    fn a_signal_ends_a_checker_that_never_returns() {
        let (_held, never) = std::sync::mpsc::channel::<()>();
        let done = until_signal(async {
            let judge = tokio::task::spawn_blocking(move || never.recv());
            raise(Signal::SIGTERM)?;
            Ok(judge.await?)
        });
        assert_eq!(done.expect_err("the signal must end the wait").to_string(), "terminated");
    }
}
