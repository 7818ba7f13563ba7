//! Collects availability, latencies and staleness of one keyspace over the runs of a cell.
//!
//! ```text
//!  start            asked  begin                        healing begins
//!    │░░░│═════════════│░░░░░│════════════════════│░░░░░░░░░│░░░░░░░░░░░
//!          no fault             under the fault     margin
//! ```
//!
//! An operation belongs to the period in which it was due, and counts as answered only if it ended before the healing
//! began: a store that makes its clients wait until a partition is over was not available during it. Operations that
//! were due in the margin had too little time for that, and are left out. So are those after a fault, which may wait
//! for its backlog.

use std::collections::BTreeMap;
use std::ops::Range;

use checker::pbs::PartialQuorum;
use checker::{Distribution, FaultWindow, Function, History, Operation, Outcome};

use super::proportion::Z;
use super::{Clients, Proportion, Service, Side, Staleness};
use crate::counterexample::transaction;
use crate::latency::estimates;
use crate::latency::percentiles::{Latencies, Percentile};
use crate::run::measured::{due, latency};
use crate::run::{load, windows};
use crate::text::wording;

/// Clients connect in the first third of the time without a fault, but for no more than so many nanoseconds.
const CONNECTING: u64 = 2_000_000_000;
/// The longest margin at the end of a fault, in nanoseconds. It is never more than a quarter of the fault.
const MARGIN: u64 = 250_000_000;
/// Staleness is reported up to so many versions.
const VERSIONS: u32 = 5;
/// Staleness is reported beyond these powers of two nanoseconds: from 1 ms to 4 s.
const LATE_EXPONENTS: [u32; 7] = [20, 22, 24, 26, 28, 30, 32];

/// The measurements of the runs added so far.
#[derive(Debug, Default)]
pub struct Samples {
    /// Reads and writes of each side.
    sides: BTreeMap<Side, [Operations; 2]>,
    staleness: Vec<Distribution>,
    /// Measured and estimated latencies under the faults, or of the whole run if it had none.
    pub(super) spectrum: Latencies,
    due: u64,
    late: u64,
}

#[derive(Debug, Default)]
struct Operations {
    /// A fraction, because an operation that was never sent is neither read nor write, and counts partly as each.
    due: f64,
    latencies: Vec<u64>,
    /// The failures that [`may_be_contention`].
    contended: u64,
}

/// A time in which operations count.
struct Period<'f> {
    due: Range<u64>,
    /// When the healing began.
    deadline: u64,
    fault: Option<&'f FaultWindow>,
}

impl Samples {
    /// Adds the operations on `keyspace` of one run.
    pub fn add(&mut self, history: &History, keyspace: &str) {
        let faults = history.faults();
        let periods = periods(history, &faults);
        let read_share = self.add_sent(history, keyspace, &periods);
        self.add_shed(history, keyspace, &periods, read_share);
        let is_faulty = |it: &Period<'_>, began| it.fault.is_some() && it.due.contains(&began);
        let counts = |began| faults.is_empty() || periods.iter().any(|it| is_faulty(it, began));
        self.staleness.push(checker::Staleness::new(keyspace).distribution_at(history, counts));
        for sample in estimates::measured(history).chain(estimates::of_history(history)) {
            if sample.workload == keyspace && counts(sample.due) {
                self.spectrum.record_many(sample.latency, sample.count);
            }
        }
    }

