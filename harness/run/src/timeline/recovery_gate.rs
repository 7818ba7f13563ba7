//! Delays each fault, and the end of the run, until the workloads that check every recovery have decided.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use checker::Event;
use plan::Plan;
use workloads::{RecoveryTracker, RunHooks};

use crate::history::recorder::{Observer, Recorder};
use crate::lock;

pub(crate) struct RecoveryGate {
    trackers: Vec<Arc<Mutex<RecoveryTracker>>>,
    request_timeout: Duration,
}

impl RecoveryGate {
    /// Begins to watch. *Requires* that no worker has started.
    pub(crate) fn watch(plan: &Plan, recorder: &Recorder) -> RecoveryGate {
        let mut gate = RecoveryGate { trackers: Vec::new(), request_timeout: Duration::ZERO };
        for load in &plan.suite.workloads {
            let Some(tracker) = load.workload.build().hooks().and_then(RunHooks::recovery_tracker)
            else {
                continue;
            };
            let tracker = Arc::new(Mutex::new(tracker));
            recorder.observe(Arc::<Mutex<RecoveryTracker>>::downgrade(&tracker));
            gate.trackers.push(tracker);
            gate.request_timeout = gate.request_timeout.max(load.timeout);
        }
        gate
    }

    /// Whether a step that has been due for `waited` must wait longer.
    pub(crate) fn is_closed(&self, waited: Duration) -> bool {
        self.trackers.iter().any(|tracker| {
            let tracker = lock(tracker);
            tracker.is_undecided() && waited < tracker.wait_max(self.request_timeout)
        })
    }
}

impl Observer for RecoveryTracker {
    fn observe(&mut self, event: &Event) {
        RecoveryTracker::observe(self, event);
    }
}
