//! Checks the reads of a list that show an element which was appended several times.
//!
//! The longest read still gives the value at each position, but not its writer. Here the reads are
//! compared by value; `schedule` then chooses the writers.

use hashbrown::HashMap;

use super::{List, Read, longest};
use crate::algorithms::isolation::ambiguity::{AmbiguousList, Appender, ListRead};
use crate::algorithms::isolation::misread::{Misread, MisreadKind};
use crate::algorithms::isolation::table::{Access, Key, Txn, Unwritten};
use crate::ledger::Datum;
use crate::level::Isolation;

impl<'a> List<'a> {
    /// Adds the `ambiguous` reads of `key`, whose other reads are `clear`.
    pub(super) fn add_ambiguous(
        &mut self,
        key: &Key,
        clear: Vec<Read<'a>>,
        ambiguous: &[Read<'a>],
    ) {
        self.versions.omitted.extend(ambiguous.iter().map(|read| *read.access));
        if key.doubt.is_some() {
            return;
        }
        let (mut reads, known) = (clear, self.versions.misreads.len());
        for read in ambiguous {
            if self.shows_own_appends(read) && self.has_enough_appends(read) {
                reads.extend(self.vet(read, self.unwritten == Unwritten::MaybeInitial));
            }
        }
        let has_failed = |it: &Datum| self.appends.find_all(*it).any(|append| append.has_failed);
        let longest = longest(&reads);
        let may_be_dirty = longest.is_some_and(|read| read.elements.iter().any(has_failed));
        for read in reads.iter().take_while(|_| self.versions.doubt.is_none()).collect::<Vec<_>>() {
            self.is_compatible(read, longest.expect("there is a read"));
        }
        self.add_all_writers(known);
        let is_unreadable =
            |it: &Misread| it.kind.forbidden_by().isolation <= Isolation::ReadCommitted;
        let is_invalid = self.versions.misreads.iter().any(is_unreadable);
        self.versions.may_be_dirty = may_be_dirty || is_invalid;
        if let Some(longest) = longest.filter(|_| !is_invalid && self.versions.doubt.is_none()) {
            self.versions.list =
                Some(Box::new(self.ambiguous_list(key, &longest.elements, &reads)));
        }
    }

    /// Whether one of `reads` has a repeated element with an append that was not acknowledged.
    pub(super) fn may_show_rollback(&self, reads: [&Read<'_>; 2]) -> bool {
        let elements = reads.iter().flat_map(|read| read.elements.iter().copied());
        let repeated = elements.filter(|element| self.appends.is_repeated(*element));
        let mut appends = repeated.flat_map(|element| self.appends.find_all(element));
        appends.any(|append| !self.table.entry(append.access.txn).is_ok())
    }

    /// Whether `read` has no repeated element more often than it was appended. Reports it if not.
    fn has_enough_appends(&mut self, read: &Read<'_>) -> bool {
        let mut counts = HashMap::<Datum, usize>::new();
        for &element in read.elements.iter().filter(|it| self.appends.has_several(**it)) {
            let count = counts.entry(element).or_default();
            let append = self.appends.find_nth(element, *count);
            if append.is_none_or(|it| it.has_failed) {
                let kind = append.map_or(MisreadKind::Duplicate, |_| MisreadKind::Aborted);
                let misread = read.misread(kind).about(element, Datum::Nil);
                self.versions.report(misread.with(append.map(|it| it.access.txn)));
                return false;
            }
            *count += 1;
        }
        true
    }

    /// Adds to the misreads from index `first` on all writers of the repeated elements that they are about.
    fn add_all_writers(&mut self, first: usize) {
        for misread in &mut self.versions.misreads[first..] {
            for value in misread.values.into_iter().filter(|it| self.appends.has_several(*it)) {
                misread.others.extend(self.appends.find_all(value).map(|it| it.access.txn));
            }
        }
    }

    fn ambiguous_list(&self, key: &Key, elements: &[Datum], reads: &[Read<'_>]) -> AmbiguousList {
        let mut appenders = Vec::new();
        for steps in key.by_transaction().filter(|steps| !self.table.has_failed(steps[0].txn)) {
            let values = steps.iter().filter(|it| it.is_write()).map(|it| it.value).collect();
            appenders.extend(Appender::of(steps[0].txn, values));
        }
        let is_repeated = |element: &&Datum| self.appends.is_repeated(**element);
        let writers = |element: Datum| {
            let live = self.appends.find_all(element).filter(|it| !it.has_failed);
            live.map(|it| it.access.txn).collect::<Vec<Txn>>()
        };
        let mut repeated = HashMap::new();
        for element in elements.iter().filter(is_repeated) {
            repeated.entry(*element).or_insert_with(|| writers(*element));
        }
        let reads = reads.iter().map(|read| {
            let own = read.own(true).count();
            let is_updater = read.steps.iter().any(Access::is_write);
            ListRead { access: *read.access, base: read.elements.len() - own, own, is_updater }
        });
        AmbiguousList::of(elements.to_vec(), appenders, reads.collect(), repeated)
    }
}
