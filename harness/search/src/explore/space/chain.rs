//! Generates a chain of faults for `schism explore`: each begins during the previous one, or just as that one heals.
//!
//! ```text
//! n1, the victim   ├── cut off ──────┤
//! n3                       ├ killed ┤          loses any hints for n1 that were only in memory
//! n2                                ├── cut off ──┤   now every quorum needs n1, which may be stale
//! ```
//!
//! Replication masks a single fault, and repair takes about a second, so randomly timed faults seldom disturb a repair.
//! Faults 1, 3 and 5 of a chain are *outages*, in which some nodes miss writes. `Choices` makes the random decisions,
//! and records each under a label, so that `explore` can later repeat or mutate it.

use std::time::Duration;

use plan::fault::FaultSpec;
use plan::suite::Suite;
use plan::targets::Capability;

use super::Choices;
use super::faults::{self, FaultCandidate};

/// When the first fault begins, so that nodes have data by then.
const FIRST_FAULT_AT: Duration = Duration::from_millis(500);
/// Possible outage durations. 1500 ms is long enough for peers to mark a node down, and is listed twice to favour it.
const OUTAGES_MS: [u64; 3] = [400, 1500, 1500];
/// This long after an outage, hinted handoff is typically under way, and the node still lacks some writes.
const REPAIR_DELAY: Duration = Duration::from_millis(150);

/// Whether `candidates` allow a chain. Suites with spare nodes get none, because a membership change outlasts a chain.
pub fn is_possible(suite: &Suite, candidates: &[FaultCandidate]) -> bool {
    suite.cluster.nodes > 1
        && suite.cluster.spares == 0
        && candidates.iter().any(|fault| fault.spec.describe().is_outage)
}

/// Adds a chain whose first fault hits `victim`. The faults phase ends with the chain. *Requires* [`is_possible`].
pub fn add(suite: &mut Suite, candidates: &[FaultCandidate], victim: &str, choices: &mut Choices) {
    suite.phases.faults = FIRST_FAULT_AT;
    for index in 0..choices.one_of("length of a chain", [2, 3, 3, 4, 5]) {
        let (fault, lasting) = draw_fault(index, candidates, choices);
        let fault = fault.with_target_node(|| draw_nodes(index, suite, victim, choices));
        // Two overlapping faults of one kind may exceed what the target tolerates. Allow them only if the harness knows
        // which nodes store each key (`Placement`), because it can then tell which guarantees must still hold.
        let must_not_overlap = |other: &&FaultSpec| {
            other.kind() == fault.kind() && !suite.cluster.supports(Capability::Placement)
        };
        let timings = suite.faults.iter().filter(must_not_overlap).map(FaultSpec::timing);
        let earliest = timings.map(|timing| timing.at.unwrap_or_default() + timing.lasting).max();
        let timed_variants: Vec<_> = start_times(suite)
            .into_iter()
            .filter(|(_, at)| Some(*at) >= earliest)
            .map(|(label, at)| (label, faults::with_timing(&fault, faults::once(at, lasting))))
            .filter(|(_, fault)| faults::is_schedulable(&faults::with_fault(suite, fault.clone())))
            .collect();
        if timed_variants.is_empty() {
            continue;
        }
        let chosen = choices.choose(&format!("begin in a chain#{index}"), timed_variants);
        *suite = faults::with_fault(suite, chosen);
    }
}

/// Draws the fault at position `index` of the chain, and its duration. Even positions get an outage.
fn draw_fault<'o>(
    index: usize,
    candidates: &'o [FaultCandidate],
    choices: &mut Choices,
) -> (&'o FaultSpec, Duration) {
    if index.is_multiple_of(2) {
        let outages = candidates.iter().filter(|fault| fault.spec.describe().is_outage);
        let outage = faults::choose(index, outages, choices);
        let lasting_ms = choices.one_of(&format!("milliseconds of an outage#{index}"), OUTAGES_MS);
        return (&outage.spec, Duration::from_millis(lasting_ms));
    }
    let periodic = candidates.iter().filter(|fault| fault.spec.timing().every.is_some());
    let fault = &faults::choose(index, periodic, choices).spec;
    (fault, fault.timing().lasting)
}

/// Returns all nodes, rotated so that the fault's target is first: `victim`, or one of its neighbours.
fn draw_nodes(index: usize, suite: &Suite, victim: &str, choices: &mut Choices) -> Vec<String> {
    let count = suite.cluster.nodes;
    let offsets = [("the victim", 0), ("the next", 1), ("the previous", count - 1)];
    let offset =
        if index == 0 { 0 } else { choices.choose(&format!("node in a chain#{index}"), offsets) };
    let ring = suite.node_names().into_iter().cycle();
    ring.skip_while(|node| node != victim).skip(offset).take(count).collect()
}

/// Returns the possible start times of the next fault, with labels. At the last one, no other fault is active.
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
