//! Tracks availability: which nodes served which kinds of operations before the first fault, and since the last one.
//! *Peers* are nodes that served side by side before the faults; all of them must serve again afterwards. Nodes that
//! served only while they were the leader need not. These statistics decide how long a run waits for recovery, and
//! which requests it sends at its end to test that. The verdict depends on the history alone.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use checker::notes::{FaultBegin, FaultEnd, RunNote as _};
use checker::{Event, Function, Kind, Process, Value};
use workloads::{Datatype, OperationKind, Workload};

use crate::evidence::workload_history::{is_in_keyspace, is_test_command};
use crate::history::recorder::{Observer, Recorder};
use crate::lock;

/// A peer needs this many successes per error. A node with more errors perhaps serves only the keys that it leads.
const SUCCESSES_PER_ERROR_MIN: u64 = 8;
/// A node that had no errors before the faults *relapses* (is unavailable again) after this many errors in a row.
const RELAPSE_ERRORS: u64 = 3;
/// After this many relapses of a node, further ones are ignored, so that they do not prolong the run for ever.
const RELAPSES_MAX: u64 = 3;

/// The availability of the cluster to each workload of a run.
pub struct AvailabilityTracker(Arc<Mutex<Vec<WorkloadStats>>>);

/// The availability of the cluster to one workload. Times are nanoseconds since the run began.
#[derive(Clone)]
pub(crate) struct WorkloadStats {
    workload: Arc<dyn Workload>,
    keyspace: String,
    have_faults_begun: bool,
    /// When the last fault ended.
    pub(crate) healed_at: u64,
    /// All operations together, except those for which `Workload::classify` returns no kind.
    pub(crate) all: OperationSeries,
    /// The outcomes of all reads, of all updates, and of each function (such as `cas`) under its name.
    pub(crate) by_kind: BTreeMap<OperationKind, OperationSeries>,
    /// The kinds of the operations in flight, except those that began before the last fault ended.
    in_flight: BTreeMap<Process, Option<OperationKind>>,
    /// The clients (Jepsen's *processes*) that still await the reply to a request from before the last fault ended.
    pub(crate) blocked_processes: BTreeSet<Process>,
}

/// A *series* holds the outcomes of one kind of operation, for the whole cluster and for each node.
#[derive(Clone, Default)]
pub(crate) struct OperationSeries {
    pub(crate) cluster: OperationsAfterFaults,
    nodes: BTreeMap<String, NodeStats>,
    last_serving_node: String,
}

/// One node's counts from before the first fault, and its state since the last.
#[derive(Clone, Default)]
struct NodeStats {
    successes: u64,
    /// How often it succeeded right after another node. Peers often do; a new leader does so only once.
    takeovers: u64,
    /// The number of errors after the node's first success.
    errors: u64,
    has_latest_failed: bool,
    after_faults: OperationsAfterFaults,
}

/// The operations that began after the last fault. Times are nanoseconds since the run began.
#[derive(Clone, Copy, Default)]
pub(crate) struct OperationsAfterFaults {
    pub(crate) first_attempt_at: Option<u64>,
    /// The time of the first success. A relapse clears it.
    pub(crate) first_success_at: Option<u64>,
    pub(crate) last_event_at: Option<u64>,
    /// Whether the latest completion is a success.
    pub(crate) latest_succeeded: bool,
    errors_in_a_row: u64,
    relapses: u64,
}

impl AvailabilityTracker {
    /// Creates a tracker that has seen no operations of `workloads` yet.
    pub fn new(workloads: &[Arc<dyn Workload>]) -> AvailabilityTracker {
        let stats = workloads.iter().cloned().map(WorkloadStats::new).collect();
        AvailabilityTracker(Arc::new(Mutex::new(stats)))
    }

    pub(crate) fn subscribe_to(&self, recorder: &Recorder) {
        recorder.add_observer(Arc::<Mutex<Vec<WorkloadStats>>>::downgrade(&self.0));
    }

    /// Returns a snapshot of the availability of `workload`. *Panics* if it is not a workload of this run.
    pub(crate) fn stats_of(&self, workload: &dyn Workload) -> WorkloadStats {
        let all = lock(&self.0);
        let stats = all.iter().find(|stats| stats.keyspace == workload.describe().keyspace);
        stats.expect("every workload is observed").clone()
    }
}

impl Observer for Vec<WorkloadStats> {
    fn observe(&mut self, event: &Event) {
        for stats in self {
            stats.observe(event);
        }
    }
}

impl WorkloadStats {
    pub(crate) fn new(workload: Arc<dyn Workload>) -> WorkloadStats {
        WorkloadStats {
            keyspace: workload.describe().keyspace.to_owned(),
            workload,
            have_faults_begun: false,
            healed_at: 0,
            all: OperationSeries::default(),
            by_kind: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            blocked_processes: BTreeSet::new(),
        }
    }

    pub(crate) fn observe(&mut self, event: &Event) {
        match (event.process, event.f.name(), &event.key) {
            (Process::Nemesis, FaultBegin::NAME, _) => self.have_faults_begun = true,
            (Process::Nemesis, FaultEnd::NAME, _) => self.reset_at_heal(event.time),
            (_, _, Some(key))
                if is_in_keyspace(&self.keyspace, key) && event.f != Function::ReadReplica =>
            {
                self.observe_operation(key, event);
            }
            _ => {}
        }
    }

    /// Starts the statistics "after the faults" afresh, because another fault has ended at `healed_at`.
    fn reset_at_heal(&mut self, healed_at: u64) {
        self.healed_at = healed_at;
        self.blocked_processes.extend(std::mem::take(&mut self.in_flight).into_keys());
        for series in self.by_kind.values_mut().chain([&mut self.all]) {
            series.cluster = OperationsAfterFaults::default();
            for node in series.nodes.values_mut() {
                node.after_faults = OperationsAfterFaults::default();
            }
        }
    }

