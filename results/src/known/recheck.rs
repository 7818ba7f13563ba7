//! Finds the anomalies that known ones hide.
//!
//! Most checkers report each kind of anomaly that a key has. Some stop at a key's first violation, or cap their
//! list. Those check the history again, without the results that show known anomalies, until none is left.
//!
//! A failed read constrains nothing, so each violation of the edited history is one of the original. No line moves,
//! so its counterexample refers to the original too.
//!
//! Of the replicas that have lost a write of one key, only the first is reported. As a `message` can name a node,
//! the others are checked too.

use std::sync::atomic::Ordering::Relaxed;

use checker::{
    Anomaly, Budget, Checker, CorruptValues, Event, Finding, Function, History, Kind, LostWrites,
    Operation, Reason, Value,
};

use super::KnownFailure;

/// Checkers that stop at the first violation, of a key or of the history.
pub(crate) const STOP_EARLY: [&str; 5] = [
    "linearizability",
    "sequential consistency",
    "causal consistency",
    "session guarantees",
    "custom-model",
];
/// Checkers of operations' errors. The first caps its list, and a failure hides the second's unfinished programs.
const CHECK_ERRORS: [&str; 2] = ["corrupt-values", "commands"];
const LOST_WRITES: &str = "lost-writes";

/// Adds to `findings` what their known anomalies hide. *Requires* that they begin with those of `checkers`.
pub fn find_hidden_anomalies(
    entries: &[KnownFailure],
    checkers: &[Box<dyn Checker>],
    history: &History,
    budget: &Budget,
    findings: &mut Vec<Finding>,
) {
    let recheck = Recheck { entries, history, budget };
    let corrupt_values = CorruptValues::default();
    let mut undecided = Vec::new();
    for (index, finding) in findings.iter_mut().enumerate() {
        let mut candidates = checkers
            .get(index)
            .map(Box::as_ref)
            .into_iter()
            .chain([&corrupt_values as &dyn Checker]);
        if let Some(checker) = candidates.find(|it| it.name() == finding.checker) {
            if finding.checker == LOST_WRITES {
                recheck.add_other_replicas(finding);
            }
            undecided.extend(recheck.extend(checker, finding));
        }
    }
    findings.extend(undecided);
}

/// Whether the checker stops at `anomaly`, and cannot be made to look further.
pub(super) fn ends_check(finding: &Finding, anomaly: &Anomaly) -> bool {
    STOP_EARLY.contains(&&*finding.checker) && observation(finding, anomaly).is_none()
}

/// Returns the operation whose result shows `anomaly`, if that result can be discarded.
fn observation<'a>(finding: &Finding, anomaly: &'a Anomaly) -> Option<&'a Operation> {
    if CHECK_ERRORS.contains(&&*finding.checker) {
        return anomaly.witness.first();
    }
    // In a custom model, a read may have an effect.
    if !STOP_EARLY.contains(&&*finding.checker) || finding.uses_custom_model() {
        return None;
    }
    anomaly.witness.iter().rfind(|it| it.f == Function::Read && it.is_ok())
}

struct Recheck<'a> {
    entries: &'a [KnownFailure],
    history: &'a History,
    budget: &'a Budget,
}

impl Recheck<'_> {
    /// Adds the first hidden anomaly of each kind. Returns an unknown finding if more may remain.
    fn extend(&self, checker: &dyn Checker, finding: &mut Finding) -> Option<Finding> {
        let mut observations = self.known_observations(finding);
        if observations.is_empty() {
            return None;
        }
        let mut events = self.history.events().to_vec();
        loop {
            if self.budget.stop.as_ref().is_some_and(|it| it.load(Relaxed)) {
                let summary = "the search behind the known failures timed out; raise --time-budget";
                return Some(finding.clone().into_unknown(&Reason::TimeBudget.because(summary)));
            }
            let mut has_changed = false;
            for operation in observations.iter().flat_map(|it| self.repetitions(it)) {
                has_changed |=
                    operation.completed.is_some_and(|line| discard_result(&mut events[line]));
            }
            let Some(edited) =
                History::from_events(events.iter().cloned()).ok().filter(|_| has_changed)
            else {
                let summary = "it cannot search behind the known failures";
                return Some(
                    finding.clone().into_unknown(&Reason::BehindKnownFailure.because(summary)),
                );
            };
            let next = checker.check(&edited);
            self.add_new_kinds(finding, &next);
            observations = self.known_observations(&next);
            if observations.is_empty() {
                return next.undecided_part().filter(|_| finding.undecided_part().is_none());
            }
        }
    }

    /// Adds the first loss of each kind that a known loss on another replica hides.
    fn add_other_replicas(&self, finding: &mut Finding) {
        let mut anomalies = finding.anomalies.iter();
        if anomalies.any(|anomaly| self.entries.iter().any(|it| it.matches(finding, anomaly))) {
            let checker = LostWrites::new(finding.keyspace.as_deref()).for_each_replica();
            self.add_new_kinds(finding, &checker.check(self.history));
        }
    }

    fn known_observations(&self, finding: &Finding) -> Vec<Operation> {
        let is_known =
            |anomaly: &&Anomaly| self.entries.iter().any(|it| it.matches(finding, anomaly));
        finding
            .anomalies
            .iter()
            .filter(is_known)
            .filter_map(|it| observation(finding, it))
            .cloned()
            .collect()
    }

    /// Returns `first` and the later operations with its result. A stale replica returns thousands of those.
    fn repetitions<'s>(&'s self, first: &'s Operation) -> impl Iterator<Item = &'s Operation> {
        self.history.operations().iter().filter(move |it| {
            // A counterexample shows a final read as a `read`, which is not its function in the history.
            it.invoked == first.invoked
                || it.invoked > first.invoked
                    && (&it.key, &it.f, &it.outcome, &it.error)
                        == (&first.key, &first.f, &first.outcome, &first.error)
        })
    }

    fn add_new_kinds(&self, finding: &mut Finding, next: &Finding) {
        for anomaly in &next.anomalies {
            let is_alike = |other: &Anomaly| {
                other.name == anomaly.name
                    && ends_check(next, other) == ends_check(next, anomaly)
                    && self
                        .entries
                        .iter()
                        .all(|it| it.matches(next, other) == it.matches(next, anomaly))
            };
            if !finding.anomalies.iter().any(is_alike) {
                finding.anomalies.push(anomaly.clone());
            }
        }
    }
}

/// Makes a read fail, lets a test command pass, and drops any error. Returns whether that is a change.
fn discard_result(completion: &mut Event) -> bool {
    let before = completion.kind;
    match completion.f.name() {
        "read" | "read-replica" if before == Kind::Ok => {
            completion.kind = Kind::Fail;
            completion.value = Value::Nil;
        }
        "run" => completion.kind = Kind::Ok,
        _ => {}
    }
    completion.error.take().is_some() || completion.kind != before
}
