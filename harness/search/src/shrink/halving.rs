//! *Shrinking* looks for a smaller plan that shows the same *anomaly* (violation) as a failed run. For a long run, this
//! is its first step: it repeatedly keeps the half of the faults that still shows the anomaly.
//!
//! If each fault causes the anomaly only with a small probability, a plan with fewer faults rarely shows it. The later
//! steps demand that most runs show it, so they would keep every fault. This step accepts a half if any run shows it.

use plan::Plan;
use plan::schedule::PlannedFault;

use super::Shrinker;
use super::run_script::with_faults;

/// Shorter schedules are not halved, because the normal shrinking of operations and faults is quick enough for them.
const FAULTS_MIN: usize = 20;

impl Shrinker<'_> {
    /// Returns the plan with the fewest faults that still showed the anomaly, or `None` if no fault could be dropped.
    pub(super) fn halve_faults(&mut self) -> Option<Plan> {
        // Halving moves faults to other times. So it skips plans in which a fault begins after a number of operations,
        // and plans with a `script`, which is a fixed list of client operations.
        let has_fixed_times = self.plan.faults.iter().all(|fault| fault.after_operations.is_none());
        if self.plan.faults.len() < FAULTS_MIN || !has_fixed_times || !self.plan.script.is_empty() {
            return None;
        }
        let mut plan = self.plan.clone();
        while plan.faults.len() > 1 {
            let (early, late) = plan.faults.split_at(plan.faults.len() / 2);
            let mut halves = [early, late].map(|faults| plan_with_only(&plan, faults)).into_iter();
            let Some(half) = halves.find(|half| self.reproduces_at_least(half, 1) == Some(true))
            else {
                break; // Neither half showed the anomaly in even one run, or the search ran out of time or failed.
            };
            plan = half;
        }
        (plan.faults.len() < self.plan.faults.len()).then_some(plan)
    }

    /// Returns the result of `halve_faults`, if it has at most half as many faults as another plan's `other_faults`.
    pub(super) fn much_smaller_plan(&self, other_faults: &[PlannedFault]) -> Option<&Plan> {
        self.halved_plan.as_ref().filter(|plan| plan.faults.len() * 2 <= other_faults.len())
    }
}

/// Returns `plan` with only `faults`, shifted to start after the warm-up, and a faults phase that ends with them.
fn plan_with_only(plan: &Plan, faults: &[PlannedFault]) -> Plan {
    let mut plan = with_faults(plan.clone(), faults);
    let first_start = faults.iter().map(|fault| fault.at).min().unwrap_or_default();
    let last_end = faults.iter().map(PlannedFault::end).max().unwrap_or_default();
    for fault in &mut plan.faults {
        fault.at = plan.suite.phases.warm_up + fault.at.saturating_sub(first_start);
    }
    plan.suite.phases.faults = last_end.saturating_sub(first_start);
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
        let half = plan_with_only(&plan, &plan.faults[plan.faults.len() / 2..]);
        Plan::parse("half", &serde_yaml::to_string(&half).unwrap()).unwrap();
        assert_eq!(half.faults[0].at, plan.suite.phases.warm_up);
        assert!(half.workload_duration() < plan.workload_duration().mul_f64(0.6));
    }
}
