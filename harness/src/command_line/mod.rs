//! The `schism` command: parses the command line, runs the command and returns the exit code.
//!
//! The exit codes are those of Jepsen: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 the
//! harness failed. If several histories are judged, the worst verdict decides.

mod adapter;
mod agent;
mod batch;
mod bench;
mod bisect;
mod bugs;
mod bundle;
mod check;
mod check_options;
mod compare;
mod comparison;
mod compose;
mod console;
mod contain;
mod crash_points;
mod crash_sandbox;
mod doctor;
mod execution;
mod explore;
mod failure;
mod faults;
mod github;
mod guest;
mod help;
mod init;
mod input;
mod invocation;
mod live;
mod logs;
mod manual;
mod marks;
mod matrix;
mod network;
mod profile;
mod recording;
mod replay;
mod report;
mod reproduction;
mod result;
mod run;
mod run_options;
mod scale;
mod schema;
mod search;
mod selftest;
mod serve;
mod shrink;
mod single_run;
mod snapshot;
mod store_host;
mod suites;
mod sweep;
mod targets;
mod terminal;
mod variables;
mod withhold;
mod withhold_command;
mod workloads;

use std::panic::catch_unwind;

use clap::error::ErrorKind::{InvalidSubcommand, InvalidValue, UnknownArgument};
use clap::{CommandFactory, FromArgMatches, Parser, Subcommand};
use sandbox::isolation::container;
use store_cli::{HARNESS_FAILED, WRONG_USAGE};

use self::console::{print_error, say, say_verbatim, style};
use self::failure::{exit_code, failure_text};
use self::invocation::{command_line, command_name, default_runs};
use crate::targets::bundled::node_hooks::NodeHooks;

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
    Merge(batch::MergeArguments),
    /// Show a stale read: weak quorums during a partition
    Demo(run::DemoArguments),
    /// Search for bugs with random clusters, workloads and faults
    Explore(explore::ExploreArguments),
    /// Check the states that a crash can leave on a disk
    CrashPoints(crash_points::CrashPointsArguments),
    /// Count coverage marks and list those never reached
    Marks(marks::MarksArguments),
    /// Replay the plan of an earlier run, once or many times
    Replay(replay::ReplayArguments),
    /// Minimize the operations and faults of a failing run
    Shrink(shrink::ShrinkArguments),
    /// Print a run's logs, faults and leaders on one clock
    Logs(logs::LogsArguments),
    /// Pack a run into a bug report that others can replay
    Bundle(bundle::BundleArguments),
    /// Find the first build of a server that fails a suite
    Bisect(bisect::BisectArguments),
    /// Measure latency and throughput, up to saturation
    Bench(bench::BenchArguments),
    /// Compare N/R/W configurations under faults
    Sweep(sweep::SweepArguments),
    /// Compare two runs, suites, builds, benchmarks or sweeps
    Compare(compare::CompareArguments),
    /// Check recorded histories, without a cluster
    Check(check::CheckArguments),
    /// Check a finished run again and rewrite its reports
    Report(report::ReportArguments),
    /// Browse, filter and compare runs in a web browser
    Serve(serve::ServeArguments),
    /// List the embedded suites, or print one as a template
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
    /// Verify that planted bugs are found and control runs pass
    Selftest(selftest::SelftestArguments),
    /// Test configurations under faults against predictions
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
    Withhold(withhold_command::WithholdArguments),
    /// Run in the virtual machine of a recording (internal)
    #[command(name = vm::guest::COMMAND, hide = true)]
    Guest(guest::GuestArguments),
}

/// Runs the command line, and returns the exit code.
///
/// A panic returns [`HARNESS_FAILED`], because the default exit code of a panic (101) is no verdict.
/// The panic hook has printed its message already.
///
/// *Requires* a process with one thread, because only such a process can enter namespaces.
///
/// ```no_run
/// fn main() -> std::process::ExitCode {
///     // Register targets, workloads and faults here.
///     harness::cli::main().into()
/// }
/// ```
pub fn main() -> u8 {
    catch_panic(run_command_line)
}

fn catch_panic(work: fn() -> u8) -> u8 {
    catch_unwind(work).unwrap_or(HARNESS_FAILED)
}

