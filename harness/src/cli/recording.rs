//! `--record` and `replay --exact`: the cluster runs in a virtual machine, and this process checks its history.

use std::path::Path;
use std::time::Duration;

use anyhow::{Result, anyhow};
use clap::Args;
use results::{Bundle, RunDirectory, printable, shell_word};
use store_cli::Failure;
use vm::{Ending, Recording, Tools};

use super::check::JudgeArguments;
use super::input::read_plan;
use super::invocation::{command_name, runs_option};
use super::result::Reporter;
use super::run::{check_run, create_directory, print_header, run_cluster};
use super::{network, print_error, without_repeated_causes};
use crate::cluster::network_mode::NetworkMode;
use crate::plan::Plan;
use crate::plan::suite::Suite;
use crate::run::judge;
use crate::run::progress::{Progress, status_line};
use crate::trials::executor::{signal_count, watch_signals};

/// The guest time that a run may take besides its phases.
const HANG_MARGIN: Duration = Duration::from_mins(30);

#[derive(Debug, Args)]
#[command(next_help_heading = "Exact replay")]
pub(super) struct ExactArguments {
    /// Replay a recording, and verify its history and logs
    #[arg(long, conflicts_with_all = ["record", "times", "seeds", "time_limit", "pcap", "network_mode"])]
    pub(super) exact: bool,
    /// Stop before an operation, and wait for gdb
    #[arg(long, requires = "exact")]
    gdb: bool,
    /// Its line in the history [default: the counterexample's last]
    #[arg(long, value_name = "LINE", requires = "gdb")]
    at: Option<usize>,
    /// The node to debug [default: the operation's]
    #[arg(long, requires = "gdb")]
    node: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct GuestArguments {
    /// Use relays instead of namespaces
    #[arg(long)]
    relays: bool,
}

struct Terminal;

impl vm::Console for Terminal {
    fn print(&self, line: &str) {
        print_error(line);
    }

    fn status(&self, silence: Duration, text: &str) {
        status_line::update(silence, || printable::for_log(text, false));
    }

    fn signal_count(&self) -> u8 {
        signal_count()
    }
}

/// Refuses to record `suite` before anything starts, if that cannot work.
pub(super) fn check(suite: &Suite) -> Result<(), Failure> {
    if !suite.cluster.hosts.is_empty() {
        let name = &suite.suite;
        return Err(Failure::usage(anyhow!(
            "--record needs all nodes on this machine, but {name} has `cluster.hosts`"
        )));
    }
    suite.record.clone().unwrap_or_default().validate().map_err(Failure::usage)?;
    Tools::find().map(drop).map_err(Failure::harness)
}

/// Runs the cluster in a guest. The reports show the command that replays it exactly.
pub(super) fn record(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
    judge: JudgeArguments,
) -> Result<u8, Failure> {
    network::prepare(plan)?;
    let mut options = plan.suite.record.clone().unwrap_or_default();
    // The guest resolves the plan's references again.
    let text = crate::plan::references::to_yaml(plan).map_err(Failure::harness)?;
    options.environment.extend(secrets::references(&text).into_iter().map(|it| it.name));
    let run = vm::Run {
        directory: directory.path(),
        arguments: if network_mode == NetworkMode::Relays {
            vec!["--relays".to_owned()]
        } else {
            Vec::new()
        },
        options,
        timeout: 2 * (plan.working_time() + plan.suite.recovery_timeout()) + HANG_MARGIN,
    };
    let result = watch_signals().and_then(|()| Tools::find()?.record(&run, &Terminal));
    let repeat = format!(
        "{} replay --exact {}{}",
        command_name(),
        shell_word(directory.path()),
        judge.words()
    );
    check_run(plan, directory, &conclude(result), &repeat, judge, None)
}

/// Replays the recording of `original` into a new directory below `runs`.
pub(super) fn replay(
    original: &Path,
    runs: &Path,
    arguments: &ExactArguments,
    judge: JudgeArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let recording = Recording::open(original).map_err(Failure::usage)?;
    recording.check_qemu().map_err(Failure::usage)?;
    let stop = arguments.gdb.then(|| recording.stop_point(arguments.at, arguments.node.as_deref()));
    let stop = stop.transpose().map_err(Failure::usage)?;
    // The recorded plan may name a template by a path of the sender's machine. That of a bundle does not.
    let run = RunDirectory::open(original).map_err(Failure::usage)?;
    let plan = match read_plan(recording.plan().map_err(Failure::usage)?) {
        Err(_) if Bundle::root_of(&run).is_some() => read_plan(&Bundle::plan_of(&run)),
        plan => plan,
    }?;
    // The link `latest` of the suite keeps naming the recording.
    let directory = create_directory(&plan, &runs.join("exact"), reporter)?;
    let source = shell_word(recording.run());
    let repeat =
        format!("{} replay --exact {source}{}{}", command_name(), runs_option(runs), judge.words());
    print_header(&plan, &directory, &repeat);
    let result = watch_signals().and_then(|()| recording.replay(directory.path(), stop, &Terminal));
    let code = check_run(&plan, &directory, &conclude(result), &repeat, judge, None);
    reporter.add_run(directory.path(), &original.to_string_lossy());
    code
}

fn conclude(result: Result<Ending>) -> Ending {
    let mut ending = result.unwrap_or_else(|error| Ending {
        error: Some(without_repeated_causes(&error)),
        ..Ending::default()
    });
    // No command of a recording runs outside its guest.
    ending.command_findings.get_or_insert_default();
    ending
}

/// Runs the cluster, in the guest.
pub(crate) fn guest(arguments: &GuestArguments) -> Result<u8, Failure> {
    let directory = vm::guest::enter().map_err(Failure::usage)?;
    let plan = read_plan(&directory.plan())?;
    crate::plan::references::require_secrets(&plan.suite).map_err(Failure::usage)?;
    let network_mode = if arguments.relays { NetworkMode::Relays } else { NetworkMode::Namespaces };
    let network_mode =
        format!("{} in QEMU", network_mode.enter().map_err(Failure::harness)?.network_mode);
    let mut ending =
        run_cluster(&plan, &directory, network_mode, &Progress::new(plan.faults.len()), None);
    // They may read files that the run has written, which exist only here.
    if ending.origin.is_some() && !judge::commands(&plan).is_empty() {
        let history = judge::read_history(&directory.history()).map_err(Failure::harness)?;
        ending.command_findings = Some(judge::run_commands(&plan, &history, &directory.history()));
    }
    vm::guest::finish(&ending).map(|()| 0).map_err(Failure::harness)
}
