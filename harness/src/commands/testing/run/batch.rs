//! `schism run` with several suites or seeds: a *batch* of runs, each in a child process, with one set of reports.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::anyhow;
use batch::runs::{
    Batch, BatchEvent, BatchRecorder, BatchSuite, KeepPolicy, Selection, Shard,
    ensure_no_results_named,
};
use batch::{Seeds, timestamped_dir};
use clap::Args;
use results::batch::Run;
use run::pipeline::setup;
use store_cli::{Failure, bail_usage};

use super::options::RunOptions;
use crate::options::{ExecutorOptions, seed_or_random};
use crate::output::{
    Reporter, ResultFormat, SnapshotDirectory, Terminal, failure_text, github, print_error,
    program_name,
};

/// The options of `schism run` that make a batch.
#[derive(Debug, Default, PartialEq, Args)]
#[command(next_help_heading = "Batches (several suites, or any option from here on)")]
pub(super) struct BatchArguments {
    #[command(flatten)]
    execution: ExecutorOptions,
    /// Do only this part of the runs, such as 2/4; `schism merge` joins the parts
    #[arg(long, value_name = "M/N")]
    shard: Option<Shard>,
    /// Stop at the first run that is invalid, or in which the harness fails
    #[arg(long)]
    fail_fast: bool,
    /// Retry an unknown run up to this many times if a fault missed or the machine was too busy; it is listed as flaky
    #[arg(long, value_name = "COUNT")]
    retries: Option<u8>,
    /// Which run directories to keep [default: failed]
    #[arg(long, value_enum)]
    keep: Option<KeepPolicy>,
}

/// Runs the batch, and adds each run to `reporter`, from which the caller derives the exit code. `snapshots` holds the
/// saved findings of earlier runs, by suite and seed, with which the new runs are compared.
pub(super) fn run(
    options: &RunOptions,
    batch_args: &BatchArguments,
    snapshots: Option<SnapshotDirectory<'_>>,
    output: ResultFormat,
    reporter: &mut Reporter,
) -> Result<(), Failure> {
    if snapshots.is_some() && batch_args.execution.seeds.is_none() && options.seed.is_none() {
        bail_usage!("a directory of snapshots needs --seeds or --seed");
    }
    let suites = load_suites(options)?;
    let selection = selection(options, batch_args, &suites)?;
    let directory = results_dir(&mut reporter.recorder, &options.runs).map_err(Failure::usage)?;
    for name in suites.keys() {
        ensure_no_results_named(&directory, name).map_err(Failure::usage)?;
    }
    let mut executor =
        batch_args.execution.executor_with_grace_period(options.network_mode, options.checkers)?;
    executor.run_options.extend(options.record.then(|| "--record".to_owned()));
    let all_suites = suites.values().map(|entry| &entry.suite);
    for suite in all_suites.filter(|suite| !suite.cluster.hosts.is_empty()) {
        setup::announce_services_and_hosts(suite, suite.may_cut_links(), &Terminal);
        // Runs on remote hosts cannot overlap, because each host runs only one node at a time.
        executor.jobs = Some(1);
    }
    let (fail_fast, keep) = (batch_args.fail_fast, batch_args.keep.unwrap_or_default());
    let retries = batch_args.retries.unwrap_or(0);
    // A CPU-starved run is not retried if its own servers caused the load, so measure their CPU use.
    executor.measures_load = retries > 0;
    let batch = Batch { suites, selection, directory, executor, fail_fast, keep, retries };
    let completed = Cell::new(0);
    let compare_snapshot = |run: &mut Run| snapshots.map_or(Ok(()), |dir| dir.compare_run(run));
    let result = batch.execute(&mut reporter.recorder, &compare_snapshot, &|event| {
        print_progress(&batch, &event, &completed);
        output.print_event(&batch, &event);
    });
    result.map_err(Failure::harness)?;
    let Selection { suites, seeds, shard, .. } = &batch.selection;
    // Report the snapshots that no seed uses. If CI jobs split the batch into *shards*, only the first shard does so.
    let reports_unused = batch_args.execution.seeds.is_some() && shard.owns_run(/* index */ 0);
    let Some(snapshots) = snapshots.filter(|_| reports_unused) else { return Ok(()) };
    for suite in suites {
        for case in snapshots.unused_snapshot_cases(suite, seeds.iter())? {
            reporter.add(case);
        }
    }
    Ok(())
}

