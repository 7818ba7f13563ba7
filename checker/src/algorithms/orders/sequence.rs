//! Decides sequential consistency, and reduces a violation to the fewest steps that have no order.
//!
//! A violation of causal convergence also violates sequential consistency, and is found fast and
//! with a small proof, so it is checked first. Violations without such a pattern are reduced by
//! trying (`shrink`).

use hashbrown::HashSet;

use crate::AnomalyKind;
use crate::algorithms::orders::interleaving::{Found, search};
use crate::algorithms::orders::patterns::{Causal, bad_patterns};
use crate::algorithms::orders::registers::{Registers, Source};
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
    match bad_patterns(registers, Causal::Convergence, budget) {
        Ok(anomalies) if anomalies.is_empty() => {}
        Ok(anomalies) => return Sequence::None(anomalies),
        Err(halted) => return Sequence::Open(halted.undecided()),
    }
    if registers.steps.iter().any(|step| step.reads == Source::Unclear) {
        return Sequence::Open(
            Reason::AmbiguousWriter.because("the writer of some value that was read is unknown"),
        );
    }
    let mut meter = Meter::default();
    match search(registers, budget, &mut meter) {
        Found::Order(order) => Sequence::Order(order),
        Found::None => Sequence::None(vec![without_order(registers, budget, &mut meter)]),
        Found::Spent(spent) => {
            Sequence::Open(budget.reason().because(format!("the search gave up {spent}")))
        }
    }
}

fn without_order(registers: &Registers<'_>, budget: &Budget, meter: &mut Meter) -> Anomaly {
    let all: Vec<u32> = (0..registers.steps.len() as u32).collect();
    let fewest = shrink::minimal(&all, |part| {
        match search(&registers.only(&sourced(registers, part)), budget, meter) {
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
        let sessions = fewest.iter().filter_map(|second| {
            let before = |first: &&u32| registers.is_session_order(**first, *second);
            Some((*fewest.iter().rfind(before)?, *second))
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
    loop {
        let among: HashSet<u32> = kept.iter().copied().collect();
        let before = kept.len();
        kept.retain(|step| match registers.step(*step).reads {
            Source::Of(write) => among.contains(&write),
            _ => true,
        });
        if kept.len() == before {
            return kept;
        }
    }
}
