//! The `schism` command: parses the command line, runs the command and returns the exit code.
//!
//! The exit codes are those of Jepsen: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 the
//! harness failed. If several histories are judged, the worst verdict decides.

mod adapter;
mod agent;
mod allocator;
mod backup;
mod batch;
mod bench;
mod bisect;
mod bugs;
mod check;
mod compare;
mod console;
mod contain;
mod doctor;
mod execution;
mod explore;
mod failure;
mod faults;
mod github;
mod ground;
mod input;
mod invocation;
mod keyspace;
mod manual;
mod marks;
mod matrix;
mod members;
mod node;
mod profile;
mod recover;
mod replay;
mod run;
mod run_options;
mod scale;
mod schema;
mod selftest;
mod serve;
mod shrink;
mod store;
mod sweep;
mod targets;
mod text_file;
mod time_budget;

use std::panic::catch_unwind;

use clap::{Args, CommandFactory, Parser, Subcommand};

use self::console::{print_error, say, say_verbatim, style};
use self::failure::{Failure, exit_code, without_repeated_causes};
pub use self::failure::{HARNESS_FAILED, WRONG_USAGE};
use self::invocation::{command_line, command_name, default_runs};
use crate::cluster::sandbox::container;
use crate::plan::suite::{EMBEDDED, Embedded, OF_TARGETS, Suite};

/// Test a distributed store under faults, and judge the history that its clients recorded
///
/// Without a command, schism runs the suite `smoke`: five nodes of the bundled store are
/// partitioned, killed and paused while clients work, and the recorded history is judged.
#[derive(Debug, Parser)]
#[command(name = "schism", version, after_help = EXIT_CODES, propagate_version = true)]
struct Arguments {
    #[command(subcommand)]
    command: Option<Command>,
}

const EXIT_CODES: &str = "\
Exit codes: 0 valid, 1 invalid, 2 unknown, 254 wrong usage, 255 the harness failed.

Examples:
  schism                                run the default suite
  schism run ci/suites/smoke.yaml --seed 7
  schism run a.yaml b.yaml --seeds 20   run a batch, with one JUnit file and one summary
  schism demo                           show a stale read within seconds
  schism explore etcd --time-limit 1h   search for bugs that no suite was written for
  schism sweep --fault cut              compare all R and W of N=3 during a partition
  schism bench                          find the highest rate of a cluster, with its latencies
  schism selftest --seeds 1             check that every planted bug is found
  schism check history.jsonl            judge a recorded history, without a cluster
  schism node                           serve a single store node on 127.0.0.1:6379, for redis-cli
  schism store inspect schism-data      list that node's files, and report damage";

#[derive(Debug, Subcommand)]
enum Command {
    /// Run suites and judge them: files, or embedded suites (see `schism suites`)
    Run(run::RunArguments),
    /// Join the results of shards into one JUnit file, one summary and one exit code
    Merge(batch::MergeArguments),
    /// Show a stale read within seconds: weak quorums during a partition
    Demo(run::DemoArguments),
    /// Search for bugs with random clusters, clients and faults, and say what was never reached
    Explore(explore::ExploreArguments),
    /// The command `explore`, for one minute by default
    #[command(mut_arg("time_limit", |argument| argument.default_value("1m")))]
    Swarm(explore::ExploreArguments),
    /// Count the coverage marks of all runs in a directory, and list those never reached
    Marks(marks::MarksArguments),
    /// Run the plan of an earlier run again, once or many times
    #[command(alias = "batch-run")]
    Replay(replay::ReplayArguments),
    /// Reduce a failed run to the fewest operations and faults that still fail
    Shrink(shrink::ShrinkArguments),
    /// Find the first of several builds of a server in which a suite or plan fails
    Bisect(bisect::BisectArguments),
    /// Measure latencies and throughput at given rates, or up to saturation
    Bench(bench::BenchArguments),
    /// Run N/R/W configurations under faults, and write a page from which to choose one
    #[command(alias = "compare-configs")]
    Sweep(sweep::SweepArguments),
    /// Say what differs between two runs, sets of runs, suites, builds, benchmarks or sweeps
    Compare(compare::CompareArguments),
    /// Judge recorded histories without a cluster: files or run directories
    Check(check::CheckArguments),
    /// Judge a finished run again, and rewrite its reports
    Report(check::ReportArguments),
    /// List, filter and compare runs in a browser, on 127.0.0.1
    Serve(serve::ServeArguments),
    /// List the embedded suites, or print one as a template
    Suites(SuitesArguments),
    /// Print the JSON schema of suites, for completion and checks in an editor
    #[command(after_help = schema::EXAMPLE)]
    Schema,
    /// List the servers that schism can test besides its own, and say which are installed
    Targets(targets::TargetsArguments),
    /// Test a client of your own, in any language, before a suite uses it
    Adapter(adapter::AdapterArguments),
    /// List the faults that a suite can inject, with parameters and evidence
    Faults(faults::FaultsArguments),
    /// List the bugs that can be planted in the store to test the harness
    Bugs(bugs::BugsArguments),
    /// Check that every planted bug is found, and that the same runs without it are valid
    Selftest(selftest::SelftestArguments),
    /// Compare many configurations under many faults with what theory predicts
    Matrix(matrix::MatrixArguments),
    /// Check what this machine allows runs to do, and print remedies for what is missing
    Doctor,
    /// Run one node of the bundled store
    Node(node::NodeArguments),
    /// Operate the bundled store: members, backups, data directories
    Store(store::StoreArguments),
    /// Add and remove nodes of a cluster of the bundled store as its load rises and falls
    Scale(scale::ScaleArguments),
    /// Print a completion script for a shell
    Completions(manual::CompletionsArguments),
    /// Write man pages to a directory
    Man(manual::ManArguments),
    /// Run a node on this host for a run on another machine; runs do that themselves
    #[command(hide = true)]
    Agent(agent::AgentArguments),
    /// Start a server in a sandbox of its own; runs do that themselves
    #[command(name = container::COMMAND, hide = true)]
    Contain(contain::ContainArguments),
}