    /// Adds the operations in the history. Returns the share of reads among them.
    fn add_sent(&mut self, history: &History, keyspace: &str, periods: &[Period<'_>]) -> f64 {
        let mut counts = [0.0_f64; 2];
        for operation in history.operations() {
            if operation.f == Function::ReadReplica || wording::workload(operation) != keyspace {
                continue;
            }
            let kind = usize::from(!transaction::is_read_only(operation));
            counts[kind] += 1.0;
            let node = operation.node.as_deref().unwrap_or_default();
            let Some((side, deadline)) = situation(periods, due(operation), node) else { continue };
            let is_in_time = operation.ended.is_some_and(|ended| ended <= deadline);
            // The fault may have delayed an operation that was under way when it began.
            if side != Side::NoFault || is_in_time {
                let operations = &mut self.sides.entry(side).or_default()[kind];
                operations.due += 1.0;
                operations.contended += u64::from(may_be_contention(operation));
                operations.latencies.extend(latency(operation).filter(|_| is_in_time));
            }
        }
        counts[0] / (counts[0] + counts[1]).max(1.0)
    }

    /// Adds the operations that were never sent, spread evenly over the nodes that their clients use.
    fn add_shed(&mut self, history: &History, keyspace: &str, periods: &[Period<'_>], reads: f64) {
        for group in load::arrivals(history).iter().filter(|it| it.keyspace == keyspace) {
            self.due += group.due;
            self.late += group.late;
            for (moment, count) in group.shed() {
                let each = count as f64 / group.nodes.len() as f64;
                for (side, _) in group.nodes.iter().filter_map(|it| situation(periods, moment, it))
                {
                    let [read, write] = self.sides.entry(side).or_default();
                    read.due += each * reads;
                    write.due += each * (1.0 - reads);
                }
            }
        }
    }

    /// Returns what the clients of each side experienced.
    pub fn clients(&self) -> Vec<Clients> {
        let service = |of: &Operations| Service {
            due: of.due.round() as u64,
            latency_us: of.latencies.iter().copied().collect::<Latencies>().percentiles(),
        };
        let clients = |(&side, [reads, writes]): (&Side, &[Operations; 2])| Clients {
            side,
            reads: service(reads),
            writes: service(writes),
        };
        self.sides.iter().map(clients).collect()
    }

    /// Whether so many reads or writes failed without a fault that failures under one cannot be attributed to it.
    /// Aborted transactions and the like do not count.
    pub fn baseline_fails(&self) -> bool {
        self.sides.get(&Side::NoFault).into_iter().flatten().any(|it| {
            let answered = it.latencies.len() as u64 + it.contended;
            Proportion::new(answered, it.due.round() as u64).fails_as_baseline()
        })
    }

    /// Returns the 95 % confidence interval of the median latency of reads (`kind` 0) or writes. Its bounds are
    /// order statistics, so it assumes no distribution.
    pub(super) fn median_interval_us(&self, side: Side, kind: usize) -> Option<[u64; 2]> {
        let latencies: Latencies = self.sides.get(&side)?[kind].latencies.iter().copied().collect();
        let count = latencies.count();
        if count < Percentile::P50.samples_needed() {
            return None;
        }
        let rank = ((count as f64 - Z * (count as f64).sqrt()) / 2.0) as u64;
        Some([latencies.microseconds_at(rank)?, latencies.microseconds_at(count + 1 - rank)?])
    }

    /// Returns how far reads were behind, beside what the closed form says for `quorum`.
    pub fn staleness(&self, quorum: Option<PartialQuorum>) -> Option<Staleness> {
        let runs = || self.staleness.iter();
        let reads: usize = runs().map(|run| run.reads).sum();
        let share = |count: usize| count as f64 / reads as f64;
        let behind = |k: u32| runs().flat_map(|it| it.versions.range(k..)).map(|it| it.1).sum();
        let later = |ns: u64| runs().flat_map(|it| it.late.range(ns + 1..)).map(|it| it.1).sum();
        (reads > 0).then(|| Staleness {
            reads: reads as u64,
            behind_versions: (1..=VERSIONS).map(behind).map(share).collect(),
            closed_form: (1..=VERSIONS).filter_map(|k| Some(1.0 - quorum?.within(k))).collect(),
            behind_ns: LATE_EXPONENTS.map(|it| (1 << it, share(later(1 << it)))).into(),
        })
    }

    /// Whether so many operations were sent late that they can change the 99th percentile.
    pub fn fell_behind(&self) -> bool {
        load::is_notable(self.late, self.due)
    }
}

/// Whether a healthy server can refuse `operation` because of other clients: an abort, a held lock, an empty queue.
fn may_be_contention(operation: &Operation) -> bool {
    use Function::{Acquire, Cas, Dequeue, Other, Release, Transfer, Txn};
    matches!(operation.outcome, Outcome::Fail)
        && matches!(operation.f, Txn | Transfer | Cas | Acquire | Release | Dequeue | Other(_))
}

fn periods<'f>(history: &History, faults: &'f [FaultWindow]) -> Vec<Period<'f>> {
    let last = windows::last_moment(history);
    let start = history.operations().first().map_or(0, due);
    let first = faults.iter().filter_map(|it| it.asked.or(it.begin)).min().unwrap_or(last);
    let connected = start + CONNECTING.min(first.saturating_sub(start) / 3);
    let calm = Period { due: connected..first, deadline: first, fault: None };
    let under_fault = faults.iter().filter_map(|fault| {
        let (begin, end) = windows::in_force(fault, last)?;
        let deadline = fault.recalled.unwrap_or(end).max(begin);
        let due = begin..deadline - MARGIN.min((deadline - begin) / 4);
        Some(Period { due, deadline, fault: Some(fault) })
    });
    under_fault.chain([calm]).collect()
}

/// Returns the side of `node` at `moment`, and until when an answer counts. Of several faults the one decides that is
/// hardest on the node.
fn situation(periods: &[Period<'_>], moment: u64, node: &str) -> Option<(Side, u64)> {
    let in_force = periods.iter().filter(|period| period.due.contains(&moment));
    let sides = in_force.map(|it| (it.fault.map_or(Side::NoFault, |f| side(f, node)), it.deadline));
    sides.max_by_key(|(side, _)| (*side != Side::Others, *side))
}

fn side(fault: &FaultWindow, node: &str) -> Side {
    let has = |nodes: &[String]| nodes.iter().any(|it| it == node);
    let all: usize = fault.sides.iter().map(Vec::len).sum();
    match fault.sides.iter().find(|side| has(side)) {
        Some(side) if side.len() * 2 > all => Side::Majority,
        Some(_) => Side::Minority,
        None if has(&fault.nodes) => Side::Affected,
        None => Side::Others,
    }
}
