//! Infers the versions of a list that transactions append to.
//!
//! Every read is a prefix of the longest one, which therefore gives the order of all elements in it.
//! Elements that no read shows come later, in an unknown order.
//!
//! Source: Kingsbury and Alvaro, "Elle", VLDB 2020, §3 and §4.3 (traceable objects).

mod repeated_elements;

use std::borrow::Cow;

use hashbrown::HashSet;

use super::writes::{Write, Writes};
use super::{Basis, Succession, Version, Versions};
use crate::algorithms::isolation::misread::{Misread, MisreadKind};
use crate::algorithms::isolation::step::Action;
use crate::algorithms::isolation::table::{Access, Key, Table, Unwritten};
use crate::gaps::reason::Reason;
use crate::histories::prose::steps::shown;
use crate::ledger::Datum;

/// A read of the list.
struct Read<'a> {
    access: &'a Access,
    /// All steps of its transaction on this key.
    steps: &'a [Access],
    /// What it returned, without the elements of failed transactions and those from outside the table.
    elements: Cow<'a, [Datum]>,
    /// Whether it returned an element of a failed transaction.
    is_dirty: bool,
    /// Whether it is a prefix of the longest read, and has only elements that may be committed.
    is_sound: bool,
}

impl Read<'_> {
    fn misread(&self, kind: MisreadKind) -> Misread {
        Misread::new(kind, self.access.txn, self.access.value)
    }

    /// Returns the elements that the reader appends: before this read, or after it.
    fn own(&self, is_before: bool) -> impl DoubleEndedIterator<Item = Datum> {
        let is_own = move |step: &&Access| {
            step.action == Action::Append && (step.step < self.access.step) == is_before
        };
        self.steps.iter().filter(is_own).map(|step| step.value)
    }
}

struct List<'a> {
    table: &'a Table<'a>,
    unwritten: Unwritten,
    appends: Writes,
    versions: Versions,
}

/// Infers the versions of the list `key`. *Errors* with the reason if nothing can be inferred.
pub(super) fn infer(table: &Table<'_>, key: &Key) -> Result<Versions, String> {
    let mut list = List {
        table,
        unwritten: key.unwritten,
        appends: Writes::of(table, key),
        versions: Versions::default(),
    };
    let mut reads = reads(table, key)?;
    if reads.extract_if(.., |read| table.ledger.words().is_unordered(read.access.value)).count() > 0
    {
        list.versions.doubt =
            Some(Reason::UnsupportedOperation.because("it was read as a set, which has no order"));
    }
    let ambiguous: Vec<_> = reads.extract_if(.., |read| list.is_ambiguous(read)).collect();
    reads.retain(|read| list.shows_own_appends(read));
    let reads = list.vetted(reads);
    let longest = longest(&reads);
    list.add_versions(longest);
    for read in &reads {
        if longest.is_some_and(|longest| list.is_compatible(read, longest)) {
            list.add_reader(read);
        }
    }
    if !ambiguous.is_empty() {
        list.add_ambiguous(key, reads, &ambiguous);
    }
    Ok(list.versions)
}

fn reads<'a>(table: &Table<'a>, key: &'a Key) -> Result<Vec<Read<'a>>, String> {
    let mut reads = Vec::new();
    for steps in key.by_transaction() {
        for access in steps.iter().filter(|access| access.action == Action::Read) {
            let elements = table.ledger.words().members(access.value).ok_or_else(|| {
                let value = shown(&table.ledger.value(access.value));
                format!("it is a list, and a read returned {value}")
            })?;
            reads.push(Read {
                access,
                steps,
                elements: elements.into(),
                is_dirty: false,
                is_sound: false,
            });
        }
    }
    Ok(reads)
}

fn longest<'r, 'a>(reads: &'r [Read<'a>]) -> Option<&'r Read<'a>> {
    reads.iter().rev().max_by_key(|read| read.elements.len())
}

