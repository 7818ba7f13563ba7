//! Transactions as the verifier reads them, with keys and writes replaced by numbers.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use super::ambiguous::Appends;
use super::sources::{Seen, Sources};
use crate::algorithms::isolation::{Table, Unwritten};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::level::{ClientOrder, Level};
use crate::operation::Operation;

/// The number of a key, or of a write among the steps on its key. The latter stands for the value.
pub(super) type Id = usize;

/// One step of a transaction.
#[derive(Clone)]
pub(super) enum Step {
    /// A write or an append.
    Write(Id, Id),
    /// A read with its result: the elements of a list, or the value of a register unless it is the
    /// initial one.
    Read(Id, Vec<Id>),
    /// A read of a register that may have seen any of these writes, or for `None` the initial value. The
    /// last field is the position of the step.
    Ambiguous(Id, Rc<[Option<Id>]>, u16),
    /// A read of a list with repeated elements, each of which stands as the first of its appends.
    Repeating(Id, Vec<Id>),
}

/// A transaction.
#[derive(Clone)]
pub(super) struct Transaction<'h> {
    pub(super) operation: &'h Operation,
    pub(super) steps: Vec<Step>,
}

impl Transaction<'_> {
    /// Returns the keys and values that the transaction writes, in order.
    pub(super) fn writes(&self) -> impl DoubleEndedIterator<Item = (Id, Id)> {
        self.steps.iter().filter_map(|step| match step {
            Step::Write(key, value) => Some((*key, *value)),
            _ => None,
        })
    }

    /// Returns each read as its key, its result, and what the transaction had written to that key.
    pub(super) fn reads(&self) -> impl Iterator<Item = (Id, &[Id], Vec<Id>)> {
        self.steps.iter().enumerate().filter_map(|(at, step)| {
            let Step::Read(key, result) = step else { return None };
            let own = self.steps[..at].iter().filter_map(|earlier| match earlier {
                Step::Write(same, value) if same == key => Some(*value),
                _ => None,
            });
            Some((*key, &result[..], own.collect()))
        })
    }

    /// Returns the process, if `level` orders only the transactions of one process.
    pub(super) fn session(&self, level: Level) -> Option<u32> {
        (level.order == ClientOrder::Process).then_some(self.operation.process)
    }

    /// Whether `value` is what the transaction writes to `key` last.
    pub(super) fn ends_with(&self, key: Id, value: Id) -> bool {
        self.writes().rfind(|write| write.0 == key) == Some((key, value))
    }
}

/// The transactions of a history.
#[derive(Clone, Default)]
pub(super) struct Recorded<'h> {
    /// By the line of their invocation.
    pub(super) all: BTreeMap<usize, Transaction<'h>>,
    pub(super) lists: BTreeSet<Id>,
    /// For each key and value, the line of the transaction that wrote it.
    pub(super) writers: BTreeMap<(Id, Id), usize>,
    /// The versions that the store gave to values of registers.
    pub(super) versions: BTreeMap<(Id, Id), i64>,
    /// The appends of each repeated element of a list, by the key and the first of them.
    pub(super) repeated: BTreeMap<(Id, Id), Appends>,
    /// Why some reads or operations are left out, if any are.
    pub(super) incomplete: Option<String>,
}

impl<'h> Recorded<'h> {
    pub(super) fn of(history: &'h History, unwritten: Unwritten) -> Result<Recorded<'h>, String> {
        let table = Table::of(history.ledger(), &Keyspace::all(), unwritten)?;
        let operation = |txn| &history.operations()[table.number(txn) as usize];
        let mut recorded = Recorded { incomplete: table.unchecked.clone(), ..Recorded::default() };
        let mut steps = vec![BTreeMap::new(); table.len() as usize];
        for (id, key) in table.keys.iter().enumerate() {
            let sources = Sources::of(&table, key);
            recorded.lists.extend(key.is_list.then_some(id));
            recorded.incomplete =
                recorded.incomplete.or_else(|| key.doubt.clone().map(|it| it.detail));
            recorded
                .versions
                .extend(sources.versions().into_iter().map(|(at, number)| ((id, at), number)));
            for appends in sources.repeated_appends() {
                let has_failed = |at: &Id| table.has_failed(key.accesses[*at].txn);
                recorded.repeated.insert((id, appends[0]), Appends::of(appends, has_failed));
            }
            for (at, access) in key.accesses.iter().enumerate() {
                let (own, line) = (&mut steps[access.txn as usize], operation(access.txn).line());
                if access.is_write() {
                    recorded.writers.insert((id, at), line);
                    own.insert(access.step, Step::Write(id, at));
                } else if let Some(seen) = sources.seen_by(at) {
                    own.insert(
                        access.step,
                        match seen {
                            Seen::Exactly(writes) => Step::Read(id, writes),
                            Seen::AnyOf(writes) => Step::Ambiguous(id, writes, access.step),
                            Seen::Repeating(writes) => Step::Repeating(id, writes),
                        },
                    );
                } else {
                    recorded.incomplete =
                        Some(format!("a read of line {line} does not show which writes it saw"));
                }
            }
        }
        for (operation, steps) in (0..table.len()).map(operation).zip(steps) {
            recorded.all.insert(
                operation.line(),
                Transaction { operation, steps: steps.into_values().collect() },
            );
        }
        Ok(recorded)
    }

    /// Keeps only the transactions at `lines`, and of their reads only what no other can have written.
    /// An execution of all transactions is then one of these too.
    ///
    /// A repeated element that another transaction also appends is erased from its list if `erases`, and
    /// otherwise takes with it the reads that show it.
    pub(super) fn keep(&mut self, lines: &[usize], level: Level, erases: bool) {
        self.narrow_by_real_time(lines, level);
        self.all.retain(|line, _| lines.contains(line));
        self.drop_foreign_repeats(level, erases);
        let is_kept = |key: Id, value: &Id| {
            self.writers.get(&(key, *value)).is_none_or(|line| lines.contains(line))
        };
        for transaction in self.all.values_mut() {
            transaction.steps.retain_mut(|step| match step {
                Step::Write(..) => true,
                Step::Ambiguous(key, any, _) => {
                    any.iter().flatten().all(|value| is_kept(*key, value))
                }
                Step::Read(key, result) | Step::Repeating(key, result) => {
                    let length = result.len();
                    result.retain(|value| is_kept(*key, value));
                    self.lists.contains(key) || result.len() == length
                }
            });
        }
        self.writers.retain(|_, line| lines.contains(line));
        self.versions.retain(|write, _| self.writers.contains_key(write));
        self.resolve_lists();
    }

    /// Returns the transaction that wrote `value` to `key`.
    pub(super) fn writer(&self, key: Id, value: Id) -> Option<&Transaction<'h>> {
        self.all.get(self.writers.get(&(key, value))?)
    }
}
