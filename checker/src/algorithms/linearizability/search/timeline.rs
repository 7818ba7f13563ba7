//! The calls of a search, numbered by their return, and the calls that are open at each return.
//!
//! The *layers* of a history are its returns: layer `i` is the moment just before call `i` returns.
//! The open calls there are those from `i` on that were invoked by then. Every call that must
//! return has a *slot*, the lowest that is free while it is open, so that a set of open calls needs
//! only as many bits as there are concurrent calls. Calls that may never happen have no slot. Equal
//! ones form a *kind*, and only their number is stored.
//!
//! ```text
//! call 0   |--------|            slot 0     layer 0: open 0 1
//! call 1      |---------|        slot 1     layer 1: open 1 2
//! call 2              |----|     slot 0     layer 2: open 2
//! ```
//!
//! Calls that were invoked after the last fallible call had returned are left out, because any
//! order of them is valid.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use hashbrown::HashMap;

use crate::search::Interval;
use crate::search::automaton::Automaton;
use crate::search::budget::{Budget, Meter, Spent};

/// The calls of a search, numbered by their return.
pub(super) struct Timeline<'i, C> {
    intervals: &'i [Interval<C>],
    /// The distinct calls, by first return.
    kinds: Vec<&'i C>,
    reads: Vec<bool>,
    /// For each call that must return: its interval, its kind and its slot.
    certain: Vec<Certain>,
    /// The open calls of all layers, one layer after another, each ascending; and the end of each
    /// layer's part.
    open: Vec<u32>,
    ends: Vec<usize>,
    /// Kinds of calls that may never happen, by first invocation, with the intervals of each.
    optional: Vec<(u32, Vec<u32>)>,
    /// For each layer, how many fallible calls return there or later.
    fallible: Vec<u32>,
}

#[derive(Clone, Copy)]
struct Certain {
    interval: u32,
    kind: u32,
    slot: u32,
    is_fallible: bool,
}

