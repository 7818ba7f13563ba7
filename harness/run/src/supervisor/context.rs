//! `RunContext`, which gives every phase of a run (such as warm-up or faults) access to its plan, clients and outputs.

use anyhow::Result;
use checker::notes::Phase;
use plan::Plan;
use results::RunDirectory;

use crate::clients::Clients;
use crate::evidence::service_log::AvailabilityTracker;
use crate::history::recorder::Recorder;
use crate::nemesis::control::LiveSession;
use crate::progress::ProgressDisplay;

/// The inputs and outputs of a run.
#[derive(Clone, Copy)]
pub struct RunContext<'r> {
    /// The suite, with all random choices made.
    pub plan: &'r Plan,
    /// The workloads, and how they reach the nodes.
    pub clients: &'r Clients,
    /// Where the history and the logs go.
    pub directory: &'r RunDirectory,
    /// Shows the current phase and progress messages to the user.
    pub progress: &'r ProgressDisplay,
    /// Writes the history.
    pub recorder: &'r Recorder,
    /// Tracks availability: which nodes have answered which operations.
    pub availability: &'r AvailabilityTracker,
    /// Set in an interactive `schism up`, where the user requests faults through a control socket instead of a plan.
    pub session: Option<&'r LiveSession>,
}

impl RunContext<'_> {
    pub(crate) fn begin_phase(&self, name: &str) -> Result<()> {
        self.progress.set_phase(name);
        self.recorder.record_note(&Phase { name: name.to_owned() })
    }
}
