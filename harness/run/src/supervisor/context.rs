//! What all phases of a run share.

use anyhow::Result;
use checker::notes::Phase;
use plan::Plan;
use results::RunDirectory;

use crate::clients::Clients;
use crate::evidence::service_log::ServiceLog;
use crate::history::recorder::Recorder;
use crate::nemesis::control::LiveSession;
use crate::progress::ProgressDisplay;

/// The inputs and outputs of a run.
#[derive(Clone, Copy)]
pub struct RunContext<'r> {
    pub plan: &'r Plan,
    pub clients: &'r Clients,
    pub directory: &'r RunDirectory,
    pub progress: &'r ProgressDisplay,
    pub recorder: &'r Recorder,
    pub service: &'r ServiceLog,
    /// The source of the faults, if they are not planned.
    pub session: Option<&'r LiveSession>,
}

impl RunContext<'_> {
    /// Announces and records the start of a phase.
    pub(crate) fn phase(&self, name: &str) -> Result<()> {
        self.progress.phase(name);
        self.recorder.note(&Phase { name: name.to_owned() })
    }
}
