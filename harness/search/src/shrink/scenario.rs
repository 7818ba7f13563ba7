//! Shrinks a failing plan whose fault is a *scenario*: a sequence of steps (faults and waits) that repeats in rounds.
//! It first looks for an *excerpt* that still fails: a short plan with only that scenario, preferably repeating only
//! the failing round. Then it removes steps. The workloads are kept, because steps may wait for client operations.

use std::time::Duration;

use checker::{Anomaly, FaultWindow, Operation};
use plan::Plan;
use plan::fault::Act;
use plan::scenario::{ROUND_KEY, ROUNDS_COMPLETED_KEY, Scenario, ScenarioAct, ScenarioStep};
use plan::schedule::PlannedFault;
use serde_json::{Value, json};

use super::rates::ReproRate;
use super::run_script::with_faults;
use super::{Shrinker, is_valid};

/// The longest warm-up and recovery of an excerpt.
const EXCERPT_PHASE_MAX: Duration = Duration::from_secs(1);
/// The length of a short excerpt: enough for a race to recur, yet not much longer than it takes to start a cluster.
const SHORT_EXCERPT: Duration = Duration::from_secs(13);
/// The maximum number of batches, of `runs_per_candidate` runs each, in which one excerpt is replayed.
const BATCHES_MAX: usize = 4;

#[derive(Debug, PartialEq)]
struct RecordedRound {
    number: Option<usize>, // The number of the round that failed, if it is known.
    lasting: Duration,     // The mean length of a round.
}

impl Shrinker<'_> {
    /// Returns `None` if no candidate plan fails in most runs. `injected` has the times of the failing run's faults.
    pub(super) fn shrink_scenario(
        &mut self,
        injected: &[FaultWindow],
        anomalies: &[Anomaly],
    ) -> Option<Plan> {
        // An anomaly is evident once all operations of its counterexample (`witness`) have ended. Take the earliest.
        let end = |operation: &Operation| operation.ended.unwrap_or(operation.began);
        let found_at =
            anomalies.iter().filter_map(|anomaly| anomaly.witness.iter().map(end).max()).min();
        let excerpts = excerpts(&self.plan, injected, found_at.unwrap_or(u64::MAX));
        let excerpt = excerpts.into_iter().find(|plan| self.reproduces_half_the_time(plan));
        // If no excerpt fails often enough, fall back to removing whole faults while the usual workloads run.
        let mut plan = excerpt.or_else(|| self.minimize_with_generators())?;
        for fault_index in 0..plan.faults.len() {
            // Try removing fault steps before other steps, because the faults that remain say the most about the cause.
            for tries_fault_steps in [true, false] {
                let mut index = 0;
                while let Some(step) =
                    plan.faults[fault_index].act.scenario().and_then(|act| act.steps.get(index))
                {
                    let candidate = (step.fault().is_some() == tries_fault_steps)
                        .then(|| without_step(&plan, fault_index, index));
                    match candidate.filter(|plan| self.reproduces_twice(plan)) {
                        Some(smaller) => {
                            (self.print_progress)(&format!("     dropped {}", json!(step)));
                            plan = smaller;
                        }
                        None => index += 1,
                    }
                }
            }
        }
        Some(plan)
    }

    /// Replays an excerpt in batches, and saves it if about half of its runs fail. It gives up early only if fewer than
    /// a third fail, because rejecting a good excerpt by bad luck would leave us with a longer one.
    fn reproduces_half_the_time(&mut self, plan: &Plan) -> bool {
        for batch in 1..=BATCHES_MAX {
            // `measure` runs one batch, and returns whether `needed` runs failed, or `None` on a timeout or an error.
            let is_last =
                self.run_candidate(plan, /* needed */ 1).is_none() || batch == BATCHES_MAX;
            let ReproRate { reproduced, runs } = self.repro_rate(plan);
            if reproduced * 3 < runs.max(1) {
                break;
            }
            if batch > 1 && reproduced * 2 > runs || is_last && reproduced * 2 >= runs {
                return self.save(plan).map_err(|error| self.harness_error = Some(error)).is_ok();
            }
        }
        false
    }

    /// Whether most runs fail in each of two batches. With one batch, a plan that rarely fails could be kept by luck.
    fn reproduces_twice(&mut self, plan: &Plan) -> bool {
        let majority = self.options.runs_per_candidate / 2 + 1;
        is_valid(plan)
            && self.run_candidate(plan, majority) == Some(true)
            && self.reproduces(plan) == Some(true) // Runs the second batch, and saves the plan if it fails too.
    }
}

