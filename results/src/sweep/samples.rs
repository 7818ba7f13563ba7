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
use std::time::Duration;

use checker::pbs::PartialQuorum;
use checker::{Distribution, FaultWindow, Function, History, Operation, Property};
use itertools::Itertools as _;

use super::latency::Latency;
use super::operations::{Contention, Operations};
use super::place::Place;
use super::{Clients, Proportion, Service, Side, Staleness};
use crate::faults::windows;
use crate::latency::percentiles::Latencies;
use crate::run::estimates;
use crate::run::load;
use crate::run::measured::due;
use crate::text::transaction;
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
    /// The data centre of each node. Empty unless there are several.
    datacentres: BTreeMap<String, String>,
    /// How long the servers take to notice a fault, in nanoseconds.
    detection: u64,
    /// How long after their start the operations of a run are left out, at least.
    warm_up: u64,
    /// Reads and writes of each group.
    groups: BTreeMap<Group, [Operations; 2]>,
    has_partition: bool,
    has_other_fault: bool,
    describe_stalls: Option<String>,
    staleness: Vec<Distribution>,
    /// Measured and estimated latencies under the faults, or of the whole run if it had none.
    pub(super) spectrum: Latencies,
    due: u64,
    late: u64,
}

/// Operations that are counted together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Group {
    side: Side,
    datacentre: Option<String>,
    stage: Stage,
}

/// A part of a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    BeforeDetection,
    AfterDetection,
}

/// A time in which operations count.
struct Period<'f> {
    due: Range<u64>,
    /// When the healing began.
    deadline: u64,
    fault: Option<&'f FaultWindow>,
}

impl Samples {
    /// Returns empty samples that tell `datacentres` apart, and the first `detection` of a fault from its rest.
    pub fn new(datacentres: &BTreeMap<String, Vec<String>>, detection: Duration) -> Samples {
        let several = datacentres.iter().filter(|_| datacentres.len() > 1);
        let nodes =
            several.flat_map(|(name, nodes)| nodes.iter().map(|it| (it.clone(), name.clone())));
        Samples {
            datacentres: nodes.collect(),
            detection: detection.as_nanos() as u64,
            ..Samples::default()
        }
    }

    /// Returns these samples, which leave out the first `warm_up` of each run.
    #[must_use]
    pub fn with_warm_up(self, warm_up: Duration) -> Samples {
        Samples { warm_up: warm_up.as_nanos() as u64, ..self }
    }

