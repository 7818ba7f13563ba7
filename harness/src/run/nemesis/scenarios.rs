//! Records scenarios, and tells them the state of the faults that they have started.

use anyhow::Result;
use checker::{FaultWindow, Kind};

use super::Nemesis;
use super::notes::describe;
use crate::plan::schedule::PlannedFault;
use crate::run::fault::Evidence;

impl Nemesis {
    pub(crate) fn scenario_began(&self, scenario: &PlannedFault) -> Result<()> {
        self.record(Kind::Invoke, "begin", describe(scenario))?;
        self.record(Kind::Info, "begin", describe(scenario))
    }

    pub(crate) fn scenario_ended(
        &self,
        scenario: &PlannedFault,
        evidence: &Evidence,
    ) -> Result<()> {
        self.record(Kind::Invoke, "end", describe(scenario))?;
        self.record_end(scenario, evidence)
    }

    /// Adds the index of its step to the evidence of `fault`.
    pub(crate) fn note_step(&mut self, fault: u64, step: usize) {
        self.step_notes.entry(fault).or_default().insert(FaultWindow::STEP.into(), step.into());
    }

    pub(crate) fn allow_no_effect(&mut self, fault: u64) {
        self.step_notes.entry(fault).or_default().insert(FaultWindow::OPTIONAL.into(), true.into());
    }

    /// Returns the reason if `fault` was requested, but is not safe to inject yet.
    pub(crate) fn delay(&self, fault: u64) -> Option<&str> {
        self.held_back.get(&fault).map(|(_, why)| why.as_str())
    }

    /// Whether `fault` was healed, but its nodes are not back or its action still runs.
    pub(crate) fn is_recovering_from(&self, fault: u64) -> bool {
        self.behind.contains_key(&fault)
    }

    pub(crate) fn is_recovering(&self) -> bool {
        !self.behind.is_empty()
    }
}
