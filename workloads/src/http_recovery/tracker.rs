//! Follows whether an application serves between its faults.
//!
//! The harness feeds it events as they happen, and delays the next fault until it has decided: restarting the
//! application would hide that it never reconnects to its database. The checker feeds it the history.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use checker::notes::{FaultBegin, FaultEnd, RunNote as _};
use checker::{Event, Kind, Process};

use super::statuses::{self, RATE_LIMITED, ResultClass};
use super::{HttpOptions, path_of};

/// So many successes in a row show service. A single one may come from the one replica or worker that has recovered.
pub(super) const STREAK: u32 = 10;
/// Fewer failures are no outage, however far apart: the machine may have stalled between them.
const FAILURES_MIN: u32 = 3;

/// The state of an application's recovery. Times are nanoseconds since the run began.
#[derive(Default)]
pub struct RecoveryTracker {
    keyspace: String,
    deadline: u64,
    has_faults: bool,
    /// The faults that have not ended, with the time at which their healing began.
    open_faults: BTreeMap<u64, Option<u64>>,
    /// The faults that ended since the previous recovery.
    unchecked_faults: Vec<u64>,
    /// The faults that a recovery followed, before another fault began.
    pub(super) recovered_faults: BTreeSet<u64>,
    /// When each request in flight began, unless it overlaps a fault.
    in_flight: BTreeMap<Process, u64>,
    pub(super) endpoints: BTreeMap<Endpoint, EndpointState>,
    /// The first violation.
    pub(super) outage: Option<Outage>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Endpoint {
    pub(super) node: String,
    pub(super) path: String,
}

#[derive(Default)]
pub(super) struct EndpointState {
    /// The statuses with which it served before the faults, if it did.
    pub(super) baseline: Option<String>,
    /// The latest statuses or error before the faults.
    pub(super) last_result: String,
    streak: u32,
    failures: u32,
    /// `None`: it serves.
    unserved_since: Option<u64>,
}

/// An endpoint that did not serve again in time.
pub(super) struct Outage {
    pub(super) endpoint: Endpoint,
    /// When the fault ended, or when the endpoint failed anew.
    pub(super) since: u64,
    /// When the request began that failed after the deadline.
    pub(super) until: u64,
    pub(super) failures: u32,
    pub(super) result: String,
}

impl RecoveryTracker {
    pub(super) fn new(options: &HttpOptions) -> RecoveryTracker {
        let deadline = options.recovery_seconds.saturating_mul(1_000_000_000);
        RecoveryTracker {
            keyspace: options.keyspace.clone(),
            deadline,
            ..RecoveryTracker::default()
        }
    }

    /// Returns a time within which it decides, if each request takes at most `timeout`.
    pub fn wait_max(&self, timeout: Duration) -> Duration {
        let deadline = Duration::from_nanos(self.deadline);
        let requests = timeout * (FAILURES_MIN + 1) * self.endpoints.len().max(1) as u32;
        requests + if self.has_faults { deadline * 2 } else { deadline }
    }

    /// Whether a further fault, or the end of the run, would leave a recovery unchecked.
    pub fn is_undecided(&self) -> bool {
        let is_fault_active = self.open_faults.values().any(Option::is_none);
        !is_fault_active && self.outage.is_none() && !self.is_serving()
    }

    pub(super) fn is_serving(&self) -> bool {
        let mut required =
            self.endpoints.values().filter(|it| !self.has_faults || it.baseline.is_some());
        self.open_faults.is_empty()
            && (self.has_faults || !self.endpoints.is_empty())
            && required.all(|it| it.streak >= STREAK)
    }

    /// Takes the next event of the run.
    pub fn observe(&mut self, event: &Event) {
        if event.process != Process::Nemesis {
            // A restarted node that never gets ready must not suspend the check for ever.
            let is_overdue = |since: u64| event.time.saturating_sub(since) > self.deadline;
            if let Some((&fault, _)) =
                self.open_faults.iter().find(|(_, since)| since.is_some_and(is_overdue))
            {
                self.end_fault(fault, event.time);
            }
            self.observe_request(event);
        } else if let Some(FaultBegin(fault)) = FaultBegin::from_event(event) {
            if self.open_faults.is_empty() {
                self.unchecked_faults.clear();
            }
            self.has_faults = true;
            self.open_faults.insert(fault.number, None);
            self.in_flight.clear();
        } else if let Some(FaultEnd(fault)) = FaultEnd::from_event(event) {
            if event.kind == Kind::Invoke {
                self.open_faults.insert(fault.number, Some(event.time));
            } else {
                self.end_fault(fault.number, event.time);
            }
        }
    }

    fn end_fault(&mut self, fault: u64, time: u64) {
        if self.open_faults.remove(&fault).is_none() {
            return;
        }
        self.unchecked_faults.push(fault);
        for state in self.endpoints.values_mut() {
            state.streak = 0;
            state.failures = 0;
            state.unserved_since = Some(time);
        }
    }

    fn observe_request(&mut self, event: &Event) {
        let Some(path) = event.key.as_deref().and_then(|it| path_of(it, &self.keyspace)) else {
            return;
        };
        let endpoint =
            Endpoint { node: event.node.clone().unwrap_or_default(), path: path.to_owned() };
        if event.kind == Kind::Invoke {
            if !self.has_faults {
                self.endpoints.entry(endpoint).or_default();
            }
            if self.open_faults.is_empty() {
                self.in_flight.insert(event.process, event.time);
            }
            return;
        }
        let Some(began) = self.in_flight.remove(&event.process) else { return };
        let Some(state) = self.endpoints.get_mut(&endpoint) else { return };
        let result = event.error.as_deref().unwrap_or(statuses::text(&event.value));
        if !self.has_faults {
            state.learn_baseline(result, event.kind == Kind::Ok);
        } else if event.kind == Kind::Ok && state.accepts(result) {
            state.count_success();
            if self.is_serving() {
                self.recovered_faults.extend(self.unchecked_faults.drain(..));
            }
        } else if state.baseline.is_some() && result != RATE_LIMITED {
            state.streak = 0;
            state.failures += 1;
            let since = *state.unserved_since.get_or_insert(began);
            let failures = state.failures;
            if began.saturating_sub(since) >= self.deadline && failures >= FAILURES_MIN {
                self.outage.get_or_insert(Outage {
                    endpoint,
                    since,
                    until: began,
                    failures,
                    result: result.to_owned(),
                });
            }
        }
    }
}

impl EndpointState {
    /// Whether `statuses` are as good as before the faults.
    pub(super) fn accepts(&self, statuses: &str) -> bool {
        self.baseline.as_deref().is_some_and(|it| ResultClass::of(statuses) <= ResultClass::of(it))
    }

    fn learn_baseline(&mut self, result: &str, is_ok: bool) {
        if result == RATE_LIMITED && self.streak > 0 {
            return;
        }
        if !is_ok || ResultClass::of(result) != ResultClass::of(&self.last_result) {
            self.streak = 0;
        }
        self.streak += u32::from(is_ok);
        self.baseline = (self.streak >= STREAK).then(|| result.to_owned());
        result.clone_into(&mut self.last_result);
    }

    fn count_success(&mut self) {
        self.streak += 1;
        if self.streak >= STREAK {
            self.failures = 0;
            self.unserved_since = None;
        }
    }
}
