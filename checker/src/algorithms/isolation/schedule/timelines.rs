//! Runs the order on a simulated store, and finds the reads that do not return the latest write.
//!
//! Each key has a timeline of the events before the frontier of the order. The frontier advances only
//! while all timelines are correct. A move changes the ends of a few
//! timelines, and only these are checked again.

use super::clause::Slot;
use super::order::Order;
use crate::algorithms::isolation::evidence::{Evidence, UnorderedWrite};
use crate::algorithms::isolation::graph::{Vertex, View};
use crate::algorithms::isolation::table::Txn;
use crate::ledger::Datum;
use crate::level::Isolation;

/// The index of an event.
pub(super) type EventId = u32;

/// What a transaction does to a key at one vertex.
#[derive(Clone, Copy)]
pub(super) struct Event {
    pub(super) vertex: Vertex,
    pub(super) timeline: u32,
    pub(super) kind: Kind,
}

#[derive(Clone, Copy)]
pub(super) enum Kind {
    /// A read of the write of this transaction.
    Read(Txn),
    /// A read of any write with this value.
    AmbiguousRead(Datum, Slot),
    /// Under snapshot isolation, the start of a writer. No other may commit before it does.
    Start,
    /// A write with its value, and the index of the write among those of its timeline.
    Write(Datum, u32),
}

#[derive(Clone, Copy)]
pub(super) struct Entry {
    pub(super) vertex: Vertex,
    pub(super) event: EventId,
    /// The latest write up to this entry; `None` for the initial state. Set when the entry is checked.
    pub(super) state: Option<EventId>,
}

pub(super) struct Timeline<'a> {
    pub(super) writes: &'a [UnorderedWrite],
    initial: Datum,
    pub(super) entries: Vec<Entry>,
    /// How many entries are known to be correct.
    pub(super) checked: usize,
    /// Whether it is listed in [`Timelines::dirty`].
    is_dirty: bool,
    /// The least label among the vertices that have just moved.
    moved_to: u64,
}

impl Timeline<'_> {
    /// Returns how many entries stand before `label`.
    pub(super) fn count_before(&self, order: &Order<'_>, label: u64) -> usize {
        let is_before = |entry: &Entry| order.label(entry.vertex) < label;
        let (mut end, mut width) = (self.entries.len(), 4);
        while end > width && !is_before(&self.entries[end - width]) {
            (end, width) = (end - width, 2 * width);
        }
        let start = end.saturating_sub(width);
        start + self.entries[start..end].partition_point(is_before)
    }

    /// Returns the latest write among the first `count` entries, which must be checked.
    pub(super) fn state(&self, count: usize) -> Option<EventId> {
        self.entries[..count].last()?.state
    }
}

/// The keys whose reads or writes may be in each other's way.
pub(super) struct Timelines<'a> {
    view: View<'a>,
    pub(super) all: Vec<Timeline<'a>>,
    /// Sorted by vertex. The reads of a vertex come before its writes.
    pub(super) events: Vec<Event>,
    /// The index of the first event of each vertex.
    starts: Vec<u32>,
    /// Whether the events of each vertex are in the timelines.
    is_placed: Vec<bool>,
    /// The timelines with entries that are not checked.
    dirty: Vec<u32>,
    touched: Vec<u32>,
}

