//! `schism run` and `demo`: run a suite (a YAML test definition), and check its history. One suite with one seed runs
//! in this process. Anything more becomes a *batch*, in which each run is a child process.
//!
//! Arguments are validated first, so a usage error is reported even where network namespaces cannot be created.

mod batch;
mod options;

use std::path::PathBuf;

use clap::Args;
use cluster::network_mode::NetworkMode;
use plan::Plan;
use results::shell_word;
use run::pipeline::setup;
use store_cli::{Failure, bail_usage};

use self::batch::BatchArguments;
use self::options::RunOptions;
use crate::options::seed_or_random;
use crate::options::single_run::{adjust_exit_code, create_run_dir, execute_run, plan_yaml};
use crate::output::{
    FindingsOrigin, Reporter, ResultOptions, SnapshotOptions, Terminal, buffer_stdout, github,
    help, print_text, print_verbatim, program_name, runs_flag,
};

/// Arguments of `schism run`
#[derive(Debug, Args)]
#[command(after_help = help::fault_summary())]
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

pub(crate) fn run(arguments: &RunArguments) -> Result<u8, Failure> {
    let RunArguments { options, batch, result, snapshot } = arguments;
    let uses_defaults = *batch == BatchArguments::default() && *result == ResultOptions::default();
    match &options.suites[..] {
        // `--snapshot FILE` compares the findings of a single run with those saved in the file.
        suites if snapshot.is_given() && snapshot.directory().is_none() => {
            let run_suite = |reporter: &mut Reporter| match suites {
                [suite_name] if *batch == BatchArguments::default() && !options.plan_only => {
                    buffer_stdout(); // The run's report is printed later, and only if the snapshot does not match.
                    run_one(suite_name, options, reporter)
                }
                _ => bail_usage!("for a batch, give --snapshot a directory, such as snapshots/"),
            };
            result.with_reporter("run", snapshot.with_comparison(FindingsOrigin::NewRun, run_suite))
        }
        [suite_name] if uses_defaults && !snapshot.is_given() && options.plan_only => {
            print_plan(suite_name, options).inspect_err(github::publish_failure)
        }
        [suite_name] if uses_defaults && !snapshot.is_given() => {
            result.with_reporter("run", |reporter| run_one(suite_name, options, reporter))
        }
        _ => result.with_reporter("run", |reporter| {
            batch::run(options, batch, snapshot.directory(), result.output(), reporter).map(|()| 0)
        }),
    }
}

fn print_plan(suite_name: &str, options: &RunOptions) -> Result<u8, Failure> {
    let plan = Plan::resolve(options.load_suite(suite_name)?, seed_or_random(options.seed)?);
    setup::announce_services_and_hosts(&plan.suite, plan.cuts_links(), &Terminal);
    print_verbatim(plan_yaml(&plan)?.trim_end()).map(|()| 0)
}

fn run_one(suite_name: &str, options: &RunOptions, reporter: &mut Reporter) -> Result<u8, Failure> {
    let plan = Plan::resolve(options.load_suite(suite_name)?, seed_or_random(options.seed)?);
    let seed = plan.seed;
    let (command, runs) = (program_name(), runs_flag(&options.runs));
    let (mode_flag, check_flags) = (options.network_mode.as_argument(), options.checkers.flags());
    // A *control* run disables the bug that the suite plants in the store on purpose, so it must pass.
    let control = if options.is_control { " --control" } else { "" };
    let pcap = if options.pcap { " --pcap" } else { "" };
    let record = if options.record { " --record" } else { "" };
    let suite = shell_word(suite_name) + &options.variables.flags() + &options.waive.flags();
    let repro_command = format!(
        "{command} run {suite} --seed {seed}{control}{pcap}{record}{runs}{mode_flag}{check_flags}"
    );
    let directory = create_run_dir(&plan, &options.runs, reporter)?;
    let RunOptions { network_mode, record: records_vm, checkers, .. } = *options;
    let result = execute_run(&plan, &directory, network_mode, records_vm, &repro_command, checkers);
    let status = reporter.add_run(directory.path(), suite_name);
    // The status can override the verdict's exit code, for example if the suite lists all its failures as known.
    result.map(|code| adjust_exit_code(code, status))
}

/// Runs the suite `stale-reads`, whose weak quorums return stale reads during a partition.
pub(crate) fn demo(arguments: &DemoArguments) -> Result<u8, Failure> {
    let options = RunOptions {
        seed: arguments.seed,
        runs: arguments.runs.clone(),
        network_mode: arguments.network_mode,
        ..RunOptions::default()
    };
    arguments.result.with_reporter("demo", |reporter| {
        print_text(
            "One replica may answer alone (N=3, R=1, W=1) while n1 is partitioned from n2 and n3.",
        )?;
        print_text("Clients are expected to read values that were overwritten long before.\n")?;
        run_one("stale-reads", &options, reporter)
    })
}
