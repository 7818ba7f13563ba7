//! Skews the clock of a node, on the machine where it runs. Each active skew has a numbered slot in a control file. A
//! cooperating server reads that file itself; for others, an `LD_PRELOAD` library does. Go programs and static binaries
//! bypass that library, so we also patch their vDSO: the kernel's code in each process for reading the time.

use anyhow::{Context, Result};
use plan::skew::Skew;
use sandbox::clock::{ClockController, Slots, true_micros};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::Instance;

/// A request to change or inspect the skews of a node's clock.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum ClockRequest {
    /// Adds a skew. Returns its slot, or `None` if all slots are taken.
    Add(Skew),
    /// Ends the skew in a slot.
    Remove(usize),
    /// Returns how many clock reads the skew in a slot has changed, or `None` if the server applies skews itself.
    SkewedReads(usize),
    /// Patches the vDSO of processes that have started since the last patch. Returns the error text, or `None`.
    Patch,
    /// Returns a [`ClockState`].
    State,
}

/// The active skews, and the machine's time without any skew.
#[derive(Serialize, Deserialize)]
pub(crate) struct ClockState {
    pub(crate) slots: Slots,
    pub(crate) true_micros: u64,
}

impl Instance {
    pub(super) fn handle_clock_request(&mut self, request: &ClockRequest) -> Result<Value> {
        Ok(match request {
            ClockRequest::Add(skew) => {
                let slot = self.clock_controller()?.add(skew)?;
                self.copy_skews_to_vdso()?;
                json!(slot)
            }
            ClockRequest::Remove(slot) => {
                self.clock_controller()?.remove(*slot)?;
                json!(self.copy_skews_to_vdso()?)
            }
            ClockRequest::SkewedReads(slot) => {
                let via_library = self.clock_controller()?.skewed_reads(*slot)?;
                json!(self.vdso_clock.as_ref().map(|vdso| via_library + vdso.skewed_reads(*slot)))
            }
            ClockRequest::Patch => json!(self.patch_vdso()),
            ClockRequest::State => {
                json!(ClockState {
                    slots: self.clock_controller()?.slots()?,
                    true_micros: true_micros()
                })
            }
        })
    }

    fn clock_controller(&self) -> Result<&ClockController> {
        self.clock.as_ref().context("the plan has no clock faults")
    }

    fn copy_skews_to_vdso(&mut self) -> Result<()> {
        let slots = self.clock_controller()?.slots()?;
        if let Some(vdso) = &mut self.vdso_clock {
            vdso.set(&slots);
        }
        // A failure is ignored here, because the clock fault retries with `ClockRequest::Patch` and reports the error.
        self.patch_vdso();
        Ok(())
    }

    fn patch_vdso(&mut self) -> Option<String> {
        let vdso = self.vdso_clock.as_mut()?;
        let process = self.process.as_ref().filter(|process| process.exit().is_none())?;
        let mut failure = None;
        for pid in process.processes().ok()? {
            failure = vdso.update(pid).err().or(failure);
        }
        failure.map(|error| format!("{error:#}"))
    }
}
