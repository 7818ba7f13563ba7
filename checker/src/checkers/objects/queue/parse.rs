//! Sorts the operations on a queue into enqueues, deliveries and the final drain.

use std::collections::BTreeMap;
use std::mem::discriminant;

use hashbrown::HashSet;

use crate::checkers::objects::values::{members, name, operation, pair, show, unsupported};
use crate::checkers::objects::writers::Writers;
use crate::checkers::objects::{Decided, Report};
use crate::event::Function;
use crate::gaps::reason::Reason;
use crate::ledger::{Datum, Entry, Ledger, Text};
use crate::notes::Followers;

/// The operations on one queue, in order of invocation.
#[derive(Default)]
pub(super) struct Queue<'h> {
    pub(super) writers: Writers<'h>,
    pub(super) acked_enqueues: Vec<&'h Entry>,
    pub(super) deliveries: Vec<Delivery<'h>>,
    /// The indeterminate dequeues that may have taken any value.
    pub(super) indeterminate_dequeues: Vec<&'h Entry>,
    /// The indeterminate dequeues that name the value that they received.
    pub(super) named_timeouts: Vec<Delivery<'h>>,
    pub(super) first_indeterminate_drain: Option<&'h Entry>,
    drain_ends: BTreeMap<Option<Text>, DrainEnd<'h>>,
    /// The latest line at which an enqueue so far is acknowledged.
    last_ack: Option<u32>,
    /// Whether a complete drain is conclusive. A run repeats it, because hidden values return late.
    pub(super) trusts_first_drain: bool,
}

/// A value that a dequeue or a drain returned.
#[derive(Clone, Copy)]
pub(super) struct Delivery<'h> {
    pub(super) dequeue: &'h Entry,
    pub(super) value: Datum,
}

/// The last operation of the final drain on one node.
#[derive(Clone, Copy)]
struct DrainEnd<'h> {
    entry: &'h Entry,
    found_empty: bool,
}

/// A final drain that found the queue empty on every node.
pub(super) struct Drain<'h> {
    /// Of the operations that found a node empty, the one that began first.
    pub(super) first_end: &'h Entry,
    /// Of those operations, the one that completed last.
    pub(super) last_end: &'h Entry,
}

