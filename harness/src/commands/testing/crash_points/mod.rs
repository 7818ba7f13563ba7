//! `schism crash-points`: tests crash recovery systematically. A *crash point* is a file operation at which the program
//! may crash, and a *crash state* is the disk content that the crash can leave. Points with the same neighbouring
//! operations are of one *kind*, and the *depth* is the number of points checked per kind.
//!
//! The verdict is valid only if all *required* states were checked: a few of each kind, or as many as `--depth` asks.
//! Other states are only sampled. The module `recorded` computes the states from one recording of the file operations.
//! Where that is impossible, the module `live` starts and crashes the cluster once for each state, in a *live run*.

mod live;
mod recorded;

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use cluster::network_mode::NetworkMode;
use crash::{Commands, Fault, Options, SubjectSpec};
use faults::crash_point::{CrashKind, CrashPoint, CrashPointSpec};
use plan::Plan;
use plan::fault::{AtOnce, FaultSpec, FilePattern};
use plan::suite::{Suite, SuiteError, known_failures, validate};
use plan::words::duration_or_seconds;
use sandbox::disk::recording::Model;
use search::crash_points::live::CrashPointEnumeration;
use search::crash_points::server::live_runs_reason;
use store_cli::{Failure, bail_usage};

pub(crate) use self::recorded::worker;
use crate::options::crash_sandbox::enter_sandbox;
use crate::options::{ExecutorOptions, VariableOptions, WaiveOption, load_suite, read_suite_text};
use crate::output::{
    FindingsOrigin, Reporter, ResultOptions, SnapshotForm, SnapshotOptions, print_error,
    program_name,
};

const AFTER_HELP: &str = "\
Commands and single servers are recorded once, and checked on the states that a crash can leave.
The states up to --depth come first. Unless that is given as 1, a fixed number of deeper
and random states follows. With --time-limit, the search goes on until then.
A cluster gets a live run for each state, until one fails.
A suite's first `crash-point` supplies the nodes, files and defaults. Other faults are left out.

Examples:
  schism crash-points --workload './insert $DATA' --check './verify $DATA $OUTPUT'
  schism crash-points suite.yaml --model posix --time-limit 10m
  schism crash-points suite.yaml -- ./compact '{{ip}}:{{port}}'

Exit codes: 0 all states checked are valid, 1 one is invalid, 2 a required one was not decided.";

const DEFAULT_RUNS: &str = "runs/crash-points";
const DEFAULT_DEPTH: u64 = 2;
/// The default depth for a command after `--`. It is high because a command, unlike a workload, rarely repeats itself.
const COMMAND_DEPTH: u64 = 100;
/// Delays each fsync, so that a server that acknowledges a write without waiting for the fsync is caught doing so.
const FSYNC_DELAY: Duration = Duration::from_millis(5);

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum CrashMethod {
    /// SIGKILL, which loses no write
    Kill,
    /// Changes without an fsync are lost, torn or reordered
    PowerLoss,
    /// One fsync fails; then a restart with the page cache intact, or evicted
    FsyncError,
    /// One block is corrupted; an error is correct, and wrong data is not
    Corruption,
}

/// Arguments of `schism crash-points`
#[derive(Debug, Args)]
#[command(after_help = AFTER_HELP, mut_arg("jobs", |arg| arg.default_value("auto")))]
#[command(mut_arg("seeds", |arg| arg.default_value("1")))]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct CrashPointsArguments {
    /// A file with `workload` and `check` commands, or a suite with an external target
    #[arg(required_unless_present_any = ["workload", "check"], conflicts_with_all = ["workload", "check"])]
    suite: Option<String>,
    #[command(flatten)]
    variables: VariableOptions,
    /// A script that changes the directory $DATA, and prints a line for each durable change
    #[arg(long, value_name = "SCRIPT", requires = "check")]
    workload: Option<String>,
    /// A script that fails unless $DATA has what the file $OUTPUT acknowledges
    #[arg(long, value_name = "SCRIPT", requires = "workload")]
    check: Option<String>,
    /// Crash at the file operations that occur during this command, such as a compaction
    #[arg(last = true)]
    command: Vec<String>,
    /// Also crash during the recovery from a crash. Live runs (see --live) then crash only during recovery
    #[arg(long, conflicts_with = "command")]
    recovery: bool,
    /// What goes wrong [default: the suite's, else power-loss]
    #[arg(long, value_name = "KIND", value_enum)]
    by: Option<CrashMethod>,
    /// Guarantees of the file system; under posix, only a directory's fsync makes names durable
    #[arg(long, value_parser = ["ext4", "posix"], default_value = "ext4")]
    model: String,
    /// Any sector of an append can be lost, even in a new block
    #[arg(long)]
    append_holes: bool,
    /// Accept failures after a crash that precedes the first acknowledged change
    #[arg(long)]
    accept_first_start_failures: bool,
    /// Do not require the --check script to detect the loss of acknowledged changes
    #[arg(long)]
    consistency_only: bool,
    /// Skip the second recording, in which gdb takes call stacks for each failure
    #[arg(long)]
    no_call_stacks: bool,
    /// Start and crash the server anew for each state (a live run), instead of recording it once
    #[arg(long)]
    live: bool,
    /// Largest size of the recorded file operations
    #[arg(long, value_name = "MIB", default_value_t = 1024, value_parser = clap::value_parser!(u64).range(1..1 << 40))]
    trace_limit: u64,
    /// Points to check in each group of similar crash points [default: 2, plus a sample of the rest; in live runs 5;
    /// with a command 100]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    depth: Option<u64>,
    /// Length of a server's workload after the warm-up [default: the suite's `lasting`, else 2s]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    window: Option<Duration>,
    #[command(flatten)]
    execution: ExecutorOptions,
    /// Directory for the reports and the failing states
    #[arg(long, value_name = "DIR", default_value = DEFAULT_RUNS, conflicts_with = "results")]
    runs: PathBuf,
    #[command(flatten)]
    result: ResultOptions,
    #[command(flatten)]
    waive: WaiveOption,
    #[command(flatten)]
    snapshot: SnapshotOptions,
}

