//! Turns predicate reads into reads of single keys.
//!
//! `["select", value, keys]` returns the registers that hold `value`. It has read `value` from these, and
//! something else from all others. If a register never gets another value, like a row that is only
//! inserted, that can only be its initial state. Registers that never hold `value` cause no dependency.
//!
//! Source: Adya, "Weak Consistency", 1999, §3.1, where a predicate read selects a version of every row.

use std::collections::BTreeSet;

use hashbrown::{HashMap, HashSet};

use super::step::{Action, Step};
use crate::ledger::{Datum, Ledger, Text};

/// The most keys of one value for which absence is checked, because each adds a read to every select.
const KEYS_PER_VALUE_MAX: usize = 1000;

type Database = Option<Text>;

/// The keys that each predicate may match. Hash tables are not iterated where their order shows.
#[derive(Clone, Default)]
pub(super) struct Predicates {
    selected: HashSet<(Database, Datum)>,
    keys_by_value: HashMap<(Database, Datum), BTreeSet<Datum>>,
    /// The only value of each key, or `None` if it has several.
    value_by_key: HashMap<(Database, Datum), Option<Datum>>,
    /// Whether each key that is written is a list.
    is_list: HashMap<(Database, Datum), bool>,
}

impl Predicates {
    /// Records the values that `step`, which is not yet expanded, writes or has read.
    pub(super) fn add(&mut self, ledger: &Ledger, database: Database, step: &Step) {
        if step.is_select {
            self.selected.insert((database, step.key));
            for key in ledger.words().members(step.value).unwrap_or_default() {
                self.add_value(database, *key, step.key);
            }
        } else if step.action != Action::Read || step.value != ledger.initial(None) {
            self.add_value(database, step.key, step.value);
        }
        if step.action != Action::Read {
            *self.is_list.entry((database, step.key)).or_default() |= step.action == Action::Append;
        }
        if step.action == Action::Append {
            self.value_by_key.insert((database, step.key), None);
        }
    }

    fn add_value(&mut self, database: Database, key: Datum, value: Datum) {
        self.keys_by_value.entry((database, value)).or_default().insert(key);
        let only = self.value_by_key.entry((database, key)).or_insert(Some(value));
        *only = only.filter(|it| *it == value);
    }

    /// Drops the keys whose absence from a result does not show which version was read. Returns what
    /// then goes unchecked.
    pub(super) fn drop_ambiguous(&mut self, initial: Datum) -> Option<String> {
        let mut is_complete = true;
        for &(database, value) in &self.selected {
            let keys = self.keys_by_value.entry((database, value)).or_default();
            let count = keys.len();
            let is_supported = value != initial && count <= KEYS_PER_VALUE_MAX;
            keys.retain(|key| is_supported && self.value_by_key[&(database, *key)].is_some());
            is_complete &= is_supported && keys.len() == count;
        }
        (!is_complete).then(|| {
            format!(
                "a select is fully checked only if its value is not the initial one, and goes to at most \
                 {KEYS_PER_VALUE_MAX} registers that get no other value"
            )
        })
    }

    /// Whether no select has a result.
    pub(super) fn is_empty(&self) -> bool {
        self.selected.is_empty()
    }

    /// Returns the reads that `select` stands for, or `None` if its result is no list of registers.
    pub(super) fn reads(
        &self,
        ledger: &Ledger,
        database: Database,
        select: Step,
    ) -> Option<Vec<Step>> {
        let Datum::List(result) = select.value else { return None };
        let read = |key: &Datum, value| Step { key: *key, value, ..select };
        let (mut found, mut present) = (HashSet::new(), Vec::new());
        for key in ledger.words().items(result) {
            let is_row = ledger.words().members(*key).is_some();
            if self.is_list.get(&(database, *key)).copied().unwrap_or(is_row) {
                return None;
            }
            // A repeated key becomes a garbage read: no transaction wrote the result to it.
            present.push(read(key, if found.insert(*key) { select.key } else { select.value }));
        }
        let candidates = self.keys_by_value.get(&(database, select.key)).into_iter().flatten();
        let absent = candidates.filter(|key| !found.contains(*key));
        // The order of the scan is unknown. This one is the most lenient for monotonic atomic view.
        Some(absent.map(|key| read(key, ledger.initial(None))).chain(present).collect())
    }
}
