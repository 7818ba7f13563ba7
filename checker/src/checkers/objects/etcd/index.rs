//! Sorts the requests and events of a report by revision.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use hashbrown::{HashMap, HashSet};

use crate::histories::etcd::{EtcdReport, Operation, Range, Step, Stored, Watch, WatchResponse};

/// A report, indexed by revision.
#[derive(Default)]
pub(super) struct Index<'r> {
    /// In order of invocation.
    pub(super) operations: &'r [Operation],
    pub(super) revisions: BTreeMap<i64, Revision<'r>>,
    /// The revision at which the report begins: 1, unless the store was used before.
    pub(super) first: i64,
    pub(super) last: i64,
    /// The updates whose revision is unknown, if they have one, in order of invocation.
    pub(super) unplaced: Vec<&'r Operation>,
    /// The marks that were the highest so far. Both their times and their revisions ascend.
    marks: Vec<Mark<'r>>,
    /// Each watch, with the revisions for which it has all events.
    coverage: Vec<(&'r Watch, RangeInclusive<i64>)>,
}

/// What a report shows about one revision.
#[derive(Default)]
pub(super) struct Revision<'r> {
    /// The acknowledged updates that created it. A correct store has at most one.
    pub(super) updates: Vec<&'r Operation>,
    /// An unanswered update that alone writes one of its values.
    pub(super) sole_writer: Option<&'r Operation>,
    /// The other requests whose results depend on it. A lease revocation may also have created it.
    pub(super) observers: Vec<&'r Operation>,
    pub(super) sightings: Vec<Sighting<'r>>,
}

/// A record of a client.
#[derive(Clone, Copy)]
pub(super) enum Source<'r> {
    Request(&'r Operation),
    Watch(&'r Watch, &'r WatchResponse),
}

impl<'r> From<&'r Operation> for Source<'r> {
    fn from(operation: &'r Operation) -> Source<'r> {
        Source::Request(operation)
    }
}

/// Evidence that a revision changed `key`.
pub(super) struct Sighting<'r> {
    pub(super) source: Source<'r>,
    pub(super) key: &'r str,
    pub(super) change: Change<'r>,
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Change<'r> {
    /// Guards and lists of keys show no value.
    Put(Option<&'r Stored>),
    Delete,
}

/// Evidence that the store had reached `revision` by `time`.
#[derive(Clone, Copy)]
pub(super) struct Mark<'r> {
    pub(super) source: Source<'r>,
    pub(super) time: u64,
    pub(super) revision: i64,
}

impl<'r> Index<'r> {
    pub(super) fn new(report: &'r EtcdReport) -> Index<'r> {
        let mut index = Index { operations: &report.operations, ..Index::default() };
        for watch in &report.watches {
            index.add_watch(watch);
        }
        for operation in report.operations.iter().filter(|it| !it.is_rejected()) {
            index.add_operation(operation);
        }
        let lowest = index.marks.iter().map(|mark| mark.revision).min();
        index.marks.sort_by_key(|mark| mark.time);
        index.marks.dedup_by(|later, highest| later.revision <= highest.revision);
        index.first = lowest.map_or(1, |lowest| index.first_revision(lowest));
        index.last = index.marks.last().map_or(1, |mark| mark.revision);
        index.place_sole_writers();
        index
    }

    /// Returns the highest mark before `time`.
    pub(super) fn reached_before(&self, time: u64) -> Option<Mark<'r>> {
        self.marks[..self.marks.partition_point(|mark| mark.time < time)].last().copied()
    }

