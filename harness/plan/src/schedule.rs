//! Draws the schedule of faults from the suite and the seed.
//!
//! Each entry of the suite is scheduled independently, once or repeatedly
//! ([`Pace`](crate::fault::FaultTiming)). Every fault ends before the faults phase does, so every
//! schedule ends with a healed cluster. Each entry draws from a random stream of its own, so adding
//! an entry does not move the faults of the others.
//!
//! A *swarm* suite uses a random subset of its entries and injects each of them faster, by a random
//! factor. Many kinds of faults at once hide each other's effects, so different subsets find
//! different bugs. Source: Groce et al., "Swarm Testing", ISSTA 2012.
//!
//! What a fault does in its window of time, and to which nodes, is drawn by its module in
//! `faults`. That no two disks are lost at once is ensured at run time, not here,
//! because the time a node needs to catch up is not known in advance.

use std::ops::Range;
use std::time::Duration;

use jiff::fmt::serde::unsigned_duration::friendly::compact::required as duration;
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use crate::fault::{Act, DrawContext, FaultTag, ResolvedSpec, TimedAct};
use crate::scenario::ScenarioStep;
use crate::seed::Seed;
use crate::suite::Suite;

/// How often the faults of one entry are drawn anew if no nodes are free.
const DRAW_ATTEMPTS: usize = 20;
/// Factor by which faults of a swarm come and go faster than the suite says.
const SWARM_SPEEDUP: Range<f64> = 1.0..4.0;

/// A fault with its time and duration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PlannedFault {
    /// Number within the run, counted from 1 in the order of begin.
    pub fault: u64,
    /// Index into the suite's faults.
    pub spec: usize,
    /// When the fault begins, since the start of the run.
    #[serde(with = "duration")]
    pub at: Duration,
    /// Begins the fault earlier, as soon as clients have begun this many operations, but not before
    /// the faults phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after_operations: Option<u64>,
    /// How long the fault lasts.
    #[serde(with = "duration")]
    pub lasting: Duration,
    /// The node in `act` that is replaced by the leader when the fault begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The role whose leader that is. `None`: any.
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

    /// Whether its nodes, or those of its steps, depend on the leader.
    pub fn needs_leader(&self) -> bool {
        self.leader.is_some()
            || self.act.scenario().is_some_and(|it| it.steps.iter().any(ScenarioStep::needs_leader))
    }

    /// Returns whether this fault may be active at some time of `period`.
    pub(crate) fn may_overlap(&self, period: Range<Duration>) -> bool {
        self.after_operations.is_some() || self.at < period.end && period.start < self.end()
    }
}

/// Returns the faults of a run ordered by begin, and the indices of entries that could not be
/// placed because other faults held their nodes during the whole phase.
pub fn draw(suite: &Suite, seed: Seed) -> (Vec<PlannedFault>, Vec<usize>) {
    let (mut planned, mut unplaced) = (Vec::new(), Vec::new());
    let mut entries = select_entries(suite, seed);
    // These are drawn first, because partitions depend on which nodes hold a key at that time, and which
    // data centres there are.
    entries.sort_by_key(|(spec, _)| !suite.faults[*spec].has(FaultTag::ChangesPlacement));
    entries.sort_by_key(|(spec, _)| !suite.faults[*spec].describe().is_exclusive);
    for (spec, speedup) in entries {
        let mut rng = seed.stream(&format!("fault/{spec}"));
        // Draws again only if all nodes were taken.
        let draws =
            (0..DRAW_ATTEMPTS).map(|_| draw_entry(suite, &planned, (spec, speedup), &mut rng));
        match draws.into_iter().find(|drawn| !drawn.is_empty()) {
            Some(faults) => planned.extend(faults),
            None => unplaced.push(spec),
        }
    }
    unplaced.sort_unstable();
    planned.sort_by_key(|fault| (fault.at, fault.spec));
    for (fault, number) in planned.iter_mut().zip(1..) {
        fault.fault = number;
    }
    (planned, unplaced)
}

/// Draws the faults of one entry of the suite, given the faults planned before.
fn draw_entry(
    suite: &Suite,
    planned: &[PlannedFault],
    (spec, speedup): (usize, f64),
    rng: &mut ChaCha8Rng,
) -> Vec<PlannedFault> {
    let fault = &suite.faults[spec];
    let mut drawn = Vec::new();
    for window in fault.timing().sped_up(speedup).windows(&suite.phases, rng) {
        let mut exclusive =
            planned.iter().filter(|it| suite.faults[it.spec].describe().is_exclusive);
        if exclusive.any(|it| {
            window.after_operations.is_some()
                || it.may_overlap(window.at..window.at + window.lasting)
        }) {
            continue;
        }
        let Ok(bound) = ResolvedSpec::new(fault, suite, Some(rng), &[]) else { continue };
        let follows_leader = bound.follows_leader;
        let acts = bound.spec.draw(&DrawContext { suite, planned, window, follows_leader }, rng);
        let leader = bound
            .leader
            .or_else(|| acts.first().filter(|_| follows_leader)?.act.most_affected_node());
        let place = |TimedAct { after, lasting, act }| {
            let (at, after_operations) = (window.at + after, window.after_operations);
            let (leader, role) = (leader.clone(), bound.role.clone());
            PlannedFault { fault: 0, spec, at, after_operations, lasting, leader, role, act }
        };
        drawn.extend(acts.into_iter().map(place));
    }
    drawn
}

/// Returns the entries that are used, each with the factor by which it is faster than the suite
/// says.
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
