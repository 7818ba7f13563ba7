//! What the store's version numbers and real time say about a read that several writes could explain.

use hashbrown::HashMap;

use super::writes::Writes;
use crate::algorithms::isolation::table::{Access, Key, Table};
use crate::ledger::{Datum, Entry};

/// How many of the latest writes of a value are considered for a guess.
const GUESS_WINDOW: usize = 64;

/// A write that left a version.
#[derive(Clone, Copy)]
struct Source<'a> {
    access: Access,
    entry: &'a Entry,
    version: usize,
    /// The line by which this and all earlier writes of its value were acknowledged.
    settled: u32,
}

/// The versions of a register, indexed by value and by time. The maps are never iterated.
pub(super) struct Repeated<'a> {
    table: &'a Table<'a>,
    key: &'a Key,
    /// Sorted by invocation.
    by_value: HashMap<Datum, Vec<Source<'a>>>,
    /// By value and the store's version number; `None` if several writes have both.
    by_number: HashMap<(Datum, i64), Option<Source<'a>>>,
    /// The acknowledged writes that enclose no other in time, sorted by invocation and so by completion.
    acknowledged: Vec<Source<'a>>,
}

impl<'a> Repeated<'a> {
    pub(super) fn of(table: &'a Table<'a>, key: &'a Key, writes: &Writes) -> Repeated<'a> {
        let (mut by_value, mut by_number) = (HashMap::<_, Vec<Source<'a>>>::new(), HashMap::new());
        let mut acknowledged: Vec<Source<'a>> = Vec::new();
        for (access, version) in writes.all.iter().filter_map(|it| Some((it.access, it.version?))) {
            let (entry, same) =
                (table.entry(access.txn), by_value.entry(access.value).or_default());
            let end = entry.returned().unwrap_or(Entry::NEVER);
            let settled = same.last().map_or(end, |last| last.settled.max(end));
            let source = Source { access, entry, version, settled };
            same.push(source);
            if let Some(number) = table.version(&access) {
                by_number
                    .entry((access.value, number))
                    .and_modify(|it| *it = None)
                    .or_insert(Some(source));
            }
            if entry.is_ok() {
                acknowledged.truncate(acknowledged.partition_point(|it| it.entry.completed < end));
                acknowledged.push(source);
            }
        }
        Repeated { table, key, by_value, by_number, acknowledged }
    }

    /// Returns the version whose write has the value and the version number of `read`.
    pub(super) fn numbered_version(&self, read: &Access) -> Option<usize> {
        let source = (*self.by_number.get(&(read.value, self.table.version(read)?))?)?;
        (source.access.txn != read.txn).then_some(source.version)
    }

    /// Returns a write that comes, in real time, between `read` and every write that it can have seen.
    pub(super) fn missed_write(&self, read: &Access) -> Option<Access> {
        let latest = self.latest_before(read).filter(|_| self.table.has_real_time())?;
        let is_stale = self.begun(read).last().is_none_or(|it| it.settled < latest.entry.invoked);
        is_stale.then_some(latest.access)
    }

    /// Returns the version that `read` most likely returned, if the store's reads are fresh.
    pub(super) fn likely_version(&self, read: &Access) -> Option<usize> {
        let (reader, latest) = (self.table.entry(read.txn), self.latest_before(read));
        let initial = (read.value == self.key.initial).then_some(0);
        let Some(latest) = latest else {
            let first = self.begun(read).iter().find(|it| it.access.txn != read.txn);
            return initial.or(first.map(|it| it.version));
        };
        let sources = self.begun(read).iter().rev().take(GUESS_WINDOW);
        let likeliest = sources.filter(|it| it.access.txn != read.txn).min_by_key(|it| {
            let distance = it.entry.invoked.abs_diff(reader.invoked);
            (
                it.entry.precedes(latest.entry),
                !it.entry.is_ok(),
                it.version != latest.version,
                distance,
            )
        });
        likeliest.map(|it| it.version).or(initial)
    }

    /// Returns the write that began last among those acknowledged before `read` began.
    fn latest_before(&self, read: &Access) -> Option<&Source<'a>> {
        let (all, reader) = (&self.acknowledged, self.table.entry(read.txn));
        all[..all.partition_point(|it| it.entry.precedes(reader))].last()
    }

    /// Returns the writes of the value of `read` that began before it ended.
    fn begun(&self, read: &Access) -> &[Source<'a>] {
        let all = self.by_value.get(&read.value).map_or(&[][..], Vec::as_slice);
        &all[..all.partition_point(|it| it.entry.invoked < self.table.entry(read.txn).completed)]
    }
}
