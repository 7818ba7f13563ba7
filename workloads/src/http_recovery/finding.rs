//! Checks that an application served again after each fault, and says which services its requests did not need.

use std::collections::BTreeSet;

use checker::{
    Anomaly, AnomalyKind, Checker, FaultWindow, Finding, History, Needs, Operation, Reason,
    Undecided,
};

use super::statuses::{self, RATE_LIMITED, ResultClass};
use super::tracker::{Endpoint, Outage, STREAK};
use super::{HttpOptions, RecoveryTracker, path_of};

pub(super) struct HttpRecovery(pub(super) HttpOptions);

struct Analysis<'a> {
    tracker: RecoveryTracker,
    requests: Vec<(Endpoint, &'a Operation)>,
    faults: Vec<FaultWindow>,
}

impl Checker for HttpRecovery {
    fn name(&self) -> &'static str {
        "http-recovery"
    }

    fn needs(&self) -> Needs {
        Needs { checks_activity: true, ..Needs::default() }
    }

    fn check(&self, history: &History) -> Finding {
        let analysis = Analysis::new(&self.0, history);
        let outage = analysis.tracker.outage.as_ref();
        let result = if let Some(outage) = outage {
            let Endpoint { node, path } = &outage.endpoint;
            let seconds = self.0.recovery_seconds;
            let cause = analysis.cause(outage);
            Ok(format!("{node} did not serve {path} again within {seconds} s after {cause}"))
        } else {
            analysis.missing_evidence().map_or_else(|| Ok(analysis.coverage()), Err)
        };
        Finding::of(self.name(), result)
            .in_keyspace(&self.0.keyspace.as_str().into())
            .with_anomalies(outage.iter().map(|it| analysis.explain(it)).collect())
    }
}

pub(super) fn not_checked(options: &HttpOptions, history: &History) -> Vec<String> {
    let mut gaps =
        vec!["the application's data: `http` checks only that it serves again".to_owned()];
    gaps.extend(Analysis::new(options, history).unneeded_nodes().map(|nodes| {
        format!("whether the application recovers from faults of {nodes}, which affected no request: add `paths` that use them")
    }));
    gaps
}

