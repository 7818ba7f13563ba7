//! Extends the *warm-up*, the phase before the faults, until each workload has written data that faults could lose.
//! An *update* is an operation that is known to store data. A workload without updates must instead succeed once with
//! each kind of operation that might change data, such as a *test command*: a user's program run as one operation.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use anyhow::Result;
use checker::{Event, History, Kind, Process};
use plan::Plan;
use workloads::{OperationKind, Workload};

use crate::evidence::draws::OperationSampler;
use crate::evidence::workload_history::{
    Attempt, WorkloadHistory, is_in_keyspace, is_test_command, required_before_faults,
};
use crate::history::recorder::{Observer, Recorder};
use crate::lock;
use crate::supervisor::RunContext;

pub(crate) struct WarmUp {
    pending: Arc<Mutex<Vec<PendingWorkload>>>,
    timeout: Duration,
}

/// A workload that still lacks a successful operation of each kind in `missing`.
struct PendingWorkload {
    workload: Arc<dyn Workload>,
    keyspace: String,
    missing: Vec<OperationKind>,
    in_flight: BTreeMap<Process, OperationKind>,
    has_any_ended: bool,
}

impl WarmUp {
    /// Starts to observe the recorded events. *Requires* that no worker has started.
    pub(crate) fn watch(plan: &Plan, recorder: &Recorder) -> WarmUp {
        let mut pending = Vec::new();
        let configs =
            if plan.faults_await_first_writes() { &plan.suite.workloads[..] } else { &[] };
        for (index, config) in configs.iter().enumerate() {
            // Sample the workload's generator until an update appears, to learn which kinds it produces.
            let sampler = OperationSampler::new(plan, index, /* generator */ None);
            let kinds = sampler.sample_kinds_until(&OperationKind::Update);
            pending.push(PendingWorkload {
                missing: required_before_faults(&kinds),
                workload: config.workload.build(),
                keyspace: config.workload.keyspace().to_owned(),
                in_flight: BTreeMap::new(),
                has_any_ended: false,
            });
        }
        pending.retain(|workload| !workload.missing.is_empty());
        let pending = Arc::new(Mutex::new(pending));
        recorder.add_observer(Arc::<Mutex<Vec<PendingWorkload>>>::downgrade(&pending));
        WarmUp { pending, timeout: plan.suite.timeouts.warm_up() }
    }

    /// Describes what the faults still wait for after `extension` of extra warm-up, or `None` if they may begin.
    pub(crate) fn describe_awaited(&self, extension: Duration) -> Option<String> {
        let pending = lock(&self.pending);
        // Even after the timeout, wait for a workload's first operation to end, because a test command may take long.
        let is_starting = |it: &PendingWorkload| !it.has_any_ended && !it.in_flight.is_empty();
        let first = pending.iter().find(|it| extension < self.timeout || is_starting(it))?;
        Some(format!("a successful {} of {}", first.missing[0], first.keyspace))
    }
}

impl Observer for Vec<PendingWorkload> {
    fn observe(&mut self, event: &Event) {
        let Some(key) = &event.key else { return };
        for pending in self.iter_mut().filter(|workload| is_in_keyspace(&workload.keyspace, key)) {
            pending.observe(key, event);
        }
        self.retain(|workload| !workload.missing.is_empty());
    }
}

impl PendingWorkload {
    fn observe(&mut self, key: &str, event: &Event) {
        if event.kind == Kind::Invoke {
            let kind = self.workload.classify(&event.f, key, &event.value); // `f` names the operation.
            let awaited = kind.filter(|kind| self.missing.contains(kind));
            return self.in_flight.extend(awaited.map(|kind| (event.process, kind)));
        }
        let Some(kind) = self.in_flight.remove(&event.process) else { return };
        self.has_any_ended = true;
        // A compare-and-set that did not match is `Ok`, but does not confirm an update.
        let has_succeeded = event.kind == Kind::Ok && kind.is_confirmed_by(&event.f, &event.value);
        // A failed test command has already found a bug, so there is no point in waiting for it to succeed.
        let is_violation = event.kind == Kind::Fail && is_test_command(&kind);
        if has_succeeded || is_violation {
            self.missing.retain(|missing| *missing != kind);
        }
    }
}

/// Reports that data loss went untested, if a fault came before any update. That can happen where the warm-up is not
/// extended: in a plan whose script fixes the timing, or in a suite that sets the warm-up to zero.
pub(crate) fn record_early_faults(
    run: RunContext<'_>,
    workload: &dyn Workload,
    history: &History,
) -> Result<()> {
    if run.plan.faults_await_first_writes() || run.plan.faults.is_empty() {
        return Ok(());
    }
    let workload_history = WorkloadHistory::new(workload, history);
    let required = required_before_faults(&workload_history.kinds());
    let has_succeeded = |kind: &OperationKind| {
        workload_history.attempts_before_faults(kind).any(Attempt::succeeded)
    };
    if required.iter().all(has_succeeded) {
        return Ok(());
    }
    run.recorder.record_unchecked(format!(
        "{}: whether the first fault loses data, because it came before any acknowledged update",
        workload_history.keyspace
    ))
}
