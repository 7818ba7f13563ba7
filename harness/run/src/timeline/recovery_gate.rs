//! Delays the next fault, and the end of the run, until it is known whether the tested application recovered from the
//! previous fault. Otherwise a fault that restarts the application could hide that it never reconnected to its
//! database. This applies only to workloads with a `RecoveryTracker`, which watches whether requests succeed again.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use checker::Event;
use plan::Plan;
use workloads::{RecoveryTracker, RunHooks};

use crate::history::recorder::{Observer, Recorder};
use crate::lock;

pub(crate) struct RecoveryGate {
    trackers: Vec<Arc<Mutex<RecoveryTracker>>>,
    longest_request_timeout: Duration,
}

impl RecoveryGate {
    /// Starts to feed the recorded events to the workloads' trackers. *Requires* that no worker has started.
    pub(crate) fn watch(plan: &Plan, recorder: &Recorder) -> RecoveryGate {
        let mut gate =
            RecoveryGate { trackers: Vec::new(), longest_request_timeout: Duration::ZERO };
        for config in &plan.suite.workloads {
            let tracker = config.workload.build().hooks().and_then(RunHooks::recovery_tracker);
            let Some(tracker) = tracker else { continue };
            let tracker = Arc::new(Mutex::new(tracker));
            recorder.add_observer(Arc::<Mutex<RecoveryTracker>>::downgrade(&tracker));
            gate.trackers.push(tracker);
            gate.longest_request_timeout = gate.longest_request_timeout.max(config.timeout);
        }
        gate
    }

    /// Whether the next fault or phase must wait longer, after it has already `waited`. It waits while a tracker has
    /// seen neither a recovery nor a lasting outage. Each tracker limits that wait to its `wait_max`.
    pub(crate) fn must_wait(&self, waited: Duration) -> bool {
        self.trackers.iter().any(|tracker| {
            let tracker = lock(tracker);
            tracker.is_undecided() && waited < tracker.wait_max(self.longest_request_timeout)
        })
    }
}

impl Observer for RecoveryTracker {
    fn observe(&mut self, event: &Event) {
        RecoveryTracker::observe(self, event);
    }
}