impl<'a> Timelines<'a> {
    pub(super) fn of(evidence: &'a Evidence, view: View<'a>) -> Timelines<'a> {
        let mut timelines = Timelines {
            view,
            all: Vec::new(),
            events: Vec::new(),
            starts: vec![0; view.len() as usize + 1],
            is_placed: vec![false; view.len() as usize],
            dirty: Vec::new(),
            touched: Vec::new(),
        };
        let registers = &evidence.ambiguity.registers;
        for (register, (_, ambiguous)) in (0..).zip(registers) {
            timelines.add(&ambiguous.writes, ambiguous.initial);
            for (read, (access, is_updater)) in (0..).zip(&ambiguous.reads) {
                if *is_updater || view.level.isolation != Isolation::CursorStability {
                    let kind = Kind::AmbiguousRead(access.value, Slot::Read { register, read });
                    timelines.events.push(Event { vertex: access.txn, timeline: register, kind });
                }
            }
        }
        for (key, writes) in &evidence.unordered {
            let matters = view.level.isolation == Isolation::Snapshot
                || writes.iter().any(|write| !write.readers.is_empty());
            if matters && registers.binary_search_by_key(key, |it| it.0).is_err() {
                timelines.add(writes, Datum::Nil);
            }
        }
        let Timelines { events, starts, .. } = &mut timelines;
        events.sort_by_key(|event| (event.vertex, matches!(event.kind, Kind::Write(..))));
        for event in events {
            starts[event.vertex as usize + 1] += 1;
        }
        for vertex in 1..starts.len() {
            starts[vertex] += starts[vertex - 1];
        }
        timelines
    }

    fn add(&mut self, writes: &'a [UnorderedWrite], initial: Datum) {
        let (view, timeline) = (self.view, self.all.len() as u32);
        for (index, write) in (0..).zip(writes) {
            let mut add = |vertex, kind| self.events.push(Event { vertex, timeline, kind });
            add(view.commit(write.writer), Kind::Write(write.value, index));
            if view.level.isolation == Isolation::Snapshot {
                add(write.writer, Kind::Start);
            }
            for reader in write.readers_under(view.level.isolation) {
                add(*reader, Kind::Read(write.writer));
            }
        }
        let (entries, moved_to) = (Vec::new(), u64::MAX);
        self.all.push(Timeline { writes, initial, entries, checked: 0, is_dirty: false, moved_to });
    }

    /// Returns the indexes of the events of `vertex`.
    pub(super) fn events_of(&self, vertex: Vertex) -> std::ops::Range<EventId> {
        self.starts[vertex as usize]..self.starts[vertex as usize + 1]
    }

    /// Whether `event` is correct if `state` is the latest write before it. Only reads can be wrong.
    pub(super) fn accepts(&self, event: EventId, state: Option<EventId>) -> bool {
        let Event { timeline, kind, .. } = self.events[event as usize];
        match (kind, state.map(|it| &self.events[it as usize])) {
            (Kind::Start | Kind::Write(..), _) => true,
            (Kind::Read(writer), write) => {
                write.is_some_and(|it| it.vertex == self.view.commit(writer))
            }
            (Kind::AmbiguousRead(value, _), Some(write)) => {
                matches!(write.kind, Kind::Write(written, _) if written == value)
            }
            (Kind::AmbiguousRead(value, _), None) => value == self.all[timeline as usize].initial,
        }
    }

    /// Appends the events of `vertex`, unless they are in the timelines, and notes where they belong.
    fn place(&mut self, order: &Order<'_>, vertex: Vertex) {
        let is_new = !std::mem::replace(&mut self.is_placed[vertex as usize], true);
        for event in self.events_of(vertex) {
            let index = self.events[event as usize].timeline;
            let timeline = &mut self.all[index as usize];
            timeline.entries.extend(is_new.then_some(Entry { vertex, event, state: None }));
            self.touched.extend((timeline.moved_to == u64::MAX).then_some(index));
            timeline.moved_to = timeline.moved_to.min(order.label(vertex));
        }
    }

    /// Takes out the events of `vertex`, which is about to leave the order.
    pub(super) fn remove(&mut self, order: &Order<'_>, vertex: Vertex) {
        self.is_placed[vertex as usize] = false;
        for event in self.events_of(vertex) {
            let index = self.events[event as usize].timeline;
            let timeline = &mut self.all[index as usize];
            let at = timeline.count_before(order, order.label(vertex));
            timeline.entries.remove(at);
            timeline.checked = timeline.checked.min(at);
            self.dirty.extend((!std::mem::replace(&mut timeline.is_dirty, true)).then_some(index));
        }
    }

    /// Follows the moves of `order`, and places the vertex that the frontier has `passed`.
    fn update(&mut self, order: &mut Order<'_>, passed: Option<Vertex>) {
        for &vertex in order.moved.iter().chain(&passed) {
            self.place(order, vertex);
        }
        order.moved.clear();
        for index in self.touched.drain(..) {
            let timeline = &mut self.all[index as usize];
            let moved_to = std::mem::replace(&mut timeline.moved_to, u64::MAX);
            let unmoved = timeline.entries.iter().rposition(|it| order.label(it.vertex) < moved_to);
            let start = unmoved.map_or(0, |at| at + 1);
            timeline.entries[start..].sort_by_key(|it| (order.label(it.vertex), it.event));
            order.work += 1 + timeline.entries.len() - start;
            timeline.checked = timeline.checked.min(start);
            self.dirty.extend((!std::mem::replace(&mut timeline.is_dirty, true)).then_some(index));
        }
    }

    /// Returns the first wrong event before the frontier, which first passes another vertex if it is given.
    /// That event is the first unchecked entry of its timeline.
    pub(super) fn first_violation(
        &mut self,
        order: &mut Order<'_>,
        passed: Option<Vertex>,
    ) -> Option<EventId> {
        self.update(order, passed);
        let (mut dirty, mut first) = (std::mem::take(&mut self.dirty), None);
        order.work += dirty.len();
        dirty.retain(|index| {
            let wrong = self.check(order, *index as usize);
            let ranked = wrong.map(|entry| (order.label(entry.vertex), entry.event));
            first = first.into_iter().chain(ranked).min();
            self.all[*index as usize].is_dirty = wrong.is_some();
            wrong.is_some()
        });
        self.dirty = dirty;
        first.map(|(_, event)| event)
    }

    /// Checks the entries of a timeline up to the first wrong one, and returns that.
    fn check(&mut self, order: &Order<'_>, index: usize) -> Option<Entry> {
        let mut state = self.all[index].state(self.all[index].checked);
        for at in self.all[index].checked..self.all[index].entries.len() {
            let entry = self.all[index].entries[at];
            if matches!(self.events[entry.event as usize].kind, Kind::Write(..)) {
                let overlaps = |earlier: EventId| {
                    order.is_before(
                        self.view.node(entry.vertex),
                        self.events[earlier as usize].vertex,
                    )
                };
                if self.view.level.isolation == Isolation::Snapshot && state.is_some_and(overlaps) {
                    return Some(entry);
                }
                state = Some(entry.event);
            } else if !self.accepts(entry.event, state) {
                return Some(entry);
            }
            self.all[index].entries[at].state = state;
            self.all[index].checked += 1;
        }
        None
    }
}
