//! Applies the [rule for unknown initial values](crate::algorithms::initial_value) to transactions.
//!
//! One table serves all levels, so the rule ignores real time here. Ordinary anomalies satisfy it too: an
//! aborted read looks like a stale read of the initial value. So a read is attributed to any write of its
//! value that had begun, even a failed or intermediate one, unless the value is a *default*: 0, or a value
//! that some key held before any write of it began. A key's first early read of a discarded write is
//! doubted too.
//!
//! An early read of an installed write is doubted unless the history looks like one of Elle, which writes
//! unique values to empty registers. Only then is a written value assumed not to be the initial one. Without
//! that assumption, the textbook G1c would be unknown.

use std::cell::LazyCell;
use std::iter::successors;

use hashbrown::{HashMap, HashSet};
use rayon::prelude::*;

use super::{Access, Key, Table, Unwritten};
use crate::algorithms::initial_value::Overwrites;
use crate::gaps::reason::Reason;
use crate::histories::prose::steps::shown;
use crate::ledger::Datum;

/// The best explanation, other than the initial value, for a read that the rule allows.
#[derive(Clone, Copy, PartialEq)]
enum Source {
    Installed,
    Discarded { is_early: bool },
    None { is_written: bool },
}

/// Sets the initial values of the registers of `table` that are not known to begin with the given one.
pub(super) fn infer(table: &mut Table<'_>) {
    let mut keys = std::mem::take(&mut table.keys);
    let candidates: Vec<_> = keys.par_iter().map(|key| candidates(table, key)).collect();
    let unexplained = candidates.iter().flatten().filter(|it| matches!(it.1, Source::None { .. }));
    let defaults: HashSet<Datum> = unexplained.map(|(value, _)| *value).collect();
    let doubts_installed = candidates.iter().flatten().any(|it| it.1 == Source::Installed)
        && (!defaults.is_empty() || !looks_like_elle(table, &keys, &candidates));
    for (key, candidates) in keys.iter_mut().zip(candidates) {
        let first = |source| candidates.iter().find(|it| it.1 == source).map(|it| it.0);
        if let Some(value) = first(Source::None { is_written: false }) {
            let text = shown(&table.ledger.value(value));
            key.initial = value;
            key.doubt.get_or_insert(Reason::InitialValue.because(format!(
                "it held {text}, which no transaction wrote; pass --initial {text} if all keys started with that value"
            )));
            continue;
        }
        let doubts_installed = doubts_installed || key.unwritten == Unwritten::Elsewhere;
        let doubted = candidates.iter().filter(|(value, source)| {
            let is_default = *value == Datum::Int(0) || defaults.contains(value);
            is_default || doubts_installed && *source == Source::Installed
        });
        let first_dirty = first(Source::Discarded { is_early: true });
        key.maybe_initial.extend(doubted.map(|it| it.0).chain(first_dirty));
        key.maybe_initial.sort_unstable();
        key.maybe_initial.dedup();
    }
    table.keys = keys;
}

impl Table<'_> {
    /// Returns the reads of `part` that may have seen an initial value which this table does not reveal: the
    /// index of the key in `part`, and the result. If reads `are_fresh`, only early ones can.
    pub(in super::super) fn possible_initial_reads(
        &self,
        part: &Table<'_>,
        are_fresh: bool,
    ) -> Vec<(usize, Datum)> {
        let mut reads = Vec::new();
        for (index, key) in part.keys.iter().enumerate() {
            let whole = &self.keys[self.indexes[&(key.database, key.name)]];
            if key.is_list || shows_given_value(self, whole) {
                continue;
            }
            let installed = whole.installed_writes(self).map(|it| (it.value, self.entry(it.txn)));
            let installed = Overwrites::of(self.ledger, installed);
            // A part ignores the reads whose writes it lacks.
            let counts = |read: &Access| {
                read.value == key.initial
                    || key.accesses.iter().any(|it| it.is_write() && it.value == read.value)
            };
            let is_possible =
                |read: &Access| !are_fresh || installed.is_early(part.entry(read.txn));
            let possible = external_reads(key).filter(|it| counts(it) && is_possible(it));
            reads.extend(possible.map(|it| (index, it.value)));
        }
        reads
    }
}