impl CrashPointsArguments {
    /// Returns the settings of a search over a recording. `spec` holds the options of the suite's `crash-point` fault.
    fn search_options(
        &self,
        suite_name: &str,
        spec: &CrashPointSpec,
        output_dir: PathBuf,
    ) -> Options {
        let has_command = !spec.run.is_empty();
        let default_depth = if has_command { COMMAND_DEPTH } else { DEFAULT_DEPTH };
        let depth = self.depth.unwrap_or(default_depth) as usize;
        Options {
            suite: suite_name.to_owned(),
            fault: match (self.by, spec.by) {
                (Some(CrashMethod::FsyncError), _) => Fault::FsyncError,
                (Some(CrashMethod::Corruption), _) => Fault::Corruption,
                (Some(CrashMethod::Kill), _) | (None, Some(CrashKind::Kill)) => Fault::Kill,
                _ => Fault::PowerLoss,
            },
            model: Model { posix: self.model == "posix", append_holes: self.append_holes },
            pattern: FilePattern::new(spec.operations.clone(), spec.files.clone()),
            depth,
            // If false, the search may stop short of `depth` when it has too many states, and still be valid.
            is_depth_required: self.depth.is_some() || self.recovery,
            recovery_depth: if self.recovery || spec.recovery { depth } else { 1 },
            has_extra_states: self.depth.is_none_or(|depth| depth >= DEFAULT_DEPTH)
                || self.execution.time_limit.is_some(),
            has_call_stacks: !self.no_call_stacks,
            accepts_first_start: self.accept_first_start_failures,
            known_failures: Vec::new(),
            waivers: self.waive.waivers.clone(),
            jobs: std::thread::available_parallelism().map_or(1, usize::from),
            limit_bytes: self.trace_limit << 20,
            fsync_delay: spec.hold.max(FSYNC_DELAY),
            directory: output_dir,
            replay_command: format!("{} replay", program_name()),
        }
    }

    /// Loads the suite, and replaces its faults by one `crash-point` built from the arguments. Returns both.
    fn load_suite(&self, name: &str) -> Result<(Suite, CrashPointSpec), Failure> {
        let mut suite = load_suite(name, &self.variables.values())?;
        suite.waive.extend_from_slice(&self.waive.waivers);
        let existing =
            suite.faults.drain(..).find_map(|fault| fault.options::<CrashPoint>().cloned());
        let lasting = Duration::from_secs(2);
        let mut spec = existing.unwrap_or(CrashPointSpec { lasting, ..CrashPointSpec::default() });
        spec.prefer_rare = false;
        if self.recovery || !self.command.is_empty() {
            (spec.recovery, spec.run) = (self.recovery, self.command.clone());
        }
        spec.by = match self.by {
            Some(CrashMethod::Kill) => Some(CrashKind::Kill),
            Some(_) => Some(CrashKind::PowerLoss),
            None => spec.by.or(Some(CrashKind::PowerLoss)),
        };
        spec.lasting = self.window.unwrap_or(spec.lasting);
        (spec.every, spec.after_operations, spec.at_once) = (None, None, AtOnce::One);
        suite.phases.faults = spec.at.get_or_insert_default().saturating_add(spec.lasting);
        (suite.faults, suite.found_by) = (vec![FaultSpec::new::<CrashPoint>(spec.clone())], None);
        // By default, the harness does not sync the files of the first start: the server must fsync those itself.
        suite.cluster.settle.get_or_insert(false);
        suite.must_recover = suite.expects_recovery();
        validate(&suite).map_err(Failure::usage)?;
        Ok((suite, spec))
    }
}

