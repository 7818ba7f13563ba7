//! Reduces the counterexamples of a store until each of their operations is needed.
//!
//! A counterexample follows one path or cycle of the graph, and its steps may contain a shorter one. So
//! the check is repeated on these steps, without each in turn. Any violation that it finds is one of the
//! whole store, because a read whose source is left out only counts for the order of its session.

use hashbrown::HashSet;

use crate::algorithms::orders::registers::{Registers, Source};
use crate::finding::Anomaly;
use crate::search::{Budget, Spent};

/// The steps that the repeated checks may examine, besides one for each step of the store.
const STEPS_MIN: usize = 100_000;

/// Shortens the `anomalies` that `check` has found in `registers`, and drops those that become equal.
/// When the budget is spent, the longest ones stay as they are.
pub(crate) fn minimize<'l>(
    registers: &Registers<'l>,
    mut anomalies: Vec<Anomaly>,
    budget: &Budget,
    check: impl Fn(&Registers<'l>) -> Result<Vec<Anomaly>, Spent>,
) -> Vec<Anomaly> {
    let mut steps_left = (STEPS_MIN + registers.steps.len()).min(budget.configurations);
    let mut check_part = |part: &[u32]| {
        steps_left = steps_left.checked_sub(part.len()).filter(|_| !budget.is_stopped())?;
        check(&registers.only(&happened(registers, part))).ok()
    };
    let mut by_length: Vec<&mut Anomaly> = anomalies.iter_mut().collect();
    by_length.sort_by_key(|anomaly| anomaly.witness.len());
    for anomaly in by_length {
        while let Some(shorter) = shorten(registers, anomaly, &mut check_part) {
            *anomaly = shorter;
        }
    }
    let mut distinct = HashSet::new();
    anomalies.retain(|anomaly| distinct.insert((anomaly.name.clone(), anomaly.because.clone())));
    anomalies
}

/// Returns the same anomaly without one or more of its steps. `None` if all are needed, or if
/// `check_part` gives up.
fn shorten(
    registers: &Registers<'_>,
    anomaly: &Anomaly,
    mut check_part: impl FnMut(&[u32]) -> Option<Vec<Anomaly>>,
) -> Option<Anomaly> {
    let line = |entry| registers.ledger().entry(entry).invoked as usize;
    let step = |invoked| registers.steps.binary_search_by_key(&invoked, |it| line(it.entry)).ok();
    let steps = anomaly.witness.iter().filter_map(|operation| step(operation.invoked));
    let steps: Vec<u32> = steps.map(|step| step as u32).collect();
    // The name lists the guarantees that cannot hold together, and fewer of them may suffice.
    let is_named = |name: &str| anomaly.name.split(" + ").any(|own| own == name);
    let parts = (0..steps.len()).map(|at| [&steps[..at], &steps[at + 1..]].concat());
    let mut found = parts.map_while(|part| check_part(&part)).flatten();
    found.find(|shorter| shorter.name.split(" + ").all(is_named))
}

/// Returns the steps of `part` that it shows to have happened: those that were answered, and those from
/// which one of these has read, also through other steps of `part`.
fn happened(registers: &Registers<'_>, part: &[u32]) -> Vec<u32> {
    let mut pending: Vec<u32> = part.to_vec();
    pending.retain(|step| registers.entry(*step).is_ok());
    let mut shown: HashSet<u32> = pending.iter().copied().collect();
    while let Some(step) = pending.pop() {
        if let Source::Of(write) = registers.step(step).reads
            && part.binary_search(&write).is_ok()
            && shown.insert(write)
        {
            pending.push(write);
        }
    }
    part.iter().copied().filter(|step| shown.contains(step)).collect()
}
