//! Finds the write or append of a key by its value.

use hashbrown::HashMap;

use crate::algorithms::isolation::table::{Access, Key, Table};
use crate::ledger::Datum;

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
    /// For each value with several writes, their indexes, in the order of [`Writes::find_all`].
    repeated: HashMap<Datum, Vec<usize>>,
}

impl Writes {
    /// Collects the writes of `key`.
    pub(super) fn of(table: &Table<'_>, key: &Key) -> Writes {
        let is_write = |access: &&Access| access.is_write();
        let count = key.accesses.iter().filter(is_write).count();
        let (mut all, mut by_value) =
            (Vec::<Write>::with_capacity(count), HashMap::with_capacity(count));
        let mut repeated = HashMap::new();
        for access in key.accesses.iter().filter(is_write) {
            let before = all.last_mut().filter(|before| before.access.txn == access.txn);
            let previous = before.map(|before| {
                before.next = Some(access.value);
                before.access.value
            });
            let (has_failed, index) = (table.has_failed(access.txn), all.len());
            all.push(Write { access: *access, has_failed, previous, next: None, version: None });
            let known = by_value.entry(access.value).or_insert(index);
            if *known != index {
                repeated.entry(access.value).or_insert_with(|| vec![*known]).push(index);
            }
        }
        for (value, indexes) in &mut repeated {
            indexes.sort_by_key(|index| (all[*index].has_failed, all[*index].next.is_some()));
            by_value.insert(*value, indexes[0]);
        }
        Writes { all, by_value, repeated }
    }

    /// Returns the writes of `value`: first the last writes of transactions that may have committed, then
    /// intermediate ones, then failed ones.
    pub(super) fn find_all(&self, value: Datum) -> impl Iterator<Item = &Write> {
        let indexes = match self.repeated.get(&value) {
            Some(indexes) => &indexes[..],
            None => self.by_value.get(&value).map_or(&[][..], std::slice::from_ref),
        };
        indexes.iter().map(|index| &self.all[*index])
    }

    /// Returns the write of a repeated `value` at `index` of [`Writes::find_all`].
    pub(super) fn find_nth(&self, value: Datum, index: usize) -> Option<&Write> {
        Some(&self.all[*self.repeated.get(&value)?.get(index)?])
    }

    /// Whether any value has several writes.
    pub(super) fn has_repeats(&self) -> bool {
        !self.repeated.is_empty()
    }

    /// Whether `value` has several writes, of which any may have failed.
    pub(super) fn has_several(&self, value: Datum) -> bool {
        self.repeated.contains_key(&value)
    }

    /// Whether `value` has several writes that did not fail.
    pub(super) fn is_repeated(&self, value: Datum) -> bool {
        self.repeated.get(&value).is_some_and(|indexes| !self.all[indexes[1]].has_failed)
    }

    /// Returns the first write of [`Writes::find_all`].
    pub(super) fn find(&self, value: Datum) -> Option<&Write> {
        self.by_value.get(&value).map(|index| &self.all[*index])
    }

    pub(super) fn find_mut(&mut self, value: Datum) -> Option<&mut Write> {
        self.by_value.get(&value).map(|index| &mut self.all[*index])
    }
}
