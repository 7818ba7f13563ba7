//! The initial total and the accounts of a bank, which its history does not contain.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::algorithms::isolation::amount::Amount;

/// What the user states about every bank of a history.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BankSetup {
    /// The sum of all balances. If `None`, it is the one that most reads have.
    pub total: Option<Amount>,
    /// The names of all accounts, without quotes or the colon of a keyword.
    pub accounts: Option<BTreeSet<String>>,
}

impl BankSetup {
    /// Whether neither the total nor the accounts are stated.
    pub fn is_unknown(&self) -> bool {
        *self == BankSetup::default()
    }
}