/// Returns plans with only the last scenario that began before `found_at` (in nanoseconds), the shortest first.
fn excerpts(plan: &Plan, injected: &[FaultWindow], found_at: u64) -> Vec<Plan> {
    let mut begun =
        injected.iter().rev().filter(|window| window.begin.is_some_and(|begin| begin <= found_at));
    let last = begun.find_map(|window| {
        let fault = plan.faults.iter().find(|fault| fault.fault == window.fault)?;
        Some((window, fault, fault.act.scenario()?))
    });
    let Some((window, fault, act)) = last else { return Vec::new() };
    let round = failing_round(window, injected, found_at);
    // Allow 1.5 times the recorded length of a round, because a replay may be slower than the original run.
    let one_round = Duration::from_secs(round.lasting.mul_f64(1.5).as_secs() + 1);
    let short = SHORT_EXCERPT.max(one_round);
    let mut excerpts = Vec::new();
    // Begin with a single round only if that is much shorter than a short excerpt.
    let first = if one_round * 3 < short { one_round } else { short };
    // Each variant is a duration and the only round to repeat. With `None`, the rounds vary as in the original.
    let variants = [(first, round.number), (short, round.number), (short, None), (short * 2, None)];
    for (lasting, number) in variants {
        let act = Act::new::<Scenario>(ScenarioAct { round: act.round.or(number), ..act.clone() });
        let (at, lasting) =
            (plan.suite.phases.warm_up.min(EXCERPT_PHASE_MAX), lasting.min(fault.lasting));
        let scenario = PlannedFault { at, lasting, after_operations: None, act, ..fault.clone() };
        let mut excerpt = with_faults(plan.clone(), &[scenario]);
        let phases = &mut excerpt.suite.phases;
        (phases.warm_up, phases.faults, phases.recovery) =
            (at, lasting, phases.recovery.min(EXCERPT_PHASE_MAX));
        if !excerpts.contains(&excerpt) {
            excerpts.push(excerpt);
        }
    }
    excerpts
}

/// Returns the last round of `scenario` that had begun a fault by `found_at`, with the mean length of a round.
fn failing_round(scenario: &FaultWindow, injected: &[FaultWindow], found_at: u64) -> RecordedRound {
    let (begin, end) = (scenario.begin.unwrap_or(0), scenario.end.unwrap_or(found_at));
    let steps = injected
        .iter()
        .filter(|window| window.begin.is_some_and(|at| begin <= at && at <= found_at.min(end)));
    let number = steps.filter_map(|step| step.evidence.get(ROUND_KEY)?.as_u64()).next_back();
    let rounds = scenario.evidence.get(ROUNDS_COMPLETED_KEY).and_then(Value::as_u64).unwrap_or(0);
    RecordedRound {
        number: number.map(|number| number as usize),
        lasting: Duration::from_nanos(end.saturating_sub(begin) / rounds.max(1)),
    }
}

/// Returns `plan` without step `index` of the scenario `plan.faults[fault]`, and without that step's `Stop`.
fn without_step(plan: &Plan, fault: usize, index: usize) -> Plan {
    let mut plan = plan.clone();
    plan.faults[fault].act.edit::<Scenario>(|ScenarioAct { steps, name, .. }| {
        let stop = steps.remove(index).fault().map(|fault| ScenarioStep::Stop(fault.label.clone()));
        if let Some(distance) = steps[index..].iter().position(|step| Some(step) == stop.as_ref()) {
            steps.remove(index + distance);
        }
        "shrunk".clone_into(name);
    });
    plan
}