pub(crate) fn crash_points(arguments: &CrashPointsArguments) -> Result<u8, Failure> {
    let work = |reporter: &mut Reporter| test(arguments, reporter);
    let work_and_compare = arguments.snapshot.with_comparison(FindingsOrigin::NewRun, work);
    arguments.result.with_reporter("crash-points", work_and_compare)
}

fn test(arguments: &CrashPointsArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    if arguments.snapshot.snapshot_form == Some(SnapshotForm::Full) {
        bail_usage!("the snapshot of a search is always an outline");
    }
    if let (Some(workload), Some(check)) = (&arguments.workload, &arguments.check) {
        let commands = Commands::new(workload.clone(), check.clone());
        return test_commands(arguments, commands, "the commands", reporter);
    }
    let name = arguments.suite.as_deref().expect("clap requires a suite or the commands");
    match read_suite_text(name) {
        Ok(text) if Commands::is_in(&text) => {
            plan::references::register(Some(name), &text);
            let commands = Commands::parse(&text)
                .map_err(|error| Failure::usage(SuiteError::syntax(name, &text, &error)))?;
            known_failures::validate_without_server(&commands.known_failures)
                .map_err(|error| Failure::usage(SuiteError::semantic(name, &text, error)))?;
            test_commands(arguments, commands, name, reporter)
        }
        _ => test_server(arguments, name, reporter),
    }
}

fn test_commands(
    arguments: &CrashPointsArguments,
    mut commands: Commands,
    name: &str,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let has_variables = !arguments.variables.values().is_empty();
    if arguments.live
        || arguments.window.is_some()
        || has_variables
        || !arguments.command.is_empty()
    {
        bail_usage!("--live, --set, --window and a command after `--` need a suite with a server");
    }
    if arguments.by == Some(CrashMethod::Corruption) && commands.corruption_exit_code.is_none() {
        bail_usage!(
            "--by corruption must tell a clear error from wrong data. Let the check exit with a code of its own when the \
             program reports an error, and name that in the test's file, as in `corruption-exit-code: 3`"
        );
    }
    let suite = commands.suite.as_deref().unwrap_or(name);
    let output_dir = reporter.create_output_dir(&arguments.runs)?;
    let mut options = arguments.search_options(suite, &CrashPointSpec::default(), output_dir);
    commands.consistency_only |= arguments.consistency_only;
    options.accepts_first_start |= commands.accept_first_start_failures;
    options.known_failures.clone_from(&commands.known_failures);
    options.waivers.extend_from_slice(&commands.waive);
    enter_sandbox(None)?;
    let executor = arguments.execution.executor(NetworkMode::default())?;
    options.jobs = executor.jobs.unwrap_or(options.jobs);
    let code = recorded::search(arguments, &executor, options, reporter, &|seed| {
        Ok(SubjectSpec::Commands(commands.clone(), seed))
    })?;
    Ok(code.expect("only servers need live runs"))
}

fn test_server(
    arguments: &CrashPointsArguments,
    name: &str,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    if arguments.consistency_only {
        bail_usage!(
            "--consistency-only is for commands; a server is checked by the workloads of its suite"
        );
    }
    let (suite, spec) = arguments.load_suite(name)?;
    let mut options =
        arguments.search_options(&suite.suite, &spec, reporter.create_output_dir(&arguments.runs)?);
    options.accepts_first_start |= suite.accept_first_start_failures;
    options.known_failures.clone_from(&suite.known_failures);
    options.waivers.clone_from(&suite.waive);
    options.model.append_holes |= suite.cluster.append_holes == Some(true);
    let why_live = if arguments.live { Some("--live is given") } else { live_runs_reason(&suite) };
    if why_live.is_none() {
        enter_sandbox(Some(&Plan::resolve(suite.clone(), 1)))?;
    }
    let executor = arguments.execution.executor(NetworkMode::default())?;
    // A server is idle during part of each check, so the default is two jobs per CPU.
    options.jobs = executor.jobs.unwrap_or(options.jobs * 2);
    let (model, directory) = (options.model, options.directory.clone());
    let subject = |seed| {
        Ok(SubjectSpec::Server(plan::references::to_yaml(&Plan::resolve(suite.clone(), seed))?))
    };
    if why_live.is_none()
        && let Some(code) = recorded::search(arguments, &executor, options, reporter, &subject)?
    {
        return Ok(code);
    }
    let reason = why_live.unwrap_or("its server does not work on a copy of its data");
    if matches!(arguments.by, Some(CrashMethod::FsyncError | CrashMethod::Corruption)) {
        bail_usage!(
            "this kind of --by needs a recording, which {name} cannot have because {reason}; use the fault `disk` or `file-corruption`"
        );
    }
    print_error(&format!("each crash state gets a live run, because {reason}"));
    let depth = arguments.depth.unwrap_or(if spec.run.is_empty() { 5 } else { COMMAND_DEPTH });
    let enumeration = CrashPointEnumeration { depth, model, directory, executor };
    live::enumerate(arguments, &suite, &enumeration, reporter)
}
