//! The transactions of a history, with their steps grouped by key.
//!
//! The key of an *event* names a database of its own: equal keys in the steps of two events are the
//! same only if the keys of the events are.
//!
//! The table is the input of both the checker and the verifier of certificates. It infers no dependency.

mod builder;
mod initial;
mod scope;
mod unknown_writes;

use std::sync::Arc;

use hashbrown::HashMap;

use super::step::{Action, StepParser};
use crate::algorithms::initial_value;
use crate::gaps::reason::Undecided;
use crate::history::History;
use crate::ledger::{Datum, Ended, Entry, Ledger, Text};
use crate::level::ClientOrder;
use crate::operation::Operation;

/// A transaction, by its index in a [`Table`]. Indexes ascend with the invocations.
pub(super) type Txn = u32;

/// How to explain a value that was read although no transaction of the table wrote it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unwritten {
    /// The store made it up.
    Garbage,
    /// The key may have held it before the history began.
    MaybeInitial,
    /// An operation outside the table, or one with an unknown effect, may have written it.
    Elsewhere,
}

impl Unwritten {
    /// Returns the explanation for `history`, whose initial values the user may not have stated.
    pub(crate) fn of(history: &History, is_initial_unknown: bool) -> Unwritten {
        let is_known = !is_initial_unknown || initial_value::is_known(history);
        if is_known { Unwritten::Garbage } else { Unwritten::MaybeInitial }
    }
}

/// One step on a known key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Access {
    pub(crate) value: Datum,
    pub(crate) txn: Txn,
    /// The position of the step in its transaction.
    pub(crate) step: u16,
    pub(super) action: Action,
    pub(super) has_version: bool,
}

impl Access {
    /// Whether the step is a write or an append.
    pub(crate) fn is_write(&self) -> bool {
        self.action != Action::Read
    }
}

/// A key with all steps on it, sorted by transaction and position. Reads without a result are left
/// out.
#[derive(Clone)]
pub(crate) struct Key {
    pub(super) database: Option<Text>,
    pub(super) name: Datum,
    pub(crate) accesses: Vec<Access>,
    /// Whether the key is a list rather than a register.
    pub(crate) is_list: bool,
    /// The initial value of a register.
    pub(crate) initial: Datum,
    /// Written values that the register may have begun with instead, ascending.
    pub(crate) maybe_initial: Vec<Datum>,
    pub(crate) unwritten: Unwritten,
    /// Why the key cannot be called valid, whatever its steps show.
    pub(crate) doubt: Option<Undecided>,
}

impl Key {
    /// Returns the steps of each transaction.
    pub(crate) fn by_transaction(&self) -> impl Iterator<Item = &[Access]> {
        self.accesses.chunk_by(|a, b| a.txn == b.txn)
    }

    /// Returns the last write of each transaction, unless it failed.
    fn installed_writes(&self, table: &Table<'_>) -> impl Iterator<Item = &Access> {
        let last = self.by_transaction().filter_map(|steps| steps.iter().rfind(|it| it.is_write()));
        last.filter(|write| !table.has_failed(write.txn))
    }

    fn new((database, name): KeyId, initial: Datum, unwritten: Unwritten) -> Key {
        let (accesses, maybe_initial) = (Vec::new(), Vec::new());
        Key {
            database,
            name,
            accesses,
            is_list: false,
            initial,
            maybe_initial,
            unwritten,
            doubt: None,
        }
    }

    /// Whether the key is never written, and read as a list.
    fn is_only_read_as_list(&self) -> bool {
        !self.accesses.iter().any(Access::is_write)
            && self.accesses.iter().any(|it| matches!(it.value, Datum::List(_)))
    }

    /// Returns the steps of `txn` on this key.
    fn steps_of(&self, txn: Txn) -> &[Access] {
        let own = &self.accesses[self.accesses.partition_point(|access| access.txn < txn)..];
        &own[..own.partition_point(|access| access.txn == txn)]
    }
}

/// The database and the name of a key.
type KeyId = (Option<Text>, Datum);

