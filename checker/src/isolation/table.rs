//! The transactions of a history, with their steps grouped by key.
//!
//! The key of an *event* names a database of its own: equal keys in the steps of two events are the
//! same only if the keys of the events are.

use std::ops::Range;

use hashbrown::HashMap;
use rayon::prelude::*;

use super::step::{Action, Step, StepParser};
use crate::ledger::{Datum, Ended, Entry, Ledger, Text};

/// How many transactions one thread takes at a time.
const TRANSACTIONS_AT_A_TIME: u32 = 1 << 11;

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

    /// Whether any transaction appends to the key.
    pub(super) fn is_list(&self) -> bool {
        self.accesses.iter().any(|access| access.action == Action::Append)
    }

    /// Returns the steps of `txn` on this key.
    fn steps_of(&self, txn: Txn) -> &[Access] {
        let own = &self.accesses[self.accesses.partition_point(|access| access.txn < txn)..];
        &own[..own.partition_point(|access| access.txn == txn)]
    }
}

/// The index of each key, by its database and name. Only looked up, never iterated.
type KeyIndexes = HashMap<(Option<Text>, Datum), usize>;

/// Keys in the order of their first use.
#[derive(Default)]
struct Keys {
    list: Vec<Key>,
    indexes: KeyIndexes,
}

impl Keys {
    /// Returns the steps on a key, and adds the key if it is new.
    fn accesses(&mut self, database: Option<Text>, name: Datum) -> &mut Vec<Access> {
        let index = *self.indexes.entry((database, name)).or_insert_with(|| {
            self.list.push(Key { database, name, accesses: Vec::new() });
            self.list.len() - 1
        });
        &mut self.list[index].accesses
    }
}

/// Transactions, and their steps by key.
pub(super) struct Table<'l> {
    pub(super) ledger: &'l Ledger,
    /// The ledger's number of each transaction.
    entries: Vec<u32>,
    /// The keys in the order of their first use.
    pub(super) keys: Vec<Key>,
    indexes: KeyIndexes,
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
        let mut table =
            Table { ledger, entries, keys: Vec::new(), indexes: HashMap::new(), unwritten, parser };
        let firsts: Vec<Txn> = (0..table.len()).step_by(TRANSACTIONS_AT_A_TIME as usize).collect();
        let chunk =
            |first: &Txn| table.keys_of(*first..table.len().min(first + TRANSACTIONS_AT_A_TIME));
        let mut all = Keys::default();
        for keys in firsts.par_iter().map(chunk).collect::<Vec<_>>() {
            for key in keys?.list {
                match all.accesses(key.database, key.name) {
                    none if none.is_empty() => *none = key.accesses,
                    earlier => earlier.extend(key.accesses),
                }
            }
        }
        (table.keys, table.indexes) = (all.list, all.indexes);
        Ok(table)
    }

    /// Groups the steps of `txns` by key.
    fn keys_of(&self, txns: Range<Txn>) -> Result<Keys, String> {
        let mut keys = Keys::default();
        for txn in txns {
            let entry = self.entry(txn);
            if self.add_steps(txn, &mut keys).is_none() && entry.may_have_happened() {
                return Err(no_transaction(self.ledger, entry));
            }
        }
        Ok(keys)
    }

    /// Adds the steps of `txn` to `keys`; `None` if it has anything else.
    fn add_steps(&self, txn: Txn, keys: &mut Keys) -> Option<()> {
        let entry = self.entry(txn);
        let (steps, has_results) = self.parser.list(entry)?;
        // A reply that leaves out writes would make their values look like garbage.
        let asked = self.ledger.words().members(entry.argument).unwrap_or_default();
        if steps.len() < asked.len() {
            return None;
        }
        for (position, step) in steps.iter().enumerate() {
            let Step { action, key, value, version } = self.parser.step(*step)?;
            if action != Action::Read || has_results {
                let (step, has_version) =
                    (position.try_into().ok()?, has_results && version.is_some());
                keys.accesses(entry.key, key).push(Access {
                    value,
                    txn,
                    step,
                    action,
                    has_version,
                });
            }
        }
        Some(())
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

    fn steps(&self, txn: Txn) -> impl Iterator<Item = Step> {
        let steps = self.parser.list(self.entry(txn)).into_iter().flat_map(|(steps, _)| steps);
        steps.filter_map(|step| self.parser.step(*step))
    }

    /// Returns the keys that both transactions use, some perhaps several times.
    pub(super) fn shared_keys(&self, first: Txn, second: Txn) -> impl Iterator<Item = &Key> {
        let database = self.entry(first).key;
        let indexes =
            self.steps(first).filter_map(move |step| self.indexes.get(&(database, step.key)));
        indexes.map(|index| &self.keys[*index]).filter(move |key| !key.steps_of(second).is_empty())
    }

    /// Whether there is a key that both transactions change.
    pub(super) fn write_one_key(&self, txns: [Txn; 2]) -> bool {
        let is_written = |key: &Key, txn: &Txn| key.steps_of(*txn).iter().any(Access::is_write);
        self.shared_keys(txns[0], txns[1]).any(|key| txns.iter().all(|txn| is_written(key, txn)))
    }

    /// Returns the version that the store gave the value of `access`, if any.
    pub(super) fn version(&self, access: &Access) -> Option<i64> {
        let (steps, _) = access.has_version.then(|| self.parser.list(self.entry(access.txn)))??;
        self.parser.step(steps[usize::from(access.step)])?.version
    }
}

fn no_transaction(ledger: &Ledger, entry: &Entry) -> String {
    format!(
        "the {} of line {} is no list of steps such as [\"append\", key, 1], [\"w\", key, 1] and \
         [\"r\", key, null], or its reply does not repeat them all, with versions as integers",
        ledger.function(entry),
        entry.invoked + 1
    )
}
