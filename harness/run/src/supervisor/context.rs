//! The references that all phases of a run share.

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
    /// Shows phases and notes to the user.
    pub progress: &'r ProgressDisplay,
    /// Writes the history.
    pub recorder: &'r Recorder,
    /// Tracks availability: which nodes have answered which operations.
    pub availability: &'r AvailabilityTracker,
    /// Set if the cluster was started by `schism up`, so that its faults come from the control socket.
    pub session: Option<&'r LiveSession>,
}

impl RunContext<'_> {
    /// Announces and records the start of a phase.
    pub(crate) fn begin_phase(&self, name: &str) -> Result<()> {
        self.progress.set_phase(name);
        self.recorder.record_note(&Phase { name: name.to_owned() })
    }
}