    /// Returns the operations of `history` that follow the warm-up.
    pub(super) fn warm<'h>(
        &self,
        history: &'h History,
    ) -> impl Iterator<Item = &'h Operation> + use<'h> {
        let start = history.operations().first().map_or(0, due) + self.warm_up;
        history.operations().iter().filter(move |it| it.began >= start)
    }

    /// Adds the operations on `keyspace` of one run.
    pub fn add(&mut self, history: &History, keyspace: &str) {
        let faults = history.faults();
        self.has_partition |= faults.iter().any(|it| it.kind == "partition");
        self.has_other_fault |= faults.iter().any(|it| it.kind != "partition");
        self.describe_stalls =
            self.describe_stalls.take().or_else(|| checker::Starvation::cause(history));
        let periods = periods(history, &faults, self.warm_up);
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
        let contention = Contention::of(history.operations());
        for operation in history.operations() {
            if operation.f == Function::ReadReplica || wording::workload(operation) != keyspace {
                continue;
            }
            let kind = usize::from(!transaction::is_read_only(operation));
            counts[kind] += 1.0;
            let node = operation.node.as_deref().unwrap_or_default();
            let Some((side, period)) = situation(periods, due(operation), node) else { continue };
            let is_in_time = operation.ended.is_some_and(|ended| ended <= period.deadline);
            // The fault may have delayed an operation that was under way when it began.
            if side != Side::NoFault || is_in_time {
                let elapsed = due(operation) - period.due.start;
                let operations = &mut self.group(side, node, elapsed)[kind];
                operations.add(operation, is_in_time, elapsed);
                operations.contended += u64::from(contention.explains(operation));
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
                for node in &group.nodes {
                    let Some((side, period)) = situation(periods, moment, node) else { continue };
                    let kinds = self.group(side, node, moment - period.due.start);
                    for (operations, share) in kinds.iter_mut().zip([reads, 1.0 - reads]) {
                        operations.due += each * share;
                        operations.shed += each * share;
                    }
                }
            }
        }
    }

    fn group(&mut self, side: Side, node: &str, elapsed: u64) -> &mut [Operations; 2] {
        let stage =
            if elapsed < self.detection { Stage::BeforeDetection } else { Stage::AfterDetection };
        let datacentre = self.datacentres.get(node).cloned();
        self.groups.entry(Group { side, datacentre, stage }).or_default()
    }

    /// Returns the reads and the writes of the groups that are `selected`.
    fn sum(&self, selected: impl Fn(&Group) -> bool) -> [Operations; 2] {
        let groups = || self.groups.iter().filter(|(group, _)| selected(group));
        [0, 1].map(|kind| groups().fold(Operations::default(), |sum, it| sum.and(&it.1[kind])))
    }

    /// Returns the reads and the writes at `place`, in one `stage` or in both.
    fn at(&self, place: Place<'_>, stage: Option<Stage>) -> [Operations; 2] {
        self.sum(|it| {
            it.side == place.side
                && place.datacentre.is_none_or(|name| it.datacentre.as_deref() == Some(name))
                && stage.is_none_or(|stage| it.stage == stage)
        })
    }

    /// Returns what the clients of each side experienced.
    pub fn clients(&self) -> Vec<Clients> {
        self.clients_in(None)
    }

    /// Returns what the clients of each side experienced in each data centre.
    pub fn clients_by_datacentre(&self) -> BTreeMap<String, Vec<Clients>> {
        let names = self.datacentres.values().unique();
        names.map(|name| (name.clone(), self.clients_in(Some(name)))).collect()
    }

    fn clients_in(&self, datacentre: Option<&str>) -> Vec<Clients> {
        let groups = self.groups.keys();
        let groups =
            groups.filter(|it| datacentre.is_none() || it.datacentre.as_deref() == datacentre);
        let clients = groups.map(|it| it.side).dedup().map(|side| {
            let [reads, writes] = self.services(Place { side, datacentre }, None);
            Clients { side, reads, writes }
        });
        clients.collect()
    }

    pub(super) fn services(&self, place: Place<'_>, stage: Option<Stage>) -> [Service; 2] {
        self.at(place, stage).map(|it| it.service())
    }

    /// Returns the latencies of reads and writes at `place`, with the intervals of their medians.
    pub(super) fn latencies(&self, place: Place<'_>) -> [Latency; 2] {
        self.at(place, None).map(|it| Latency::new(&it.service(), it.median_interval_us()))
    }

    /// Whether so many reads or writes failed without a fault that failures under one cannot be attributed to it.
    /// Aborted transactions, write conflicts and the like do not count.
    pub fn fails_without_faults(&self) -> bool {
        self.sum(|it| it.side == Side::NoFault).iter().any(|it| {
            let answered = it.latencies.len() as u64 + it.contended;
            Proportion::new(answered, it.due.round() as u64).fails_as_baseline()
        })
    }

    /// Whether an operation that could have violated the property of `checker` succeeded during the faults.
    pub fn has_exercised(&self, checker: &str) -> bool {
        let [reads, writes] = self.sum(|it| it.side != Side::NoFault);
        match checker.parse() {
            _ if !self.has_partition && !self.has_other_fault => true,
            // Other faults than partitions can also destroy what was written before them.
            Ok(Property::LostWrites | Property::Resurrection | Property::Convergence) => {
                self.has_other_fault || !writes.latencies.is_empty()
            }
            Ok(property) if !property.is_deadline() => reads.observations + writes.observations > 0,
            _ => true,
        }
    }

    /// Whether operations for running nodes were shed during the faults, because all their clients waited for replies.
    pub fn lacked_clients(&self) -> bool {
        let [reads, writes] = self.sum(|it| !matches!(it.side, Side::NoFault | Side::Affected));
        load::is_notable((reads.shed + writes.shed) as u64, (reads.due + writes.due) as u64)
    }

    /// Returns how long into a fault the requests to running nodes still failed only after a long wait.
    pub(super) fn last_timeout(&self) -> Option<Duration> {
        let [reads, writes] = self.sum(|it| !matches!(it.side, Side::NoFault | Side::Affected));
        reads.last_timeout.max(writes.last_timeout).map(Duration::from_nanos)
    }

    /// Describes what the nodes of a run waited long for, if the machine was busy.
    pub fn describe_stalls(&self) -> Option<&str> {
        self.describe_stalls.as_deref()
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

fn periods<'f>(history: &History, faults: &'f [FaultWindow], warm_up: u64) -> Vec<Period<'f>> {
    let last = windows::last_moment(history);
    let start = history.operations().first().map_or(0, due);
    let first = faults.iter().filter_map(|it| it.asked.or(it.begin)).min().unwrap_or(last);
    let connected = start + CONNECTING.min(first.saturating_sub(start) / 3).max(warm_up);
    let calm = Period { due: connected..first, deadline: first, fault: None };
    let under_fault = faults.iter().filter_map(|fault| {
        let (begin, end) = windows::in_force(fault, last)?;
        let deadline = fault.recalled.unwrap_or(end).max(begin);
        let due = begin..deadline - MARGIN.min((deadline - begin) / 4);
        Some(Period { due, deadline, fault: Some(fault) })
    });
    under_fault.chain([calm]).collect()
}

/// Returns the side of `node` at `moment`, and the period. Of several faults the one decides that is
/// hardest on the node.
fn situation<'p, 'f>(
    periods: &'p [Period<'f>],
    moment: u64,
    node: &str,
) -> Option<(Side, &'p Period<'f>)> {
    let in_force = periods.iter().filter(|period| period.due.contains(&moment));
    let sides = in_force.map(|it| (it.fault.map_or(Side::NoFault, |f| side(f, node)), it));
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
