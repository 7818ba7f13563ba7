//! Schedules the faults of a benchmark. It has one *step*: an unmeasured warm-up, then a measured time at a fixed rate.
//!
//! The benchmark file's `phases` divide the measured time into a baseline, the faults and a recovery. The file calls
//! the baseline `phases.warm-up`, although it is measured. Without `phases`, faults may span all of the measured time.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use plan::Plan;
use plan::scenario::{ScenarioStep, Trigger};
use plan::suite::{Phases, ValidationError, yaml_path};

use super::Benchmark;

/// The measured time of a step with faults, unless the benchmark file has `phases` or a `duration`.
pub(super) const DEFAULT_DURATION: Duration = Duration::from_secs(20);

/// Returns the total length of the phases in which clients send requests.
pub(super) fn working_time(phases: &Phases) -> Duration {
    phases.warm_up.saturating_add(phases.faults).saturating_add(phases.recovery)
}

/// Returns the phases of the whole step, which lasts `warm_up + duration`. `recovery` gets the time after the faults.
pub(super) fn phases_of_step(
    file_phases: Option<&Phases>,
    warm_up: Duration,
    duration: Duration,
) -> Result<Phases, ValidationError> {
    let (baseline, faults) =
        file_phases.map_or((Duration::ZERO, duration), |phases| (phases.warm_up, phases.faults));
    let end = baseline.saturating_add(faults);
    let Some(recovery) = duration.checked_sub(end) else {
        let message = format!("must be at least {end:?}, when the phase `faults` ends");
        return Err(ValidationError::at(yaml_path!["bench", "duration"], message));
    };
    let quiesce = file_phases.map_or(Duration::from_secs(10), |phases| phases.quiesce);
    Ok(Phases { warm_up: warm_up + baseline, faults, recovery, quiesce })
}

impl Benchmark {
    /// Draws the faults from `seed`. Fails if one does not fit into the step, or needs the clients of `schism run`.
    pub fn plan(&self, seed: u64) -> Result<Plan> {
        let plan = Plan::resolve(self.suite.clone(), seed);
        let unscheduled = plan.unscheduled_faults().join(", ");
        ensure!(
            unscheduled.is_empty(),
            "the step has no room for {unscheduled}: raise `duration`, or move it"
        );
        for fault in &plan.faults {
            let steps = fault.act.scenario().map_or(&[][..], |scenario| &scenario.steps);
            let client_key = steps.iter().find_map(|step| match step {
                ScenarioStep::Await(Trigger::Operations { .. }) => Some("await: operations"),
                ScenarioStep::PauseClients(_) => Some("pause-clients"),
                _ => None,
            });
            if let Some(key) = client_key.or(fault.after_operations.map(|_| "after-operations")) {
                bail!(
                    "faults[{}] uses `{key}`, which needs the clients of `schism run`; use `at` or `sleep` in a benchmark",
                    fault.spec
                );
            }
        }
        Ok(plan)
    }
}
