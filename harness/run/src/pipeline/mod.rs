//! The pipeline of one run, from a plan to a verdict.
//!
//! ```text
//! Plan -setup::enter-> isolated network -run_cluster-> RunEnd -Pipeline::check-> reports and Verdict
//! ```
//!
//! A `RunEnd` says how the cluster's run ended. [`Pipeline::execute`] does all steps. `schism run --record` calls them
//! separately to run the cluster inside a VM, and `schism up` does so to fork its process between two steps.

mod check;
mod error_chain;
mod runtime;
mod seal; // Masks the secrets in the run directory when the run ends.
pub mod setup;
mod time_budget;

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use checker::{Finding, Verdict};
use cluster::network_mode::NetworkMode;
use cluster::space::DiskFull;
use cluster::tasks::spawn;
use plan::Plan;
use results::{RunDirectory, Summary};
use vm::RunEnd;

pub use self::check::write_reports;
pub use self::error_chain::format_error_chain;
pub use self::runtime::run_until_signal;
pub use self::seal::MaskSecretsOnDrop;
pub use self::time_budget::TimeBudget;
use crate::nemesis::control::LiveSession;
use crate::progress::ProgressDisplay;
use crate::progress::signals::Interrupted;

/// Receives the messages that a run has for the user.
pub trait RunObserver {
    /// Shows a line about the setup, a note or a warning. Control characters in `line` are not escaped.
    fn message(&self, line: &str);
}

/// One run of a plan.
pub struct Pipeline<'a> {
    /// The suite, with all random choices made.
    pub plan: &'a Plan,
    /// Where the history, the logs and the reports go.
    pub directory: &'a RunDirectory,
    /// The shell command that reproduces the run, for its reports.
    pub reproduce_command: &'a str,
    /// The time limit of the checkers.
    pub time_budget: Duration,
    /// Whether a batch of runs started this process. If so, a signal does not interrupt the checkers.
    pub is_child: bool,
    /// Receives the messages for the user.
    pub observer: &'a dyn RunObserver,
    /// Called once the reports are written. An interrupted run calls it too, before returning its error.
    pub on_checked: &'a dyn Fn(&Summary, &[Finding]) -> Result<()>,
}

impl Pipeline<'_> {
    /// Runs the plan, checks its history, and writes the reports.
    ///
    /// *Requires* a single-threaded process, because Linux forbids a multi-threaded one to enter a new user namespace.
    pub fn execute(&self, network_mode: NetworkMode) -> Result<Verdict> {
        let mode_name = setup::enter(self.plan, network_mode, self.observer)?;
        let progress = ProgressDisplay::new(self.plan.faults.len());
        let run_end = run_cluster(self.plan, self.directory, mode_name, &progress, None);
        self.check(&run_end, Some(progress))
    }
}

/// Runs the cluster until its history is complete or a signal arrives. `network_mode` is the mode's name. Only
/// `schism up` passes a `session`, with which faults come from a control socket instead of the plan.
pub fn run_cluster(
    plan: &Plan,
    directory: &RunDirectory,
    network_mode: String,
    progress: &Arc<ProgressDisplay>,
    session: Option<&LiveSession>,
) -> RunEnd {
    let error = run_until_signal(async {
        let display = spawn(Arc::clone(progress).keep_updating());
        let result = crate::execute(plan, directory, progress, session).await;
        let result = result.map_err(|error| {
            DiskFull::from_error(&error, directory.path()).map_or(error, Into::into)
        });
        display.abort();
        result
    })
    .err();
    // `progress` also holds the history's recorder. Without a complete history, `origin` (its start time) is `None`.
    let recorder = progress.recorder().filter(|_| progress.finish_history());
    RunEnd {
        network_mode,
        command_findings: None, // The suite's external checker commands have not run yet.
        origin: recorder.map(|recorder| recorder.clock().wall_start),
        is_interrupted: error.as_ref().is_some_and(anyhow::Error::is::<Interrupted>),
        error: error.as_ref().map(format_error_chain),
    }
}