fn run_command_line() -> u8 {
    if vm::guest::is_init() {
        let Err(error) = vm::guest::run_init();
        print_error(&format!("error: {error:#}"));
        return HARNESS_FAILED;
    }
    secrets::take_inherited();
    console::respect_dumb_terminal();
    store_cli::set_host(&store_host::StoreHost);
    let matches = help::grouped(Arguments::command())
        .after_help(format!("{EXIT_CODES}\nManual: {}", help::manual_location()))
        .try_get_matches();
    let arguments = match matches.and_then(|it| Arguments::from_arg_matches(&it)) {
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
    // A recording would keep a copy of the file, if a process in its guest read it.
    if !matches!(
        arguments.command,
        Some(
            Command::Guest(_)
                | Command::Node(_)
                | Command::Store(_)
                | Command::Contain(_)
                | Command::Adapter(_)
        )
    ) {
        invocation::register_secrets();
    }
    let done = match arguments.command {
        None => run::run(&run::RunArguments::default()),
        Some(Command::Run(arguments)) => run::run(&arguments),
        Some(Command::Merge(arguments)) => {
            batch::merge(&arguments).inspect_err(github::publish_failure)
        }
        Some(Command::Init(arguments)) => init::init(&arguments),
        Some(Command::Up(arguments)) => live::up(&arguments),
        Some(Command::Ctl(arguments)) => live::ctl(&arguments),
        Some(Command::Exec(arguments)) => live::exec(&arguments),
        Some(Command::Demo(arguments)) => run::demo(&arguments),
        Some(Command::Explore(arguments)) => explore::explore(&arguments),
        Some(Command::CrashPoints(arguments)) => crash_points::crash_points(&arguments),
        Some(Command::CrashWorker) => crash_points::worker(),
        Some(Command::Guest(arguments)) => guest::guest(&arguments),
        Some(Command::Marks(arguments)) => marks::marks(&arguments),
        Some(Command::Replay(arguments)) => replay::replay(&arguments),
        Some(Command::Shrink(arguments)) => shrink::shrink(&arguments),
        Some(Command::Logs(arguments)) => logs::logs(&arguments),
        Some(Command::Bundle(arguments)) => bundle::bundle(&arguments),
        Some(Command::Withhold(arguments)) => withhold_command::withhold(&arguments),
        Some(Command::Bisect(arguments)) => bisect::bisect(&arguments),
        Some(Command::Bench(arguments)) => bench::bench(&arguments),
        Some(Command::Sweep(arguments)) => sweep::sweep(&arguments),
        Some(Command::Compare(arguments)) => compare::compare(&arguments),
        Some(Command::Check(arguments)) => check::check(&arguments),
        Some(Command::Report(arguments)) => report::report(&arguments),
        Some(Command::Serve(arguments)) => serve::serve(&arguments),
        Some(Command::Suites(arguments)) => suites::suites(&arguments),
        Some(Command::Schema) => schema::schema(),
        Some(Command::Targets(arguments)) => targets::targets(&arguments),
        Some(Command::Adapter(arguments)) => adapter::adapter(&arguments),
        Some(Command::Workloads(arguments)) => workloads::workloads(&arguments),
        Some(Command::Faults(arguments)) => faults::faults(&arguments),
        Some(Command::Bugs(arguments)) => bugs::bugs(&arguments),
        Some(Command::Selftest(arguments)) => selftest::selftest(&arguments),
        Some(Command::Matrix(arguments)) => matrix::matrix(&arguments),
        Some(Command::Doctor) => doctor::doctor(),
        Some(Command::Node(arguments)) => store_cli::run_node::<NodeHooks>(&arguments),
        Some(Command::Store(arguments)) => store_cli::run_store_command(&arguments),
        Some(Command::Scale(arguments)) => scale::scale(&arguments),
        Some(Command::Completions(arguments)) => {
            manual::completions(&arguments, Arguments::command())
        }
        Some(Command::Man(arguments)) => manual::man(&arguments, Arguments::command()),
        Some(Command::Agent(arguments)) => agent::agent(&arguments),
        Some(Command::Contain(arguments)) => contain::contain(&arguments),
    };
    done.unwrap_or_else(|failure| {
        print_error(&failure_text(&failure));
        failure.code
    })
}

#[cfg(test)]
mod conventions;

#[cfg(test)]
mod tests {
    use store_cli::Failure;

    use super::*;

    #[test]
    fn a_cause_is_told_once() {
        let full = || std::io::Error::other("no space");
        let error = anyhow::Error::new(full()).context("write h: no space").context("it stopped");
        assert_eq!(failure_text(&Failure::harness(error)), "error: it stopped: write h: no space");
        let error = anyhow::Error::new(full()).context("failed to write h");
        assert_eq!(failure_text(&Failure::harness(error)), "error: failed to write h: no space");
    }

    #[test]
    fn a_panic_is_a_failure_of_the_harness() {
        assert_eq!(catch_panic(|| panic!("this panic is part of a test")), HARNESS_FAILED);
        assert_eq!(catch_panic(|| 1), 1);
    }
}
