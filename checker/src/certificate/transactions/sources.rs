//! Attributes the values that reads of one key returned to writes, each named by its index among the steps.

use std::collections::BTreeMap;
use std::rc::Rc;

use crate::algorithms::isolation::{Access, Key, Table, Unwritten};
use crate::ledger::Datum;

/// The index for a value that no write explains.
pub(super) const GARBAGE: usize = usize::MAX;

/// The writes that a read shows.
pub(super) enum Seen {
    /// One for each element of a list; for a register one, unless it has its initial value.
    Exactly(Vec<usize>),
    /// Any one of these, where `None` is the initial value.
    AnyOf(Rc<[Option<usize>]>),
    /// One for each element of a list, where the first append of a repeated element stands for all.
    Repeating(Vec<usize>),
}

/// The writes of one key, by value.
pub(super) struct Sources<'a> {
    table: &'a Table<'a>,
    key: &'a Key,
    /// All writes, the failed ones last.
    writes: BTreeMap<Datum, Vec<usize>>,
    /// What a committed read of a register may have seen.
    committed: BTreeMap<Datum, Rc<[Option<usize>]>>,
    /// The last writes of transactions, by their value and the version that the store gave it.
    numbered: BTreeMap<(Datum, i64), Vec<usize>>,
    /// How many elements a list may have begun with.
    initial_length: usize,
}

impl<'a> Sources<'a> {
    pub(super) fn of(table: &'a Table<'a>, key: &'a Key) -> Sources<'a> {
        let (mut writes, mut numbered) =
            (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        let initial = key.maybe_initial.iter().chain([&key.initial]);
        let mut committed: BTreeMap<_, _> = initial.map(|value| (*value, vec![None])).collect();
        let mut all = key.accesses.iter().enumerate().filter(|(_, it)| it.is_write()).peekable();
        while let Some((at, write)) = all.next() {
            writes.entry(write.value).or_default().push(at);
            let is_last = all.peek().is_none_or(|(_, next)| next.txn != write.txn);
            if is_last && !key.is_list && !table.has_failed(write.txn) {
                committed.entry(write.value).or_default().push(Some(at));
                if let Some(number) = table.version(write) {
                    numbered.entry((write.value, number)).or_default().push(at);
                }
            }
        }
        for same in writes.values_mut() {
            same.sort_by_key(|at| table.has_failed(key.accesses[*at].txn));
        }
        let lists = key
            .accesses
            .iter()
            .filter(|it| !it.is_write())
            .filter_map(|it| table.ledger.words().members(it.value));
        let mut prefixes = lists.filter_map(|list| list.split(|it| writes.contains_key(it)).next());
        let common = prefixes.next().filter(|first| {
            key.unwritten == Unwritten::MaybeInitial && prefixes.all(|it| it == *first)
        });
        let initial_length = common.map_or(0, <[Datum]>::len);
        let committed = committed.into_iter().map(|(value, any)| (value, any.into())).collect();
        Sources { table, key, writes, committed, numbered, initial_length }
    }

    /// Returns the version that the store gave each write: in its reply, or else in the first to a read.
    pub(super) fn versions(&self) -> BTreeMap<usize, i64> {
        let of_read = |read: &Access| {
            let number = self.table.version(read).filter(|_| !read.is_write())?;
            let [Some(at)] = self.committed.get(&read.value)?[..] else { return None };
            (!self.is_repeated(read.value)).then_some((at, number))
        };
        let of_writes =
            self.numbered.iter().flat_map(|((_, number), all)| all.iter().map(|at| (*at, *number)));
        self.key.accesses.iter().rev().filter_map(of_read).chain(of_writes).collect()
    }

    /// Returns what the read at index `at` saw; `None` if that cannot be told.
    pub(super) fn seen_by(&self, at: usize) -> Option<Seen> {
        let (steps, read) = (&self.key.accesses, &self.key.accesses[at]);
        if self.key.is_list {
            return self.elements(read);
        }
        let is_own = |at: &usize| steps[*at].txn == read.txn;
        if let Some(own) = (0..at).rev().take_while(is_own).find(|at| steps[*at].is_write()) {
            return Some(Seen::Exactly(vec![if steps[own].value == read.value {
                own
            } else {
                GARBAGE
            }]));
        }
        let numbered = self.table.version(read).and_then(|it| self.numbered.get(&(read.value, it)));
        if let Some(only) = numbered.filter(|all| all.len() == 1 && !is_own(&all[0])) {
            return Some(Seen::Exactly(only.clone()));
        }
        let any = self.committed.get(&read.value).cloned().unwrap_or_default();
        let mut others = any.iter().copied().filter(|it| !it.as_ref().is_some_and(is_own));
        Some(match (others.next(), others.next(), self.writes.get(&read.value)) {
            (Some(_), Some(_), _) => Seen::AnyOf(any),
            (Some(only), ..) => Seen::Exactly(Vec::from_iter(only)),
            (None, _, Some(dirty)) => {
                Seen::Exactly(vec![*dirty.iter().find(|at| !is_own(at)).unwrap_or(&GARBAGE)])
            }
            (None, _, None) => Seen::Exactly(vec![self.unwritten()?]),
        })
    }

    fn elements(&self, read: &Access) -> Option<Seen> {
        let elements = &self.table.ledger.words().members(read.value)?[self.initial_length..];
        // Further occurrences of an element with one append that did not fail are its failed appends.
        let mut counts = BTreeMap::<Datum, usize>::new();
        let append = |element: &Datum| {
            let Some(all) = self.writes.get(element) else { return self.unwritten() };
            let has_failed = all.len() > 1 && !self.is_repeated(*element);
            let count =
                has_failed.then(|| *counts.entry(*element).and_modify(|it| *it += 1).or_default());
            Some(*count.and_then(|count| all.get(count)).unwrap_or(&all[0]))
        };
        let appends = elements.iter().filter_map(append).collect();
        if !elements.iter().any(|element| self.is_repeated(*element)) {
            return Some(Seen::Exactly(appends));
        }
        (self.key.doubt.is_none() && self.initial_length == 0).then_some(Seen::Repeating(appends))
    }

    /// Returns the appends of each repeated element of a list, the failed ones last.
    pub(super) fn repeated_appends(&self) -> impl Iterator<Item = &Vec<usize>> {
        let all =
            self.writes.iter().filter(|(value, _)| self.key.is_list && self.is_repeated(**value));
        all.map(|(_, appends)| appends)
    }

    fn unwritten(&self) -> Option<usize> {
        (self.key.unwritten != Unwritten::Elsewhere).then_some(GARBAGE)
    }

    fn is_repeated(&self, value: Datum) -> bool {
        let second = self.writes.get(&value).and_then(|all| all.get(1));
        second.is_some_and(|at| !self.table.has_failed(self.key.accesses[*at].txn))
    }
}
