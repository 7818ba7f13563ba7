//! Draws the time windows of a run's faults from a suite and a seed. Each kind of fault then chooses its nodes.
//!
//! Each fault entry of the suite has its own random stream, so adding an entry does not move the faults of the others.
//! Every fault ends within the run's faults phase, so every schedule ends with a healed cluster. A schedule may lose a
//! second disk before the first has been refilled from replicas; only the run can observe that, so the run prevents it.
//!
//! A *swarm* suite uses a random subset of its entries, each sped up by a random factor. Faults mask each other's
//! effects, so different subsets find different bugs (Groce et al., "Swarm Testing", ISSTA 2012).

use std::cmp::Reverse;
use std::ops::Range;
use std::time::Duration;

use itertools::Itertools as _;
use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::configuration::Reconfiguration;
use crate::fault::{Act, DrawContext, FaultPeriod, FaultTag, ResolvedSpec, TimedAct};
use crate::scenario::ScenarioStep;
use crate::seed::Seed;
use crate::suite::Suite;

/// How many times an entry of the suite's `faults` is drawn before it is left out because its nodes are never free.
const DRAW_ATTEMPTS: usize = 20;
/// The range of the factor by which a swarm suite speeds up an entry.
const SWARM_SPEEDUP: Range<f64> = 1.0..4.0;

/// A fault with its time and duration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PlannedFault {
    /// The fault's number, counted from 1 in the order of start times.
    pub fault: u64,
    /// The index of the entry in the suite's `faults` from which it was drawn.
    pub spec: usize,
    /// When the fault begins, since the start of the run.
    #[serde(with = "duration")]
    pub at: Duration,
    /// If set, the fault begins before `at` once clients have begun this many operations, but only in the faults phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_operations: Option<u64>,
    /// How long the fault lasts.
    #[serde(with = "duration")]
    pub lasting: Duration,
    /// If the fault targets the leader: the placeholder node in `act` that the real leader replaces when it begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The role (node group) whose leader replaces that placeholder. With `None`, the leader may be of any role.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// What the fault does, and to which nodes.
    pub act: Act,
}

impl PlannedFault {
    /// Returns when the fault ends, since the start of the run.
    pub fn end(&self) -> Duration {
        self.at + self.lasting
    }

    /// Whether its nodes, or those of its scenario steps, depend on the leader.
    pub fn needs_leader(&self) -> bool {
        let mut steps = self.act.scenario().into_iter().flat_map(|scenario| &scenario.steps);
        self.leader.is_some() || steps.any(ScenarioStep::needs_leader)
    }

    /// Returns the changes of the cluster's configuration that this fault or its scenario steps make.
    pub(crate) fn reconfigurations(&self, suite: &Suite) -> impl Iterator<Item = Reconfiguration> {
        let steps = self.act.scenario().into_iter().flat_map(|scenario| &scenario.steps);
        let step_changes = steps.filter_map(|step| step.fault()?.reconfiguration(suite));
        step_changes.chain(self.act.reconfiguration.clone())
    }

    fn earliest_start(&self) -> Duration {
        if self.after_operations.is_some() { Duration::ZERO } else { self.at }
    }

    /// Returns whether this fault may be active at some time of `period`.
    pub(crate) fn may_overlap(&self, period: Range<Duration>) -> bool {
        self.after_operations.is_some() || self.at < period.end && period.start < self.end()
    }
}

/// Returns the faults ordered by start time, and the indices of the entries for which no nodes were ever free.
pub fn draw(suite: &Suite, seed: Seed) -> (Vec<PlannedFault>, Vec<usize>) {
    let (mut planned, mut unplaced) = (Vec::new(), Vec::new());
    let mut entries = select_entries(suite, seed);
    entries.retain(|(spec, _)| suite.faults[*spec].left_to_other_seeds(seed.0).is_none());
    // The sorts are stable. Faults that no other may overlap come first. Next come those that move keys between nodes,
    // because a partition that isolates a key's replicas must know where they are by then.
    entries.sort_by_key(|(spec, _)| !suite.faults[*spec].has_tag(FaultTag::ChangesPlacement));
    entries.sort_by_key(|(spec, _)| !suite.faults[*spec].describe().is_exclusive);
    for (spec, speedup) in entries {
        let mut rng = seed.stream(&format!("fault/{spec}"));
        let lazy_draws =
            (0..DRAW_ATTEMPTS).map(|_| draw_entry(suite, &planned, (spec, speedup), &mut rng));
        match lazy_draws.into_iter().find(|drawn| !drawn.is_empty()) {
            Some(faults) => planned.extend(faults),
            None => unplaced.push(spec),
        }
    }
    unplaced.sort_unstable();
    planned.sort_by_key(|fault| (fault.at, fault.spec));
    for (planned_fault, number) in planned.iter_mut().zip(1..) {
        planned_fault.fault = number;
    }
    (planned, unplaced)
}

