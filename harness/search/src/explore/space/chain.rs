//! Draws faults as a chain: each begins during the one before it, or as that heals.
//!
//! ```text
//! n1, the victim   ├── cut off ──────┤
//! n3                       ├ killed ┤          loses what it kept for n1 only in memory
//! n2                                ├── cut off ──┤   now quorums depend on n1
//! ```
//!
//! Replication hides one fault, and repairs its effects within a second. Faults at independent times seldom hit that
//! second, or the node that is being repaired. In a chain, every other fault is an outage that makes replicas differ.

use std::time::Duration;

use plan::fault::FaultSpec;
use plan::suite::Suite;
use plan::targets::Capability;

use super::Choices;
use super::faults::{self, FaultCandidate};

/// When the first fault begins, so that nodes have data by then.
const FIRST_FAULT_AT: Duration = Duration::from_millis(500);
/// How long an outage lasts: a node is marked down after a second.
const OUTAGES_MS: [u64; 3] = [400, 1500, 1500];
/// How long after an outage hints are under way, and a node has yet to catch up.
const REPAIR_DELAY: Duration = Duration::from_millis(150);

/// Whether a chain can be drawn. Membership changes take longer than a whole chain.
pub fn is_possible(suite: &Suite, candidates: &[FaultCandidate]) -> bool {
    suite.cluster.nodes > 1
        && suite.cluster.spares == 0
        && candidates.iter().any(|it| it.spec.describe().is_outage)
}

/// Adds a chain that begins at `victim`, and ends the faults phase with it. *Requires* [`is_possible`].
pub fn add(suite: &mut Suite, candidates: &[FaultCandidate], victim: &str, choices: &mut Choices) {
    suite.phases.faults = FIRST_FAULT_AT;
    for slot in 0..choices.one_of("length of a chain", [2, 3, 3, 4, 5]) {
        let (fault, lasting) = draw_fault(slot, candidates, choices);
        let fault = fault.with_target_node(|| draw_nodes(slot, suite, victim, choices));
        // Only keyspaces say which guarantees hold under two faults of one kind at once.
        let is_same_kind = |it: &&FaultSpec| {
            it.kind() == fault.kind() && !suite.cluster.supports(Capability::Placement)
        };
        let ends = suite.faults.iter().filter(is_same_kind).map(FaultSpec::timing);
        let earliest = ends.map(|it| it.at.unwrap_or_default() + it.lasting).max();
        let timed: Vec<_> = start_times(suite)
            .into_iter()
            .filter(|(_, at)| Some(*at) >= earliest)
            .map(|(label, at)| (label, faults::with_pace(&fault, faults::once(at, lasting))))
            .filter(|(_, fault)| faults::is_schedulable(&faults::with_fault(suite, fault.clone())))
            .collect();
        if timed.is_empty() {
            continue;
        }
        *suite =
            faults::with_fault(suite, choices.labelled(&format!("begin in a chain#{slot}"), timed));
    }
}

/// Draws a fault and its duration.
fn draw_fault<'o>(
    slot: usize,
    candidates: &'o [FaultCandidate],
    choices: &mut Choices,
) -> (&'o FaultSpec, Duration) {
    if slot.is_multiple_of(2) {
        let outages = candidates.iter().filter(|it| it.spec.describe().is_outage);
        let outage = faults::choose(slot, outages, choices);
        let lasting_ms = choices.one_of(&format!("milliseconds of an outage#{slot}"), OUTAGES_MS);
        return (&outage.spec, Duration::from_millis(lasting_ms));
    }
    let repeatable = candidates.iter().filter(|it| it.spec.timing().every.is_some());
    let fault = &faults::choose(slot, repeatable, choices).spec;
    (fault, fault.timing().lasting)
}

/// Returns all nodes in a ring that begins at the victim, or at one of its neighbours.
fn draw_nodes(slot: usize, suite: &Suite, victim: &str, choices: &mut Choices) -> Vec<String> {
    let count = suite.cluster.nodes;
    let steps = [("the victim", 0), ("the next", 1), ("the previous", count - 1)];
    let steps =
        if slot == 0 { 0 } else { choices.labelled(&format!("node in a chain#{slot}"), steps) };
    let ring = suite.node_names().into_iter().cycle();
    ring.skip_while(|node| node != victim).skip(steps).take(count).collect()
}

/// Returns the times at which the next fault may begin. At the last of them all nodes are free.
fn start_times(suite: &Suite) -> Vec<(&'static str, Duration)> {
    let Some(last) = suite.faults.last().map(FaultSpec::timing) else {
        return vec![("first", FIRST_FAULT_AT)];
    };
    let (begun, healed) = (last.at.unwrap_or_default(), suite.phases.faults);
    vec![
        ("during the last fault", begun + last.lasting * 2 / 3),
        ("as all heals", healed),
        ("during the repair", healed + REPAIR_DELAY),
    ]
}