    /// Returns the earliest mark at `revision` or beyond. *Requires* that there is one.
    pub(super) fn first_to_reach(&self, revision: i64) -> Mark<'r> {
        self.marks[self.marks.partition_point(|mark| mark.revision < revision)]
    }

    /// Returns the unplaced updates that began early enough to create `revision`.
    pub(super) fn unplaced_before(&self, revision: i64) -> &[&'r Operation] {
        let deadline = self.first_to_reach(revision).time;
        &self.unplaced[..self.unplaced.partition_point(|update| update.call <= deadline)]
    }

    /// Whether a change of `key` at `revision` would have an event.
    pub(super) fn is_watched(&self, key: &str, revision: i64) -> bool {
        let mut watches = self.coverage.iter();
        watches.any(|(watch, covered)| covered.contains(&revision) && watch.request.matches(key))
    }

    fn add_watch(&mut self, watch: &'r Watch) {
        let mut end = 0;
        for response in watch.responses() {
            let source = Source::Watch(watch, response);
            for event in response.events() {
                let change = event.written().map_or(Change::Delete, |it| Change::Put(Some(it)));
                self.add_sighting(event.revision, Sighting { source, key: &event.key, change });
            }
            let progress = response.is_progress_notify.then_some(response.revision);
            for revision in response.events().iter().map(|event| event.revision).chain(progress) {
                let time = if response.time == 0 { u64::MAX } else { response.time };
                self.add_mark(Mark { source, time, revision });
                end = end.max(revision);
            }
        }
        self.coverage.extend(watch.start().map(|start| (watch, start..=end)));
    }

    fn add_operation(&mut self, operation: &'r Operation) {
        let input = &operation.input;
        if let Some(revision) = operation.revision() {
            let requested = input.range.as_ref().and_then(Range::requested_revision);
            let slot = self.revisions.entry(requested.unwrap_or(revision)).or_default();
            if operation.is_update() { &mut slot.updates } else { &mut slot.observers }
                .push(operation);
        } else if input.may_update() {
            self.unplaced.push(operation);
        }
        let Some(time) = operation.answered() else { return };
        let source = Source::Request(operation);
        let mut newest = 0;
        for (range, found) in operation.reads() {
            for pair in found.pairs() {
                let change = Change::Put((!range.keys_only).then_some(&pair.value));
                self.add_sighting(pair.mod_revision, Sighting { source, key: &pair.key, change });
                newest = newest.max(pair.mod_revision);
            }
        }
        for guard in input.guards() {
            if !operation.is_failure() && guard.expected_version <= 0 {
                let sighting = Sighting { source, key: &guard.key, change: Change::Put(None) };
                self.add_sighting(guard.expected_revision, sighting);
            }
        }
        let revision = operation.revision().or(input.compacted_revision()).unwrap_or(newest);
        self.add_mark(Mark { source, time, revision });
    }

    fn add_mark(&mut self, mark: Mark<'r>) {
        self.marks.extend((mark.revision > 0).then_some(mark));
    }

    fn add_sighting(&mut self, revision: i64, sighting: Sighting<'r>) {
        if revision <= 0 {
            return;
        }
        let known = &mut self.revisions.entry(revision).or_default().sightings;
        if !known.iter().any(|it| it.key == sighting.key && it.change == sighting.change) {
            known.push(sighting);
        }
    }

    /// The store was used before if the report's requests cannot account for its `lowest` revision.
    fn first_revision(&self, lowest: i64) -> i64 {
        let is_claimed = self.revisions.get(&lowest).is_some_and(|it| !it.updates.is_empty());
        let before = lowest - i64::from(is_claimed);
        let is_fresh = before <= 1 || (before - 1) as usize <= self.unplaced_before(lowest).len();
        if is_fresh { 1 } else { before }
    }

    fn place_sole_writers(&mut self) {
        let mut writers = HashMap::new();
        for (number, update) in self.unplaced.iter().enumerate() {
            for put in update.input.all_steps().filter_map(Step::as_put) {
                let writer = writers.entry((put.key.as_str(), &put.value));
                writer.and_modify(|sole| *sole = None).or_insert(Some(number));
            }
        }
        let mut placed = HashSet::new();
        for slot in self.revisions.values_mut().filter(|slot| slot.updates.is_empty()) {
            let writer = slot.sightings.iter().find_map(|sighting| match sighting.change {
                Change::Put(value) => *writers.get(&(sighting.key, value?))?,
                Change::Delete => None,
            });
            slot.sole_writer = writer.filter(|it| placed.insert(*it)).map(|it| self.unplaced[it]);
        }
        let rest = self.unplaced.iter().enumerate().filter(|(number, _)| !placed.contains(number));
        self.unplaced = rest.map(|(_, update)| *update).collect();
    }
}
