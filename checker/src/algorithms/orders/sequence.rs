//! Decides sequential consistency, and reduces a violation to the fewest steps that have no order.
//!
//! The causal order of a linearizable history is already sequential, and a single key needs no
//! search. A violation of causal convergence also violates sequential consistency, and is found fast
//! and with a small proof. Violations without such a pattern are reduced by trying (`shrink`).

use std::collections::BTreeSet;

use hashbrown::{HashMap, HashSet};

use crate::AnomalyKind;
use crate::algorithms::orders::coherence::coherent_order;
use crate::algorithms::orders::interleaving::{Found, search};
use crate::algorithms::orders::patterns::{Causal, bad_patterns};
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::ruling::gave_up;
use crate::algorithms::orders::sorting::{causal_order, is_sequential};
use crate::algorithms::orders::telling;
use crate::finding::Anomaly;
use crate::gaps::reason::{Reason, Undecided};
use crate::search::{Budget, Meter};
use crate::shrink;

/// The result of the check for one order of all steps.
pub(crate) enum Sequence {
    /// There is a valid order, this one.
    Order(Vec<u32>),
    /// There is no valid order; these anomalies show it.
    None(Vec<Anomaly>),
    /// The search gave up, for this reason.
    Open(Undecided),
}

/// Checks whether `registers` have one order of all steps. If sources are unclear, it finds only
/// violations that exist for every possible source.
pub(crate) fn sequence(registers: &Registers<'_>, budget: &Budget) -> Sequence {
    let is_clear = !registers.steps.iter().any(|step| step.reads == Source::Unclear);
    let mut suspects = None;
    if is_clear && let Ok(order) = causal_order(registers) {
        if is_sequential(registers, &order) {
            return Sequence::Order(order);
        }
        if registers.keys.len() == 1 {
            match coherent_order(registers) {
                Ok(order) => return Sequence::Order(order),
                Err(steps) => suspects = Some(with_sources(registers, steps)),
            }
        }
    }
    match bad_patterns(registers, Causal::Convergence, budget) {
        Ok(anomalies) if anomalies.is_empty() => {}
        Ok(anomalies) => return Sequence::None(anomalies),
        Err(spent) => return Sequence::Open(gave_up(spent)),
    }
    if !is_clear {
        return Sequence::Open(
            Reason::AmbiguousWriter.because("the writer of some value that was read is unknown"),
        );
    }
    let mut meter = Meter::default();
    let suspects = match suspects.ok_or_else(|| search(registers, budget, &mut meter)) {
        Ok(suspects) => suspects,
        Err(Found::None) => (0..registers.steps.len() as u32).collect(),
        Err(Found::Order(order)) => return Sequence::Order(order),
        Err(Found::Spent(spent)) => {
            return Sequence::Open(budget.reason().because(format!("the search gave up {spent}")));
        }
    };
    Sequence::None(vec![without_order(registers, &suspects, budget, &mut meter)])
}

/// Reduces `suspects`, which are ascending and have no order, and explains the rest.
fn without_order(
    registers: &Registers<'_>,
    suspects: &[u32],
    budget: &Budget,
    meter: &mut Meter,
) -> Anomaly {
    let mut steps_left = budget.configurations;
    let fewest = shrink::minimal(suspects, |part| {
        steps_left = steps_left.checked_sub(part.len()).filter(|_| !budget.is_stopped())?;
        let part = registers.only(&sourced(registers, part));
        if part.keys.len() == 1 {
            return Some(coherent_order(&part).is_err());
        }
        match search(&part, budget, meter) {
            Found::Order(_) => Some(false),
            Found::None => Some(true),
            Found::Spent(_) => None,
        }
    });
    let fewest = sourced(registers, &fewest);
    telling::anomaly(registers, AnomalyKind::NoSequentialOrder, fewest.iter().copied(), |telling| {
        let sources = fewest.iter().filter_map(|read| match registers.step(*read).reads {
            Source::Of(write) => Some((write, *read)),
            _ => None,
        });
        let mut latest = HashMap::new();
        let sessions = fewest.iter().filter_map(|second| {
            Some((latest.insert(registers.step(*second).session, *second)?, *second))
        });
        let mut edges: Vec<(u32, u32)> = sessions.chain(sources).collect();
        edges.sort_unstable();
        edges.dedup();
        let causes: Vec<String> =
            edges.iter().map(|(first, second)| telling.cause(*first, *second)).collect();
        format!(
            "Then {}. However every order in which that holds has another write of the same key \
             between a read and what it returned: a contradiction.",
            causes.join("; ")
        )
    })
}

/// Returns those of `part` whose sources are also in it, applied repeatedly until nothing changes.
fn sourced(registers: &Registers<'_>, part: &[u32]) -> Vec<u32> {
    let mut kept: Vec<u32> = part.to_vec();
    let mut among: HashSet<u32> = kept.iter().copied().collect();
    loop {
        let before = kept.len();
        kept.retain(|step| match registers.step(*step).reads {
            Source::Of(write) if !among.contains(&write) => !among.remove(step),
            _ => true,
        });
        if kept.len() == before {
            return kept;
        }
    }
}

/// Returns `steps` with their sources and the sources of these, ascending.
fn with_sources(registers: &Registers<'_>, mut steps: Vec<u32>) -> Vec<u32> {
    let mut all = BTreeSet::new();
    while let Some(step) = steps.pop() {
        if all.insert(step)
            && let Source::Of(write) = registers.step(step).reads
        {
            steps.push(write);
        }
    }
    all.into_iter().collect()
}
