//! How a promise is judged: the terms a caller sets, and the checker that follows from both.

use crate::certificate::Certificate;
use crate::finding::Checker;
use crate::history::History;
use crate::isolation::bank_setup::BankSetup;
use crate::judge::objects::{PerKey, counter, lock, log, queue, watch};
use crate::judge::{
    Availability, Bank, Causal, Convergence, Eventual, FalseSiblings, Guess, Linearizability,
    Liveness, LostWrites, Overdrafts, Resurrection, Sequential, Service, Sessions, SetFull,
    StaleReads, Staleness, Transactions, Uninterrupted, UnknownInitial,
};
use crate::keyspace::Keyspace;
use crate::level::Level;
use crate::model::{FailedCas, ModelName};
use crate::orders::causes_first;
use crate::pbs::PartialQuorum;
use crate::promise::{PROGRESS_WITHIN, Promise};
use crate::search::Budget;

/// The longest outage that `uninterrupted` allows. Nodes of a busy machine can be late by a second.
const OUTAGE_MAX: std::time::Duration = std::time::Duration::from_secs(2);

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
            Promise::Causal
            | Promise::Sessions
            | Promise::Set
            | Promise::Liveness
            | Promise::Bank
            | Promise::ConstantSum => {
                let finding = self.strict_checker(terms).check(history);
                let certificate = Certificate::unverified(self, history, finding, order);
                Some(Certificate { bank: terms.bank.clone(), ..certificate }.verified(history))
            }
            Promise::Eventual
            | Promise::LostWrites
            | Promise::Resurrection
            | Promise::Convergence
            | Promise::Staleness
            | Promise::Service
            | Promise::StaleReads
            | Promise::FalseSiblings
            | Promise::Log
            | Promise::Watch
            | Promise::Counter
            | Promise::AtLeastOnce
            | Promise::AtMostOnce
            | Promise::Fifo
            | Promise::Leases
            | Promise::Fencing
            | Promise::MutualExclusion
            | Promise::MajorityAvailability
            | Promise::TotalAvailability
            | Promise::Uninterrupted => None,
        }
    }

    /// Returns the checker of this promise, for all keys.
    pub fn checker(self, terms: &Terms) -> Box<dyn Checker> {
        match self {
            // An initial value would have no revision.
            Promise::Watch => self.strict_checker(terms),
            _ => terms.excusing(self.strict_checker(terms)),
        }
    }

    fn strict_checker(self, terms: &Terms) -> Box<dyn Checker> {
        match self {
            // Only a run must have replica reads.
            Promise::Resurrection => Box::new(Resurrection::new(Keyspace::all())),
            _ => self.checker_of(Keyspace::all(), 0, terms),
        }
    }

    /// Returns the checker of this property for one keyspace of a run, whose keys start without a
    /// value and have `replicas` copies each (0: not known).
    pub fn checker_of(
        self,
        keyspace: Keyspace,
        replicas: usize,
        terms: &Terms,
    ) -> Box<dyn Checker> {
        let (all, budget) = (keyspace, terms.budget.clone());
        let per_key =
            |keyspace, check_key| Box::new(PerKey { property: self, keyspace, check_key });
        match self {
            Promise::Linearizability => Box::new(terms.linearizability(all)),
            Promise::Sequential => Box::new(Sequential::new(all).of_each_key().within(budget)),
            Promise::Causal => Box::new(Causal::new(all).within(budget)),
            Promise::Sessions => Box::new(Sessions::new(all).within(budget)),
            Promise::Set => Box::new(SetFull::new(all)),
            Promise::Eventual => Box::new(Eventual::new(all)),
            Promise::LostWrites => Box::new(LostWrites::new(all).with_replicas(replicas)),
            Promise::Resurrection => Box::new(Resurrection::new(all).with_replicas(replicas)),
            Promise::Convergence => Box::new(Convergence::new(all).with_replicas(replicas)),
            Promise::Staleness => match terms.quorum {
                Some(quorum) => Box::new(Staleness::new(all).expecting(quorum)),
                None => Box::new(Staleness::new(all)),
            },
            Promise::Service => Box::new(Service::new(all)),
            Promise::Liveness => Box::new(Liveness::new(all, PROGRESS_WITHIN)),
            Promise::StaleReads => Box::new(StaleReads::new(all)),
            Promise::FalseSiblings => Box::new(FalseSiblings::new(all)),
            Promise::MajorityAvailability => {
                Box::new(Availability::majority(all).with_replicas(replicas))
            }
            Promise::TotalAvailability => Box::new(Availability::total(all)),
            Promise::Uninterrupted => Box::new(Uninterrupted::new(all, OUTAGE_MAX)),
            Promise::Log => {
                Box::new(log::Log { keyspace: all, allows_unpolled: terms.allows_unpolled })
            }
            Promise::Watch => Box::new(watch::Watches(all)),
            Promise::Counter => per_key(all, counter::check),
            Promise::AtLeastOnce => per_key(all, queue::check_at_least_once),
            Promise::AtMostOnce => per_key(all, queue::check_at_most_once),
            Promise::Fifo => per_key(all, queue::check_fifo),
            Promise::Leases => per_key(all, lock::check_leases),
            Promise::Fencing => per_key(all, lock::check_fencing),
            Promise::MutualExclusion => per_key(all, lock::check_mutual_exclusion),
            Promise::Bank => Box::new(terms.bank(all)),
            Promise::ConstantSum => {
                Box::new(terms.bank(all).where_overdrafts_are(Overdrafts::Allowed))
            }
            Promise::Isolation(level) => Box::new(terms.transactions(all, level)),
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
