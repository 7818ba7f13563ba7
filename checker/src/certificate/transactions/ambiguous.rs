//! Resolves the reads that several writes could explain: in one way for an execution, and in every way for
//! a counterexample.
//!
//! In a list, the n-th occurrence of a repeated element is its n-th append to commit, in every read.

use std::collections::{BTreeMap, BTreeSet};

use super::recorded::{Id, Recorded, Step};
use super::sources::GARBAGE;
use crate::algorithms::isolation::ReadSource;
use crate::level::{ClientOrder, Isolation, Level};
use crate::operation::Operation;

/// The appends of one element to one list.
#[derive(Clone)]
pub(super) struct Appends {
    /// Those of transactions that may have committed.
    all: Vec<Id>,
    /// How many of them are known to be the first occurrences, in this order.
    resolved: usize,
    has_failed: bool,
}

impl Appends {
    pub(super) fn of(appends: &[Id], has_failed: impl Fn(&Id) -> bool) -> Appends {
        let all: Vec<Id> = appends.iter().copied().filter(|it| !has_failed(it)).collect();
        Appends { has_failed: all.len() < appends.len(), all, resolved: 0 }
    }
}

impl<'h> Recorded<'h> {
    /// If reads under `level` see all that was acknowledged before them, takes from the reads at `lines`
    /// the writes that began after them or were overwritten before them.
    pub(super) fn narrow_by_real_time(&mut self, lines: &[usize], level: Level) {
        if level.order != ClientOrder::RealTime || !level.isolation.implies(Isolation::ReadAtomic) {
            return;
        }
        for line in lines {
            let Some(mut reader) = self.all.get(line).cloned() else { continue };
            for step in &mut reader.steps {
                let Step::Ambiguous(key, any, _) = step else { continue };
                let writers = self.writers.range((*key, 0)..=(*key, Id::MAX));
                let writers = writers.map(|(_, line)| self.all[line].operation);
                let earlier = writers.filter(|writer| writer.precedes(reader.operation));
                let latest = earlier.max_by_key(|writer| writer.invoked);
                let is_possible = |write: &Option<Id>| {
                    let Some(write) = write else { return latest.is_none() };
                    let writer: &Operation = self.all[&self.writers[&(*key, *write)]].operation;
                    !reader.operation.precedes(writer)
                        && latest.is_none_or(|latest| !writer.precedes(latest))
                };
                *any = any.iter().copied().filter(is_possible).collect();
            }
            self.all.insert(*line, reader);
        }
    }

    /// Drops the repeated elements that a transaction outside the kept ones appends, or whose failed appends
    /// `level` may show. If it `erases` them, their appends go too; otherwise the reads that show them.
    pub(super) fn drop_foreign_repeats(&mut self, level: Level, erases: bool) {
        let is_foreign = |(key, _): &(Id, Id), appends: &mut Appends| {
            appends.has_failed && level.isolation == Isolation::ReadUncommitted
                || appends.all.iter().any(|it| !self.all.contains_key(&self.writers[&(*key, *it)]))
        };
        let foreign: BTreeSet<(Id, Id)> = self
            .repeated
            .extract_if(.., is_foreign)
            .flat_map(|((key, _), appends)| appends.all.into_iter().map(move |it| (key, it)))
            .collect();
        for transaction in self.all.values_mut() {
            transaction.steps.retain_mut(|step| match step {
                Step::Write(key, append) => !erases || !foreign.contains(&(*key, *append)),
                Step::Repeating(key, result) => {
                    let length = result.len();
                    result.retain(|element| !foreign.contains(&(*key, *element)));
                    erases || result.len() == length
                }
                Step::Read(..) | Step::Ambiguous(..) => true,
            });
        }
    }

    /// Returns the appends that `result` shows. *Errors* with an element that is not resolved far enough.
    fn appends_in(
        repeated: &BTreeMap<(Id, Id), Appends>,
        key: Id,
        result: &[Id],
    ) -> Result<Vec<Id>, Id> {
        let mut counts = BTreeMap::<Id, usize>::new();
        let append = |element: &Id| {
            let Some(appends) = repeated.get(&(key, *element)) else { return Ok(*element) };
            let occurrence = *counts.entry(*element).and_modify(|it| *it += 1).or_default();
            match appends.all.get(occurrence) {
                Some(_) if occurrence >= appends.resolved => Err(*element),
                append => Ok(*append.unwrap_or(&GARBAGE)),
            }
        };
        result.iter().map(append).collect()
    }

