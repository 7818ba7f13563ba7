//! The `schism` command: parses the command line, runs the command and returns the exit code.
//!
//! The exit codes are those of Jepsen: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 harness error. The worst
//! verdict decides. The *bundled store* is schism's own Dynamo-style database, in which known bugs can be *planted*.

use std::panic::catch_unwind;

use bundled::node_hooks::NodeHooks;
use clap::error::ErrorKind::{InvalidSubcommand, InvalidValue, UnknownArgument};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use sandbox::isolation::container;
use store_cli::{HARNESS_FAILED, WRONG_USAGE};

use crate::commands::bundled::{bugs, matrix, scale, selftest, store_host};
use crate::commands::debugging::{bisect, bundle, logs, replay, report, serve, shrink};
use crate::commands::internal::{agent, contain, guest, withhold};
use crate::commands::live;
use crate::commands::measuring::{bench, compare, marks, sweep};
use crate::commands::setup::{
    adapter, doctor, faults, init, manual, schema, suites, targets, workloads,
};
use crate::commands::testing::{check, crash_points, explore, merge, run};
use crate::output::{console, failure_text, github, help, invocation, print_error, result};

/// Jepsen-style testing: run a cluster under faults and check its history
#[derive(Debug, Parser)]
#[command(name = "schism", version, after_help = EXIT_CODES, propagate_version = true)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
}

const EXIT_CODES: &str = "\
Without a command, schism runs the suite `smoke` on the bundled store.
Exit codes: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 harness error.";

#[derive(Debug, Subcommand)]
enum Command {
    /// Run suites under faults and check their histories
    Run(run::RunArguments),
    /// Create a suite, client and CI workflow for your own server
    Init(init::InitArguments),
    /// Start a cluster, and run a shell or a command in its network
    Up(live::UpArguments),
    /// Inject and heal faults in a running cluster, or inspect it
    Ctl(live::CtlArguments),
    /// Run a command in the network of a running cluster
    Exec(live::ExecArguments),
    /// Merge results into one JUnit file and summary
    Merge(merge::MergeArguments),
    /// Show a stale read: weak quorums during a partition
    Demo(run::DemoArguments),
    /// Search for bugs with random clusters, workloads and faults
    Explore(explore::ExploreArguments),
    /// Check the states that a crash can leave on a disk
    CrashPoints(crash_points::CrashPointsArguments),
    /// Show which marked code paths were reached, and how often
    Marks(marks::MarksArguments),
    /// Replay the plan of an earlier run, once or many times
    Replay(replay::ReplayArguments),
    /// Minimize the operations and faults of a failing run
    Shrink(shrink::ShrinkArguments),
    /// Print a run's logs, faults and leaders in one timeline
    Logs(logs::LogsArguments),
    /// Pack a run into a bug report that others can replay
    Bundle(bundle::BundleArguments),
    /// Find the first build of a server that fails a suite
    Bisect(bisect::BisectArguments),
    /// Measure latency and throughput, up to saturation
    Bench(bench::BenchArguments),
    /// Compare replica counts and quorum sizes under faults
    Sweep(sweep::SweepArguments),
    /// Compare two runs, suites, builds, benchmarks or sweeps
    Compare(compare::CompareArguments),
    /// Check recorded histories, without a cluster
    Check(check::CheckArguments),
    /// Check a finished run again and rewrite its reports
    Report(report::ReportArguments),
    /// Browse, filter and compare runs in a web browser
    Serve(serve::ServeArguments),
    /// List the built-in suites, or print one as a template
    Suites(suites::SuitesArguments),
    /// Print the JSON schema of suites, for editors
    #[command(after_help = schema::EXAMPLE)]
    Schema,
    /// List the built-in targets and whether they are installed
    Targets(targets::TargetsArguments),
    /// Test your own client against the client protocol
    Adapter(adapter::AdapterArguments),
    /// List the workloads that a suite can run
    Workloads(workloads::WorkloadsArguments),
    /// List the faults that a suite can inject
    Faults(faults::FaultsArguments),
    /// List the bugs that can be planted in the bundled store
    Bugs(bugs::BugsArguments),
    /// Verify that runs fail with planted bugs and pass without
    Selftest(selftest::SelftestArguments),
    /// Test that configurations are as consistent as predicted
    Matrix(matrix::MatrixArguments),
    /// Check this machine's capabilities and suggest fixes
    Doctor,
    /// Run one node of the bundled store
    Node(store_cli::NodeArguments),
    /// Operate the bundled store: membership, backups, data files
    Store(store_cli::StoreArguments),
    /// Autoscale a cluster of the bundled store
    Scale(scale::ScaleArguments),
    /// Print a completion script for a shell
    Completions(manual::CompletionsArguments),
    /// Write man pages to a directory
    Man(manual::ManArguments),
    /// Run a node on this host for a remote run (internal)
    #[command(hide = true)]
    Agent(agent::AgentArguments),
    /// Start a server in its own sandbox (internal)
    #[command(name = container::COMMAND, hide = true)]
    Contain(contain::ContainArguments),
    /// Check crash states in a sandbox (internal)
    #[command(name = crash::WORKER_COMMAND, hide = true)]
    CrashWorker,
    /// Keep secrets out of the results of a command that was killed
    #[command(hide = true)]
    Withhold(withhold::WithholdArguments),
    /// Run in the virtual machine of a recording (internal)
    #[command(name = vm::guest::COMMAND, hide = true)]
    Guest(guest::GuestArguments),
}