/// Transactions, and their steps by key.
#[derive(Clone)]
pub(crate) struct Table<'l> {
    pub(crate) ledger: &'l Ledger,
    /// The ledger's number of each transaction.
    entries: Vec<u32>,
    /// Whether each transaction failed. Unlike the ledger, this fits a CPU cache.
    failed: Vec<bool>,
    /// The keys in the order of their first use.
    pub(crate) keys: Vec<Key>,
    /// The index of each key. Only looked up, never iterated.
    indexes: HashMap<KeyId, usize>,
    parser: Arc<StepParser<'l>>,
    /// Says which operations are not checked, if there are any.
    pub(crate) unchecked: Option<String>,
    /// Whether any level is decided whose view has `rw` edges.
    pub(super) needs_anti_dependencies: bool,
    /// Whether the initial values are a guess. Anomalies then prove nothing.
    pub(super) is_guess: bool,
    /// Whether neither the user nor the history states the initial values.
    pub(super) is_initial_unknown: bool,
}

impl<'l> Table<'l> {
    fn without_keys(
        ledger: &'l Ledger,
        entries: Vec<u32>,
        parser: Arc<StepParser<'l>>,
    ) -> Table<'l> {
        let (keys, indexes) = (Vec::new(), HashMap::new());
        let failed =
            entries.iter().map(|number| ledger.entry(*number).ended == Ended::Fail).collect();
        Table {
            ledger,
            failed,
            entries,
            keys,
            indexes,
            parser,
            unchecked: None,
            needs_anti_dependencies: true,
            is_guess: false,
            is_initial_unknown: false,
        }
    }

    /// Returns the index of a key, and adds the key that `new` returns if there is none yet.
    fn index(&mut self, id: KeyId, new: impl FnOnce() -> Key) -> usize {
        *self.indexes.entry(id).or_insert_with(|| {
            self.keys.push(new());
            self.keys.len() - 1
        })
    }

    /// Returns a copy in which no register began with a value that is also written, if some may have.
    pub(super) fn with_guessed_initial(&self) -> Option<Table<'l>> {
        let mut guess =
            self.keys.iter().any(|it| !it.maybe_initial.is_empty()).then(|| self.clone())?;
        guess.keys.iter_mut().for_each(|key| key.maybe_initial.clear());
        Some(Table { is_guess: true, ..guess })
    }

    /// Removes `reads`, which must be in the order of the key's steps, from the key at `index`.
    pub(super) fn remove_reads(&mut self, index: usize, reads: &[Access]) {
        let mut reads = reads.iter().map(|read| (read.txn, read.step)).peekable();
        self.keys[index].accesses.retain(|it| reads.next_if_eq(&(it.txn, it.step)).is_none());
    }

    /// Returns the table of `txns` alone, which must ascend. Reads keep only what these wrote. If the
    /// whole table has an execution, then so has every part.
    ///
    /// *Requires* that ambiguous reads were removed, because a part may have only one of their writes. It
    /// gets those in `restored` back, each with the index of its key.
    pub(super) fn part(&self, txns: &[Txn], restored: &[(usize, Access)]) -> Table<'l> {
        let entries = txns.iter().map(|txn| self.number(*txn)).collect();
        let mut part = Table::without_keys(self.ledger, entries, self.parser.clone());
        for (txn, original) in (0..).zip(txns) {
            for key in self.shared_keys(*original, *original) {
                let accesses = part.accesses_like(key);
                if accesses.last().is_none_or(|last| last.txn != txn) {
                    accesses.extend(
                        key.steps_of(*original)
                            .iter()
                            .filter(|it| !self.is_numbered_outside(key, it, txns))
                            .map(|it| Access { txn, ..*it }),
                    );
                }
            }
        }
        for (key, read) in restored {
            let txn = txns.partition_point(|txn| *txn < read.txn) as Txn;
            let accesses = part.accesses_like(&self.keys[*key]);
            let at = accesses.partition_point(|it| (it.txn, it.step) < (txn, read.step));
            accesses.insert(at, Access { txn, ..*read });
        }
        part
    }

    /// Returns the steps on the key of this part that stands for `key`, which is added if necessary.
    fn accesses_like(&mut self, key: &Key) -> &mut Vec<Access> {
        let id = (key.database, key.name);
        let new =
            || Key { is_list: key.is_list, ..Key::new(id, key.initial, Unwritten::Elsewhere) };
        let index = self.index(id, new);
        &mut self.keys[index].accesses
    }

    /// Whether `access` is a read whose version number names a write of none of `txns`. One of them may have
    /// written the same value.
    fn is_numbered_outside(&self, key: &Key, access: &Access, txns: &[Txn]) -> bool {
        let number = self.version(access).filter(|_| !access.is_write());
        let is_source =
            |it: &&Access| it.is_write() && it.value == access.value && self.version(it) == number;
        number.is_some()
            && key.accesses.iter().filter(is_source).any(|it| txns.binary_search(&it.txn).is_err())
    }

    /// Returns the number of transactions.
    pub(crate) fn len(&self) -> u32 {
        self.entries.len() as u32
    }

    /// Returns the ledger's number of `txn`.
    pub(crate) fn number(&self, txn: Txn) -> u32 {
        self.entries[txn as usize]
    }

    /// Returns the transaction of `operation`, which must be one of this table.
    pub(super) fn transaction(&self, operation: &Operation) -> Txn {
        let is_earlier = |it: &u32| (self.ledger.entry(*it).invoked as usize) < operation.invoked;
        self.entries.partition_point(is_earlier) as Txn
    }

    pub(crate) fn entry(&self, txn: Txn) -> &'l Entry {
        self.ledger.entry(self.number(txn))
    }

    /// Whether `txn` certainly did not commit.
    pub(crate) fn has_failed(&self, txn: Txn) -> bool {
        self.failed[txn as usize]
    }

    /// Returns the operation of `txn`, with the writes that its completion names even if that is no `ok`.
    pub(super) fn operation(&self, txn: Txn) -> Operation {
        let (entry, operation) = (self.entry(txn), self.ledger.operation(self.number(txn)));
        match self.parser.list(entry).filter(|_| !entry.is_ok()) {
            Some(steps) => Operation { argument: self.ledger.value(steps), ..operation },
            None => operation,
        }
    }

    /// Whether the order of lines of different processes is that of real time.
    pub(super) fn has_real_time(&self) -> bool {
        self.ledger.has_real_time()
    }

    /// Returns the weakest order of clients in which `first` precedes `second`.
    pub(super) fn client_order(&self, first: Txn, second: Txn) -> Option<ClientOrder> {
        let (first, second) = (self.entry(first), self.entry(second));
        let of_others = self.has_real_time().then_some(ClientOrder::RealTime);
        let order =
            if first.process == second.process { Some(ClientOrder::Process) } else { of_others };
        order.filter(|_| first.precedes(second))
    }

    /// Returns the keys that both transactions use, some perhaps several times.
    pub(super) fn shared_keys(&self, first: Txn, second: Txn) -> impl Iterator<Item = &Key> {
        let (database, mut steps) = (self.parser.database(self.entry(first)), Vec::new());
        self.parser.parse(self.entry(first), &mut steps);
        let indexes =
            steps.into_iter().filter_map(move |step| self.indexes.get(&(database, step.key)));
        indexes.map(|index| &self.keys[*index]).filter(move |key| !key.steps_of(second).is_empty())
    }

    /// Whether there is a key that both transactions change.
    pub(super) fn write_one_key(&self, txns: [Txn; 2]) -> bool {
        let is_written = |key: &Key, txn: &Txn| key.steps_of(*txn).iter().any(Access::is_write);
        self.shared_keys(txns[0], txns[1]).any(|key| txns.iter().all(|txn| is_written(key, txn)))
    }

    /// Whether any predicate read has a result.
    pub(crate) fn has_predicates(&self) -> bool {
        self.parser.has_predicates()
    }

    /// Whether `txn` reads `key`, and only through predicates.
    pub(super) fn only_selects(&self, txn: Txn, key: &Key) -> bool {
        if !self.has_predicates() {
            return false;
        }
        let mut steps = Vec::new();
        self.parser.parse(self.entry(txn), &mut steps);
        steps.retain(|it| it.key == key.name && it.action == Action::Read);
        !steps.is_empty() && steps.iter().all(|it| it.is_select)
    }

    /// Whether `reader` depends on the writes of `writer` only through predicates.
    pub(super) fn is_predicate_dependency(&self, reader: Txn, writer: Txn) -> bool {
        let is_cause = |key: &&Key| {
            key.steps_of(writer).iter().any(Access::is_write)
                && !key.steps_of(reader).iter().all(Access::is_write)
        };
        self.has_predicates()
            && self
                .shared_keys(writer, reader)
                .filter(is_cause)
                .all(|key| self.only_selects(reader, key))
    }

    /// Returns the version that the store gave the value of `access`, if any.
    pub(crate) fn version(&self, access: &Access) -> Option<i64> {
        let steps = access
            .has_version
            .then(|| self.ledger.words().members(self.entry(access.txn).reply))??;
        self.parser.step(steps[usize::from(access.step)])?.version
    }
}
