//! Chooses the sources of reads whose value was written several times.
//!
//! With repeated values or deletes, causal and sequential consistency are NP-complete even for few
//! sessions. But they hold if they hold for one choice of sources, and a linearization of the key
//! is a good choice: it respects the order of each session, because a process invokes nothing after
//! an indeterminate operation. The choice is checked like any other store, so a verdict does not
//! depend on the linearization being right.

use hashbrown::HashMap;
use rayon::prelude::*;

use crate::algorithms::orders::registers::Registers;
use crate::algorithms::orders::ruling::{Ruling, gave_up};
use crate::checkers::Linearizability;
use crate::event::Function;
use crate::finding::Anomaly;
use crate::gaps::reason::Reason;
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};
use crate::model::{ModelName, Taken};
use crate::search::{Budget, Spent};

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
        && let Some(resolved) = linearized(&registers, &keys, budget)
        && check(&resolved).is_ok_and(|anomalies| anomalies.is_empty())
    {
        registers = resolved;
    }
    let mut ruling = Ruling::of(&registers);
    match result {
        Ok(anomalies) => ruling.broken(anomalies),
        Err(spent) => ruling.open(gave_up(spent)),
    }
    (registers, ruling)
}

/// Returns the store of `keys` with sources from linearizations, where `registers` have unclear
/// ones. `None` if there are none, or if one of these keys has no known linearization.
pub(super) fn linearized<'l>(
    registers: &Registers<'l>,
    keys: &[OfKey],
    budget: &Budget,
) -> Option<Registers<'l>> {
    let ledger = registers.ledger();
    let is_ambiguous =
        registers.unjudged.iter().any(|(_, why)| why.reason == Reason::AmbiguousWriter);
    if !is_ambiguous {
        return None;
    }
    let reasons: HashMap<_, _> =
        registers.unjudged.iter().map(|(key, why)| (*key, why.reason)).collect();
    let checker = Linearizability::register(Keyspace::all()).within(budget.clone());
    let linearize = |of: &OfKey| {
        let mut entries = of.entries.clone();
        entries.retain(|it| *ledger.function(ledger.entry(*it)) != Function::ReadReplica);
        let ruling = checker.judge(ledger, &entries, Taken::For(ModelName::Register), true);
        Some((of.key, ruling.order?))
    };
    let ambiguous =
        keys.par_iter().filter(|of| reasons.get(&of.key) == Some(&Reason::AmbiguousWriter));
    let orders: Vec<_> = ambiguous.map(linearize).collect::<Option<_>>()?;
    Some(Registers::resolved(ledger, keys, &orders.into_iter().collect()))
}