/// Runs the command line, and returns the exit code.
///
/// After a panic it returns [`HARNESS_FAILED`], because Rust's usual code 101 is not one of schism's exit codes.
///
/// *Requires* a process with one thread, because Linux lets only such a process enter a user namespace.
///
/// ```no_run
/// fn main() -> std::process::ExitCode {
///     // Register targets, workloads and faults here.
///     harness::api::run_cli().into()
/// }
/// ```
pub fn run_cli() -> u8 {
    catch_panic(run_command_line)
}

fn catch_panic(work: fn() -> u8) -> u8 {
    catch_unwind(work).unwrap_or(HARNESS_FAILED)
}

fn run_command_line() -> u8 {
    // When schism records a run in a virtual machine, this same executable is the guest's init process.
    if vm::guest::is_init() {
        let Err(error) = vm::guest::run_init();
        print_error(&format!("error: {error:#}"));
        return HARNESS_FAILED;
    }
    secrets::take_inherited(); // Removes the parent's secrets from the environment, which servers would inherit.
    console::respect_dumb_terminal();
    store_cli::set_host(&store_host::StoreHost); // Makes the store's commands print through our console.
    let matches = help::group_subcommands(Arguments::command())
        .after_help(format!("{EXIT_CODES}\nManual: {}", help::manual_location()))
        .try_get_matches();
    let arguments = match matches.and_then(|matches| Arguments::from_arg_matches(&matches)) {
        Ok(arguments) => arguments,
        Err(error) if store_cli::has_credentials(&error) => {
            print_error("error: an address is HOST:PORT; log in with --user and --password-file");
            return WRONG_USAGE;
        }
        Err(error) => {
            // clap also returns `--help` and `--version` as errors, and prints them to standard output.
            let code = if error.use_stderr() { WRONG_USAGE } else { 0 };
            let _ = error.print();
            if matches!(error.kind(), UnknownArgument | InvalidSubcommand | InvalidValue) {
                print_error(&format!("help: {}", results::UPGRADE_HELP));
            }
            if code == WRONG_USAGE {
                result::record_wrong_usage(&error.to_string());
            }
            return code;
        }
    };
    let default_command = || Arguments::parse_from(["schism", "run"]).command;
    let command = arguments.command.or_else(default_command).expect("`run` is a command");
    // The secrets in `.env` are registered so that output masks them. Commands that may run inside a recorded virtual
    // machine skip this, because the recording would keep a copy of every file that they read.
    match command {
        Command::Guest(_)
        | Command::Node(_)
        | Command::Store(_)
        | Command::Contain(_)
        | Command::Adapter(_) => {}
        _ => invocation::register_secrets(),
    }
    let result = match command {
        Command::Run(arguments) => run::run(&arguments),
        Command::Merge(arguments) => merge::merge(&arguments).inspect_err(github::publish_failure),
        Command::Init(arguments) => init::init(&arguments),
        Command::Up(arguments) => live::up(&arguments),
        Command::Ctl(arguments) => live::ctl(&arguments),
        Command::Exec(arguments) => live::exec(&arguments),
        Command::Demo(arguments) => run::demo(&arguments),
        Command::Explore(arguments) => explore::explore(&arguments),
        Command::CrashPoints(arguments) => crash_points::crash_points(&arguments),
        Command::CrashWorker => crash_points::worker(),
        Command::Guest(arguments) => guest::guest(&arguments),
        Command::Marks(arguments) => marks::marks(&arguments),
        Command::Replay(arguments) => replay::replay(&arguments),
        Command::Shrink(arguments) => shrink::shrink(&arguments),
        Command::Logs(arguments) => logs::logs(&arguments),
        Command::Bundle(arguments) => bundle::bundle(&arguments),
        Command::Withhold(arguments) => withhold::withhold(&arguments),
        Command::Bisect(arguments) => bisect::bisect(&arguments),
        Command::Bench(arguments) => bench::bench(&arguments),
        Command::Sweep(arguments) => sweep::sweep(&arguments),
        Command::Compare(arguments) => compare::compare(&arguments),
        Command::Check(arguments) => check::check(&arguments),
        Command::Report(arguments) => report::report(&arguments),
        Command::Serve(arguments) => serve::serve(&arguments),
        Command::Suites(arguments) => suites::suites(&arguments),
        Command::Schema => schema::schema(),
        Command::Targets(arguments) => targets::targets(&arguments),
        Command::Adapter(arguments) => adapter::adapter(&arguments),
        Command::Workloads(arguments) => workloads::workloads(&arguments),
        Command::Faults(arguments) => faults::faults(&arguments),
        Command::Bugs(arguments) => bugs::bugs(&arguments),
        Command::Selftest(arguments) => selftest::selftest(&arguments),
        Command::Matrix(arguments) => matrix::matrix(&arguments),
        Command::Doctor => doctor::doctor(),
        Command::Node(arguments) => store_cli::run_node::<NodeHooks>(&arguments),
        Command::Store(arguments) => store_cli::run_store_command(&arguments),
        Command::Scale(arguments) => scale::scale(&arguments),
        Command::Completions(arguments) => manual::completions(&arguments, Arguments::command()),
        Command::Man(arguments) => manual::man(&arguments, Arguments::command()),
        Command::Agent(arguments) => agent::agent(&arguments),
        Command::Contain(arguments) => contain::contain(&arguments),
    };
    result.unwrap_or_else(|failure| {
        print_error(&failure_text(&failure));
        failure.code
    })
}

#[cfg(test)]
mod tests;
