//! Tracks timed-out and shed operations until their node next answers, to estimate their latencies.
//!
//! ```text
//! due ── sent ── timeout ┄┄┄┄ the node answers another request
//! └────────────── estimate ──┘
//! ```
//!
//! All connections share one schedule, so a shed operation has no node and waits for any. If a stall outlasts its step,
//! [`Probing`] finds its end. Operations that were due at about the same time are grouped, which bounds the memory.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use results::bench::{Estimates, Slot, reports_no_reply};
use tokio::time::Instant;
use workloads::bench::{Kind, Operation, Request, Response};

use super::connection::{Demand, InFlight};

/// A backlog with more groups halves its resolution. This must exceed the number of slots of a step.
const GROUPS_MAX: usize = 8192;

/// The operations of one step that wait for an estimate.
pub(super) struct Stalls {
    start: Instant,
    /// The backlog of each silent node. That of shed operations has the key `None`.
    backlogs: BTreeMap<Option<usize>, Backlog>,
    estimates: Estimates,
}

#[derive(Default)]
struct Backlog {
    /// Operations are grouped by periods of 2^`shift` milliseconds.
    shift: u32,
    groups: BTreeMap<(u64, Slot), Group>,
}

#[derive(Clone, Copy)]
struct Group {
    /// When its first operation was due, since the start of the step.
    due: Duration,
    count: u64,
}

impl Stalls {
    pub(super) fn new(start: Instant) -> Stalls {
        Stalls { start, backlogs: BTreeMap::new(), estimates: Estimates::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.backlogs.is_empty()
    }

    /// Adds an operation that `node` did not answer, or without a node one that was shed.
    pub(super) fn add(&mut self, node: Option<usize>, slot: Slot, due: Instant) {
        let backlog = self.backlogs.entry(node).or_default();
        backlog.merge(slot, Group { due: due - self.start, count: 1 });
        while backlog.groups.len() > GROUPS_MAX {
            backlog.shift += 1;
            for ((_, slot), group) in std::mem::take(&mut backlog.groups) {
                backlog.merge(slot, group);
            }
        }
    }

    /// Estimates the operations that waited for this answer of `node`.
    #[inline]
    pub(super) fn note_answer(&mut self, node: usize, now: Instant) {
        if !self.is_empty() {
            self.estimate(Some(node), now);
            self.estimate(None, now);
        }
    }

    /// Returns all estimates. Those of operations that still wait are lower bounds.
    pub(super) fn finish(mut self, now: Instant) -> Estimates {
        let resolved = self.estimates.count();
        while let Some((&node, _)) = self.backlogs.first_key_value() {
            self.estimate(node, now);
        }
        self.estimates.lower_bounds = self.estimates.count() - resolved;
        self.estimates
    }

    fn estimate(&mut self, node: Option<usize>, now: Instant) {
        let Some(backlog) = self.backlogs.remove(&node) else { return };
        for ((_, slot), group) in backlog.groups {
            self.estimates.record(slot, now - (self.start + group.due), group.count);
        }
    }

    fn waits_for(&self, node: usize) -> bool {
        self.backlogs.contains_key(&Some(node)) || self.backlogs.contains_key(&None)
    }
}

impl Backlog {
    fn merge(&mut self, slot: Slot, added: Group) {
        let period = (added.due.as_millis() as u64) >> self.shift;
        let group = self.groups.entry((period, slot)).or_insert(Group { count: 0, ..added });
        group.due = group.due.min(added.due);
        group.count += added.count;
    }
}

/// Sends one unmeasured read at a time to each silent node, until it answers or the deadline passes.
pub(super) struct Probing<'s> {
    stalls: &'s mut Stalls,
    deadline: Instant,
    /// The nodes with a probe in flight.
    probed: BTreeSet<usize>,
}

impl Probing<'_> {
    pub(super) fn new(stalls: &mut Stalls, deadline: Instant) -> Probing<'_> {
        Probing { stalls, deadline, probed: BTreeSet::new() }
    }
}

impl Demand for Probing<'_> {
    fn take(&mut self, node: usize, now: Instant, _: Instant) -> Option<InFlight> {
        let is_needed = now < self.deadline && self.stalls.waits_for(node);
        let operation = Operation { kind: Kind::Read, request: Request::Get(0) };
        let probe = InFlight { operation, node, due: now, sent: now };
        (is_needed && self.probed.insert(node)).then_some(probe)
    }

    fn complete(&mut self, flight: InFlight, response: Response, now: Instant) {
        self.probed.remove(&flight.node);
        if !matches!(response, Response::Failed(error) if reports_no_reply(&error)) {
            self.stalls.note_answer(flight.node, now);
        }
    }

    fn abandon(&mut self, flight: InFlight, _: &str, _: Instant) {
        self.probed.remove(&flight.node);
    }

    fn tick(&mut self, _: Instant) {}

    fn next_due(&self) -> Option<Instant> {
        None
    }

    fn is_over(&self, now: Instant) -> bool {
        self.stalls.is_empty() || now >= self.deadline
    }
}

#[cfg(test)]
mod tests {
    use results::bench::{Recording, Step};

    use super::*;

    #[test]
    fn a_long_stall_takes_bounded_memory_and_keeps_its_distribution() {
        let start = Instant::now();
        let mut stalls = Stalls::new(start);
        for index in 0..50_000 {
            stalls.add(None, Slot::new(0, None), start + Duration::from_millis(index * 20));
            assert!(stalls.backlogs[&None].groups.len() <= GROUPS_MAX);
        }
        let estimates = stalls.finish(start + Duration::from_secs(1000));
        let step = Step::of(&Recording { estimates, ..Recording::default() });
        let latency = step.estimated.unwrap().latency_us;
        let seconds = [latency.p50, latency.p99, latency.max].map(|us| us.unwrap() / 1_000_000);
        assert_eq!((latency.count, seconds), (50_000, [500, 990, 1000]));
    }
}
