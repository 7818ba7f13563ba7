//! Supports `schism up`, where the user injects faults interactively. The session runs as a *scenario* (a scripted
//! sequence of faults) whose steps arrive one by one, and it can be saved as a suite that repeats them.

use std::time::Duration;

use serde_json::json;

use super::{Scenario, ScenarioAct, ScenarioStep};
use crate::Plan;
use crate::fault::FaultTag;
use crate::fault::selector::NodeBindings;
use crate::suite::{DURATION_MAX, Suite, ValidationResult};
use crate::through_yaml::parse_entry;

/// The steps that an interactive session has run so far.
#[derive(Default)]
pub struct LiveRecording {
    /// The steps in the order in which they arrived.
    pub steps: Vec<ScenarioStep>,
    /// The total time spent in `await` steps, which wait for an event such as the election of a leader.
    pub await_time: Duration,
}

impl LiveRecording {
    /// Returns `suite` with these steps as its only faults.
    pub fn to_suite(&self, suite: &Suite) -> Suite {
        let mut suite = with_scenario(suite, &self.steps, self.time_limit());
        if self.steps.iter().all(|step| step.fault().is_none()) {
            suite.faults.clear();
        }
        suite
    }

    /// Returns the saved scenario's time limit. A rerun may be slower, so we triple the waits and add a margin.
    fn time_limit(&self) -> Duration {
        const MARGIN: Duration = Duration::from_secs(5);
        const OTHER_STEP_ESTIMATE: Duration = Duration::from_millis(100);
        let times = self.steps.iter().map(|step| match step {
            ScenarioStep::Sleep(time) => *time,
            _ => OTHER_STEP_ESTIMATE,
        });
        let limit = times.sum::<Duration>() + self.await_time * 3 + MARGIN;
        Duration::from_secs(limit.as_secs()).min(DURATION_MAX)
    }
}

/// Checks the rules that span several steps, such as that only a minority of nodes is ever corrupted. They concern
/// faults with lasting effects: those that leave a file corrupted, or change which nodes hold which keys. `bindings`
/// says which nodes a selector such as `leader` stands for.
pub fn validate_across_steps(
    steps: &[ScenarioStep],
    bindings: &NodeBindings,
    suite: &Suite,
) -> ValidationResult {
    let faults = steps.iter().filter_map(ScenarioStep::fault);
    let cross_step_tags = [FaultTag::KeepsCorruption, FaultTag::ChangesPlacement];
    for fault in faults.filter(|step| cross_step_tags.iter().any(|tag| step.spec.has_tag(*tag))) {
        // Besides resolving the selectors, `bind` validates the fault against this suite, which has all the steps.
        fault.bind(bindings, &with_scenario(suite, steps, DURATION_MAX))?;
    }
    Ok(())
}

fn with_scenario(suite: &Suite, steps: &[ScenarioStep], lasting: Duration) -> Suite {
    let limit = format!("{}ms", lasting.as_millis());
    let entry = json!({ "scenario": { "at": "0s", "lasting": limit, "steps": steps } });
    let mut suite = suite.clone();
    suite.faults = vec![parse_entry(&entry).expect("each step was parsed before")];
    suite.phases.faults = lasting;
    suite
}

impl Plan {
    /// Returns the plan of an interactive session. `tags` are the kinds of faults that its cluster will support, and
    /// are stored in `live_tags`. The only fault is an empty scenario, which will receive the steps. That scenario has
    /// the same seed as in [`LiveRecording::to_suite`], so a saved session repeats its random choices.
    pub fn live(suite: &Suite, seed: u64, tags: Vec<FaultTag>) -> Plan {
        let mut plan = Plan::resolve(with_scenario(suite, &[], Duration::from_millis(1)), seed);
        plan.faults[0].act.edit::<Scenario>(|act| act.live_tags = Some(tags));
        plan
    }

    /// Returns the planned injection (*act*) of the empty scenario, if this plan comes from [`Plan::live`].
    pub fn live_scenario(&self) -> Option<&ScenarioAct> {
        self.faults.first()?.act.scenario().filter(|act| act.live_tags.is_some())
    }
}
