//! Checks the delivery guarantees of a queue: no loss, no duplicates, and order.
//!
//! Brokers hide a message while it is being delivered, so an empty dequeue proves nothing before
//! the final drain. An indeterminate dequeue may take one value, at any time after it began. If its
//! completion names a value, it can have taken only that one.

mod parse;

use hashbrown::{HashMap, HashSet};

use self::parse::{Delivery, Queue};
use super::frontier::{Frontier, Mark};
use super::values::show;
use super::{Decided, PerKey, Report};
use crate::AnomalyKind;
use crate::event::Function;
use crate::finding::{AwaitedData, Checker, Finding, Needs};
use crate::gaps::reason::Reason;
use crate::histories::prose::count;
use crate::history::History;
use crate::ledger::Entry;

const LOST: AnomalyKind = AnomalyKind::LostElement;

/// Adds to a checker of queues that it awaits late redeliveries.
pub(crate) struct Drained(pub(crate) PerKey);

impl Checker for Drained {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn needs(&self) -> Needs {
        Needs {
            awaited_data: Some(AwaitedData::Messages),
            missing_as: Some(AnomalyKind::LostElement),
            ..Needs::default()
        }
    }

    fn check(&self, history: &History) -> Finding {
        self.0.check(history)
    }
}

pub(crate) fn check_at_least_once(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let queue = Queue::parse(report, entries)?;
    delivered_values_were_enqueued(report, &queue);
    if queue.writers.are_unique() {
        report.count("redeliveries", queue.deliveries.len() - first_deliveries(&queue).len());
    }
    acked_values_are_delivered(report, &queue)?;
    queue.require_known_timeouts(report.ledger)
}

/// Checks what the models of queues leave open: the values that timeouts name, and the delivery of
/// those that were acknowledged before the last attempt to drain.
pub(crate) fn check_up_to_last_drain(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let ledger = report.ledger;
    let last_drain = entries.iter().rfind(|entry| {
        *ledger.function(entry) == Function::Drain || ledger.is_itemized_drain(entry)
    });
    let mut queue = match Queue::parse(report, entries) {
        Err(_) if last_drain.is_none() => return Ok(()),
        parsed => parsed?,
    };
    queue.acked_enqueues.retain(|enqueue| last_drain.is_some_and(|drain| enqueue.precedes(drain)));
    acked_values_are_delivered(report, &queue)?;
    queue.require_known_timeouts(ledger)
}

pub(crate) fn check_at_most_once(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let queue = Queue::parse(report, entries)?;
    delivered_values_were_enqueued(report, &queue);
    queue.writers.require_unique(report.ledger)?;
    values_are_delivered_once(report, &queue);
    queue.require_known_timeouts(report.ledger)?;
    require_delivery(&queue)
}

pub(crate) fn check_fifo(report: &mut Report<'_>, entries: &[&Entry]) -> Decided {
    let queue = Queue::parse(report, entries)?;
    delivered_values_were_enqueued(report, &queue);
    queue.writers.require_unique(report.ledger)?;
    no_value_is_overtaken(report, &queue)?;
    require_ordered_drains(report, &queue)?;
    queue.require_known_timeouts(report.ledger)?;
    require_delivery(&queue)
}

fn delivered_values_were_enqueued(report: &mut Report<'_>, queue: &Queue<'_>) {
    for delivery in &queue.deliveries {
        queue.writers.check_origin(report, delivery.dequeue, delivery.value);
    }
}

fn acked_values_are_delivered(report: &mut Report<'_>, queue: &Queue<'_>) -> Decided {
    let mut missing = queue.acked_enqueues.clone();
    missing.sort_by_key(|enqueue| enqueue.completed);
    remove_delivered(&mut missing, &queue.deliveries);
    let before = missing.len();
    remove_delivered(&mut missing, &queue.named_timeouts);
    report.count("values delivered only to indeterminate dequeues", before - missing.len());
    if missing.is_empty() {
        return Ok(());
    }
    let undelivered = format!("no delivery of {}", count(missing.len(), "acknowledged value"));
    let drain = queue
        .complete_drain(report)
        .map_err(|why| why.preceded_by(&format!("{undelivered}, and ")))?;
    let due: Vec<_> = missing.iter().filter(|enqueue| enqueue.precedes(drain.first_end)).collect();
    let mut takers = queue.indeterminate_dequeues.clone();
    takers.retain(|dequeue| !queue.trusts_first_drain || !drain.last_end.precedes(dequeue));
    if due.len() > takers.len() {
        let values = count(due.len(), "acknowledged value");
        let first = show(report.ledger, due[0].argument);
        let excuse = match takers.len() {
            0 => String::new(),
            most => format!(", and indeterminate dequeues can have taken only {most}"),
        };
        report.add(LOST, [due[0], drain.last_end], |[enqueue, end]| {
            format!(
                "Then {end} ended the final drain with an empty queue. However no dequeue returned \
                 {values}, beginning with {first} of {enqueue}{excuse}"
            )
        });
        return Ok(());
    }
    if due.len() < missing.len() {
        return Err(Reason::NoFinalRead
            .because(format!("{undelivered}, and no final drain after the last enqueue")));
    }
    // Otherwise a drain could excuse any loss, by retrying for long enough.
    let in_drain = takers.iter().filter(|dequeue| report.is_final(dequeue)).count();
    if due.len() > takers.len() - in_drain {
        let dequeues = count(in_drain, "indeterminate dequeue");
        return Err(Reason::TooManyIndeterminate
            .because(format!("{undelivered}, but the final drain had {dequeues}")));
    }
    let what = "undelivered values excused by indeterminate dequeues";
    report.excuse(what, due.len(), queue.acked_enqueues.len())
}

