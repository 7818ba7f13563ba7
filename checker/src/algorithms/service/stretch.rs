//! Divides a run into times with the same active faults, and counts the operations answered in
//! each.
//!
//! Times with the same name are added up: `healthy` before and between faults, the kinds of active
//! faults (`partition`, `kill + partition`), `healed` after the last. A fault is active from the
//! moment it had taken effect until it had healed, or until the end of the run.

use std::collections::{BTreeMap, BTreeSet};

use crate::algorithms::durability::Act;
use crate::fault::FaultWindow;

/// The total time under the same faults.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Stretch {
    /// `healthy`, the kinds of active faults, or `healed`.
    pub(crate) name: String,
    /// The total length, in nanoseconds.
    pub(crate) length: u64,
    /// The number of operations answered in that time.
    pub(crate) answered: usize,
}

/// Divides the time of the requests in `asked` by `faults`; sorted by first appearance.
pub(crate) fn stretches(asked: &[Act<'_>], faults: &[FaultWindow]) -> Vec<Stretch> {
    let end = |act: &Act<'_>| act.entry.completed_at().unwrap_or(act.entry.began_at);
    let begin = asked.iter().map(|act| act.entry.began_at).min().unwrap_or_default();
    let end = asked.iter().map(end).max().unwrap_or_default();
    let cuts = cuts(faults, begin, end);
    let mut stretches: Vec<Stretch> = Vec::new();
    let mut place_of = BTreeMap::<String, usize>::new();
    let mut places = Vec::new();
    for bounds in cuts.windows(2) {
        let name = name(faults, bounds[0]);
        let place = *place_of.entry(name.clone()).or_insert(stretches.len());
        if place == stretches.len() {
            stretches.push(Stretch { name, length: 0, answered: 0 });
        }
        stretches[place].length += bounds[1] - bounds[0];
        places.push(place);
    }
    for act in asked.iter().filter(|act| act.is_ok()) {
        // An answer at the very end belongs to the last stretch.
        let after = cuts.partition_point(|cut| *cut <= act.entry.ended_at);
        if let Some(place) = places.get(after.saturating_sub(1)).or(places.last()) {
            stretches[*place].answered += 1;
        }
    }
    stretches
}

/// Returns the moments from `begin` to `end` at which a fault takes effect or heals, ascending.
fn cuts(faults: &[FaultWindow], begin: u64, end: u64) -> Vec<u64> {
    let turns = faults.iter().filter(|fault| fault.begin.is_some());
    let turns = turns.flat_map(|fault| [fault.begin, fault.end]).flatten();
    let turns = turns.filter(|turn| begin < *turn && *turn < end);
    turns.chain([begin, end]).collect::<BTreeSet<u64>>().into_iter().collect()
}

/// Returns the name of the time that starts at `moment`.
fn name(faults: &[FaultWindow], moment: u64) -> String {
    let begun = |fault: &&FaultWindow| fault.begin.is_some_and(|begin| begin <= moment);
    let is_over = |fault: &FaultWindow| fault.end.is_some_and(|end| end <= moment);
    let in_force = faults.iter().filter(begun).filter(|fault| !is_over(fault));
    let kinds: BTreeSet<&str> = in_force.map(|fault| fault.kind.as_str()).collect();
    let comes_more = faults.iter().any(|fault| fault.begin.is_some_and(|begin| begin > moment));
    match kinds.is_empty() {
        false => kinds.into_iter().collect::<Vec<&str>>().join(" + "),
        true if comes_more || !faults.iter().any(|fault| begun(&fault)) => "healthy".to_owned(),
        true => "healed".to_owned(),
    }
}
