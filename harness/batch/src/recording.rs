//! Runs the cluster of a plan in a virtual machine that records it, or replays such a recording.
//!
//! The history is checked outside of the guest, by [`Pipeline::check`](run::pipeline::Pipeline::check).

use std::time::Duration;

use anyhow::Result;
use cluster::network_mode::NetworkMode;
use plan::{Plan, references};
use results::{RunDirectory, printable};
use run::checking;
use run::pipeline::{RunObserver, run_cluster, setup, without_repeated_causes};
use run::progress::{ProgressDisplay, status_line};
use vm::{Ending, Recording, StopPoint, Tools};

use super::executor::{signal_count, watch_signals};

/// The guest time that a run may take besides its phases.
const HANG_MARGIN: Duration = Duration::from_mins(30);

struct GuestConsole<'a>(&'a dyn RunObserver);

impl vm::Console for GuestConsole<'_> {
    fn print(&self, line: &str) {
        self.0.message(line);
    }

    fn status(&self, silence: Duration, text: &str) {
        status_line::update(silence, || printable::for_log(text, false));
    }

    fn signal_count(&self) -> u8 {
        signal_count()
    }
}

/// Runs the cluster in a guest. Fails only if the run cannot be set up.
pub fn record(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
    observer: &dyn RunObserver,
) -> Result<Ending> {
    setup::prepare(plan, observer)?;
    let mut options = plan.suite.record.clone().unwrap_or_default();
    // The guest resolves the plan's references again.
    let text = references::to_yaml(plan)?;
    options.environment.extend(secrets::references(&text).into_iter().map(|it| it.name));
    let uses_relays = network_mode == NetworkMode::Relays;
    let run = vm::Run {
        directory: directory.path(),
        arguments: Vec::from_iter(uses_relays.then(|| "--relays".to_owned())),
        options,
        timeout: 2 * (plan.working_time() + plan.suite.recovery_timeout()) + HANG_MARGIN,
    };
    Ok(run_guest(observer, |console| Tools::find()?.record(&run, console)))
}

/// Replays `recording` into `directory`, and waits for a debugger at `stop`.
pub fn replay(
    recording: &Recording,
    directory: &RunDirectory,
    stop: Option<StopPoint>,
    observer: &dyn RunObserver,
) -> Ending {
    run_guest(observer, |console| recording.replay(directory.path(), stop, console))
}

/// Calls `run` with signals taken over. An error becomes part of the result.
fn run_guest(
    observer: &dyn RunObserver,
    run: impl FnOnce(&GuestConsole<'_>) -> Result<Ending>,
) -> Ending {
    let result = watch_signals().and_then(|()| run(&GuestConsole(observer)));
    let mut ending = result.unwrap_or_else(|error| Ending {
        error: Some(without_repeated_causes(&error)),
        ..Ending::default()
    });
    // No command of a recording runs outside its guest.
    ending.command_findings.get_or_insert_default();
    ending
}

/// Runs the cluster and the plan's checker commands, inside the guest.
pub fn run_in_guest(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: NetworkMode,
) -> Result<()> {
    let network_mode = format!("{} in QEMU", network_mode.enter()?.network_mode);
    let mut ending =
        run_cluster(plan, directory, network_mode, &ProgressDisplay::new(plan.faults.len()), None);
    // They may read files that the run has written, which exist only here.
    if ending.origin.is_some() && !checking::commands(plan).is_empty() {
        let history = checking::read_history(&directory.history())?;
        ending.command_findings =
            Some(checking::run_commands(plan, &history, &directory.history()));
    }
    vm::guest::finish(&ending)
}