/// Removes one enqueue for each delivery of its value.
fn remove_delivered(enqueues: &mut Vec<&Entry>, deliveries: &[Delivery<'_>]) {
    let mut unmatched = HashMap::<_, isize>::new();
    for delivery in deliveries {
        *unmatched.entry(delivery.value).or_default() += 1;
    }
    enqueues.retain(|enqueue| {
        let left = unmatched.entry(enqueue.argument).or_default();
        *left -= 1;
        *left < 0
    });
}

fn values_are_delivered_once(report: &mut Report<'_>, queue: &Queue<'_>) {
    let (ledger, mut delivered) = (report.ledger, HashMap::new());
    for &Delivery { dequeue, value } in &queue.deliveries {
        let Some(first) = delivered.insert(value, dequeue) else { continue };
        report.add(AnomalyKind::DoubleDequeue, [first, dequeue], |[first, second]| {
            format!(
                "Then {first} removed {}, which was not enqueued again. However {second} returned \
                 it once more",
                show(ledger, value)
            )
        });
    }
}

/// A value whose first delivery began only after a newer value had been delivered.
struct Overtaken<'h> {
    enqueue: &'h Entry,
    dequeue: &'h Entry,
    newer_enqueue: &'h Entry,
    newer_dequeue: &'h Entry,
}

/// Each overtaken value needs its own indeterminate dequeue, which began before the overtaking.
fn no_value_is_overtaken(report: &mut Report<'_>, queue: &Queue<'_>) -> Decided {
    let mut overtaken = overtaken_values(report.ledger.entries(), queue);
    let earliest: HashMap<_, _> =
        queue.named_timeouts.iter().rev().map(|it| (it.value, it.dequeue)).collect();
    overtaken.retain(|value| {
        earliest
            .get(&value.enqueue.argument)
            .is_none_or(|named| value.newer_dequeue.precedes(named))
    });
    for (taken, value) in overtaken.iter().enumerate() {
        let is_in_time = |taker: &Entry| !value.newer_dequeue.precedes(taker);
        if queue.indeterminate_dequeues.get(taken).copied().is_some_and(is_in_time) {
            continue;
        }
        if queue.first_indeterminate_drain.is_some_and(is_in_time) {
            return Err(Reason::TooManyIndeterminate
                .because("an indeterminate drain may have reordered it"));
        }
        let excuse = if taken > 0 { ", and other values need all earlier timeouts" } else { "" };
        let entries = [value.enqueue, value.newer_enqueue, value.newer_dequeue, value.dequeue];
        report.add(AnomalyKind::ReorderedDequeue, entries, |[older, newer, early, late]| {
            format!(
                "Then {older} was acknowledged before {newer} began. However {early} returned the \
                 newer value before {late}, the first delivery of the older one, began{excuse}"
            )
        });
        return Ok(());
    }
    let what = "overtaken values excused by indeterminate dequeues";
    report.excuse(what, overtaken.len(), queue.acked_enqueues.len())
}

/// Returns the overtaken values in the order of their overtaking.
fn overtaken_values<'h>(entries: &'h [Entry], queue: &Queue<'h>) -> Vec<Overtaken<'h>> {
    let marks = queue.deliveries.iter().filter_map(|delivery| {
        Some(Mark { entry: delivery.dequeue, position: queue.writers.of(delivery.value)?.invoked })
    });
    let newest_delivered = Frontier::new(marks.collect());
    let overtaken =
        first_deliveries(queue).into_iter().filter_map(|Delivery { dequeue, value }| {
            let enqueue = queue.writers.of(value)?;
            let newer = newest_delivered.first_to_reach(enqueue.returned()?)?;
            newer.entry.precedes(dequeue).then(|| Overtaken {
                enqueue,
                dequeue,
                newer_enqueue: &entries[entries.partition_point(|it| it.invoked < newer.position)],
                newer_dequeue: newer.entry,
            })
        });
    let mut overtaken: Vec<_> = overtaken.collect();
    overtaken.sort_by_key(|value| value.newer_dequeue.completed);
    overtaken
}

/// Fails if a drain lists its values in an order that may be its client's own.
fn require_ordered_drains(report: &Report<'_>, queue: &Queue<'_>) -> Decided {
    for drained in first_deliveries(queue).chunk_by(|one, next| one.dequeue == next.dequeue) {
        let mut newest_invocation = 0;
        let mut enqueues = drained.iter().filter_map(|delivery| queue.writers.of(delivery.value));
        let is_reordered = enqueues.any(|enqueue| {
            newest_invocation = newest_invocation.max(enqueue.invoked);
            enqueue.is_ok() && enqueue.completed < newest_invocation
        });
        let is_set = report.ledger.words().is_unordered(drained[0].dequeue.reply);
        if is_reordered || is_set && drained.len() > 1 {
            return Err(Reason::UnsupportedOperation
                .because("a drain lists values out of order or as a set; record single dequeues"));
        }
    }
    Ok(())
}

/// Fails if a property would hold only because nothing was delivered.
fn require_delivery(queue: &Queue<'_>) -> Decided {
    if queue.deliveries.is_empty() && !queue.acked_enqueues.is_empty() {
        return Err(Reason::NothingSucceeded.because("no enqueued value was delivered"));
    }
    Ok(())
}

/// Returns the delivery of each value that began first.
fn first_deliveries<'h>(queue: &Queue<'h>) -> Vec<Delivery<'h>> {
    let mut seen = HashSet::new();
    queue.deliveries.iter().copied().filter(|delivery| seen.insert(delivery.value)).collect()
}