/// Returns the reads of `key` that follow no write of it in their transaction.
fn external_reads(key: &Key) -> impl Iterator<Item = &Access> {
    key.by_transaction().flat_map(|all| all.iter().take_while(|it| !it.is_write()))
}

/// Whether the registers among `keys` get unique values, and seem to begin empty: a read finds one empty,
/// or no read suggests otherwise. `candidates` has those of each key.
fn looks_like_elle(table: &Table<'_>, keys: &[Key], candidates: &[Vec<(Datum, Source)>]) -> bool {
    let registers = || keys.par_iter().zip(candidates).filter(|(key, _)| !key.is_list);
    registers().all(|(key, _)| has_unique_writes(key))
        && (registers().any(|(key, _)| shows_given_value(table, key))
            || !registers().any(|(key, candidates)| suggests_initial_value(key, candidates)))
}

/// Whether a read returns the given initial value of `key`, usually nil, and no write can explain that.
fn shows_given_value(table: &Table<'_>, key: &Key) -> bool {
    let is_given = |access: &&Access| access.value == key.initial;
    let mut given = key.accesses.iter().filter(is_given).filter(|it| !table.has_failed(it.txn));
    given.clone().next().is_some() && !given.any(Access::is_write)
}

fn has_unique_writes(key: &Key) -> bool {
    let writes = key.accesses.iter().filter(|it| it.is_write());
    let mut values: Vec<Datum> = writes.map(|it| it.value).collect();
    values.sort_unstable();
    values.array_windows().all(|[value, next]| value != next)
}

/// Whether the writes of `key`, which must be unique, cannot explain one of its early reads: the write was
/// discarded, or depends on that read through a chain of updates.
fn suggests_initial_value(key: &Key, candidates: &[(Datum, Source)]) -> bool {
    let updates = || key.by_transaction().filter(|steps| !steps[0].is_write());
    let replaced = |steps: &[Access]| {
        steps.iter().rfind(|it| it.is_write()).map(|write| (write.value, steps[0].value))
    };
    let mut predecessors: Option<HashMap<Datum, Datum>> = None;
    candidates.iter().any(|(value, source)| {
        let all = predecessors.get_or_insert_with(|| updates().filter_map(replaced).collect());
        // Each update is followed only once, so all chains together take linear time.
        let chain: Vec<Datum> = successors(Some(*value), |it| all.remove(it)).collect();
        let is_circular = chain.split_last().is_some_and(|(last, rest)| rest.contains(last));
        is_circular || *source == Source::Discarded { is_early: true }
    })
}

/// Omits the reads of each list that is given initial elements, because lists are inferred from an empty start.
pub(super) fn omit_nonempty_lists(table: &mut Table<'_>) {
    let words = table.ledger.words();
    let has_elements = |key: &Key| words.members(key.initial).is_some_and(|it| !it.is_empty());
    for key in table.keys.iter_mut().filter(|key| key.is_list && has_elements(key)) {
        key.accesses.retain(Access::is_write);
        key.doubt = Some(Reason::InitialValue.because(
            "lists in transactions must begin empty; record the initial elements as appends, and \
             pass --initial nil",
        ));
    }
}

/// Returns the values that `key` may have begun with.
fn candidates(table: &Table<'_>, key: &Key) -> Vec<(Datum, Source)> {
    if key.is_list || key.unwritten == Unwritten::Garbage || shows_given_value(table, key) {
        return Vec::new();
    }
    let writes = || key.accesses.iter().filter(|it| it.is_write());
    let with_entry = |access: &Access| (access.value, table.entry(access.txn));
    let installed = Overwrites::of(table.ledger, key.installed_writes(table).map(with_entry));
    let attempted = LazyCell::new(|| Overwrites::of(table.ledger, writes().map(with_entry)));
    let reads = external_reads(key).map(with_entry).filter(|(value, _)| *value != key.initial);
    let source = |value, reader| {
        if installed.explain(value, reader) {
            Source::Installed
        } else if attempted.explain(value, reader) {
            Source::Discarded { is_early: installed.is_early(reader) }
        } else {
            Source::None { is_written: attempted.contain(value) }
        }
    };
    let allowed = reads.filter(|(value, reader)| installed.allow_initial(*value, reader, false));
    allowed.map(|(value, reader)| (value, source(value, reader))).collect()
}