impl List<'_> {
    /// Whether an element of `read` was appended several times. Failed appends count only if it takes them to
    /// explain how often the element occurs.
    fn is_ambiguous(&self, read: &Read<'_>) -> bool {
        let mut seen = HashSet::new();
        let mut several = read.elements.iter().filter(|it| self.appends.has_several(**it));
        self.appends.has_repeats()
            && several.any(|it| self.appends.is_repeated(*it) || !seen.insert(it))
    }

    /// Whether `read` ends with what its transaction has appended so far. Reports it if not.
    fn shows_own_appends(&mut self, read: &Read<'_>) -> bool {
        let elements = read.elements.iter().rev().copied().map(Some).chain([None]);
        let missing = read.own(true).rev().zip(elements).find(|(own, it)| Some(*own) != *it);
        if let Some((own, instead)) = missing {
            let appends = instead.into_iter().flat_map(|it| self.appends.find_all(it));
            let misread = read.misread(MisreadKind::Internal).about(own, Datum::Nil);
            self.versions.report(misread.with(appends.map(|it| it.access.txn)));
        }
        missing.is_none()
    }

    /// Checks the elements of `reads` one by one, and returns the reads that still tell an order.
    fn vetted<'a>(&mut self, reads: Vec<Read<'a>>) -> Vec<Read<'a>> {
        // Nearly all reads are prefixes of the longest, whose elements are checked only once.
        let longest = longest(&reads).map_or_default(|read| read.elements.clone());
        let mut seen = HashSet::with_capacity(longest.len());
        let is_sound = |element: &&Datum| {
            self.appends.find(**element).is_some_and(|append| !append.has_failed)
                && seen.insert(**element)
        };
        let sound = &longest[..longest.iter().take_while(is_sound).count()];
        let may_hold_initial = self.unwritten == Unwritten::MaybeInitial
            && sound.is_empty()
            && reads
                .windows(2)
                .all(|pair| self.unwritten_prefix(&pair[0]) == self.unwritten_prefix(&pair[1]));
        let mut vetted = Vec::with_capacity(reads.len());
        for read in reads {
            let is_sound = sound.starts_with(&read.elements);
            vetted.extend(if is_sound {
                Some(Read { is_sound, ..read })
            } else {
                self.vet(&read, may_hold_initial)
            });
        }
        vetted
    }

    fn unwritten_prefix<'r>(&self, read: &'r Read<'_>) -> &'r [Datum] {
        let unwritten = read.elements.iter().take_while(|it| self.appends.find(**it).is_none());
        &read.elements[..unwritten.count()]
    }

    /// Checks the elements of `read`. With `may_hold_initial`, unwritten ones at its begin may be from
    /// before the history.
    fn vet<'a>(&mut self, read: &Read<'a>, may_hold_initial: bool) -> Option<Read<'a>> {
        let (mut kept, mut seen, mut aborted) = (Vec::new(), HashSet::new(), None);
        for &element in read.elements.iter() {
            let misread = |kind| read.misread(kind).about(element, Datum::Nil);
            let append = match (self.appends.find(element), self.unwritten) {
                (Some(append), _) => *append,
                (None, Unwritten::Elsewhere) => continue,
                (None, _) if may_hold_initial && seen.is_empty() => {
                    self.versions.doubt.get_or_insert_with(|| {
                        let element = shown(&self.table.ledger.value(element));
                        Reason::InitialValue.because(format!(
                            "it begins with {element}, which no transaction appended; pass \
                             --initial nil if all lists were empty at first"
                        ))
                    });
                    continue;
                }
                (None, _) => {
                    self.versions.report(misread(MisreadKind::Garbage));
                    return None;
                }
            };
            let writer = append.access.txn;
            let is_unique = !self.appends.is_repeated(element);
            if !seen.insert(element) && is_unique {
                self.versions.report(misread(MisreadKind::Duplicate).with([writer]));
                return None;
            }
            if append.has_failed {
                self.versions.report(misread(MisreadKind::Aborted).with([writer]));
                aborted = Some((element, writer));
                continue;
            }
            if is_unique
                && let Some((dirty, failed)) = aborted.filter(|_| self.table.entry(writer).is_ok())
            {
                let misread = read.misread(MisreadKind::DirtyUpdate).about(dirty, element);
                self.versions.report(misread.with([failed, writer]));
            }
            kept.push(element);
        }
        Some(Read { elements: kept.into(), is_dirty: aborted.is_some(), ..*read })
    }

    /// Adds a version for each element of `longest`, and one for each transaction that appended
    /// others.
    fn add_versions(&mut self, longest: Option<&Read<'_>>) {
        let List { appends, versions, .. } = self;
        versions.all.push(Version::new(None, Datum::Nil));
        let elements =
            longest.iter().flat_map(|read| read.elements.iter().map(move |it| (it, read)));
        for (&element, read) in elements {
            let append = appends.find_mut(element).expect("the read was vetted");
            append.version = Some(versions.all.len());
            let (writer, previous) = (append.access.txn, append.previous);
            let is_absent = |own: &Datum| appends.find(*own).is_some_and(|it| it.version.is_none());
            if let Some(previous) = previous.filter(is_absent) {
                let misread = read.misread(MisreadKind::Reordered).about(element, previous);
                versions.report(misread.with([writer]));
            }
            versions.follow(versions.all.len() - 1, Version::new(Some(writer), element));
        }
        let last = versions.all.len() - 1;
        let is_unseen = |append: &&Write| {
            append.version.is_none() && append.next.is_none() && !append.has_failed
        };
        for append in appends.all.iter().filter(is_unseen) {
            versions.unordered.push(versions.all.len());
            versions.follow(last, Version::new(Some(append.access.txn), append.access.value));
        }
    }

    /// Whether `read` is a prefix of `longest`. Reports it if not.
    fn is_compatible(&mut self, read: &Read<'_>, longest: &Read<'_>) -> bool {
        if read.is_sound && longest.is_sound {
            return true;
        }
        let mut pairs = read.elements.iter().zip(longest.elements.iter());
        let Some((&own, &other)) = pairs.find(|(own, other)| own != other) else { return true };
        let writers =
            [own, other].map(|element| self.appends.find(element).map(|it| it.access.txn));
        let writers = writers.into_iter().flatten();
        let are_committed = writers.clone().all(|writer| self.table.entry(writer).is_ok())
            && !self.may_show_rollback([read, longest]);
        let kind = if are_committed {
            MisreadKind::Incompatible
        } else {
            MisreadKind::IncompatibleOrDirty
        };
        let misread = read.misread(kind).about(own, other);
        self.versions.report(misread.with([longest.access.txn]).with(writers));
        false
    }

    /// Records which version `read` returned, unless that is no version of another transaction.
    fn add_reader(&mut self, read: &Read<'_>) {
        let length = read.elements.len();
        let is_shown = |own: &Datum| {
            self.appends.find(*own).and_then(|it| it.version).is_some_and(|index| index <= length)
        };
        if let Some(own) = read.own(false).find(is_shown) {
            return self.versions.report(read.misread(MisreadKind::Future).about(own, Datum::Nil));
        }
        if read.is_dirty {
            return;
        }
        let own = read.own(true).count();
        if own > 0 {
            self.versions.all[length - own].read_back_by = Some(read.access.txn);
            return self.versions.add_read(length - own, read.access);
        }
        let last = read.elements.last().and_then(|last| self.appends.find(*last));
        if let Some((last, next)) = last.and_then(|last| Some((last.access, last.next?))) {
            let misread = read.misread(MisreadKind::Intermediate).about(last.value, next);
            return self.versions.report(misread.with([last.txn]));
        }
        self.versions.add_reader(length, read.access, read.steps);
    }
}

impl Versions {
    /// Adds `version` of a list, which comes after version `earlier`.
    fn follow(&mut self, earlier: usize, version: Version) {
        self.successions.push(Succession { earlier, later: self.all.len(), basis: Basis::List });
        self.all.push(version);
    }
}