impl<'a> Analysis<'a> {
    fn new(options: &HttpOptions, history: &'a History) -> Analysis<'a> {
        let mut tracker = RecoveryTracker::new(options);
        for event in history.events() {
            tracker.observe(event);
        }
        let requests = history.operations().iter().filter_map(|it| {
            let path = path_of(it.key.as_deref()?, &options.keyspace)?.to_owned();
            Some((Endpoint { node: it.node.clone().unwrap_or_default(), path }, it))
        });
        let faults = history.faults().into_iter().filter(|it| it.begin.is_some()).collect();
        Analysis { tracker, requests: requests.collect(), faults }
    }

    fn missing_evidence(&self) -> Option<Undecided> {
        let endpoints = &self.tracker.endpoints;
        if let Some((Endpoint { node, path }, state)) =
            endpoints.iter().find(|(_, it)| it.baseline.is_none())
        {
            return Some(Reason::NothingToLose.because(format!(
                "{node} did not serve {path} {STREAK} times in a row before the faults (last result: {}). Check \
                 `paths`, `host` and the target's `port`",
                if state.last_result.is_empty() { "none" } else { &state.last_result }
            )));
        }
        if endpoints.is_empty() {
            return Some(Reason::NothingToLose.because("no request was sent before the faults"));
        }
        if let Some(fault) =
            self.faults.iter().find(|it| !self.tracker.recovered_faults.contains(&it.fault))
        {
            return Some(Reason::Interrupted.because(format!(
                "the run moved on after {} before the application had served again or `recovery-seconds` had passed",
                describe(fault)
            )));
        }
        if !self.tracker.is_serving() {
            return Some(
                Reason::NotRecovered.because("requests failed again at the end of the run"),
            );
        }
        let is_untested =
            !self.faults.is_empty() && !self.faults.iter().any(|it| self.has_affected_request(it));
        is_untested.then(|| {
            Reason::NotExercised.because("no fault affected any request, so there was nothing to recover from. Add `paths` that use the services \
             with faults")})
    }

    /// Describes what a valid run has shown.
    fn coverage(&self) -> String {
        let mut parts = vec![match self.faults.len() {
            0 => "the application served, but there was no fault".to_owned(),
            1 => "the application served again after the fault".to_owned(),
            count => format!("the application served again after each of {count} faults"),
        }];
        parts.extend(self.unneeded_nodes().map(|it| format!("no request depended on {it}")));
        for (Endpoint { path, .. }, state) in &self.tracker.endpoints {
            let part = format!("{path} only ever answered {}", state.last_result);
            if ResultClass::of(&state.last_result) >= ResultClass::UnfollowedRedirect
                && !parts.contains(&part)
            {
                parts.push(part);
            }
        }
        parts.join("; ")
    }

    /// Lists the nodes that had faults, none of which affected a request.
    fn unneeded_nodes(&self) -> Option<String> {
        let mut nodes: BTreeSet<&str> = self.faults.iter().flat_map(targets).collect();
        for node in self.faults.iter().filter(|it| self.has_affected_request(it)).flat_map(targets)
        {
            nodes.remove(node);
        }
        (!nodes.is_empty()).then(|| Vec::from_iter(nodes).join(", "))
    }

    /// Whether a request failed during `fault`, or hung for the whole second half of it.
    fn has_affected_request(&self, fault: &FaultWindow) -> bool {
        let Some((begin, healing)) = fault.begin.zip(fault.recalled) else { return false };
        self.requests.iter().any(|(endpoint, request)| {
            let ended = request.ended.unwrap_or(u64::MAX);
            let has_hung = request.began <= begin.midpoint(healing) && ended >= healing;
            let overlaps = ended >= begin && request.began <= fault.end.unwrap_or(healing);
            has_hung || overlaps && self.has_failed(endpoint, request)
        })
    }

    fn has_failed(&self, endpoint: &Endpoint, request: &Operation) -> bool {
        let Some(state) = self.tracker.endpoints.get(endpoint) else { return false };
        request.error.as_deref() != Some(RATE_LIMITED)
            && !request.reply().is_some_and(|it| state.accepts(statuses::text(it)))
    }

    fn cause(&self, outage: &Outage) -> String {
        let healed =
            self.faults.iter().filter(|it| it.recalled.is_some_and(|time| time <= outage.since));
        healed.max_by_key(|it| it.recalled).map_or_else(|| "a fault".to_owned(), describe)
    }

    fn explain(&self, outage: &Outage) -> Anomaly {
        let Outage { endpoint, since, until, failures, result } = outage;
        let requests = || self.requests.iter().filter(|it| it.0 == *endpoint).map(|it| it.1);
        let served = requests().rfind(|it| it.began < *since && !self.has_failed(endpoint, it));
        let first_failed =
            requests().find(|it| it.began >= *since && self.has_failed(endpoint, it));
        let last_failed = requests().find(|it| it.began == *until);
        Anomaly::new(
            AnomalyKind::NoProgressAfterHealing,
            last_failed.and_then(|it| it.key.clone()),
            [served, first_failed, last_failed].into_iter().flatten().cloned().collect(),
            format!(
                "Before the faults, {} answered GET {} with {}. After {} was healed, {failures} requests failed in \
                 {} s, without {STREAK} successes in a row. The last result was: {result}. If the application needs \
                 more time, raise `recovery-seconds`.",
                endpoint.node,
                endpoint.path,
                self.tracker.endpoints[endpoint].last_result,
                self.cause(outage),
                (until - since) / 1_000_000_000,
            ),
        )
    }
}

/// Returns the nodes of a fault. Those of a partition are on its smallest sides.
fn targets(fault: &FaultWindow) -> Vec<&str> {
    let Some(size) = fault.sides.iter().map(Vec::len).min() else {
        return fault.nodes.iter().map(String::as_str).collect();
    };
    fault.sides.iter().filter(|it| it.len() == size).flatten().map(String::as_str).collect()
}

fn describe(fault: &FaultWindow) -> String {
    let kind = fault.kind.as_str();
    format!("fault {} ({kind} {})", fault.name(), fault.description)
}
