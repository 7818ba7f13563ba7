//! Explains a violation of a queue by the offending dequeue and its *blockers*: the values that
//! were certainly queued at the time.
//!
//! A missing value blocks only because there are too few indeterminate dequeues for it and the
//! missing values before it. If those are many, the explanation counts them instead of listing them.
//!
//! A dequeue that begins after the offending one has ended is shown only if it proves that no earlier
//! indeterminate dequeue took the blocker.

use std::cmp::Reverse;

use super::{Element, Op, QueueHistory, Violation};
use crate::AnomalyKind;
use crate::algorithms::linearizability::explanation::{Explained, Witness};
use crate::finding::Anomaly;
use crate::histories::prose::count;
use crate::ledger::Ledger;
use crate::model::Queue;
use crate::model::queue::Call;

/// The most earlier missing values that a counterexample lists.
const MAX_MISSING_LISTED: usize = 6;

impl<'h> QueueHistory<'h> {
    /// Explains `violation`, which must be one of this history.
    pub(crate) fn explain(&self, ledger: &Ledger, violation: Violation<'h>) -> Anomaly {
        match violation {
            Violation::Duplicate { element, dequeue } => {
                let witness = witness(ledger, operations(&element).chain([dequeue]));
                let value = ledger.value(ledger.entry(dequeue.entry).reply);
                let sentence = format!(
                    "Then {value} was enqueued once. However it was dequeued 2 times: a contradiction."
                );
                witness.anomaly(AnomalyKind::DoubleDequeue, &sentence)
            }
            Violation::Overtaking { enqueue, dequeue } => {
                self.explain_blocked(ledger, Some(enqueue), dequeue)
            }
            Violation::FalseEmpty { dequeue } => self.explain_blocked(ledger, None, dequeue),
        }
    }

    /// Explains why `dequeue` cannot return the value of `enqueue`, or nothing if that is `None`.
    fn explain_blocked(
        &self,
        ledger: &Ledger,
        enqueue: Option<Op<'h>>,
        dequeue: Op<'h>,
    ) -> Anomaly {
        let blockers = self.blockers(enqueue.unwrap_or(dequeue).invoked, dequeue.returned);
        let offenders = enqueue.into_iter().chain([dequeue]);
        let follows_timeout = self.first_timeout < dequeue.returned;
        if let [blocker] = blockers[..]
            && !follows_timeout
            && (enqueue.is_some() || blocker.dequeue.is_none())
            && let Some(anomaly) =
                Queue::default().named(&witness(ledger, offenders.clone().chain([blocker.enqueue])))
        {
            return anomaly;
        }
        let missing: Vec<_> = self.elements.iter().filter(|it| it.delivery().is_none()).collect();
        let missing_before = |blocker: &Element<'_>| match blocker.delivery() {
            Some(_) => 0,
            None => missing.partition_point(|it| it.enqueue.returned < blocker.enqueue.returned),
        };
        let listed = blockers.iter().map(missing_before).filter(|it| *it <= MAX_MISSING_LISTED);
        let is_needed =
            |it: &Op<'_>| it.invoked < dequeue.returned || follows_timeout && it.is_certain();
        let shown = |it: &Element<'h>| Element { dequeue: it.dequeue.filter(is_needed), ..*it };
        let elements = missing[..listed.max().unwrap_or(0)].iter().copied().chain(&blockers);
        let witness =
            witness(ledger, elements.flat_map(|it| operations(&shown(it))).chain(offenders));
        let cast = witness.cast();
        let label = |operation: Op<'_>| cast.label_at(operation.invoked as usize).to_owned();
        let reasons: Vec<String> = blockers
            .iter()
            .map(|it| why_queued(&shown(it), missing_before(it), dequeue, label))
            .collect();
        let result = enqueue.map_or_else(
            || "finds the queue empty".to_owned(),
            |enqueue| format!("takes the value that {} adds behind it", label(enqueue)),
        );
        let kind = match blockers[..] {
            [blocker] if enqueue.is_some() && blocker.delivery().is_some() => {
                AnomalyKind::ReorderedDequeue
            }
            [_] => AnomalyKind::LostElement,
            _ => AnomalyKind::NotLinearizable,
        };
        let (reasons, dequeue) = (reasons.join("; "), label(dequeue));
        let sentence = format!(
            "Then {reasons}. However, within that time {dequeue} {result}: a contradiction."
        );
        witness.anomaly(kind, &sentence)
    }

    /// Returns the fewest values of which one is certainly queued at each line from `line` to
    /// `last_line`. Prefers delivered values, which are easier to explain, and then early ones.
    fn blockers(&self, mut line: u32, last_line: u32) -> Vec<Element<'h>> {
        let (mut blockers, mut rest) = (Vec::new(), &self.elements[..]);
        while line <= last_line {
            let candidates;
            (candidates, rest) =
                rest.split_at(rest.partition_point(|it| it.enqueue.returned < line));
            let blocker = candidates.iter().min_by_key(|it| {
                (Reverse(it.queued_until().min(last_line + 1)), it.delivery().is_none())
            });
            let blocker = *blocker.expect("a violation has a queued value at each line");
            line = blocker.queued_until();
            blockers.push(blocker);
        }
        blockers
    }
}

/// Says when and why `blocker`, or one of the missing values before it, is in the queue. Without a
/// dequeue, it stays beyond the `offender`.
fn why_queued(
    blocker: &Element<'_>,
    missing_before: usize,
    offender: Op<'_>,
    label: impl Fn(Op<'_>) -> String,
) -> String {
    let (enqueue, offender) = (label(blocker.enqueue), label(offender));
    let end = blocker
        .dequeue
        .map_or_else(|| format!("{offender} ends"), |it| format!("{} begins", label(it)));
    let period = format!("is in the queue from the end of {enqueue} until {end}");
    match (missing_before, blocker.dequeue) {
        (0, Some(_)) => format!("the value of {enqueue} {period}"),
        (0, None) => {
            format!("the value of {enqueue} {period}, because no dequeue can have taken it by then")
        }
        _ => format!(
            "{} acknowledged by the end of {enqueue} are never returned, and only {} timed out among \
             those invoked before {end}, so one of these values {period}",
            count(missing_before + 1, "value"),
            count(missing_before, "dequeue"),
        ),
    }
}

fn operations<'h>(element: &Element<'h>) -> impl Iterator<Item = Op<'h>> + use<'h> {
    element.dequeue.into_iter().chain([element.enqueue])
}

fn witness<'h>(ledger: &Ledger, operations: impl Iterator<Item = Op<'h>>) -> Witness<'_, Call> {
    let mut operations: Vec<Op<'_>> = operations.collect();
    operations.sort_by_key(|it| it.entry);
    operations.dedup();
    Witness::of(ledger, operations.into_iter().cloned())
}
