//! What all phases of a run share.

use anyhow::Result;
use checker::notes::Phase;
use results::RunDirectory;

use crate::plan::Plan;
use crate::run::clients::Clients;
use crate::run::evidence::service_log::ServiceLog;
use crate::run::history::recorder::Recorder;
use crate::run::nemesis::control::Session;
use crate::run::progress::Progress;

/// The inputs and outputs of a run.
#[derive(Clone, Copy)]
pub(crate) struct RunContext<'r> {
    pub(crate) plan: &'r Plan,
    pub(crate) clients: &'r Clients,
    pub(crate) directory: &'r RunDirectory,
    pub(crate) progress: &'r Progress,
    pub(crate) recorder: &'r Recorder,
    pub(crate) service: &'r ServiceLog,
    /// The source of the faults, if they are not planned.
    pub(crate) session: Option<&'r Session>,
}

impl RunContext<'_> {
    /// Announces and records the start of a phase.
    pub(crate) fn phase(&self, name: &str) -> Result<()> {
        self.progress.phase(name);
        self.recorder.note(&Phase { name: name.to_owned() })
    }
}
