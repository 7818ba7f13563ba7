//! The options for checking a property, and the checkers that use them.

use crate::algorithms::durability::Conflicts;
use crate::algorithms::isolation::bank_setup::BankSetup;
use crate::checkers::{Bank, Linearizability, Order, Transactions, UnknownInitial};
use crate::finding::Checker;
use crate::keyspace::Keyspace;
use crate::level::Level;
use crate::model::{FailedCas, ModelName};
use crate::pbs::PartialQuorum;
use crate::search::Budget;

/// Options for checking a promise.
#[derive(Clone, Debug, Default)]
pub struct CheckSettings {
    /// The model of the keys; guessed from their functions if `None`.
    pub model: Option<ModelName>,
    /// What a failed compare-and-set says about the register.
    pub failed_cas: FailedCas,
    /// The store's quorums, from which the expected staleness of reads is computed.
    pub quorum: Option<PartialQuorum>,
    /// Whether the values of registers before the first line are unknown. If false, they are what
    /// the history [starts with](crate::History::starting_with).
    pub is_initial_unknown: bool,
    /// The budget of each search.
    pub budget: Budget,
    /// The total and the accounts of banks.
    pub bank: BankSetup,
    /// Which updates of a register must win over earlier ones, for `lost-writes` and `resurrection`.
    pub conflicts: Conflicts,
}

impl CheckSettings {
    /// Wraps `checker`, which requires `order`, so that it reports no violation that an unknown initial
    /// value could explain.
    pub(crate) fn allowing_unknown_initial(
        &self,
        order: Order,
        checker: Box<dyn Checker>,
    ) -> Box<dyn Checker> {
        if self.is_initial_unknown {
            Box::new(UnknownInitial::new(checker, order, self.model, self.failed_cas))
        } else {
            checker
        }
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
