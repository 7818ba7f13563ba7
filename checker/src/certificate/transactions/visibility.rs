//! Checks that a transaction misses no write of the earlier ones that its isolation makes it see.

use std::collections::{BTreeMap, BTreeSet};

use super::recorded::{Id, Recorded, Transaction};
use crate::level::{ClientOrder, Isolation, Level};

/// The lines of the committed transactions, in order. Empty for levels that are checked by state alone.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Commits {
    all: Vec<usize>,
    writers: BTreeMap<Id, Vec<usize>>,
}

/// What some transactions see directly.
#[derive(Default)]
struct Visible {
    /// The lines of the transactions that they read from.
    sources: BTreeSet<usize>,
    /// Their latest invocation: of each process, or of all.
    latest: BTreeMap<Option<u32>, usize>,
    /// The keys whose earlier writers they see.
    written: BTreeSet<Id>,
}

impl Commits {
    pub(super) fn add(&mut self, transaction: &Transaction<'_>, level: Level) {
        if level.isolation.implies(Isolation::MonotonicAtomicView)
            && !level.isolation.implies(Isolation::Prefix)
        {
            self.all.push(transaction.operation.line());
            for (key, _) in transaction.writes() {
                self.writers.entry(key).or_default().push(transaction.operation.line());
            }
        }
    }

    /// Returns only the order of the writers of each key.
    pub(super) fn by_key(&self) -> Commits {
        Commits { all: Vec::new(), writers: self.writers.clone() }
    }

    /// Whether `reader`, if it commits next, reads a version that a transaction which it sees has replaced.
    pub(super) fn are_missed_by(
        &self,
        all: &Recorded<'_>,
        reader: &Transaction<'_>,
        level: Level,
    ) -> bool {
        let (mut missed, mut seen) = (BTreeSet::new(), BTreeSet::new());
        for (key, result, own) in reader.reads().take_while(|_| !self.all.is_empty()) {
            let source = lines(all, key, result).last();
            let writers = self.writers.get(&key).filter(|_| own.is_empty()).into_iter().flatten();
            for newer in writers.rev().take_while(|line| Some(**line) != source) {
                if seen.contains(newer) {
                    return true;
                }
                missed.insert(*newer);
            }
            seen.extend(lines(all, key, result));
        }
        level.isolation != Isolation::MonotonicAtomicView
            && self.sees_any(all, reader, level, missed)
    }

    fn sees_any(
        &self,
        all: &Recorded<'_>,
        reader: &Transaction<'_>,
        level: Level,
        mut lines: BTreeSet<usize>,
    ) -> bool {
        let (mut visible, mut earlier) = (Visible::default(), self.all.iter().rev());
        visible.add(all, reader, level);
        while let Some(line) = earlier.next().filter(|_| !lines.is_empty()) {
            let is_visible = visible.has(&all.all[line], level);
            if lines.remove(line) && is_visible {
                return true;
            }
            if is_visible && level.isolation != Isolation::ReadAtomic {
                visible.add(all, &all.all[line], level);
            }
        }
        false
    }
}

impl Visible {
    fn add(&mut self, all: &Recorded<'_>, observer: &Transaction<'_>, level: Level) {
        self.sources.extend(observer.reads().flat_map(|(key, result, _)| lines(all, key, result)));
        if level.order != ClientOrder::Any {
            let latest = self.latest.entry(observer.session(level)).or_default();
            *latest = observer.operation.invoked.max(*latest);
        }
        if level.isolation == Isolation::ParallelSnapshot {
            self.written.extend(observer.writes().map(|(key, _)| key));
        }
    }

    fn has(&self, earlier: &Transaction<'_>, level: Level) -> bool {
        let times = earlier.operation.acknowledged().zip(self.latest.get(&earlier.session(level)));
        self.sources.contains(&earlier.operation.line())
            || times.is_some_and(|(ended, began)| ended < *began)
            || earlier.writes().any(|(key, _)| self.written.contains(&key))
    }
}

/// Returns the lines of the transactions that wrote `result`.
fn lines(all: &Recorded<'_>, key: Id, result: &[Id]) -> impl Iterator<Item = usize> {
    result.iter().filter_map(move |value| all.writers.get(&(key, *value)).copied())
}
