//! The wall clock of a node on its machine: the control file, and the vDSO patch that mirrors it.

use anyhow::{Context, Result};
use plan::skew::Skew;
use sandbox::clock::{ClockController, Slots, true_micros};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Instance;

/// A request for the clock of a node. Each active skew has a slot.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum ClockRequest {
    /// Answered by the skew's slot, or `None` if all are taken.
    Add(Skew),
    /// Ends the skew in a slot.
    Remove(usize),
    /// Answered by how often the skew in a slot was read, or `None` if the server skews its clock itself.
    SkewedReads(usize),
    /// Applies the skews to new Go and static processes. Answered by why that failed, or `None`.
    Patch,
    /// Answered by a [`ClockState`].
    State,
}

/// The active skews, and the true time of the machine.
#[derive(Serialize, Deserialize)]
pub(crate) struct ClockState {
    pub(crate) slots: Slots,
    pub(crate) true_micros: u64,
}

impl Instance {
    pub(super) fn handle_clock_request(&mut self, request: &ClockRequest) -> Result<Value> {
        let answer = self.control_clock(request);
        answer.with_context(|| format!("failed to control the clock of {}", self.name))
    }

    fn control_clock(&mut self, request: &ClockRequest) -> Result<Value> {
        Ok(match request {
            ClockRequest::Add(skew) => {
                let slot = self.controller()?.add(skew)?;
                self.mirror_clock()?;
                json!(slot)
            }
            ClockRequest::Remove(slot) => {
                self.controller()?.remove(*slot)?;
                json!(self.mirror_clock()?)
            }
            ClockRequest::SkewedReads(slot) => {
                let preloaded = self.controller()?.skewed_reads(*slot)?;
                json!(self.vdso.as_ref().map(|vdso| preloaded + vdso.skewed_reads(*slot)))
            }
            ClockRequest::Patch => json!(self.patch_clock()),
            ClockRequest::State => {
                json!(ClockState { slots: self.controller()?.slots()?, true_micros: true_micros() })
            }
        })
    }

    fn controller(&self) -> Result<&ClockController> {
        self.clock.as_ref().context("the plan has no clock faults")
    }

    fn mirror_clock(&mut self) -> Result<()> {
        let slots = self.controller()?.slots()?;
        if let Some(vdso) = &mut self.vdso {
            vdso.set(&slots);
        }
        // The fault repeats a patch that fails, and reports why.
        self.patch_clock();
        Ok(())
    }

    fn patch_clock(&mut self) -> Option<String> {
        let vdso = self.vdso.as_mut()?;
        let process = self.process.as_ref().filter(|it| it.exit().is_none())?;
        let mut failure = None;
        for pid in process.processes().ok()? {
            failure = vdso.update(pid).err().or(failure);
        }
        failure.map(|error| format!("{error:#}"))
    }
}
