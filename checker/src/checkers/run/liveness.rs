//! Checks that clients are answered again after the last fault has healed.
//!
//! From a deadline after the last heal on, the system must make *progress*. Not every request must
//! succeed, because a request may still be refused for good reasons. For the keyspace as a whole, a
//! single operation without an answer is a violation if no later one was answered either. For each
//! node and each key it takes five such operations in a row, because a single node or key may be
//! slow.
//!
//! ```text
//!  heal │←── deadline ──→│ asked ├──x  ├──x  ├──x      no answer since: Invalid, with the first of these
//! ```
//!
//! An operation counts once it is over: it failed, its outcome is unknown, or it was pending for
//! longer than the deadline before the last line. A failed compare-and-set was answered: the
//! register held another value. The verdict is `Unknown` if there were no requests after the
//! deadline, if no fault healed, or if a fault never ended. Missing answers are also `Unknown` if
//! the harness itself stalled for as long as the deadline.
//!
//! Source: Alpern and Schneider, "Defining Liveness", 1985. The deadline turns liveness into a
//! safety property, which a finite history can violate.

use std::collections::BTreeMap;
use std::time::Duration;

use super::starvation::stalled;
use crate::AnomalyKind;
use crate::algorithms::durability::Act;
use crate::algorithms::service::{asked, last_heal};
use crate::event::Function;
use crate::finding::{Anomaly, Checker, Finding};
use crate::gaps::reason::{Reason, Undecided};
use crate::histories::prose::{LabelledOperations, count, ms};
use crate::history::History;
use crate::keyspace::Keyspace;
use crate::ledger::{Ended, Text};

/// Fewer operations on one node or one key are too few for a verdict.
const ASKED_MIN: usize = 5;

/// Checks that clients are answered again after the last heal.
pub struct Liveness {
    keyspace: Keyspace,
    deadline: u64,
}

impl Liveness {
    /// Checks that `keyspace` makes progress from `deadline` after the last heal on.
    pub fn new(keyspace: impl Into<Keyspace>, deadline: Duration) -> Liveness {
        let deadline = u64::try_from(deadline.as_nanos()).unwrap_or(u64::MAX);
        Liveness { keyspace: keyspace.into(), deadline }
    }

    fn judge(&self, history: &History) -> Result<(String, Vec<Anomaly>), Undecided> {
        let bound = last_heal(history)?.saturating_add(self.deadline);
        let asked = asked(history, &self.keyspace);
        let last = history.ended_at();
        let tells = |act: &&Act<'_>| act.entry.began_at >= bound && self.is_over(act, last);
        let told: Vec<Act<'_>> = asked.iter().filter(tells).copied().collect();
        let since = |act: &&Act<'_>| is_answered(act) && act.entry.ended_at >= bound;
        let answered: Vec<Act<'_>> = asked.iter().filter(since).copied().collect();
        if told.is_empty() {
            return Err(Reason::NotExercised.because(format!(
                "no operation was invoked and completed more than {} after the last heal",
                ms(self.deadline)
            )));
        }
        let summary = format!(
            "{} invoked later than {} after the last heal, {} answered",
            count(told.len(), "operation"),
            ms(self.deadline),
            told.iter().filter(|act| is_answered(act)).count()
        );
        let anomalies = self.stuck(&told, &answered);
        // The system has one deadline to recover, and an open operation another to be answered.
        let period = Duration::from_nanos(self.deadline) * 2;
        let stall = stalled(history, period).filter(|_| !anomalies.is_empty());
        stall.map_or(Ok((summary, anomalies)), |why| Err(Reason::Starved.because(why)))
    }

    /// Returns the first operation that shows that no requests are answered: in the whole keyspace,
    /// or else on one node and on one key.
    fn stuck(&self, told: &[Act<'_>], answered: &[Act<'_>]) -> Vec<Anomaly> {
        if let Some(first) = stuck(told, answered, |_| None, 1) {
            return vec![self.explain(&first, "by any node")];
        }
        let node = stuck(told, answered, |act| act.entry.node, ASKED_MIN);
        let node = node.map(|first| self.explain(&first, &format!("by {}", first.node())));
        let key = stuck(told, answered, |act| act.entry.key, ASKED_MIN);
        let key = key.map(|first| self.explain(&first, "for its key"));
        node.into_iter().chain(key).collect()
    }

    fn is_over(&self, act: &Act<'_>, last: u64) -> bool {
        let left_open = act.entry.began_at.saturating_add(self.deadline) < last;
        act.entry.completed_at().is_some() || left_open
    }

    fn explain(&self, first: &Act<'_>, by_whom: &str) -> Anomaly {
        let request = first.operation();
        let cast = LabelledOperations::new([&request]);
        let label = cast.label(&request);
        let why = request.error.as_deref().map_or_default(|error| format!(" ({error})"));
        Anomaly::new(
            AnomalyKind::NoProgressAfterHealing,
            request.key.clone(),
            cast.witness(),
            format!(
                "{} Then {label} began more than {} after the last fault had been healed, and got \
                 no answer{why}; and no later request was answered {by_whom}. However a healed \
                 system must answer: a contradiction.",
                cast.introduction(),
                ms(self.deadline),
            ),
        )
    }
}

/// Whether the store replied. An operation that failed because of the object's content was
/// answered: a compare-and-set that found another value, a dequeue of an empty queue, a lock that
/// was held.
fn is_answered(act: &Act<'_>) -> bool {
    let depends = matches!(
        act.function(),
        Function::Cas | Function::Dequeue | Function::Acquire | Function::Release
    );
    act.is_ok() || act.entry.ended == Ended::Fail && depends
}

/// Returns the first operation of the first group that has at least `asked_min` operations in
/// `told` and none in `answered`.
fn stuck<'h>(
    told: &[Act<'h>],
    answered: &[Act<'h>],
    group: impl Fn(&Act<'h>) -> Option<Text>,
    asked_min: usize,
) -> Option<Act<'h>> {
    let mut groups = BTreeMap::<Option<Text>, (usize, Act<'_>)>::new();
    for act in told {
        groups.entry(group(act)).or_insert((0, *act)).0 += 1;
    }
    for act in answered {
        groups.remove(&group(act));
    }
    let stuck = groups.into_values().filter(|(asked, _)| *asked >= asked_min);
    stuck.map(|(_, first)| first).min_by_key(|first| first.number)
}

impl Checker for Liveness {
    fn name(&self) -> &'static str {
        "liveness"
    }

    fn check(&self, history: &History) -> Finding {
        let finding = match self.judge(history) {
            Err(why) => Finding::unknown(self.name(), &why.preceded_by("nothing was checked: ")),
            Ok((summary, anomalies)) => {
                Finding::new(self.name(), summary).with_anomalies(anomalies)
            }
        };
        finding.in_keyspace(&self.keyspace)
    }
}
