//! The transactions of a history, with their steps grouped by key.
//!
//! The key of an *event* names a database of its own: equal keys in the steps of two events are the
//! same only if the keys of the events are.

use hashbrown::HashMap;

use super::step::{Action, Step, StepParser};
use crate::ledger::{Datum, Ended, Entry, Ledger, Text};

/// A transaction, by its index in a [`Table`]. Indexes ascend with the invocations.
pub(super) type Txn = u32;

/// How to explain a value that was read although no transaction of the table wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unwritten {
    /// The store made it up.
    Garbage,
    /// The key may have held it before the history began.
    MaybeInitial,
    /// The table is a part of a history, and a transaction outside it wrote the value.
    Elsewhere,
}

/// One step on a known key.
#[derive(Clone, Copy, Debug)]
pub(super) struct Access {
    pub(super) value: Datum,
    pub(super) txn: Txn,
    /// The position of the step in its transaction.
    pub(super) step: u16,
    pub(super) action: Action,
    pub(super) has_version: bool,
}

impl Access {
    /// Whether the step is a write or an append.
    pub(super) fn is_write(&self) -> bool {
        self.action != Action::Read
    }
}

/// A key with all steps on it, sorted by transaction and position. Reads without a result are left
/// out.
pub(super) struct Key {
    pub(super) database: Option<Text>,
    pub(super) name: Datum,
    pub(super) accesses: Vec<Access>,
}

impl Key {
    /// Returns the steps of each transaction.
    pub(super) fn by_transaction(&self) -> impl Iterator<Item = &[Access]> {
        self.accesses.chunk_by(|a, b| a.txn == b.txn)
    }

    /// Whether `txn` has a step on this key.
    pub(super) fn is_used_by(&self, txn: Txn) -> bool {
        self.accesses.binary_search_by_key(&txn, |access| access.txn).is_ok()
    }
}

/// Transactions, and their steps by key.
pub(super) struct Table<'l> {
    pub(super) ledger: &'l Ledger,
    /// The ledger's number of each transaction.
    entries: Vec<u32>,
    /// The keys in the order of their first use.
    pub(super) keys: Vec<Key>,
    pub(super) unwritten: Unwritten,
    parser: StepParser<'l>,
}

impl<'l> Table<'l> {
    /// Builds the table of `entries`, which must ascend.
    ///
    /// *Errors* if one that may have happened is no transaction, because it may have written anything.
    pub(super) fn of(
        ledger: &'l Ledger,
        entries: Vec<u32>,
        unwritten: Unwritten,
    ) -> Result<Table<'l>, String> {
        let parser = StepParser::new(ledger.words());
        let (mut keys, mut indexes) = (Vec::<Key>::new(), HashMap::new());
        for (txn, entry) in (0..).zip(entries.iter().map(|number| ledger.entry(*number))) {
            let mut add = |position: usize, step: Step, has_results: bool| {
                if step.action == Action::Read && !has_results {
                    return Some(());
                }
                let (database, name) = (entry.key, step.key);
                let index = *indexes.entry((database, name)).or_insert_with(|| {
                    keys.push(Key { database, name, accesses: Vec::new() });
                    keys.len() - 1
                });
                keys[index].accesses.push(Access {
                    value: step.value,
                    txn,
                    step: position.try_into().ok()?,
                    action: step.action,
                    has_version: has_results && step.version.is_some(),
                });
                Some(())
            };
            let added = parser.list(entry).and_then(|(steps, has_results)| {
                let mut steps = steps.iter().enumerate();
                steps.try_for_each(|(at, step)| add(at, parser.step(*step)?, has_results))
            });
            if added.is_none() && entry.may_have_happened() {
                return Err(no_transaction(ledger, entry));
            }
        }
        Ok(Table { ledger, entries, keys, unwritten, parser })
    }

    /// Returns the table of `txns` alone, which must ascend. Reads keep only what these wrote. If the
    /// whole table has an execution, then so has every part.
    pub(super) fn part(&self, txns: &[Txn]) -> Table<'l> {
        let entries = txns.iter().map(|txn| self.number(*txn)).collect();
        Table::of(self.ledger, entries, Unwritten::Elsewhere).expect("they were parsed before")
    }

    /// Returns the number of transactions.
    pub(super) fn len(&self) -> u32 {
        self.entries.len() as u32
    }

    /// Returns the ledger's number of `txn`.
    pub(super) fn number(&self, txn: Txn) -> u32 {
        self.entries[txn as usize]
    }

    pub(super) fn entry(&self, txn: Txn) -> &'l Entry {
        self.ledger.entry(self.number(txn))
    }

    /// Whether `txn` certainly did not commit.
    pub(super) fn has_failed(&self, txn: Txn) -> bool {
        self.entry(txn).ended == Ended::Fail
    }

    /// Returns the version that the store gave the value of `access`, if any.
    pub(super) fn version(&self, access: &Access) -> Option<i64> {
        let (steps, _) = access.has_version.then(|| self.parser.list(self.entry(access.txn)))??;
        self.parser.step(steps[usize::from(access.step)])?.version
    }
}

fn no_transaction(ledger: &Ledger, entry: &Entry) -> String {
    format!(
        "the {} of line {} is no list of steps such as [\"append\", key, 1], [\"w\", key, 1] and [\"r\", key, null]",
        ledger.function(entry),
        entry.invoked + 1
    )
}
