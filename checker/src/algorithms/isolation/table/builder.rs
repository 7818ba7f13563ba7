//! Builds a table from the operations of a ledger.
//!
//! Appending each step to its key at once would miss the CPU cache nearly every time. Steps are buffered
//! for groups of keys instead, so that each key gets many at a time.

use super::scope::Scope;
use super::{Access, Key, Table, Txn, Unwritten, initial, unknown_writes};
use crate::algorithms::isolation::step::{Action, Step, StepParser};
use crate::histories::prose::count;
use crate::keyspace::Keyspace;
use crate::ledger::{Entry, Ledger};

const KEYS_PER_BUFFER: usize = 64;
const STEPS_PER_BUFFER: usize = 1 << 10;

struct Builder<'l> {
    table: Table<'l>,
    unwritten: Unwritten,
    /// For each group of keys, steps with the indexes of their keys.
    buffers: Vec<Vec<(usize, Access)>>,
}

impl<'l> Table<'l> {
    /// Builds the table of the transactions in `keyspace`. *Errors* if none was acknowledged.
    pub(crate) fn of(
        ledger: &'l Ledger,
        keyspace: &Keyspace,
        unwritten: Unwritten,
    ) -> Result<Table<'l>, String> {
        let mut parser = StepParser::new(ledger);
        let scope = Scope::of(ledger, keyspace, &mut parser);
        let unchecked_selects = parser.index_predicates(&scope.entries);
        let table = Table::without_keys(ledger, scope.entries, parser.into());
        let mut builder = Builder { table, unwritten, buffers: Vec::new() };
        let (mut steps, mut unparsed, mut is_answered) = (Vec::new(), Vec::new(), false);
        for txn in 0..builder.table.len() {
            let entry = builder.table.entry(txn);
            match builder.table.parser.parse(entry, &mut steps) {
                Some(has_results) if steps.len() <= 1 << u16::BITS => {
                    builder.add(txn, &steps, has_results);
                    is_answered |= entry.is_ok();
                }
                _ => {
                    unparsed.extend(entry.may_have_happened().then_some(builder.table.number(txn)));
                }
            }
        }
        let first_unparsed =
            unparsed.first().map(|number| no_transaction(ledger, ledger.entry(*number)));
        if !is_answered {
            return Err(
                first_unparsed.unwrap_or_else(|| "no transaction was acknowledged".to_owned())
            );
        }
        let mut table = builder.finish();
        table.is_initial_unknown = unwritten == Unwritten::MaybeInitial;
        table.unchecked = first_unparsed
            .or_else(|| outside_transactions(ledger, scope.unchecked))
            .or(unchecked_selects);
        unknown_writes::apply(&mut table, &unparsed, &scope.suspects);
        initial::omit_nonempty_lists(&mut table);
        initial::infer(&mut table);
        Ok(table)
    }
}

impl<'l> Builder<'l> {
    fn add(&mut self, txn: Txn, steps: &[Step], has_results: bool) {
        let Builder { table, unwritten, buffers } = self;
        let (database, initial) =
            (table.parser.database(table.entry(txn)), table.ledger.initial(None));
        for (step, &Step { action, key, value, version, .. }) in (0..=u16::MAX).zip(steps) {
            if action != Action::Read || has_results {
                let (id, has_version) = ((database, key), has_results && version.is_some());
                let index = table.index(id, || Key::new(id, initial, *unwritten));
                if index / KEYS_PER_BUFFER == buffers.len() {
                    buffers.push(Vec::new());
                }
                let buffer = &mut buffers[index / KEYS_PER_BUFFER];
                buffer.push((index, Access { value, txn, step, action, has_version }));
                if buffer.len() == STEPS_PER_BUFFER {
                    flush(buffer, &mut table.keys);
                }
            }
        }
    }

    fn finish(mut self) -> Table<'l> {
        for mut buffer in self.buffers {
            flush(&mut buffer, &mut self.table.keys);
        }
        for key in &mut self.table.keys {
            key.is_list |= key.is_only_read_as_list();
        }
        self.table
    }
}

fn flush(buffer: &mut Vec<(usize, Access)>, keys: &mut [Key]) {
    for (index, access) in buffer.drain(..) {
        keys[index].is_list |= access.action == Action::Append;
        keys[index].accesses.push(access);
    }
}

fn outside_transactions(ledger: &Ledger, mut numbers: Vec<u32>) -> Option<String> {
    numbers.retain(|number| ledger.entry(*number).is_ok());
    Some(format!(
        "{} outside transactions went unchecked, the first on {:?}: \
         record each as a transaction, or in another keyspace",
        count(numbers.len(), "operation"),
        ledger.key(ledger.entry(*numbers.iter().min()?)),
    ))
}

fn no_transaction(ledger: &Ledger, entry: &Entry) -> String {
    format!(
        "the {} of line {} is not a list of steps such as [\"append\", key, 1], [\"w\", key, 1] \
         and [\"r\", key, null], or its reply does not repeat their functions, keys and written values, with versions as integers",
        ledger.function(entry),
        entry.invoked + 1
    )
}