impl<'i, C: Clone + Eq + std::hash::Hash> Timeline<'i, C> {
    /// Charges the size of the table of open calls to `budget` before building it. With thousands
    /// of concurrent calls, this table is the largest part of a search.
    pub(super) fn of<M: Automaton<Call = C>>(
        model: &M,
        intervals: &'i [Interval<C>],
        budget: &Budget,
        meter: &mut Meter,
    ) -> Result<Timeline<'i, C>, Spent> {
        let fallible =
            |interval: &&Interval<C>| interval.is_certain() && !model.is_total(&interval.call);
        let last = intervals.iter().filter(fallible).map(|i| i.returned).max().unwrap_or(0);
        let in_time = |number: &u32| intervals[*number as usize].invoked < last;
        let numbers = (0..intervals.len() as u32).filter(in_time);
        let (mut certain, mut optional): (Vec<u32>, Vec<u32>) =
            numbers.partition(|number| intervals[*number as usize].is_certain());
        certain.sort_by_key(|number| intervals[*number as usize].returned);
        optional.sort_by_key(|number| intervals[*number as usize].invoked);
        let mut timeline = Timeline {
            intervals,
            kinds: Vec::new(),
            reads: Vec::new(),
            certain: Vec::with_capacity(certain.len()),
            open: Vec::new(),
            ends: Vec::new(),
            optional: Vec::new(),
            fallible: Vec::new(),
        };
        let mut numbered = HashMap::new();
        for interval in certain {
            let call = &intervals[interval as usize].call;
            let kind = timeline.kind(model, call, &mut numbered);
            let is_fallible = !model.is_total(call);
            timeline.certain.push(Certain { interval, kind, slot: 0, is_fallible });
        }
        timeline.add_optional(model, &optional, &mut numbered);
        meter.hold(budget, timeline.bytes())?;
        timeline.open_calls();
        timeline.count_fallible();
        Ok(timeline)
    }

    fn kind<M: Automaton<Call = C>>(
        &mut self,
        model: &M,
        call: &'i C,
        numbered: &mut HashMap<&'i C, u32>,
    ) -> u32 {
        let next = self.kinds.len() as u32;
        let kind = *numbered.entry(call).or_insert(next);
        if kind == next {
            self.kinds.push(call);
            self.reads.push(model.is_read(call));
        }
        kind
    }

    fn add_optional<M: Automaton<Call = C>>(
        &mut self,
        model: &M,
        optional: &[u32],
        numbered: &mut HashMap<&'i C, u32>,
    ) {
        let mut places = HashMap::new();
        for &number in optional {
            let kind = self.kind(model, &self.intervals[number as usize].call, numbered);
            let place = *places.entry(kind).or_insert(self.optional.len());
            if place == self.optional.len() {
                self.optional.push((kind, Vec::new()));
            }
            self.optional[place].1.push(number);
        }
    }

    /// Sweeps over the returns, assigns slots, and records which calls are open at each layer.
    fn open_calls(&mut self) {
        let mut by_invocation: Vec<u32> = (0..self.certain.len() as u32).collect();
        by_invocation.sort_by_key(|number| self.interval(*number).invoked);
        let mut waiting = by_invocation.into_iter().peekable();
        let (mut free, mut slots) = (BinaryHeap::new(), 0);
        let mut open = BTreeSet::new();
        for layer in 0..self.certain.len() as u32 {
            let deadline = self.deadline(layer);
            while let Some(number) = waiting.next_if(|n| self.interval(*n).invoked < deadline) {
                let Reverse(slot) = free.pop().unwrap_or_else(|| {
                    slots += 1;
                    Reverse(slots - 1)
                });
                self.certain[number as usize].slot = slot;
                open.insert(number);
            }
            self.open.extend(open.iter().copied());
            self.ends.push(self.open.len());
            open.remove(&layer);
            free.push(Reverse(self.slot(layer)));
        }
    }

    fn count_fallible(&mut self) {
        self.fallible = vec![0; self.certain.len() + 1];
        for (layer, call) in self.certain.iter().enumerate().rev() {
            self.fallible[layer] = self.fallible[layer + 1] + u32::from(call.is_fallible);
        }
    }

    fn interval(&self, number: u32) -> &'i Interval<C> {
        &self.intervals[self.certain[number as usize].interval as usize]
    }

    /// Returns the number of layers.
    pub(super) fn layers(&self) -> u32 {
        self.certain.len() as u32
    }

    /// Returns the line at which `layer` returns; [`u32::MAX`] past the last layer.
    pub(super) fn deadline(&self, layer: u32) -> u32 {
        if layer < self.layers() { self.interval(layer).returned } else { u32::MAX }
    }

    /// Returns how many fallible calls return at `layer` or later.
    pub(super) fn fallible(&self, layer: u32) -> u32 {
        self.fallible[layer as usize]
    }

    /// Whether some state does not allow call `number`.
    pub(super) fn is_fallible(&self, number: u32) -> bool {
        self.certain[number as usize].is_fallible
    }

    /// Returns the calls open at `layer`, by return. The first is the call of the layer itself.
    pub(super) fn open(&self, layer: u32) -> &[u32] {
        let layer = layer as usize;
        &self.open[layer.checked_sub(1).map_or(0, |before| self.ends[before])..self.ends[layer]]
    }

    /// Returns the slot of call `number`.
    pub(super) fn slot(&self, number: u32) -> u32 {
        self.certain[number as usize].slot
    }

    /// Returns the kind of call `number`.
    pub(super) fn kind_of(&self, number: u32) -> u32 {
        self.certain[number as usize].kind
    }

    /// Returns the call that this kind stands for.
    pub(super) fn call(&self, kind: u32) -> &'i C {
        self.kinds[kind as usize]
    }

    /// Whether calls of this kind never change the state.
    pub(super) fn is_read(&self, kind: u32) -> bool {
        self.reads[kind as usize]
    }

    /// Returns the index of the interval of call `number`.
    pub(super) fn given(&self, number: u32) -> u32 {
        self.certain[number as usize].interval
    }

    /// Returns the interval for use number `used` of an optional kind. Earlier ones are used first.
    pub(super) fn given_optional(&self, kind: u32, used: u32) -> Option<u32> {
        let (_, intervals) = self.optional.iter().find(|(own, _)| *own == kind)?;
        intervals.get(used as usize).copied()
    }

    /// Returns the kinds of calls that may never happen and were invoked before `layer` returned,
    /// with the number of such calls.
    pub(super) fn optional(&self, layer: u32) -> impl Iterator<Item = (u32, u32)> + '_ {
        let deadline = self.deadline(layer);
        let invoked = move |number: &u32| self.intervals[*number as usize].invoked < deadline;
        let begun = move |(_, numbers): &&(u32, Vec<u32>)| invoked(&numbers[0]);
        let count = move |(kind, numbers): &(u32, Vec<u32>)| {
            (*kind, numbers.partition_point(invoked) as u32)
        };
        self.optional.iter().take_while(begun).map(count)
    }

    /// Returns the intervals that must take effect but were left out because any order of them is
    /// valid, sorted by return.
    pub(super) fn left_out(&self) -> Vec<u32> {
        let kept = self.certain.iter().map(|call| call.interval).collect::<BTreeSet<u32>>();
        let mut rest: Vec<u32> = (0..self.intervals.len() as u32)
            .filter(|at| self.intervals[*at as usize].is_certain() && !kept.contains(at))
            .collect();
        rest.sort_by_key(|at| self.intervals[*at as usize].returned);
        rest
    }

    /// Estimates the size in bytes: 4 for each layer at which a call is open, besides its own.
    fn bytes(&self) -> usize {
        let opened = |number: u32| {
            let invoked = self.interval(number).invoked;
            let is_over =
                |call: &Certain| self.intervals[call.interval as usize].returned <= invoked;
            self.certain.partition_point(is_over)
        };
        let open = (0..self.layers()).map(|number| number as usize + 1 - opened(number));
        open.sum::<usize>() * 4 + self.certain.len() * (size_of::<Certain>() + 12)
    }
}
