//! The promises that a workload of transactions can be checked against, named like their checkers.

use checker::{Bank, Budget, Checker, Isolation, Level, Liveness, Transactions, Uninterrupted};
use serde::{Deserialize, Serialize};

use super::SqlIsolation;
use super::lost_writes::LostWrites;
use crate::promise::{OUTAGE_MAX, PROGRESS_WITHIN, Promise};

/// A promise about transactions. In YAML it has the name of its checker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(into = "&str", try_from = "String")]
pub enum TransactionPromise {
    /// Transactions keep this isolation level.
    Level(Level),
    /// Every read of a bank sums to its total, and no balance is negative.
    Bank,
    /// See [`Promise::Liveness`].
    Liveness,
    /// See [`Promise::Uninterrupted`].
    Uninterrupted,
    /// The final reads show every committed write.
    LostWrites,
}

impl TransactionPromise {
    /// Returns every promise.
    pub(super) fn all() -> impl Iterator<Item = TransactionPromise> {
        Level::all().map(Self::Level).chain([
            Self::Bank,
            Self::LostWrites,
            Self::Liveness,
            Self::Uninterrupted,
        ])
    }

    /// Returns what clients may expect who ask for `isolation`.
    pub(super) fn of(isolation: Option<SqlIsolation>, replica_reads: bool) -> TransactionPromise {
        Self::Level(match (isolation, replica_reads) {
            (Some(SqlIsolation::ReadCommitted), _) => Isolation::ReadCommitted.into(),
            // Replicas lag, and those of PostgreSQL refuse serializable transactions.
            (Some(SqlIsolation::RepeatableRead), _) | (_, true) => Isolation::Snapshot.into(),
            (Some(SqlIsolation::Serializable), false) => Isolation::Serializable.into(),
            (None, false) => Level::STRICT_SERIALIZABLE,
        })
    }

    /// Whether it promises answers within a time, and nothing about their content.
    pub fn is_deadline(self) -> bool {
        matches!(self, Self::Liveness | Self::Uninterrupted)
    }

    /// Returns the promise's name in YAML.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Level(level) => level.name(),
            Self::Bank => "bank",
            Self::LostWrites => Promise::LostWrites.name(),
            Self::Liveness => Promise::Liveness.name(),
            Self::Uninterrupted => Promise::Uninterrupted.name(),
        }
    }

    /// Returns its checker for `keyspace`. `total` is the sum of all balances of a bank.
    pub(super) fn judge(self, keyspace: &str, total: i64, budget: &Budget) -> Box<dyn Checker> {
        match self {
            Self::Level(level) => {
                Box::new(Transactions::new(keyspace, level).within(budget.clone()))
            }
            Self::Bank => Box::new(Bank::new(keyspace).with_total(total)),
            Self::LostWrites => Box::new(LostWrites { keyspace: keyspace.to_owned() }),
            Self::Liveness => Box::new(Liveness::new(keyspace, PROGRESS_WITHIN)),
            Self::Uninterrupted => Box::new(Uninterrupted::new(keyspace, OUTAGE_MAX)),
        }
    }
}

impl From<TransactionPromise> for &'static str {
    fn from(promise: TransactionPromise) -> &'static str {
        promise.name()
    }
}

impl TryFrom<String> for TransactionPromise {
    type Error = String;

    fn try_from(name: String) -> Result<TransactionPromise, String> {
        if let Some(nearest) = Level::suggest_nearest(&name) {
            return Err(nearest);
        }
        let level = name.parse().ok().map(Self::Level);
        level.or_else(|| Self::all().find(|it| it.name() == name)).ok_or_else(|| {
            let known: Vec<&str> = Self::all().map(Self::name).collect();
            format!("no checker of transactions is called `{name}`; there are {}", known.join(", "))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promise_is_known_by_the_name_of_its_checker() {
        for promise in TransactionPromise::all() {
            let name = promise.judge("k", 0, &Budget::default()).name();
            assert_eq!(serde_yaml::from_str::<TransactionPromise>(name).unwrap(), promise);
            assert_eq!(serde_yaml::to_string(&promise).unwrap().trim(), name);
        }
    }
}
