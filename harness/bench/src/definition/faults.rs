//! Fits a benchmark's faults into its single *step*: a warm-up, followed by a measured time at one request rate.
//!
//! If the file has `phases`, they lie within the measured time, and the phase `warm-up` is the measured period before
//! the faults. Without `phases`, faults may happen at any point of the measured time.

use std::time::Duration;

use anyhow::{Result, bail, ensure};
use plan::Plan;
use plan::scenario::{ScenarioStep, Trigger};
use plan::suite::{Phases, ValidationError, yaml_path};

use super::Benchmark;

/// The measured time of a step with faults, unless the file has `phases` or a `duration`.
pub(super) const DURATION: Duration = Duration::from_secs(20);

/// Returns the total length of the phases in which clients send requests.
pub(super) fn working_time(phases: &Phases) -> Duration {
    phases.warm_up.saturating_add(phases.faults).saturating_add(phases.recovery)
}

/// Returns the phases of a step that is measured for `duration` after `warm_up`. The file may give its own.
pub(super) fn phases_of_step(
    file_phases: Option<&Phases>,
    warm_up: Duration,
    duration: Duration,
) -> Result<Phases, ValidationError> {
    let (before, faults) =
        file_phases.map_or((Duration::ZERO, duration), |phases| (phases.warm_up, phases.faults));
    let end = before.saturating_add(faults);
    let Some(recovery) = duration.checked_sub(end) else {
        let message = format!("must be at least {end:?}, when the phase `faults` ends");
        return Err(ValidationError::at(yaml_path!["bench", "duration"], message));
    };
    let quiesce = file_phases.map_or(Duration::from_secs(10), |phases| phases.quiesce);
    Ok(Phases { warm_up: warm_up + before, faults, recovery, quiesce })
}

impl Benchmark {
    /// Resolves the random choices of the faults with `seed`. Fails if a fault does not fit or needs a test's clients.
    pub fn plan(&self, seed: u64) -> Result<Plan> {
        let plan = Plan::resolve(self.suite.clone(), seed);
        let unscheduled = plan.unscheduled_faults().join(", ");
        ensure!(
            unscheduled.is_empty(),
            "the step has no room for {unscheduled}: raise `duration`, or move it"
        );
        for fault in &plan.faults {
            let steps = fault.act.scenario().map_or(&[][..], |scenario| &scenario.steps);
            let needed = steps.iter().find_map(|step| match step {
                ScenarioStep::Await(Trigger::Operations { .. }) => Some("await: operations"),
                ScenarioStep::PauseClients(_) => Some("pause-clients"),
                _ => None,
            });
            if let Some(key) = needed.or(fault.after_operations.map(|_| "after-operations")) {
                bail!(
                    "faults[{}] uses `{key}`, which needs the clients of `schism run`; use `at` or `sleep` in a benchmark",
                    fault.spec
                );
            }
        }
        Ok(plan)
    }
}