/// Draws the faults of `suite.faults[spec]`. The result is empty if all of them conflict with those already `planned`.
fn draw_entry(
    suite: &Suite,
    planned: &[PlannedFault],
    (spec, speedup): (usize, f64),
    rng: &mut ChaCha8Rng,
) -> Vec<PlannedFault> {
    let fault = &suite.faults[spec];
    let reconfigures = |other: &&PlannedFault| other.reconfigurations(suite).next().is_some();
    let reconfigurations = &planned.iter().filter(reconfigures).cloned().collect_vec();
    let (mut drawn, mut sweep) = (Vec::new(), OverlapSweep::new(planned));
    for window in fault.timing().sped_up(speedup).draw_periods(&suite.phases, rng) {
        let overlapping = sweep.advance_to(window);
        let context =
            DrawContext { suite, overlapping, reconfigurations, window, follows_leader: false };
        let is_exclusive = |other: &PlannedFault| suite.faults[other.spec].describe().is_exclusive;
        if overlapping.iter().any(is_exclusive) {
            continue;
        }
        let Ok(resolved) = ResolvedSpec::new(fault, suite, Some(rng), &[]) else { continue };
        let follows_leader = resolved.follows_leader;
        let acts = resolved.spec.draw(&DrawContext { follows_leader, ..context }, rng);
        let leader = resolved
            .leader_placeholder
            .or_else(|| acts.first().filter(|_| follows_leader)?.act.most_affected_node());
        let to_planned = |TimedAct { after, lasting, act }| {
            let (at, after_operations) = (window.at + after, window.after_operations);
            let (leader, role) = (leader.clone(), resolved.role.clone());
            PlannedFault { fault: 0, spec, at, after_operations, lasting, leader, role, act }
        };
        drawn.extend(acts.into_iter().map(to_planned));
    }
    drawn
}

/// Finds the planned faults that may overlap each of a series of windows, in one pass over both.
struct OverlapSweep<'a> {
    /// The faults that begin after the latest window, the earliest last.
    future: Vec<&'a PlannedFault>,
    overlapping: Vec<PlannedFault>,
}

impl<'a> OverlapSweep<'a> {
    fn new(planned: &'a [PlannedFault]) -> Self {
        let future = planned.iter().sorted_by_key(|fault| Reverse(fault.earliest_start()));
        OverlapSweep { future: future.collect(), overlapping: Vec::new() }
    }

    /// Returns the faults that may overlap `window`. *Requires* that it begins after the previous one has ended.
    fn advance_to(&mut self, window: FaultPeriod) -> &[PlannedFault] {
        // A window that begins after a number of operations may begin at any time.
        let period = match window.after_operations {
            Some(_) => Duration::ZERO..Duration::MAX,
            None => window.at..window.at + window.lasting,
        };
        while let Some(fault) = self.future.pop_if(|fault| fault.earliest_start() < period.end) {
            self.overlapping.push(fault.clone());
        }
        self.overlapping.retain(|fault| fault.may_overlap(period.clone()));
        &self.overlapping
    }
}

/// Returns the index and the speed-up factor of each entry to schedule.
fn select_entries(suite: &Suite, seed: Seed) -> Vec<(usize, f64)> {
    let all = 0..suite.faults.len();
    if !suite.swarm {
        return all.map(|spec| (spec, 1.0)).collect();
    }
    let mut rng = seed.stream("swarm");
    let always_included = rng.random_range(all.clone());
    all.map(|spec| (spec, rng.random(), rng.random_range(SWARM_SPEEDUP)))
        .filter(|&(spec, is_included, _)| is_included || spec == always_included)
        .map(|(spec, _, speedup)| (spec, speedup))
        .collect()
}
