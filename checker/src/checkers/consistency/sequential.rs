//! Checks that one order of all operations agrees with the order of every session.
//!
//! Sequential consistency is linearizability without real time: the order of operations of
//! different clients matters only if a client could observe it. Unlike linearizability, it is not
//! local: it can hold for each key and fail for all keys together. So by default all keys are
//! checked together. The check of each key by itself is known as coherence, and is available
//! separately. Across keys the problem is NP-complete: if the budget is spent, the verdict is `Unknown`, and
//! the summary reports the result for each key.
//!
//! Source: Lamport, "How to Make a Multiprocessor Computer That Correctly Executes Multiprocess
//! Programs", 1979; Gibbons and Korach, "Testing Shared Memories", 1997, §3.

use rayon::prelude::*;

use super::sources::resolve;
use crate::algorithms::orders::registers::Registers;
use crate::algorithms::orders::ruling::Ruling;
use crate::algorithms::orders::sequence::{Sequence, sequence};
use crate::finding::{Checker, Finding};
use crate::histories::prose::{count, of_key};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Ledger, OfKey};
use crate::search::Budget;

/// Checks that one order of all operations agrees with the order of every session.
pub struct Sequential {
    keyspace: Keyspace,
    is_each_key: bool,
    budget: Budget,
}

impl Sequential {
    /// Checks the keys of `keyspace` together.
    pub fn new(keyspace: impl Into<Keyspace>) -> Sequential {
        let (keyspace, budget) = (keyspace.into(), Budget::default());
        Sequential { keyspace, is_each_key: false, budget }
    }

    /// Checks each key by itself (coherence).
    #[must_use]
    pub fn of_each_key(self) -> Sequential {
        Sequential { is_each_key: true, ..self }
    }

    /// Sets the budget for each search.
    #[must_use]
    pub fn within(self, budget: Budget) -> Sequential {
        Sequential { budget, ..self }
    }

    /// Checks every key by itself, in ascending order of keys.
    pub(crate) fn each_key<'l>(&self, ledger: &'l Ledger) -> Vec<(OfKey, Registers<'l>, Sequence)> {
        let keys = ledger.by_key(&self.keyspace);
        // The parallel iterator is indexed, so results keep the order of the keys.
        keys.into_par_iter()
            .map(|of| {
                let (registers, sequence) = self.decide(ledger, std::slice::from_ref(&of));
                (of, registers, sequence)
            })
            .collect()
    }

    /// Checks `keys` together. Returns the result, with the store that it is about.
    fn decide<'l>(&self, ledger: &'l Ledger, keys: &[OfKey]) -> (Registers<'l>, Sequence) {
        let registers = Registers::of_keys(ledger, keys);
        let result = sequence(&registers, &self.budget);
        let mut found = Vec::new();
        let check = |store: &Registers<'l>| match sequence(store, &self.budget) {
            Sequence::Order(order) => {
                found = order;
                Some(Vec::new())
            }
            Sequence::None(anomalies) => Some(anomalies),
            Sequence::Open(_) => None,
        };
        if let Sequence::Open(_) = result
            && let Some(resolved) = resolve(&registers, keys, &self.budget, check)
        {
            return (resolved, Sequence::Order(found));
        }
        (registers, result)
    }
}

impl Checker for Sequential {
    fn name(&self) -> &'static str {
        "sequential consistency"
    }

    fn check(&self, history: &History) -> Finding {
        let ledger = history.ledger();
        if self.is_each_key {
            let keys = self.each_key(ledger);
            let mut registers = Registers::of(ledger, &self.keyspace);
            registers.unjudged = keys.iter().flat_map(|(_, own, _)| own.unjudged.clone()).collect();
            let mut ruling = Ruling::of(&registers);
            for (of, _, sequence) in keys {
                match sequence {
                    Sequence::Order(_) => {}
                    Sequence::None(anomalies) => ruling.broken(anomalies),
                    Sequence::Open(why) => {
                        ruling
                            .open(why.reason.because(of_key(registers.name(of.key), &why.detail)));
                    }
                }
            }
            return ruling.finding(self.name(), &self.keyspace, "sequentially consistent by key");
        }
        let (registers, sequence) = self.decide(ledger, &ledger.by_key(&self.keyspace));
        let mut ruling = Ruling::of(&registers);
        match sequence {
            Sequence::Order(_) => {}
            Sequence::None(anomalies) => ruling.broken(anomalies),
            Sequence::Open(why) => {
                ruling.open(why);
                let (mut kept, mut judged) = (0, 0);
                for (_, _, sequence) in self.each_key(ledger) {
                    judged += 1;
                    match sequence {
                        Sequence::Order(_) => kept += 1,
                        Sequence::None(anomalies) => ruling.broken(anomalies),
                        Sequence::Open(_) => {}
                    }
                }
                let keys = count(judged, "key");
                ruling.note(format!(
                    "{kept} of {keys} sequentially consistent when checked separately"
                ));
            }
        }
        ruling.finding(self.name(), &self.keyspace, "sequentially consistent")
    }
}
