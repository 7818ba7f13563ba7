//! Estimates the latencies of a benchmark's operations that timed out, or were *shed* (dropped unsent as overdue).
//!
//! A *lane* is the reads or the writes of one node. They are separate because a node may answer reads while it cannot
//! write. A timeout *stalls* its lane until the lane's next reply, and the estimate is the time from the operation's
//! scheduled start to that reply. A shed operation has no lane, so a reply in any lane counts. If a stall outlasts the
//! measurement, [`StallProbes`] sends extra requests to find its end.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use results::bench::{Estimates, HistogramId, Outcome, reports_no_reply};
use tokio::time::Instant;
use workloads::bench::{Kind, Operation, Request, Response};

use super::connection::{InFlight, OperationSource};

/// The most groups in a `Backlog`. It must exceed the number of histograms, because each needs a group of its own.
const GROUPS_MAX: usize = 8192;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Lane {
    node: usize,
    is_write: bool,
}

/// The unanswered operations of one step (the measurement at one rate) whose latencies are not estimated yet.
pub(super) struct Stalls {
    start: Instant,
    /// The waiting operations of each stalled lane. Shed operations have the key `None`.
    backlogs: BTreeMap<Option<Lane>, Backlog>,
    estimates: Estimates, // The histograms of all estimates so far.
    /// The estimates that [`Stalls::take_estimated`] has not returned yet, each with its operations' scheduled start.
    new_estimates: Vec<(Instant, Outcome)>,
}

/// The unanswered operations of one lane. To bound memory, those that were due in the same period form one `Group`.
#[derive(Default)]
struct Backlog {
    /// A period lasts 2^`period_log2` milliseconds. It is doubled whenever there are too many groups.
    period_log2: u32,
    /// The key is the number of the period, and the histogram that will get the group's estimates.
    groups: BTreeMap<(u64, HistogramId), Group>,
}

#[derive(Clone, Copy)]
struct Group {
    /// The earliest scheduled start of the group's operations, measured from the start of the step.
    scheduled_at: Duration,
    count: u64,
}

impl Lane {
    #[inline]
    pub(super) fn for_operation(in_flight: InFlight) -> Lane {
        let is_read = matches!(in_flight.operation.kind, Kind::Read | Kind::Scan);
        Lane { node: in_flight.node, is_write: !is_read }
    }
}

impl Stalls {
    pub(super) fn new(start: Instant) -> Stalls {
        let (backlogs, estimates, new_estimates) = Default::default();
        Stalls { start, backlogs, estimates, new_estimates }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.backlogs.is_empty()
    }

    /// Adds an operation that timed out in `lane`, or was shed (`None`). Its estimate will be put in histogram `id`.
    pub(super) fn add(&mut self, lane: Option<Lane>, id: HistogramId, scheduled_at: Instant) {
        let backlog = self.backlogs.entry(lane).or_default();
        backlog.merge(id, Group { scheduled_at: scheduled_at - self.start, count: 1 });
        while backlog.groups.len() > GROUPS_MAX {
            backlog.period_log2 += 1;
            for ((_, histogram), group) in std::mem::take(&mut backlog.groups) {
                backlog.merge(histogram, group);
            }
        }
    }

    /// Ends the stall of `lane`, and that of the shed operations, because the lane has answered.
    #[inline]
    pub(super) fn record_reply(&mut self, lane: Lane, now: Instant) {
        if !self.is_empty() {
            self.end_stall(Some(lane), now);
            self.end_stall(None, now);
        }
    }

    pub(super) fn take_estimated(&mut self) -> Vec<(Instant, Outcome)> {
        std::mem::take(&mut self.new_estimates)
    }

    /// Returns all estimates. Those of operations that still wait are lower bounds.
    pub(super) fn finish(&mut self, now: Instant) -> Estimates {
        let resolved = self.estimates.count();
        while let Some((&lane, _)) = self.backlogs.first_key_value() {
            self.end_stall(lane, now);
        }
        self.estimates.lower_bounds = self.estimates.count() - resolved;
        std::mem::take(&mut self.estimates)
    }

    fn end_stall(&mut self, lane: Option<Lane>, now: Instant) {
        let Some(backlog) = self.backlogs.remove(&lane) else { return };
        for ((_, histogram), group) in backlog.groups {
            let due = self.start + group.scheduled_at;
            self.estimates.record(histogram, now - due, group.count);
            self.new_estimates.push((due, Outcome::Estimated(now - due, group.count)));
        }
    }

    /// Returns a request (for the first key) whose reply would end a stall of `node`. It writes only if no reads wait.
    fn probe_for(&self, node: usize) -> Option<Operation> {
        let is_stalled = |is_write| self.backlogs.contains_key(&Some(Lane { node, is_write }));
        if is_stalled(/* is_write */ false) || self.backlogs.contains_key(&None) {
            return Some(Operation { kind: Kind::Read, request: Request::Get(0) });
        }
        let write = Operation { kind: Kind::Update, request: Request::Put(0) };
        is_stalled(/* is_write */ true).then_some(write)
    }
}

impl Backlog {
    fn merge(&mut self, histogram: HistogramId, added: Group) {
        let period = (added.scheduled_at.as_millis() as u64) >> self.period_log2;
        let group = self.groups.entry((period, histogram)).or_insert(Group { count: 0, ..added });
        group.scheduled_at = group.scheduled_at.min(added.scheduled_at);
        group.count += added.count;
    }
}

/// Sends *probes* (requests that are not measured) to each stalled node, one at a time, until a reply or the deadline.
pub(super) struct StallProbes<'s> {
    stalls: &'s mut Stalls,
    deadline: Instant,
    /// The nodes with a probe in flight.
    probed: BTreeSet<usize>,
}

impl StallProbes<'_> {
    pub(super) fn new(stalls: &mut Stalls, deadline: Instant) -> StallProbes<'_> {
        StallProbes { stalls, deadline, probed: BTreeSet::new() }
    }
}

impl OperationSource for StallProbes<'_> {
    fn next_operation(&mut self, node: usize, now: Instant, _: Instant) -> Option<InFlight> {
        let operation = self.stalls.probe_for(node)?;
        let probe = InFlight { operation, node, scheduled_at: now, sent_at: now };
        (now < self.deadline && self.probed.insert(node)).then_some(probe)
    }

    fn complete(&mut self, in_flight: InFlight, response: Response, now: Instant) {
        self.probed.remove(&in_flight.node);
        if !matches!(response, Response::Failed(error) if reports_no_reply(&error)) {
            self.stalls.record_reply(Lane::for_operation(in_flight), now);
        }
    }

    fn abandon(&mut self, in_flight: InFlight, _: &str, _: Instant) {
        self.probed.remove(&in_flight.node);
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
            stalls.add(None, HistogramId::new(0, None), start + Duration::from_millis(index * 20));
            assert!(stalls.backlogs[&None].groups.len() <= GROUPS_MAX);
        }
        let estimates = stalls.finish(start + Duration::from_secs(1000));
        let step = Step::of(&Recording { estimates, ..Recording::default() });
        let latency = step.estimated.unwrap().latency_us;
        let seconds = [latency.p50, latency.p99, latency.max].map(|us| us.unwrap() / 1_000_000);
        assert_eq!((latency.count, seconds), (50_000, [500, 990, 1000]));
    }
}
