//! Checks the delivery guarantees of a queue with unique values: no loss, no duplicates, and order.
//!
//! Brokers hide a message while it is being delivered, so an empty dequeue proves nothing before the final
//! drain. Each indeterminate dequeue may have consumed one value.

use hashbrown::{HashMap, HashSet};

use super::{Report, Writers, last_by_node, operation, show, unsupported};
use crate::event::Function;
use crate::histories::prose::count;
use crate::ledger::{Datum, Entry};

/// The operations on one queue, in order of invocation.
#[derive(Default)]
struct Queue<'h> {
    writers: Writers<'h>,
    acked: Vec<&'h Entry>,
    deliveries: Vec<(&'h Entry, Datum)>,
    /// The operations of the final drain, and whether each left the queue empty.
    drains: Vec<(&'h Entry, bool)>,
    indeterminate_dequeues: Vec<&'h Entry>,
    has_indeterminate_drain: bool,
}

impl<'h> Queue<'h> {
    fn parse(report: &Report<'_>, entries: &[&'h Entry]) -> Result<Queue<'h>, String> {
        let (ledger, mut queue) = (report.ledger, Queue::default());
        for &entry in entries {
            match (ledger.function(entry), entry.replied()) {
                (Function::Enqueue, _)
                    if !matches!(entry.argument, Datum::Nil | Datum::List(_)) =>
                {
                    queue.writers.add(entry.argument, entry);
                    queue.acked.extend(entry.is_ok().then_some(entry));
                }
                // The missing values may be on a node that refused the drain.
                (Function::Dequeue, None)
                    if !entry.may_have_happened() && report.is_final(entry) =>
                {
                    queue.drains.push((entry, false));
                }
                _ if !entry.may_have_happened() => {}
                (Function::Dequeue, None) => {
                    queue.indeterminate_dequeues.push(entry);
                    // A timeout does not undo a drain that its node has completed.
                    if report.is_final(entry)
                        && queue.drains.iter().rev().all(|it| it.0.node != entry.node)
                    {
                        queue.drains.push((entry, false));
                    }
                }
                (Function::Drain, None) => queue.has_indeterminate_drain = true,
                (Function::Dequeue, Some(value)) if !matches!(value, Datum::List(_)) => {
                    queue.deliveries.extend((!value.is_nil()).then_some((entry, value)));
                    // A delivery after a drain shows that the drain was incomplete.
                    if report.is_final(entry) || !(value.is_nil() || queue.drains.is_empty()) {
                        queue.drains.push((entry, value.is_nil()));
                    }
                }
                (Function::Drain, Some(Datum::List(list))) => {
                    let values = ledger.words().items(list);
                    queue.deliveries.extend(values.iter().map(|it| (entry, *it)));
                    queue.drains.push((entry, true));
                }
                _ => return Err(unsupported(ledger, entry)),
            }
        }
        queue.writers.require_unique(ledger).map(|()| queue)
    }

    /// Fails if a property would hold only because nothing was delivered.
    fn require_delivery(&self) -> Result<(), String> {
        if self.acked.is_empty()
            || self.deliveries.iter().any(|it| self.writers.first.contains_key(&it.1))
        {
            return Ok(());
        }
        Err("no enqueued value was delivered".to_owned())
    }
}

