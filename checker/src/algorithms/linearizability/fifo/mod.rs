//! Decides linearizability of a FIFO queue with unique values in O(n log n), without a search.
//!
//! A value is *certainly queued* from the end of its enqueue until its dequeue begins. If every
//! dequeue returns a value that was enqueued in time, only three things can be wrong:
//!
//! - a value is dequeued twice;
//! - a value is enqueued and dequeued while another is certainly queued, and so overtakes it;
//! - a dequeue finds the queue empty, although at each of its moments some value is certainly queued.
//!
//! Timeouts need no search either. An indeterminate enqueue never ends, and is dropped unless its
//! value is dequeued. An indeterminate dequeue matters only if it took a *missing* value, one that
//! was acknowledged and never returned. Whatever requires a missing value to be gone also requires
//! that of all missing values acknowledged before it. So it is optimal to give the k-th missing
//! value to the k-th indeterminate dequeue.
//!
//! Source of the three patterns: Henzinger, Sezgin and Vafeiadis, "Aspect-Oriented Linearizability
//! Proofs", 2013; Bouajjani et al., ICALP 2015. Lee and Mathur, 2025, give the same time bound for
//! histories without timeouts.

mod counterexample;
mod order;

use hashbrown::HashMap;

use crate::ledger::Entry;
use crate::model::queue::Call;
use crate::search::Interval;

type Op<'h> = &'h Interval<Call>;

/// A value with its operations.
#[derive(Clone, Copy)]
pub(crate) struct Element<'h> {
    enqueue: Op<'h>,
    /// For a missing value, the indeterminate dequeue that is assigned to it, if any is left.
    dequeue: Option<Op<'h>>,
}

impl<'h> Element<'h> {
    /// Returns the line before which the value cannot leave the queue.
    fn queued_until(&self) -> u32 {
        self.dequeue.map_or(Entry::NEVER, |dequeue| dequeue.invoked.max(self.enqueue.invoked))
    }

    /// Returns the dequeue that returned the value; `None` if the value is missing.
    fn delivery(&self) -> Option<Op<'h>> {
        self.dequeue.filter(|dequeue| dequeue.is_certain())
    }
}

/// A dequeue that no linearization explains.
#[derive(Clone, Copy)]
pub(crate) enum Violation<'h> {
    /// The value of `element` was dequeued a second time.
    Duplicate { element: Element<'h>, dequeue: Op<'h> },
    /// The value left the queue while an older one was still in it.
    Overtaking { enqueue: Op<'h>, dequeue: Op<'h> },
    /// The dequeue found nothing, although the queue was never empty while it ran.
    FalseEmpty { dequeue: Op<'h> },
}

impl Violation<'_> {
    /// Returns the line at which the offending dequeue ended.
    fn line(&self) -> u32 {
        let (Self::Duplicate { dequeue, .. }
        | Self::Overtaking { dequeue, .. }
        | Self::FalseEmpty { dequeue }) = self;
        dequeue.returned
    }
}

/// The operations on one queue, grouped by value.
pub(crate) struct QueueHistory<'h> {
    /// Sorted by the end of their enqueues.
    elements: Vec<Element<'h>>,
    /// One entry for each element that is queued until later than all before it.
    horizons: Vec<Horizon>,
    /// The dequeues that found the queue empty, sorted by invocation.
    empty_dequeues: Vec<Op<'h>>,
    duplicate: Option<Violation<'h>>,
    /// The line on which the first indeterminate dequeue began; [`Entry::NEVER`] without one.
    first_timeout: u32,
}

/// The lines between which a value is certainly queued.
struct Horizon {
    from: u32,
    until: u32,
}

/// An operation with the line at which it takes effect.
struct Point<'h> {
    line: u32,
    operation: Op<'h>,
}

