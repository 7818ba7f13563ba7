//! Checks queues without final reads, for which the user named no property.
//!
//! A history may drain only some keys, or go on after a drain. The values that remain leave
//! `at-least-once` undecided, but the history is valid if it is linearizable.

use crate::checkers::objects::{PerKey, queue};
use crate::finding::{Checker, Finding, Verdict};
use crate::history::History;
use crate::keyspace::Keyspace;

/// Checks `at-least-once` if drains decide it, and else linearizability.
pub(super) struct InferredQueue {
    pub(super) keyspace: Keyspace,
    /// `None` if the history has no drain.
    pub(super) at_least_once: Option<Box<dyn Checker>>,
    pub(super) search: Box<dyn Checker>,
}

impl InferredQueue {
    fn linearize(&self, history: &History) -> Finding {
        let searched = self.search.check(history);
        let deliveries = PerKey {
            name: self.search.name(),
            keyspace: self.keyspace.clone(),
            check_key: queue::check_up_to_last_drain,
        };
        let delivered = deliveries.check(history);
        if delivered.verdict() > searched.verdict() { delivered } else { searched }
    }
}

impl Checker for InferredQueue {
    fn name(&self) -> &'static str {
        self.at_least_once.as_ref().unwrap_or(&self.search).name()
    }

    fn check(&self, history: &History) -> Finding {
        let Some(at_least_once) = &self.at_least_once else { return self.linearize(history) };
        let drained = at_least_once.check(history);
        if drained.verdict() != Verdict::Unknown {
            return drained;
        }
        let searched = self.linearize(history);
        if searched.verdict() == Verdict::Valid { searched } else { drained }
    }
}
