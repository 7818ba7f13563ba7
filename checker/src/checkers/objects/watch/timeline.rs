//! The values of one key by revision, and the revisions at which it may have changed unobserved.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::parse::{Version, Watch};
use crate::checkers::objects::values::show;
use crate::ledger::{Datum, Entry, Ledger};

/// A write, or a delete if the value is nil.
#[derive(Clone, Copy)]
pub(super) struct Change<'h> {
    /// `None` for a write that nothing returned.
    pub(super) value: Option<Datum>,
    /// The latest revision that the change can have.
    pub(super) revision: i64,
    pub(super) earliest_revision: i64,
    pub(super) evidence: Evidence,
    /// The operation with that evidence.
    pub(super) source: &'h Entry,
    /// The first delete that found nothing because of this change.
    pub(super) needed_by: Option<&'h Entry>,
}

/// Why a change must have happened.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Evidence {
    Acknowledgement,
    /// An event or a read has its exact revision.
    Event,
    /// A read returned its value.
    Read,
    /// The next delete removed a value.
    Delete,
    /// A delete found nothing.
    EmptyDelete,
}

impl<'h> Change<'h> {
    pub(super) fn new(
        source: &'h Entry,
        evidence: Evidence,
        value: Option<Datum>,
        revisions: RangeInclusive<i64>,
    ) -> Change<'h> {
        let (earliest_revision, revision) = revisions.into_inner();
        Change { value, revision, earliest_revision, evidence, source, needed_by: None }
    }

    pub(super) fn is_delete(&self) -> bool {
        self.value == Some(Datum::Nil)
    }

    pub(super) fn is_inferred(&self) -> bool {
        !matches!(self.evidence, Evidence::Acknowledgement | Evidence::Event)
    }

    pub(super) fn describe(&self, ledger: &Ledger) -> String {
        match self.value {
            Some(Datum::Nil) => "a delete".to_owned(),
            Some(value) => format!("the write of {}", show(ledger, value)),
            None => "a write".to_owned(),
        }
    }
}

/// The changes and reads of one key, by revision. The key starts without a value.
#[derive(Default)]
pub(super) struct Timeline<'h> {
    pub(super) changes: BTreeMap<i64, Change<'h>>,
    /// The reads that agree with `changes`.
    pub(super) reads: BTreeMap<i64, Version<'h>>,
    /// The revisions that watches passed: ascending, with gaps between them.
    watched: Vec<RangeInclusive<i64>>,
}

impl<'h> Timeline<'h> {
    pub(super) fn new(watches: &[&Watch<'_>]) -> Timeline<'h> {
        let mut ranges: Vec<_> = watches.iter().map(|watch| watch.start..=watch.end).collect();
        ranges.retain(|range| !range.is_empty());
        ranges.sort_by_key(|range| *range.start());
        ranges.dedup_by(|next, merged| {
            let is_adjacent = next.start() - 1 <= *merged.end();
            if is_adjacent {
                *merged = *merged.start()..=*merged.end().max(next.end());
            }
            is_adjacent
        });
        Timeline { watched: ranges, ..Timeline::default() }
    }

    pub(super) fn insert(&mut self, change: Change<'h>) {
        self.changes.insert(change.revision, change);
    }

    /// Returns the last change up to `revision`.
    pub(super) fn at(&self, revision: i64) -> Option<Change<'h>> {
        self.changes.range(..=revision).next_back().map(|(_, change)| *change)
    }

    pub(super) fn is_absent_at(&self, revision: i64) -> bool {
        self.at(revision).is_none_or(|change| change.is_delete())
    }

    /// Returns the last change or read up to `revision`, as its revision and its operation.
    pub(super) fn last_known(&self, revision: i64) -> Option<(i64, &'h Entry)> {
        let read = self.reads.range(..=revision).next_back().map(|(at, read)| (*at, read.entry));
        let change = self.at(revision).map(|change| (change.revision, change.source));
        read.into_iter().chain(change).max_by_key(|(revision, _)| *revision)
    }

    /// Returns the first and last unwatched revision after the last known one, up to `revision`.
    pub(super) fn unobserved_up_to(&self, revision: i64) -> Option<RangeInclusive<i64>> {
        let watched_at = |revision: i64| {
            let before = self.watched.partition_point(|range| *range.end() < revision);
            self.watched.get(before).filter(|range| range.contains(&revision))
        };
        let next = self.last_known(revision).map_or(0, |(known, _)| known).checked_add(1)?;
        let first = watched_at(next).map_or(Some(next), |range| range.end().checked_add(1))?;
        let last = watched_at(revision).map_or(revision, |range| range.start() - 1);
        (first <= last).then_some(first..=last)
    }
}