impl<'h> QueueHistory<'h> {
    /// Groups `intervals`, which must be sorted by invocation. *Returns* `None` if a value is
    /// enqueued twice, or is dequeued without an enqueue that began in time.
    pub(crate) fn of(intervals: &'h [Interval<Call>]) -> Option<QueueHistory<'h>> {
        let mut elements = Vec::new();
        let mut indexes = HashMap::with_capacity(intervals.len() / 2);
        for enqueue in intervals {
            let Call::Enqueue(value) = enqueue.call else { continue };
            indexes.try_insert(value, elements.len()).ok()?;
            elements.push(Element { enqueue, dequeue: None });
        }
        let mut duplicate = None;
        for dequeue in intervals {
            let Call::Dequeue(value) = dequeue.call else { continue };
            let element = &mut elements[*indexes.get(&value)?];
            if dequeue.returned < element.enqueue.invoked {
                return None;
            } else if element.dequeue.is_some() {
                duplicate.get_or_insert(Violation::Duplicate { element: *element, dequeue });
            } else {
                element.dequeue = Some(dequeue);
            }
        }
        elements.retain(|it| it.enqueue.is_certain() || it.dequeue.is_some());
        elements.sort_by_cached_key(|it| it.enqueue.returned);
        let calls = |call| intervals.iter().filter(move |it| it.call == call);
        let missing = elements.iter_mut().filter(|it| it.dequeue.is_none());
        for (element, dequeue) in missing.zip(calls(Call::Take)) {
            element.dequeue = Some(dequeue);
        }
        Some(QueueHistory {
            horizons: horizons(&elements),
            elements,
            empty_dequeues: calls(Call::Empty).collect(),
            duplicate,
            first_timeout: calls(Call::Take).next().map_or(Entry::NEVER, |it| it.invoked),
        })
    }

    /// Returns an early violation; `None` if the history is linearizable.
    pub(crate) fn violation(&self) -> Option<Violation<'h>> {
        self.unordered_violation().into_iter().chain(self.overtakings()).min_by_key(Violation::line)
    }

    /// Returns an early violation of a queue that may deliver in any order, if there is one.
    pub(crate) fn unordered_violation(&self) -> Option<Violation<'h>> {
        let late = self.empty_points().filter(|it| it.line > it.operation.returned);
        let false_empties = late.map(|it| Violation::FalseEmpty { dequeue: it.operation });
        self.duplicate.into_iter().chain(false_empties).min_by_key(Violation::line)
    }

    fn overtakings(&self) -> impl Iterator<Item = Violation<'h>> {
        self.elements.iter().filter_map(|element| {
            let (enqueue, dequeue) = (element.enqueue, element.delivery()?);
            let overtakes = self.occupied_until(enqueue.invoked) > dequeue.returned;
            overtakes.then_some(Violation::Overtaking { enqueue, dequeue })
        })
    }

    /// Places each empty dequeue at the first line from its invocation on at which no value is
    /// certainly queued. These lines ascend, so each stretch of the history is crossed once.
    fn empty_points(&self) -> impl Iterator<Item = Point<'h>> {
        let mut line = 0;
        self.empty_dequeues.iter().map(move |operation| {
            line = line.max(operation.invoked);
            while self.occupied_until(line) > line {
                line = self.occupied_until(line);
            }
            Point { line, operation }
        })
    }

    /// Returns the first line at which all values acknowledged before `line` can have left.
    fn occupied_until(&self, line: u32) -> u32 {
        let earlier = &self.horizons[..self.horizons.partition_point(|it| it.from < line)];
        earlier.last().map_or(0, |it| it.until)
    }
}

fn horizons(elements: &[Element<'_>]) -> Vec<Horizon> {
    let horizon =
        |it: &Element<'_>| Horizon { from: it.enqueue.returned, until: it.queued_until() };
    let mut horizons: Vec<Horizon> = elements.iter().map(horizon).collect();
    horizons.dedup_by(|later, earlier| later.until <= earlier.until);
    horizons
}