/// Returns the `--results` directory, or else creates and locks a new one below `runs`.
fn results_dir(recorder: &mut BatchRecorder, runs: &Path) -> anyhow::Result<PathBuf> {
    if let Some(requested) = recorder.results_dir() {
        return Ok(requested.to_owned());
    }
    let directory = timestamped_dir(&runs.join("batch"));
    recorder.use_results_dir(&directory)?;
    results::mark_as_latest(&directory)?;
    Ok(directory)
}

fn print_progress(batch: &Batch, event: &BatchEvent<'_>, completed: &Cell<usize>) {
    let Selection { suites, seeds, shard, .. } = &batch.selection;
    match *event {
        BatchEvent::Started(runs) => {
            let is_sharded = *shard != Shard::UNSHARDED;
            let shard = if is_sharded { format!(" in shard {shard}") } else { String::new() };
            print_error(&format!("suites   {}\nseeds    {seeds}", itertools::join(suites, ", ")));
            print_error(&format!("runs     {runs}{shard}\nresults  {}", batch.directory.display()));
        }
        BatchEvent::RunStarted(_) => {}
        BatchEvent::RunEnded(run) => {
            completed.update(|count| count + 1);
            let planned = batch.selection.runs().count().to_string();
            let width = planned.len();
            print_error(&format!("[{:>width$}/{planned}] {}", completed.get(), run.line()));
            if !run.status.is_success() {
                run.failure_text(/* with_details */ false)
                    .lines()
                    .for_each(|line| print_error(&format!("    {line}")));
            }
        }
    }
}

fn selection(
    options: &RunOptions,
    batch_args: &BatchArguments,
    suites: &BTreeMap<String, BatchSuite>,
) -> Result<Selection, Failure> {
    let (seeds, shard) = (batch_args.execution.seeds, batch_args.shard);
    if options.plan_only {
        bail_usage!("--plan-only takes one suite, and no option of a batch");
    }
    if shard.is_some() && seeds.is_none() && options.seed.is_none() {
        bail_usage!(
            "--shard needs --seeds or --seed, because each shard would generate a different seed"
        );
    }
    let seeds = seeds.map_or_else(|| seed_or_random(options.seed).map(Seeds::single), Ok)?;
    let selection = Selection {
        suites: suites.keys().cloned().collect(),
        seeds,
        shard: shard.unwrap_or(Shard::UNSHARDED),
        variables: options.variables.values(),
    };
    selection.validate().map_err(Failure::usage)?;
    Ok(selection)
}

/// Loads all suites. If several fail, prints all errors but the last, which it returns for the caller to print.
fn load_suites(options: &RunOptions) -> Result<BTreeMap<String, BatchSuite>, Failure> {
    let (mut suites, mut sources) = (BTreeMap::<String, BatchSuite>::new(), BTreeMap::new());
    let mut failures = Vec::new();
    for source in &options.suites {
        match load_suite(source, options) {
            Err(failure) => failures.push(failure),
            Ok(batch_suite) => {
                let name = batch_suite.suite.suite.clone();
                let first = *sources.entry(name.clone()).or_insert(source);
                // Overlapping shell globs may name the same suite twice, which is not an error.
                if suites.get(&name).is_some_and(|known| known.suite != batch_suite.suite) {
                    failures.push(Failure::usage(anyhow!(
                        "{first} and {source} are both named `{name}`: give one another name with its key `suite`"
                    )));
                }
                suites.entry(name).or_insert(batch_suite);
            }
        }
    }
    let last = failures.pop();
    for failure in &failures {
        print_error(&failure_text(failure));
        github::publish_failure(failure);
    }
    last.map_or(Ok(suites), Err)
}

fn load_suite(source: &str, options: &RunOptions) -> Result<BatchSuite, Failure> {
    let suite = options.load_suite(source)?;
    let quoted = results::shell_word(source) + &options.variables.flags();
    let control = if options.is_control { " --control" } else { "" };
    let (network_mode, checkers) = (options.network_mode.as_argument(), options.checkers.flags());
    let record = if options.record { " --record" } else { "" };
    let command =
        format!("{} run {quoted}{control}{record}{network_mode}{checkers}", program_name());
    Ok(BatchSuite { suite, file: github::suite_path_in_repo(source), command })
}
