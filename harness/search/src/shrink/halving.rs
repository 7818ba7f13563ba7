//! The first step in shrinking a long run: repeatedly keeps the half of its faults that still shows the anomaly.
//!
//! If each fault causes the anomaly with a small probability, no short plan shows it in most runs, and
//! delta debugging keeps every fault. So a half is accepted when any of its runs shows the anomaly.

use plan::Plan;
use plan::schedule::PlannedFault;

use super::Shrinker;
use super::run_script::with_faults;

/// Shorter schedules are not halved, because the normal shrinking of operations and faults is quick enough for them.
const FAULTS_MIN: usize = 20;

impl Shrinker<'_> {
    /// Returns the plan with the shortest part of the schedule that showed the anomaly. Its workloads are unchanged.
    pub(super) fn halve_faults(&mut self) -> Option<Plan> {
        let has_fixed_times = self.plan.faults.iter().all(|fault| fault.after_operations.is_none());
        if self.plan.faults.len() < FAULTS_MIN || !has_fixed_times || !self.plan.script.is_empty() {
            return None;
        }
        let mut plan = self.plan.clone();
        while plan.faults.len() > 1 {
            let (early, late) = plan.faults.split_at(plan.faults.len() / 2);
            let mut halves = [early, late].map(|faults| excerpt(&plan, faults)).into_iter();
            let Some(half) = halves.find(|half| self.reproduces_at_least(half, 1) == Some(true))
            else {
                break;
            };
            plan = half;
        }
        (plan.faults.len() < self.plan.faults.len()).then_some(plan)
    }

    /// Returns the result of `halve_faults` if it has at most half as many faults as `faults`, those of another candidate.
    pub(super) fn halved_if_better(&self, faults: &[PlannedFault]) -> Option<&Plan> {
        self.halved_plan.as_ref().filter(|plan| plan.faults.len() * 2 <= faults.len())
    }
}

/// Returns `plan` with only `faults`, shifted to start after the warm-up, and a faults phase that ends with them.
fn excerpt(plan: &Plan, faults: &[PlannedFault]) -> Plan {
    let mut plan = with_faults(plan.clone(), faults);
    let first = faults.iter().map(|fault| fault.at).min().unwrap_or_default();
    let last = faults.iter().map(PlannedFault::end).max().unwrap_or_default();
    for fault in &mut plan.faults {
        fault.at = plan.suite.phases.warm_up + fault.at.saturating_sub(first);
    }
    plan.suite.phases.faults = last.saturating_sub(first);
    plan
}

#[cfg(test)]
mod tests {
    use plan::suite::{EmbeddedSuite, Suite};

    use super::*;

    #[test]
    fn the_late_half_becomes_a_valid_plan_of_half_the_length() {
        let suite =
            Suite::parse("suite", EmbeddedSuite::named("etcd-crashes").unwrap().text).unwrap();
        let plan = Plan::resolve(suite, 1);
        let half = excerpt(&plan, &plan.faults[plan.faults.len() / 2..]);
        Plan::parse("half", &serde_yaml::to_string(&half).unwrap()).unwrap();
        assert_eq!(half.faults[0].at, plan.suite.phases.warm_up);
        assert!(half.workload_duration() < plan.workload_duration().mul_f64(0.6));
    }
}
