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
mod contain;
mod doctor;
mod explore;
mod faults;
mod github;
mod ground;
mod keyspace;
mod manual;
mod marks;
mod matrix;
mod members;
mod node;
mod profile;
mod recover;
mod replays;
mod run;
mod scale;
mod schema;
mod selftest;
mod serve;
mod settings;
mod shrink;
mod store;
mod sweep;
mod targets;
mod text_file;
mod time_budget;

use std::io::{self, IsTerminal, Write};
use std::panic::catch_unwind;
use std::path::PathBuf;

use anyhow::Context;
use checker::Verdict;
use clap::{Args, Parser, Subcommand};
use itertools::Itertools as _;
use results::{Style, printable};

use crate::cluster::sandbox::container;
use crate::plan::suite::{EMBEDDED, Embedded, OF_TARGETS, Suite, SuiteError};

/// Exit code for wrong usage: nothing was run.
pub const WRONG_USAGE: u8 = 254;
/// Exit code for a failure of the harness itself: there is no verdict.
pub const HARNESS_FAILED: u8 = 255;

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
  schism explore etcd --for 1h          search for bugs that no suite was written for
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
    #[command(mut_arg("duration", |argument| argument.default_value("1m")))]
    Swarm(explore::ExploreArguments),
    /// Count the coverage marks of all runs in a directory, and list those never reached
    Marks(marks::MarksArguments),
    /// Run the plan of an earlier run again, once or many times
    Replay(run::ReplayArguments),
    /// Reduce a failed run to the fewest operations and faults that still fail
    Shrink(shrink::ShrinkArguments),
    /// Find the first of several builds in which a suite or plan fails
    Bisect(bisect::BisectArguments),
    /// Measure latencies and throughput at given rates, or up to saturation
    Bench(bench::BenchArguments),
    /// Run N/R/W configurations under faults, and write a page from which to choose one
    #[command(alias = "compare-configs")]
    Sweep(sweep::SweepArguments),
    /// Say what differs between two runs, sets of runs, suites, benchmarks or sweeps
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
    /// Carry out one run of a batch; batches do that themselves
    #[command(name = crate::trials::batch::COMMAND, hide = true)]
    BatchRun(batch::ChildArguments),
}

/// Arguments of `schism suites`
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  schism suites smoke > mine.yaml && schism run mine.yaml")]
struct SuitesArguments {
    /// Print this suite instead of the list
    name: Option<String>,
}

/// An error, and the exit code it causes.
#[derive(Debug)]
pub(crate) struct Failure {
    code: u8,
    error: anyhow::Error,
}

impl Failure {
    /// Returns a failure caused by wrong usage, such as an unknown name or an unreadable file.
    pub(crate) fn usage(error: impl Into<anyhow::Error>) -> Failure {
        Failure { code: WRONG_USAGE, error: error.into() }
    }

    /// Returns a failure of the harness itself, such as a process that cannot be started.
    pub(crate) fn harness(error: impl Into<anyhow::Error>) -> Failure {
        Failure { code: HARNESS_FAILED, error: error.into() }
    }
}

/// Runs the command line, and returns the exit code.
///
/// A panic returns [`HARNESS_FAILED`], because the default exit code of a panic (101) is no verdict.
/// The panic hook has printed its message already.
///
/// *Requires* a process with one thread, because only such a process can enter namespaces.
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
        Some(Command::BatchRun(arguments)) => batch::child(&arguments),
        Some(Command::Merge(arguments)) => {
            batch::merge(&arguments).inspect_err(github::publish_failure)
        }
        Some(Command::Demo(arguments)) => run::demo(&arguments),
        Some(Command::Explore(arguments) | Command::Swarm(arguments)) => {
            explore::explore(&arguments)
        }
        Some(Command::Marks(arguments)) => marks::marks(&arguments),
        Some(Command::Replay(arguments)) => {
            run::replay(&arguments).inspect_err(github::publish_failure)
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
        Some(Command::Completions(arguments)) => manual::completions(&arguments),
        Some(Command::Man(arguments)) => manual::man(&arguments),
        Some(Command::Agent(arguments)) => agent::agent(&arguments),
        Some(Command::Contain(arguments)) => contain::contain(&arguments),
    };
    done.unwrap_or_else(|failure| {
        print_error(&failure.to_string());
        failure.code
    })
}

impl std::fmt::Display for Failure {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.error.downcast_ref::<SuiteError>() {
            // A `SuiteError` renders itself with a header and the line of the mistake.
            Some(drawn) => write!(f, "{drawn}"),
            None => write!(f, "error: {}", without_repeated_causes(&self.error)),
        }
    }
}

/// Returns an error with its causes, without causes whose text the errors above already contain.
fn without_repeated_causes(error: &anyhow::Error) -> String {
    error.chain().map(ToString::to_string).fold(String::new(), |told, cause| match told.as_str() {
        "" => cause,
        told_so_far if told_so_far.contains(&cause) => told,
        _ => format!("{told}: {cause}"),
    })
}

/// Returns the exit code of a verdict.
pub(crate) fn exit_code(verdict: Verdict) -> u8 {
    match verdict {
        Verdict::Valid => 0,
        Verdict::Invalid => 1,
        Verdict::Unknown => 2,
    }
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

/// Returns the style for standard output: on a terminal as wide as it is, and coloured unless
/// `NO_COLOR` is set; otherwise plain.
pub(crate) fn style() -> Style {
    if !io::stdout().is_terminal() {
        return Style::PLAIN;
    }
    let columns = terminal_size::terminal_size().map(|(width, _)| usize::from(width.0));
    let style = columns.map_or(Style::PLAIN, |columns| Style::PLAIN.within(columns));
    if std::env::var_os("NO_COLOR").is_none() { style.coloured() } else { style }
}

/// Prints text or JSON to standard output, with escapes for what a terminal or a CI runner would execute.
pub(crate) fn say(text: &str) -> Result<(), Failure> {
    say_verbatim(&printable::for_log(text, io::stdout().is_terminal()))
}

/// Prints YAML or a script, whose meaning escapes would change. A closed pipe, as with `| head`, is not an error.
fn say_verbatim(text: &str) -> Result<(), Failure> {
    match writeln!(io::stdout().lock(), "{text}") {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        said => said.context("failed to write to standard output").map_err(Failure::harness),
    }
}

/// Prints a line to standard error, escaped as by [`say`].
pub(crate) fn print_error(text: &str) {
    print_error_verbatim(&printable::for_log(text, false));
}

/// Prints a line to standard error. Errors are ignored, because there is no other place for them.
fn print_error_verbatim(text: &str) {
    let _ = writeln!(io::stderr().lock(), "{text}");
}

/// Returns the command that started this process, quoted for a shell.
fn command_line() -> String {
    let words = std::env::args_os().skip(1).map(|word| {
        let word = word.to_string_lossy();
        // A comma needs no quotes, and lists are easier to read without them.
        let is_plain = word.split(',').all(|it| shlex::try_quote(it).is_ok_and(|same| same == it));
        if is_plain {
            word.to_string()
        } else {
            shlex::try_quote(&word).unwrap_or_default().into_owned()
        }
    });
    [run::command_name()].into_iter().chain(words).join(" ")
}

/// Returns the default directory for runs.
fn default_runs() -> PathBuf {
    PathBuf::from("runs")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cause_is_told_once() {
        let full = || io::Error::other("no space");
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