impl<'h> Queue<'h> {
    pub(super) fn parse(report: &Report<'_>, entries: &[&'h Entry]) -> Decided<Queue<'h>> {
        let ledger = report.ledger;
        let mut queue = Queue { trusts_first_drain: !report.is_run(), ..Queue::default() };
        for &entry in entries {
            match ledger.function(entry) {
                Function::Enqueue if !entry.argument.is_nil() => {
                    queue.writers.add(entry.argument, entry);
                    queue.acked_enqueues.extend(entry.is_ok().then_some(entry));
                    queue.last_ack = queue.last_ack.max(entry.returned());
                }
                Function::Dequeue => {
                    let is_final = report.is_final(entry) || ledger.is_itemized_drain(entry);
                    queue.add_dequeue(entry, is_final);
                }
                _ if !entry.may_have_happened() => {}
                Function::Drain if !entry.is_ok() => {
                    queue.first_indeterminate_drain.get_or_insert(entry);
                }
                Function::Drain if matches!(entry.reply, Datum::List(_)) => {
                    let values = members(ledger, entry.reply).iter();
                    queue
                        .deliveries
                        .extend(values.map(|&value| Delivery { dequeue: entry, value }));
                    queue.end_drain(DrainEnd { entry, found_empty: true });
                }
                _ => return Err(unsupported(ledger, entry)),
            }
        }
        queue.separate_named_timeouts();
        queue.require_single_values(ledger)?;
        Ok(queue)
    }

    /// A completion may also hold the argument, or an error such as `:timeout`.
    fn separate_named_timeouts(&mut self) {
        let named = self.indeterminate_dequeues.extract_if(.., |dequeue| {
            dequeue.reply != dequeue.argument && self.writers.of(dequeue.reply).is_some()
        });
        self.named_timeouts =
            named.map(|dequeue| Delivery { dequeue, value: dequeue.reply }).collect();
    }

    /// Fails if an indeterminate dequeue names what looks like a value, but was not enqueued. That is
    /// no anomaly, because it could be an error code.
    pub(super) fn require_known_timeouts(&self, ledger: &Ledger) -> Decided {
        let kind = |value: Datum| (!ledger.is_number(value)).then_some(discriminant(&value));
        let kinds: HashSet<_> = self.writers.values().map(kind).collect();
        let named = self.named_timeouts.iter().map(|timeout| &timeout.dequeue);
        let phantom = named.chain(&self.indeterminate_dequeues).find(|dequeue| {
            dequeue.reply != dequeue.argument
                && kinds.contains(&kind(dequeue.reply))
                && !self.writers.of(dequeue.reply).is_some_and(Entry::may_have_happened)
        });
        let Some(phantom) = phantom else { return Ok(()) };
        Err(Reason::AmbiguousResult.because(format!(
            "an indeterminate dequeue names {}, which was not enqueued; record errors as `error`",
            show(ledger, phantom.reply)
        )))
    }

    fn add_dequeue(&mut self, entry: &'h Entry, is_final: bool) {
        let starts_drain = is_final && !self.drain_ends.contains_key(&entry.node);
        let ends_drain = match entry.replied() {
            Some(Datum::Nil) => is_final,
            Some(value) => {
                self.deliveries.push(Delivery { dequeue: entry, value });
                // A delivery after a drain shows that the drain was incomplete.
                starts_drain || self.drain_ends.values().any(|end| end.entry.precedes(entry))
            }
            None if entry.may_have_happened() => {
                self.indeterminate_dequeues.push(entry);
                // A timeout does not undo a drain that its node has completed.
                starts_drain
            }
            // The missing values may be on a node that refused the drain.
            None => is_final,
        };
        if ends_drain {
            let found_empty = entry.replied() == Some(Datum::Nil);
            self.end_drain(DrainEnd { entry, found_empty });
        }
    }

    /// Replaces the node's previous end, unless that found the queue empty and nothing came after it.
    fn end_drain(&mut self, end: DrainEnd<'h>) {
        let known = self.drain_ends.entry(end.entry.node).or_insert(end);
        let last_delivery = self.deliveries.last().map(|delivery| delivery.dequeue.invoked);
        let is_settled = self.last_ack.max(last_delivery) <= Some(known.entry.invoked);
        if !(self.trusts_first_drain && known.found_empty && is_settled) {
            *known = end;
        }
    }

    /// Fails if lists seem to be batches of values: a delivery regroups what was enqueued.
    fn require_single_values(&self, ledger: &Ledger) -> Decided {
        let mut unexplained = self.deliveries.clone();
        unexplained.retain(|delivery| self.writers.of(delivery.value).is_none());
        if unexplained.is_empty() {
            return Ok(());
        }
        let enqueued: HashSet<_> =
            self.writers.values().flat_map(|value| as_batch(ledger, value)).collect();
        let is_regrouped = |delivery: &&Delivery<'_>| {
            as_batch(ledger, delivery.value).iter().all(|value| enqueued.contains(value))
        };
        let Some(batch) = unexplained.iter().find(is_regrouped) else { return Ok(()) };
        Err(unsupported(ledger, batch.dequeue)
            .followed_by("; record one operation per value, not batches"))
    }

    /// Returns the final drain, or why it is incomplete.
    pub(super) fn complete_drain(&self, report: &Report<'_>) -> Decided<Drain<'h>> {
        let mut ends: Vec<_> = self.drain_ends.values().collect();
        ends.retain(|end| !is_on_follower(report, end.entry));
        let entries = || ends.iter().map(|end| end.entry);
        if ends.iter().all(|end| end.found_empty)
            && let Some(first_end) = entries().min_by_key(|entry| entry.invoked)
            && let Some(last_end) = entries().max_by_key(|entry| entry.completed)
            && self.first_indeterminate_drain.is_none_or(|drain| last_end.precedes(drain))
        {
            return Ok(Drain { first_end, last_end });
        }
        let refusal = entries().find_map(|entry| {
            let dequeue = operation(report.ledger, entry);
            Some(format!("; {} failed: {}", dequeue.node?, dequeue.error?))
        });
        Err(Reason::NoFinalRead
            .because(format!("no complete final drain{}", refusal.unwrap_or_default())))
    }
}

/// Returns the members of `value` if it is a list and not a map, and else `value` alone.
fn as_batch(ledger: &Ledger, value: Datum) -> Vec<Datum> {
    let is_field =
        |member: &Datum| pair(ledger, *member).is_some_and(|[key, _]| name(ledger, key).is_some());
    match ledger.words().members(value) {
        Some(batch) if !batch.iter().any(is_field) => batch.to_vec(),
        _ => vec![value],
    }
}

/// Whether the run found that the node of `entry` refuses clients because it does not lead.
fn is_on_follower(report: &Report<'_>, entry: &Entry) -> bool {
    let keyspace = report.ledger.key(entry).split(':').next();
    let node = entry.node.map(|node| report.ledger.words().str(node));
    let latest = report.history.notes_of::<Followers>().rfind(|it| Some(&*it.keyspace) == keyspace);
    latest.is_some_and(|it| it.nodes.iter().any(|follower| Some(&**follower) == node))
}