    fn observe_operation(&mut self, key: &str, event: &Event) {
        let kind = if event.kind == Kind::Invoke {
            let kind = self.workload.classify(&event.f, key, &event.value);
            // Skip *test commands*: the user's own programs, which choose their nodes and check their own results.
            if kind.as_ref().is_some_and(is_test_command) {
                return;
            }
            self.in_flight.insert(event.process, kind.clone());
            kind
        } else {
            self.blocked_processes.remove(&event.process);
            let Some(kind) = self.in_flight.remove(&event.process) else { return };
            kind
        };
        if kind.is_some() {
            self.all.observe(event, self.have_faults_begun);
        }
        if event.kind == Kind::Ok && !proves_function_works(&*self.workload, &event.f, &event.value)
        {
            return;
        }
        let function = OperationKind::Named(event.f.name().to_owned());
        for kind in kind.filter(|it| *it != function).into_iter().chain([function]) {
            self.by_kind.entry(kind).or_default().observe(event, self.have_faults_begun);
        }
    }

    /// Returns the kinds and functions that worked before the faults, and so must work after them.
    pub(crate) fn required_kinds(
        &self,
    ) -> impl Iterator<Item = (&OperationKind, &OperationSeries)> {
        self.by_kind.iter().filter(|(kind, series)| {
            series.nodes.values().any(|it| it.successes > 0) && !self.has_expected_errors(kind)
        })
    }

    /// Whether `kind` is a custom operation that sometimes failed before the faults too, so that errors are normal.
    pub(crate) fn has_expected_errors(&self, kind: &OperationKind) -> bool {
        self.workload.describe().datatype == Datatype::Custom
            && self.by_kind.get(kind).is_some_and(OperationSeries::had_errors_before_faults)
    }

    /// Returns the nodes that served `kind` concurrently before the faults. If only a leader serves, there are none,
    /// and a node that rejects requests later may just be a follower.
    pub(crate) fn peers(&self, kind: &OperationKind) -> BTreeSet<&str> {
        let series = self.by_kind.get(kind);
        // Reads may be too rare to show takeovers, so any operation counts, as long as the node does not reject reads.
        let counted = if *kind == OperationKind::Read { Some(&self.all) } else { series };
        counted.map_or_default(|it| it.peers(series))
    }
}

impl OperationSeries {
    fn observe(&mut self, event: &Event, have_faults_begun: bool) {
        let Some(name) = &event.node else { return };
        let node = self.nodes.entry(name.clone()).or_default();
        self.cluster.observe(event);
        node.after_faults.observe(event);
        if have_faults_begun && node.errors == 0 && node.after_faults.has_relapsed() {
            node.after_faults.first_success_at = None;
            node.after_faults.relapses += 1;
            let successes = self.nodes.values().filter_map(|it| it.after_faults.first_success_at);
            self.cluster.first_success_at = successes.min();
            return;
        }
        if have_faults_begun || event.kind == Kind::Invoke {
            return;
        }
        node.has_latest_failed = event.kind != Kind::Ok;
        if node.has_latest_failed {
            node.errors += u64::from(node.successes > 0);
        } else {
            node.successes += 1;
            node.takeovers += u64::from(self.last_serving_node != *name);
            self.last_serving_node.clone_from(name);
        }
    }

    /// Returns the nodes that alternated in serving this series, and seldom failed an operation of `refusal_series`.
    pub(crate) fn peers(&self, refusal_series: Option<&OperationSeries>) -> BTreeSet<&str> {
        let seldom_fails = |name: &str| {
            refusal_series.and_then(|it| it.nodes.get(name)).is_none_or(|node| {
                !node.has_latest_failed && node.successes >= node.errors * SUCCESSES_PER_ERROR_MIN
            })
        };
        let peers = self.nodes.iter().filter(|(name, it)| it.takeovers > 1 && seldom_fails(name));
        let peers: BTreeSet<_> = peers.map(|(name, _)| name.as_str()).collect();
        if peers.len() > 1 { peers } else { BTreeSet::new() }
    }

    /// Whether a node refused an operation before the faults, after it had served one.
    pub(crate) fn had_errors_before_faults(&self) -> bool {
        self.nodes.values().any(|it| it.errors > 0)
    }

    pub(crate) fn was_sent_to(&self, node: &str) -> bool {
        self.nodes.contains_key(node)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.nodes.is_empty()
    }

    pub(crate) fn on_node(&self, node: &str) -> OperationsAfterFaults {
        self.nodes.get(node).map_or_default(|it| it.after_faults)
    }
}

impl OperationsAfterFaults {
    fn has_relapsed(&self) -> bool {
        self.first_success_at.is_some()
            && self.errors_in_a_row >= RELAPSE_ERRORS
            && self.relapses < RELAPSES_MAX
    }

    fn observe(&mut self, event: &Event) {
        self.first_attempt_at.get_or_insert(event.time);
        self.last_event_at = Some(event.time);
        if event.kind != Kind::Invoke {
            self.latest_succeeded = event.kind == Kind::Ok;
            self.errors_in_a_row = if self.latest_succeeded { 0 } else { self.errors_in_a_row + 1 };
        }
        if self.latest_succeeded {
            self.first_success_at.get_or_insert(event.time);
        }
    }
}

/// Whether `reply` shows that the function `f` works. A mismatch does not show that a compare-and-set
/// can write, but a custom workload may have no way to produce a match.
pub(crate) fn proves_function_works(workload: &dyn Workload, f: &Function, reply: &Value) -> bool {
    *f != Function::Cas
        || *reply != Value::Bool(false)
        || workload.describe().datatype == Datatype::Custom
}
