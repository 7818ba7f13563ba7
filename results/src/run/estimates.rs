//! Estimated latencies of operations that timed out, lost their connection or were shed.
//!
//! These are the slowest operations, so a histogram without them shows no stall longer than the client's timeout. Each
//! counts from when it was due until its node's first answer after the client gave up. If the node never answers again,
//! it counts until the end of the observation, which is a *lower bound*.
//!
//! A node can answer reads while writes stall, or one workload and not another. So consecutive timeouts of a workload's
//! reads or writes on a node are one stall, which only an answer after the last of them ends.
//!
//! An error reply is an answer, but has no latency: a server could otherwise improve its percentiles by refusing work.

use std::borrow::Cow;
use std::collections::BTreeMap;

use checker::{Ended, Function, History, OperationRef};

use crate::faults::windows;
use crate::latency::unmeasured::Unmeasured;
use crate::run::load;
use crate::run::measured::{due, latency};
use crate::text::transaction::is_read_only;
use crate::text::wording;

/// The tag of interval log lines that hold only estimates.
pub(crate) const TAG: &str = "estimated";
/// A history counts shed operations in intervals of 100 ms, and names the middle of each.
const HALF_SHED_INTERVAL_NS: u64 = 50_000_000;
/// Parts of error messages that report a missing reply. `UNCERTAIN` is the bundled store's write timeout.
const NO_REPLY: [&str; 8] = [
    "no reply",
    "timeout",
    "timed out",
    "deadline",
    "uncertain",
    "not sent",
    "connection",
    "broken pipe",
];

/// Whether an error message reports a timeout or a broken connection, as opposed to a refusal.
pub fn reports_no_reply(error: &str) -> bool {
    let error = error.to_ascii_lowercase();
    NO_REPLY.iter().any(|part| error.contains(part))
}

impl Unmeasured {
    /// Counts the operations of a run with these `estimates`.
    pub(crate) fn of_history(history: &History, estimates: &[Sample<'_>]) -> Unmeasured {
        let calls = of_load(history).filter(|it| it.is_coordinated());
        let add = |sum: u64, sample: &Sample<'_>| sum.saturating_add(sample.count);
        Unmeasured {
            estimated: estimates.iter().fold(0, add),
            lower_bounds: estimates.iter().filter(|it| it.basis == Basis::LowerBound).fold(0, add),
            refused: calls.filter(|it| !it.is_ok() && !is_unanswered(*it)).count() as u64,
        }
    }
}

/// How a latency was determined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Basis {
    Measured,
    Estimated,
    LowerBound,
}

/// The latency of `count` operations of a run. Times are in nanoseconds.
#[derive(Clone, Debug)]
pub(crate) struct Sample<'h> {
    pub(crate) workload: Cow<'h, str>,
    /// `None` for shed operations, which were never generated.
    pub(crate) function: Option<&'h Function>,
    pub(crate) due: u64,
    pub(crate) latency: u64,
    pub(crate) count: u64,
    pub(crate) basis: Basis,
}

/// Returns the operations before the final reads. Those are pipelined, so their times are no latencies of the server.
pub(crate) fn of_load(history: &History) -> impl Iterator<Item = OperationRef<'_>> {
    let end = history.start_of_final_reads().unwrap_or(u64::MAX);
    history.operation_refs().filter(move |it| it.began() < end)
}

/// Returns the latencies of the load's operations that ended `ok`.
pub(crate) fn measured(history: &History) -> impl Iterator<Item = Sample<'_>> {
    of_load(history).filter_map(|it| Some(Sample::of(it, latency(it)?, Basis::Measured)))
}

