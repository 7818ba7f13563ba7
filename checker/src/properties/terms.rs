//! The options for checking a property, and the checkers and certificates that use them.

use crate::algorithms::isolation::bank_setup::BankSetup;
use crate::algorithms::orders::causes_first;
use crate::certificate::Certificate;
use crate::checkers::{
    Bank, Guess, Linearizability, Resurrection, Sequential, Transactions, UnknownInitial,
};
use crate::finding::Checker;
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::Level;
use crate::model::{FailedCas, ModelName};
use crate::pbs::PartialQuorum;
use crate::properties::Promise;
use crate::search::Budget;

/// Options for checking a promise.
#[derive(Clone, Debug, Default)]
pub struct Terms {
    /// The model of the keys; guessed from their functions if `None`.
    pub model: Option<ModelName>,
    /// What a failed compare-and-set says about the register.
    pub failed_cas: FailedCas,
    /// The store's quorums, from which the expected staleness of reads is computed.
    pub quorum: Option<PartialQuorum>,
    /// Whether the values of registers before the first line are unknown. If false, they are what
    /// the history [starts with](History::starting_with).
    pub is_initial_unknown: bool,
    /// The budget of each search.
    pub budget: Budget,
    /// The total and the accounts of banks.
    pub bank: BankSetup,
    /// Whether a log is valid although no poll reached its last records.
    pub allows_unpolled: bool,
}

impl Promise {
    /// Returns a certificate that proves the verdict on `history`, or `None` if the promise is not
    /// [certified](Promise::is_certified).
    pub fn certificate(self, history: &History, terms: &Terms) -> Option<Certificate> {
        let certificate = self.certificate_of(history, terms)?;
        if !terms.is_initial_unknown || !certificate.accuses() {
            return Some(certificate);
        }
        let guesses = UnknownInitial(self.strict_checker(terms)).excuses(history);
        if guesses.is_empty() {
            return Some(certificate);
        }
        let again = self.certificate_of(&Guess::applied(&guesses, history), terms)?;
        let why = Guess::told(&guesses, history.ledger());
        Some(certificate.where_also(again, &why))
    }

    fn certificate_of(self, history: &History, terms: &Terms) -> Option<Certificate> {
        let all = Keyspace::all;
        let order = || match self {
            Promise::Causal | Promise::Sessions => causes_first(history.ledger()),
            _ => Vec::new(),
        };
        match self {
            Promise::Linearizability => Some(terms.linearizability(all()).certificate(history)),
            Promise::Sequential => {
                Some(Sequential::new(all()).within(terms.budget.clone()).certificate(history))
            }
            Promise::Isolation(level) => {
                Some(terms.transactions(all(), level).certificate(history))
            }
            _ if self.is_certified() => {
                let finding = self.strict_checker(terms).check(history);
                let certificate = Certificate::unverified(self, history, finding, order);
                Some(Certificate { bank: terms.bank.clone(), ..certificate }.verified(history))
            }
            _ => None,
        }
    }

    /// Returns the checker of this promise, for all keys.
    pub fn checker(self, terms: &Terms) -> Box<dyn Checker> {
        let checker = self.strict_checker(terms);
        if self.definition().has_initial_values { terms.excusing(checker) } else { checker }
    }

    fn strict_checker(self, terms: &Terms) -> Box<dyn Checker> {
        match self {
            // Only a run must have replica reads.
            Promise::Resurrection => Box::new(Resurrection::new(Keyspace::all())),
            _ => self.checker_of(Keyspace::all(), 0, terms),
        }
    }
}

impl Terms {
    /// Wraps `judge` so that it reports no violation that an unknown initial value could explain.
    pub(crate) fn excusing(&self, judge: Box<dyn Checker>) -> Box<dyn Checker> {
        if self.is_initial_unknown { Box::new(UnknownInitial(judge)) } else { judge }
    }

    /// Returns the checker of the banks in `keyspace` with these options.
    pub(crate) fn bank(&self, keyspace: Keyspace) -> Bank {
        Bank::new(keyspace).with_setup(self.bank.clone())
    }

    /// Returns the checker of `level` for `keyspace` with these options.
    pub(crate) fn transactions(&self, keyspace: Keyspace, level: Level) -> Transactions {
        let judge = Transactions::new(keyspace, level).within(self.budget.clone());
        judge.where_initial_is_unknown(self.is_initial_unknown)
    }

    /// Returns the linearizability checker for `keyspace` with these options.
    pub fn linearizability(&self, keyspace: Keyspace) -> Linearizability {
        let judge = match self.model {
            Some(model) => Linearizability::of(model, keyspace),
            None => Linearizability::guessed(keyspace),
        };
        judge.where_failed_cas(self.failed_cas).within(self.budget.clone())
    }
}