/// Arguments of `schism suites`
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  schism suites smoke > mine.yaml && schism run mine.yaml")]
struct SuitesArguments {
    /// Print this suite instead of the list
    name: Option<String>,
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
    let arguments = match Arguments::try_parse() {
        Ok(arguments) => arguments,
        Err(error) => {
            // clap also returns `--help` and `--version` as errors, and prints them to standard output.
            let code = if error.use_stderr() { WRONG_USAGE } else { 0 };
            let _ = error.print();
            return code;
        }
    };
    let done = match arguments.command {
        None => run::run(&run::RunArguments::default()),
        Some(Command::Run(arguments)) => run::run(&arguments),
        Some(Command::Merge(arguments)) => {
            batch::merge(&arguments).inspect_err(github::publish_failure)
        }
        Some(Command::Demo(arguments)) => run::demo(&arguments),
        Some(Command::Explore(arguments) | Command::Swarm(arguments)) => {
            explore::explore(&arguments)
        }
        Some(Command::Marks(arguments)) => marks::marks(&arguments),
        Some(Command::Replay(arguments)) => {
            replay::replay(&arguments).inspect_err(github::publish_failure)
        }
        Some(Command::Shrink(arguments)) => shrink::shrink(&arguments),
        Some(Command::Bisect(arguments)) => bisect::bisect(&arguments),
        Some(Command::Bench(arguments)) => bench::bench(&arguments),
        Some(Command::Sweep(arguments)) => sweep::sweep(&arguments),
        Some(Command::Compare(arguments)) => compare::compare(&arguments),
        Some(Command::Check(arguments)) => check::check(&arguments),
        Some(Command::Report(arguments)) => check::report(&arguments),
        Some(Command::Serve(arguments)) => serve::serve(&arguments),
        Some(Command::Suites(arguments)) => suites(&arguments),
        Some(Command::Schema) => schema::schema(),
        Some(Command::Targets(arguments)) => targets::targets(&arguments),
        Some(Command::Adapter(arguments)) => adapter::adapter(&arguments),
        Some(Command::Faults(arguments)) => faults::faults(&arguments),
        Some(Command::Bugs(arguments)) => bugs::bugs(&arguments),
        Some(Command::Selftest(arguments)) => selftest::selftest(&arguments),
        Some(Command::Matrix(arguments)) => matrix::matrix(&arguments),
        Some(Command::Doctor) => doctor::doctor(),
        Some(Command::Node(arguments)) => node::node(&arguments),
        Some(Command::Store(arguments)) => store::store(&arguments),
        Some(Command::Scale(arguments)) => scale::scale(&arguments),
        Some(Command::Completions(arguments)) => {
            manual::completions(&arguments, Arguments::command())
        }
        Some(Command::Man(arguments)) => manual::man(&arguments, Arguments::command()),
        Some(Command::Agent(arguments)) => agent::agent(&arguments),
        Some(Command::Contain(arguments)) => contain::contain(&arguments),
    };
    done.unwrap_or_else(|failure| {
        print_error(&failure.to_string());
        failure.code
    })
}

fn suites(arguments: &SuitesArguments) -> Result<u8, Failure> {
    if let Some(name) = &arguments.name {
        let known = || EMBEDDED.iter().map(|embedded| embedded.name).collect::<Vec<_>>().join(", ");
        let embedded = Embedded::named(name).ok_or_else(|| {
            Failure::usage(anyhow::anyhow!(
                "there is no embedded suite {name:?}; there are {}",
                known()
            ))
        })?;
        say(embedded.text.trim_end())?;
        return Ok(0);
    }
    for embedded in EMBEDDED.iter().chain(OF_TARGETS) {
        let suite = Suite::parse(embedded.name, embedded.text);
        let about = suite.map(|suite| suite.about).unwrap_or_default();
        say(style().wrap(&format!("{:<20}", embedded.name), &about).trim_end())?;
    }
    Ok(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_told_once() {
        let full = || std::io::Error::other("no space");
        let error = anyhow::Error::new(full()).context("write h: no space").context("it stopped");
        assert_eq!(Failure::harness(error).to_string(), "error: it stopped: write h: no space");
        let error = anyhow::Error::new(full()).context("failed to write h");
        assert_eq!(Failure::harness(error).to_string(), "error: failed to write h: no space");
    }

    #[test]
    fn a_panic_is_a_failure_of_the_harness() {
        assert_eq!(catch_panic(|| panic!("this panic is part of a test")), HARNESS_FAILED);
        assert_eq!(catch_panic(|| 1), 1);
    }
}
