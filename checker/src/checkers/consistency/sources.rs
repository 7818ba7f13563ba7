//! Chooses the sources of reads whose value was written several times.
//!
//! With repeated values or deletes, causal and sequential consistency are NP-complete. But they hold
//! if they hold for one choice of sources, and a linearization of the key is a good choice: it
//! respects the order of each session, because a process invokes nothing after an indeterminate
//! operation. If the key has none, it may have one without a few stale reads. The remaining sources
//! are guessed, and guesses that lead to a violation are changed a few times.
//!
//! Each choice is checked like any other store, so no verdict depends on how it was found.

use hashbrown::HashSet;
use rayon::prelude::*;

use crate::algorithms::orders::counterexample::minimize;
use crate::algorithms::orders::registers::{Choice, Registers};
use crate::algorithms::orders::ruling::{Ruling, gave_up};
use crate::checkers::Linearizability;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::gaps::reason::Reason;
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};
use crate::model::{ModelName, Taken};
use crate::search::{Budget, Spent};
use crate::verdict::tally::KeyResult;

/// The most reads of a key that are left out to make it linearizable.
const STALE_READS_MAX: usize = 2;

/// The most choices of sources that are checked.
const CHOICES_MAX: usize = 4;

/// Applies `check` to the registers of `keyspace`. If it finds no violation but some sources are
/// unclear, tries again with a choice of sources. Returns the store that the result is about.
pub(super) fn check_store<'l>(
    ledger: &'l Ledger,
    keyspace: &Keyspace,
    budget: &Budget,
    check: impl Fn(&Registers<'l>) -> Result<Vec<Anomaly>, Spent>,
) -> (Registers<'l>, Ruling) {
    let keys = ledger.by_key(keyspace);
    let mut registers = Registers::of_keys(ledger, &keys);
    let result = check(&registers);
    if result.as_ref().is_ok_and(Vec::is_empty)
        && let Some(resolved) = resolve(&registers, &keys, budget, |store| check(store).ok())
    {
        registers = resolved;
    }
    let mut ruling = Ruling::of(&registers);
    match result {
        Ok(anomalies) => ruling.broken(minimize(&registers, anomalies, budget, check)),
        Err(spent) => ruling.open(gave_up(spent)),
    }
    (registers, ruling)
}

/// Returns the store of `keys` with a choice of sources in which `check` finds no violation. `None`
/// if `registers` have no unclear source, if no choice was found, or if `check` gave up.
pub(super) fn resolve<'l>(
    registers: &Registers<'l>,
    keys: &[OfKey],
    budget: &Budget,
    mut check: impl FnMut(&Registers<'l>) -> Option<Vec<Anomaly>>,
) -> Option<Registers<'l>> {
    let ledger = registers.ledger();
    let ambiguous =
        registers.unjudged.iter().filter(|(_, why)| why.reason == Reason::AmbiguousWriter);
    let ambiguous: HashSet<_> = ambiguous.map(|(key, _)| *key).collect();
    if ambiguous.is_empty() {
        return None;
    }
    let ambiguous = keys.par_iter().filter(|of| ambiguous.contains(&of.key));
    let orders: Vec<_> =
        ambiguous.filter_map(|of| Some((of.key, linearize(ledger, of, budget)?))).collect();
    let mut choice = Choice::following(orders);
    for _ in 0..CHOICES_MAX {
        let resolved = Registers::resolved(ledger, keys, Some(&choice));
        let anomalies = check(&resolved)?;
        if anomalies.is_empty() {
            return Some(resolved);
        }
        if !anomalies.iter().all(|anomaly| choice.avoid(anomaly, &resolved.guessed)) {
            break;
        }
    }
    None
}

/// Returns the numbers of the entries of a register in a linearization, which may lack a few reads.
fn linearize(ledger: &Ledger, of: &OfKey, budget: &Budget) -> Option<Vec<u32>> {
    let checker = Linearizability::register(Keyspace::all()).within(budget.clone());
    let mut entries = of.entries.clone();
    entries.retain(|it| *ledger.function(ledger.entry(*it)) != Function::ReadReplica);
    for _ in 0..=STALE_READS_MAX {
        let ruling = checker.judge(ledger, &entries, Taken::For(ModelName::Register), true);
        let KeyResult::Broken(anomalies) = ruling.judgement else { return ruling.order };
        let stale = anomalies.first()?.witness.iter().rfind(|it| it.f == Function::Read)?;
        entries.retain(|it| ledger.entry(*it).invoked as usize != stale.invoked);
    }
    None
}