/// Returns estimates for the operations of a run that got no reply or were shed.
pub(crate) fn of_history(history: &History) -> Vec<Sample<'_>> {
    let answers = Answers::of(history);
    let mut samples = Vec::new();
    for (operation, gave_up) in stalled(history) {
        let (end, basis) = answers.first_since(gave_up, operation.node().as_slice());
        samples.push(Sample::of(operation, end.saturating_sub(due(operation)), basis));
    }
    for group in load::arrivals(history).iter().filter(|it| !it.shed.is_empty()) {
        let is_in_group = |it: &OperationRef<'_>| {
            wording::workload_of_key(it.key()) == group.keyspace
                && is_among(it.node(), &group.nodes)
        };
        let mut sent: Vec<_> = history.operation_refs().filter(is_in_group).collect();
        sent.sort_by_key(|it| due(*it));
        for (moment, count) in group.shed().filter(|it| it.0 <= answers.end && it.1 > 0) {
            // The schedule is a queue: operations are shed when a client takes one that was due after them.
            let interval_end = moment.saturating_add(HALF_SHED_INTERVAL_NS);
            let successor = sent.get(sent.partition_point(|it| due(*it) < interval_end));
            let gave_up = successor.or(sent.last()).map_or(0, |it| it.began()).max(interval_end);
            let (end, basis) = answers.first_since(gave_up, &group.nodes);
            samples.push(Sample {
                workload: group.keyspace.clone().into(),
                function: None,
                due: moment,
                latency: end.saturating_sub(moment),
                count,
                basis,
            });
        }
    }
    samples
}

/// Returns each unanswered operation, with the time of the last timeout of its stall.
fn stalled(history: &History) -> Vec<(OperationRef<'_>, u64)> {
    let ended = |operation: OperationRef<'_>| operation.ended().unwrap_or(u64::MAX);
    let mut calls: Vec<_> = of_load(history).filter(|it| it.is_coordinated()).collect();
    calls.sort_by_key(|it| ended(*it));
    let mut last_timeouts = BTreeMap::new();
    let mut stalled = Vec::new();
    for call in calls.into_iter().rev() {
        let is_read = match call.f() {
            Function::Txn => is_read_only(&call.to_operation()),
            f => *f == Function::Read,
        };
        let lane = (call.node(), wording::workload_of_key(call.key()), is_read);
        if is_unanswered(call) {
            stalled.push((call, *last_timeouts.entry(lane).or_insert_with(|| ended(call))));
        } else {
            last_timeouts.remove(&lane);
        }
    }
    stalled
}

impl Sample<'_> {
    fn of(operation: OperationRef<'_>, latency: u64, basis: Basis) -> Sample<'_> {
        Sample {
            workload: wording::workload_of_key(operation.key()).into(),
            function: Some(operation.f()),
            due: due(operation),
            latency,
            count: 1,
            basis,
        }
    }
}

/// The times at which each node answered, ascending.
struct Answers<'h> {
    by_node: BTreeMap<Option<&'h str>, Vec<u64>>,
    /// The end of the history.
    end: u64,
}

impl Answers<'_> {
    fn of(history: &History) -> Answers<'_> {
        let mut by_node = BTreeMap::<_, Vec<u64>>::new();
        for operation in history.operation_refs().filter(|it| !is_unanswered(*it)) {
            by_node.entry(operation.node()).or_default().extend(operation.ended());
        }
        for times in by_node.values_mut() {
            times.sort_unstable();
        }
        Answers { by_node, end: windows::last_moment(history) }
    }

    /// Returns the first answer of one of `nodes` at or after `moment`, or else the end of the history.
    fn first_since(&self, moment: u64, nodes: &[impl AsRef<str>]) -> (u64, Basis) {
        let of_nodes = self.by_node.iter().filter(|(node, _)| is_among(**node, nodes));
        let firsts =
            of_nodes.filter_map(|(_, times)| times.get(times.partition_point(|it| *it < moment)));
        firsts.min().map_or((self.end, Basis::LowerBound), |first| (*first, Basis::Estimated))
    }
}

/// Whether `node` is one of `nodes`. A history that names no nodes means any.
fn is_among(node: Option<&str>, nodes: &[impl AsRef<str>]) -> bool {
    nodes.is_empty() || node.is_none_or(|node| nodes.iter().any(|it| it.as_ref() == node))
}

/// A read that timed out is recorded as `fail`, so only its message distinguishes it from a refusal.
fn is_unanswered(operation: OperationRef<'_>) -> bool {
    if operation.outcome() == Ended::Fail {
        operation.error().is_some_and(reports_no_reply)
    } else {
        !operation.is_ok()
    }
}
