//! What all phases of a run share.

use anyhow::Result;
use checker::notes::Phase;
use results::RunDirectory;

use super::clients::Clients;
use super::control::Session;
use super::evidence::service_log::ServiceLog;
use super::progress::Progress;
use super::recorder::Recorder;
use crate::plan::Plan;

/// The inputs and outputs of a run.
#[derive(Clone, Copy)]
pub(super) struct RunContext<'r> {
    pub(super) plan: &'r Plan,
    pub(super) clients: &'r Clients,
    pub(super) directory: &'r RunDirectory,
    pub(super) progress: &'r Progress,
    pub(super) recorder: &'r Recorder,
    pub(super) service: &'r ServiceLog,
    /// The source of the faults, if they are not planned.
    pub(super) session: Option<&'r Session>,
}

impl RunContext<'_> {
    /// Announces and records the start of a phase.
    pub(super) fn phase(&self, name: &str) -> Result<()> {
        self.progress.phase(name);
        self.recorder.note(&Phase { name: name.to_owned() })
    }
}
