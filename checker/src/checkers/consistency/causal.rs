//! Checks that no process sees an effect without its causes.
//!
//! Causal consistency is the strongest promise that a store can keep while it stays available in a
//! partition: a process that sees a write also sees every write that the writer had seen. Causal
//! *convergence* also requires that all sessions agree on one order of the writes, as in a store in
//! which the last of concurrent writes wins everywhere.
//!
//! All keys of the keyspace are checked as one store of registers, because causes travel from key
//! to key. `orders::patterns` lists the patterns that the two promises forbid.
//!
//! Source: Bouajjani, Enea, Guerraoui and Hamza, "On Verifying Causal Consistency", POPL 2017.

use super::sources::check_store;
use crate::algorithms::orders::patterns::{Causal as Guarantee, bad_patterns};
use crate::algorithms::orders::registers::Registers;
use crate::finding::{Checker, Finding};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::search::Budget;

/// Checks that no process sees an effect without its causes.
pub struct Causal {
    keyspace: Keyspace,
    promise: Guarantee,
    budget: Budget,
}

impl Causal {
    /// Checks the keys of `keyspace` together, as one store of registers.
    pub fn new(keyspace: impl Into<Keyspace>) -> Causal {
        let promise = Guarantee::Consistency;
        Causal { keyspace: keyspace.into(), promise, budget: Budget::default() }
    }

    /// Also requires that all sessions agree on one order of the writes.
    #[must_use]
    pub fn convergent(self) -> Causal {
        Causal { promise: Guarantee::Convergence, ..self }
    }

    /// Sets the budget, which limits the search for the sources of repeated values.
    #[must_use]
    pub fn within(self, budget: Budget) -> Causal {
        Causal { budget, ..self }
    }

    /// Returns the finding, with the store that it is about.
    pub(crate) fn decide<'h>(&self, history: &'h History) -> (Registers<'h>, Finding) {
        let (registers, ruling) =
            check_store(history.ledger(), &self.keyspace, &self.budget, |store| {
                bad_patterns(store, self.promise, &self.budget)
            });
        let good = match self.promise {
            Guarantee::Consistency => "causally consistent",
            Guarantee::Convergence => "causally convergent",
        };
        (registers, ruling.finding(self.name(), &self.keyspace, good))
    }
}

impl Checker for Causal {
    fn name(&self) -> &'static str {
        match self.promise {
            Guarantee::Consistency => "causal consistency",
            Guarantee::Convergence => "causal convergence",
        }
    }

    fn check(&self, history: &History) -> Finding {
        self.decide(history).1
    }
}