/// Checks that every acknowledged value is delivered, and that every delivered value was enqueued.
pub(crate) fn check_delivery(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let (ledger, queue) = (report.ledger, Queue::parse(report, entries)?);
    for (dequeue, value) in &queue.deliveries {
        report.check_origin(&queue.writers, dequeue, *value);
    }
    let delivered: HashSet<_> = queue.deliveries.iter().map(|it| it.1).collect();
    let mut missing = queue.acked.clone();
    missing.retain(|it| !delivered.contains(&it.argument));
    if missing.is_empty() {
        return Ok(());
    }
    let values = count(missing.len(), "acknowledged value");
    let mut ends = last_by_node(queue.drains.iter().copied());
    ends.retain(|&(dequeue, _)| !report.is_on_follower(dequeue));
    let is_complete = |it: &(&Entry, bool)| it.1 && missing.iter().all(|add| add.precedes(it.0));
    if ends.is_empty() || !ends.iter().all(is_complete) || queue.has_indeterminate_drain {
        let refusal = ends.iter().find_map(|&(dequeue, _)| {
            let dequeue = operation(ledger, dequeue);
            Some(format!("; {} failed: {}", dequeue.node?, dequeue.error?))
        });
        let refusal = refusal.unwrap_or_default();
        return Err(format!("no complete final drain, and no delivery of {values}{refusal}"));
    }
    if missing.len() > queue.indeterminate_dequeues.len() {
        report.add("lost element", &[missing[0], ends[0].0], &|it| {
            let excuse = match queue.indeterminate_dequeues.len() {
                0 => String::new(),
                some => format!(", and indeterminate dequeues can have taken only {some}"),
            };
            format!(
                "Then {} ended the final drain with an empty queue. However no dequeue returned {values}, \
                 beginning with {} of {}{excuse}",
                it[1],
                show(ledger, missing[0].argument),
                it[0],
            )
        });
    }
    // Otherwise a drain could excuse any loss, by retrying for long enough.
    let in_drain = queue.indeterminate_dequeues.iter().filter(|it| report.is_final(it)).count();
    if missing.len() + in_drain > queue.indeterminate_dequeues.len() {
        let dequeues = count(in_drain, "indeterminate dequeue");
        return Err(format!("no delivery of {values}, but the final drain had {dequeues}"));
    }
    queue.require_delivery()
}

/// Checks that no value is delivered twice.
pub(crate) fn check_duplicates(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let (ledger, mut delivered) = (report.ledger, HashMap::new());
    let queue = Queue::parse(report, entries)?;
    for &(second, value) in &queue.deliveries {
        let Some(first) = delivered.insert(value, second) else { continue };
        report.add("double dequeue", &[first, second], &|it| {
            let value = show(ledger, value);
            format!(
                "Then {} removed {value}, which was not enqueued again. However {} returned it once more",
                it[0], it[1]
            )
        });
    }
    queue.require_delivery()
}

/// Checks that first deliveries follow the real-time order of the enqueues. Each indeterminate dequeue may
/// have been the first delivery of one value.
pub(crate) fn check_order(report: &mut Report<'_>, entries: &[&Entry]) -> Result<(), String> {
    let queue = Queue::parse(report, entries)?;
    let mut seen = HashSet::new();
    let first_deliveries = queue.deliveries.iter().filter(|it| seen.insert(it.1));
    let mut pairs: Vec<[&Entry; 2]> = first_deliveries
        .filter_map(|(dequeue, value)| Some([*queue.writers.first.get(value)?, *dequeue]))
        .collect();
    let by_invocation = pairs.clone();
    pairs.sort_by_key(|it| it[1].completed);
    let mut completed = pairs.into_iter().peekable();
    // Among the values delivered so far, the one whose enqueue began last.
    let mut newest: Option<[&Entry; 2]> = None;
    let mut excuses = queue.indeterminate_dequeues.iter().peekable();
    for &[enqueue, dequeue] in &by_invocation {
        while let Some(pair) = completed.next_if(|it| it[1].precedes(dequeue)) {
            newest = newest.filter(|it| it[0].invoked > pair[0].invoked).or(Some(pair));
        }
        let Some(newer) = newest.filter(|it| enqueue.precedes(it[0])) else { continue };
        if excuses.next_if(|it| it.invoked < dequeue.invoked).is_some() {
            continue;
        }
        if queue.has_indeterminate_drain {
            return Err("an indeterminate drain may have reordered it".to_owned());
        }
        report.add("reordered dequeue", &[enqueue, newer[0], newer[1], dequeue], &|it| {
            format!(
                "Then {} was acknowledged before {} began. However {} returned the newer value before {}, \
                 the first delivery of the older one, began",
                it[0], it[1], it[2], it[3]
            )
        });
    }
    if by_invocation.array_windows().any(|[a, b]| a[1] == b[1] && b[0].precedes(a[0])) {
        return Err("a drain lists values out of order; record single dequeues".to_owned());
    }
    queue.require_delivery()
}