    /// Turns the reads of lists whose elements are all resolved into plain ones.
    pub(super) fn resolve_lists(&mut self) {
        for step in self.all.values_mut().flat_map(|it| &mut it.steps) {
            if let Step::Repeating(key, result) = step
                && let Ok(appends) = Recorded::appends_in(&self.repeated, *key, result)
            {
                *step = Step::Read(*key, appends);
            }
        }
    }

    /// Resolves all reads for the execution `order`. That of a register sees the write that `sources` name,
    /// if it is one with its value, and otherwise the last of these that commits before it starts.
    pub(super) fn resolve_by(&mut self, order: &[usize], sources: &[ReadSource]) {
        let commits: BTreeMap<usize, usize> = order.iter().copied().zip(0..).collect();
        let commit = |key: Id, write: Id| commits.get(&self.writers[&(key, write)]).copied();
        for ((key, _), appends) in &mut self.repeated {
            appends.all.sort_by_key(|append| commit(*key, *append).unwrap_or(usize::MAX));
            appends.resolved = appends.all.len();
        }
        let named: BTreeMap<_, _> = sources.iter().map(|it| ((it.0, it.1), it.2)).collect();
        // For each key and set of writes, named by the last of them, these writes by their commits.
        let mut sorted = BTreeMap::<_, BTreeMap<usize, Id>>::new();
        for (start, line) in order.iter().enumerate() {
            for step in self.all.get_mut(line).into_iter().flat_map(|it| &mut it.steps) {
                let Step::Ambiguous(key, any, position) = step else { continue };
                let writes = sorted.entry((*key, any[any.len() - 1])).or_insert_with(|| {
                    any.iter().flatten().filter_map(|it| Some((commit(*key, *it)?, *it))).collect()
                });
                let seen = match named.get(&(*line, *position)) {
                    Some(source) => source.and_then(|it| writes.get(commits.get(&it)?)),
                    None => writes.range(..start).next_back().map(|(_, write)| write),
                };
                let is_own = |write: Id| self.writers[&(*key, write)] == *line;
                let first = || any.iter().copied().find(|it| !it.is_some_and(is_own))?;
                *step = Step::Read(*key, Vec::from_iter(seen.copied().or_else(first)));
            }
        }
        self.resolve_lists();
    }

    /// Returns a copy for each way to resolve the first ambiguous read further, if there is such a read.
    pub(super) fn resolve_first(&self) -> Option<Box<dyn Iterator<Item = Recorded<'h>> + '_>> {
        let mut steps = self
            .all
            .iter()
            .flat_map(|(line, it)| it.steps.iter().enumerate().map(move |it| (*line, it)));
        steps.find_map(|(line, (at, step))| -> Option<Box<dyn Iterator<Item = _>>> {
            match step {
                Step::Ambiguous(key, any, _) => Some(Box::new(any.iter().map(move |write| {
                    let (mut copy, read) = (self.clone(), Step::Read(*key, Vec::from_iter(*write)));
                    copy.all.entry(line).and_modify(|it| it.steps[at] = read);
                    copy
                }))),
                Step::Repeating(key, result) => {
                    let element = Recorded::appends_in(&self.repeated, *key, result).err()?;
                    Some(Box::new(self.with_next_occurrence((*key, element))))
                }
                Step::Write(..) | Step::Read(..) => None,
            }
        })
    }

    /// Returns a copy for each append that can be the next occurrence of a repeated `element`.
    fn with_next_occurrence(&self, element: (Id, Id)) -> impl Iterator<Item = Recorded<'h>> {
        let Appends { all, resolved, .. } = &self.repeated[&element];
        (*resolved..all.len()).map(move |next| {
            let mut copy = self.clone();
            copy.repeated.entry(element).and_modify(|appends| {
                appends.all.swap(appends.resolved, next);
                appends.resolved += 1;
            });
            copy.resolve_lists();
            copy
        })
    }
}
