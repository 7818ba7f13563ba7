//! The writes that a read of a register may have seen, if several have its value.
//!
//! The store's version numbers may name one. Otherwise real time narrows them down, at the levels where a
//! read sees all that was acknowledged before it: to those that began before the read ended, and that no
//! acknowledged write separates from it.

use hashbrown::HashMap;

use super::writes::Writes;
use crate::algorithms::isolation::table::{Access, Key, Table, Txn};
use crate::ledger::{Datum, Entry};

/// Stands for the writer of the initial version.
pub(in crate::algorithms::isolation) const INITIAL: Txn = Txn::MAX;

/// A write that left a version.
#[derive(Clone, Copy)]
struct Source {
    txn: Txn,
    invoked: u32,
    /// [`Entry::NEVER`] unless it was acknowledged.
    completed: u32,
    /// The line by which this and all earlier sources of its list were acknowledged.
    settled: u32,
}

/// The writes of one value, sorted by invocation.
#[derive(Default)]
struct Sources {
    acknowledged: Vec<Source>,
    unanswered: Vec<Source>,
}

/// The versions of a register, indexed by value and by time. The maps are never iterated.
pub(in crate::algorithms::isolation) struct Repeated {
    initial: Datum,
    by_value: HashMap<Datum, Sources>,
    /// The writer and the version, by value and the store's number; `None` if several writes have both.
    by_number: HashMap<(Datum, i64), Option<(Txn, usize)>>,
    /// The acknowledged writes that enclose no other in time, sorted by invocation and so by completion.
    acknowledged: Vec<(Source, Datum)>,
}

impl Repeated {
    pub(super) fn of(table: &Table<'_>, key: &Key, writes: &Writes) -> Repeated {
        let (mut by_value, mut by_number) = (HashMap::<_, Sources>::new(), HashMap::new());
        let mut acknowledged: Vec<(Source, Datum)> = Vec::new();
        for (access, version) in writes.all.iter().filter_map(|it| Some((it.access, it.version?))) {
            let (entry, same) =
                (table.entry(access.txn), by_value.entry(access.value).or_default());
            let same = if entry.is_ok() { &mut same.acknowledged } else { &mut same.unanswered };
            let completed = entry.returned().unwrap_or(Entry::NEVER);
            let settled = same.last().map_or(completed, |last| last.settled.max(completed));
            let source = Source { txn: access.txn, invoked: entry.invoked, completed, settled };
            same.push(source);
            if let Some(number) = table.version(&access) {
                by_number
                    .entry((access.value, number))
                    .and_modify(|it| *it = None)
                    .or_insert(Some((access.txn, version)));
            }
            if entry.is_ok() {
                acknowledged
                    .truncate(acknowledged.partition_point(|it| it.0.completed < completed));
                acknowledged.push((source, access.value));
            }
        }
        Repeated { initial: key.initial, by_value, by_number, acknowledged }
    }

    /// Returns the version whose write has the value and the version number of `read`.
    pub(super) fn numbered_version(&self, table: &Table<'_>, read: &Access) -> Option<usize> {
        let (writer, version) = (*self.by_number.get(&(read.value, table.version(read)?))?)?;
        (writer != read.txn).then_some(version)
    }

    /// Returns the writer and the value of a write that comes, in real time, between `read` and every write
    /// that it can have seen.
    pub(super) fn missed_write(&self, table: &Table<'_>, read: &Access) -> Option<(Txn, Datum)> {
        let (latest, value) = self.latest_before(table, read).filter(|_| table.has_real_time())?;
        let is_stale = self.candidates(table, read, true, 1, |_| true).next().is_none();
        is_stale.then_some((latest.txn, *value))
    }

    /// Returns the writer that hides from a fresh `read` all writes that are no candidates of it.
    pub(in crate::algorithms::isolation) fn overwriter(
        &self,
        table: &Table<'_>,
        read: &Access,
    ) -> Option<Txn> {
        self.latest_before(table, read).map(|(latest, _)| latest.txn)
    }

    /// Returns the write that began last among those acknowledged before `read` began.
    fn latest_before(&self, table: &Table<'_>, read: &Access) -> Option<&(Source, Datum)> {
        let (all, invoked) = (&self.acknowledged, table.entry(read.txn).invoked);
        all[..all.partition_point(|it| it.0.completed < invoked)].last()
    }

    /// Returns the other transactions that `read` may have seen and that `accepts` accepts, or [`INITIAL`].
    /// If the read `is_fresh`, real time rules out the rest. Of the concurrent, the unanswered, the past and
    /// the future writes, only the `limit` nearest each are returned.
    pub(in crate::algorithms::isolation) fn candidates(
        &self,
        table: &Table<'_>,
        read: &Access,
        is_fresh: bool,
        limit: usize,
        accepts: impl Fn(Txn) -> bool + Copy,
    ) -> impl Iterator<Item = Txn> {
        let (reader, ended) = (read.txn, table.entry(read.txn).completed);
        let hidden_before = self.latest_before(table, read).map(|(latest, _)| latest.invoked);
        let [(begun, future), (unanswered, later)] = match self.by_value.get(&read.value) {
            Some(same) => [&same.acknowledged[..], &same.unanswered[..]],
            None => [&[][..]; 2],
        }
        .map(|all| all.split_at(all.partition_point(|it| it.invoked < ended)));
        let (past, recent) =
            begun.split_at(begun.partition_point(|it| Some(it.settled) < hidden_before));
        let is_candidate = move |it: &&Source| {
            it.txn != reader && (!is_fresh || Some(it.completed) > hidden_before) && accepts(it.txn)
        };
        let remote = if is_fresh { 0 } else { limit };
        let earlier = [(recent, limit), (unanswered, limit), (past, remote)].into_iter();
        let earlier =
            earlier.flat_map(move |(all, n)| all.iter().rev().filter(is_candidate).take(n));
        let later = [future, later].into_iter();
        let later = later.flat_map(move |all| all.iter().filter(is_candidate).take(remote));
        let has_initial = read.value == self.initial && !(is_fresh && hidden_before.is_some());
        let initial = (has_initial && accepts(INITIAL)).then_some(INITIAL);
        initial.into_iter().chain(earlier.chain(later).map(|it| it.txn))
    }
}
