//! Runs a plan's cluster in a QEMU guest that records the execution, or replays such a recording deterministically.
//!
//! The guest reports how the run ended: complete, interrupted or failed. The host then checks the history.

use std::time::Duration;

use anyhow::Result;
use cluster::network_mode::NetworkMode;
use plan::{Plan, references};
use results::{RunDirectory, printable};
use run::checking;
use run::pipeline::{RunObserver, format_error_chain, run_cluster, setup};
use run::progress::{ProgressDisplay, status_line};
use vm::{Recording, RunEnd, StopPoint, Tools};

use super::executor::{signal_count, watch_signals};

/// The guest time that a run may take beyond its planned phases before it counts as hung.
const HANG_MARGIN: Duration = Duration::from_mins(30);

struct GuestConsole<'a>(&'a dyn RunObserver);

impl vm::Console for GuestConsole<'_> {
    fn print(&self, line: &str) {
        self.0.message(line);
    }

    fn status(&self, log_interval: Duration, text: &str) {
        status_line::update(log_interval, || printable::for_log(text, /* colours */ false));
    }

    fn signal_count(&self) -> u8 {
        signal_count()
    }
}

/// Runs and records the cluster in a guest. Only setup errors are an `Err`; later errors are in [`RunEnd::error`].
pub fn record(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
    observer: &dyn RunObserver,
) -> Result<RunEnd> {
    setup::prepare(plan, observer)?;
    let mut options = plan.suite.record.clone().unwrap_or_default();
    // The guest expands the plan's references to environment variables again, so it needs those variables.
    let text = references::to_yaml(plan)?;
    options.environment.extend(secrets::references(&text).into_iter().map(|var| var.name));
    let uses_relays = network_mode == NetworkMode::Relays;
    let run = vm::Run {
        directory: directory.path(),
        arguments: Vec::from_iter(uses_relays.then(|| "--relays".to_owned())),
        options,
        timeout: 2 * (plan.workload_duration() + plan.suite.recovery_timeout()) + HANG_MARGIN,
    };
    Ok(run_guest(observer, |console| Tools::find()?.record(&run, console)))
}

/// Replays `recording` into `directory`. If `stop` is given, the guest pauses there and waits for a debugger.
pub fn replay(
    recording: &Recording,
    directory: &RunDirectory,
    stop: Option<StopPoint>,
    observer: &dyn RunObserver,
) -> RunEnd {
    run_guest(observer, |console| recording.replay(directory.path(), stop, console))
}

/// Installs the signal handlers, and calls `run`. Its error is stored in the returned outcome.
fn run_guest(
    observer: &dyn RunObserver,
    run: impl FnOnce(&GuestConsole<'_>) -> Result<RunEnd>,
) -> RunEnd {
    let result = watch_signals().and_then(|()| run(&GuestConsole(observer)));
    let mut outcome = result.unwrap_or_else(|error| RunEnd {
        error: Some(format_error_chain(&error)),
        ..RunEnd::default()
    });
    // The user's checker programs must run only in the guest. The host would run them if their findings were `None`.
    outcome.command_findings.get_or_insert_default();
    outcome
}

/// Runs the cluster and the user's checker programs (*checker commands*), inside the guest.
pub fn run_in_guest(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
) -> Result<()> {
    let mode_label = format!("{} in QEMU", network_mode.enter()?.network_mode);
    let mut outcome =
        run_cluster(plan, directory, mode_label, &ProgressDisplay::new(plan.faults.len()), None);
    // The user's checker programs may read files that exist only in the guest, so they run here. They need a history.
    let has_history = outcome.origin.is_some();
    if has_history && !checking::checker_commands(plan).is_empty() {
        let history = checking::read_history(&directory.history())?;
        outcome.command_findings =
            Some(checking::run_checker_commands(plan, &history, &directory.history()));
    }
    vm::guest::finish(&outcome)
}
