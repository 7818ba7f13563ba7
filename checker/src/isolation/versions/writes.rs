//! Finds the write or append of a key by its value.

use hashbrown::HashMap;

use crate::isolation::table::{Access, Key, Table};
use crate::ledger::Datum;
use crate::prose::steps::shown;

/// A write or an append, with its neighbours on the same key in its transaction.
#[derive(Clone, Copy)]
pub(super) struct Write {
    pub(super) access: Access,
    pub(super) has_failed: bool,
    pub(super) previous: Option<Datum>,
    pub(super) next: Option<Datum>,
    /// The index of its version, once it has one.
    pub(super) version: Option<usize>,
}

/// The writes of one key.
pub(super) struct Writes {
    /// Sorted by transaction and position.
    pub(super) all: Vec<Write>,
    // Only looked up, never iterated.
    by_value: HashMap<Datum, usize>,
}

impl Writes {
    /// Collects the writes of `key`. A failed one may be repeated.
    ///
    /// *Errors* if two that may have committed have the same value.
    pub(super) fn of(table: &Table<'_>, key: &Key) -> Result<Writes, String> {
        let is_write = |access: &&Access| access.is_write();
        let count = key.accesses.iter().filter(is_write).count();
        let (mut all, mut by_value) = (Vec::<Write>::new(), HashMap::with_capacity(count));
        for access in key.accesses.iter().filter(is_write) {
            let before = all.last_mut().filter(|before| before.access.txn == access.txn);
            let previous = before.map(|before| {
                before.next = Some(access.value);
                before.access.value
            });
            let (has_failed, index) = (table.has_failed(access.txn), all.len());
            all.push(Write { access: *access, has_failed, previous, next: None, version: None });
            let known = by_value.entry(access.value).or_insert(index);
            if *known != index && !has_failed {
                if !all[*known].has_failed {
                    return Err(written_twice(table, access.value));
                }
                *known = index;
            }
        }
        Ok(Writes { all, by_value })
    }

    pub(super) fn find(&self, value: Datum) -> Option<&Write> {
        self.by_value.get(&value).map(|index| &self.all[*index])
    }

    pub(super) fn find_mut(&mut self, value: Datum) -> Option<&mut Write> {
        self.by_value.get(&value).map(|index| &mut self.all[*index])
    }
}

/// Returns the doubt about a key that can get `value` in two ways.
fn written_twice(table: &Table<'_>, value: Datum) -> String {
    let value = shown(&table.ledger.value(value));
    format!("it gets the value {value} twice, so a read does not show which write it saw")
}
