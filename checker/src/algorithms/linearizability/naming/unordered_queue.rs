//! Finds the anomalies of unordered queues without a search.
//!
//! | name | what happened |
//! |---|---|
//! | double dequeue | a value was dequeued more often than it had been enqueued by then |
//! | lost element | a value was acknowledged before the queue was drained, and never dequeued |
//!
//! Values do not affect each other. Place every enqueue at the moment it began, and every dequeue
//! at the moment it ended. If each dequeue then finds its value in the queue, that is a valid
//! order. So nothing else can be wrong, unless an operation found the queue empty, which depends on
//! all values at once.
//!
//! Source: Jepsen's `total-queue` (duplicated, lost). Difference: a value that an unanswered
//! dequeue may have taken is not lost.

use std::collections::BTreeMap;

use hashbrown::HashMap;

use crate::AnomalyKind;
use crate::algorithms::linearizability::explanation::{Explained, Witness};
use crate::finding::Anomaly;
use crate::histories::prose::count;
use crate::ledger::{Datum, Ledger};
use crate::model::UnorderedQueue;
use crate::model::unordered_queue::Call;
use crate::search::Interval;

/// The anomaly in which a value is dequeued too often.
pub(crate) const DOUBLE_DEQUEUE: AnomalyKind = AnomalyKind::DoubleDequeue;

type Seen<'i> = &'i Interval<Call>;

impl Explained for UnorderedQueue {
    const WEAKER_PROPERTIES: Option<&'static str> = Some("at-least-once");

    fn find_without_search(&self, ledger: &Ledger, all: &[Interval<Call>]) -> Option<Anomaly> {
        double(ledger, all).or_else(|| lost(ledger, all))
    }

    fn is_decided_without_search(&self, all: &[Interval<Call>]) -> bool {
        all.iter().all(|interval| interval.call != Call::Empty)
    }

    fn named(&self, witness: &Witness<'_, Call>) -> Option<Anomaly> {
        filled(witness)
    }
}

/// Returns the first dequeue to end whose value was no longer in the queue.
fn double(ledger: &Ledger, all: &[Interval<Call>]) -> Option<Anomaly> {
    let mut enqueued = HashMap::<Datum, Vec<u32>>::new();
    let mut dequeues: Vec<(u32, Datum)> = Vec::new();
    for interval in all {
        match interval.call {
            Call::Enqueue(value) => enqueued.entry(value).or_default().push(interval.invoked),
            Call::Dequeue(value) if interval.is_certain() => {
                dequeues.push((interval.returned, value));
            }
            _ => {}
        }
    }
    dequeues.sort_unstable();
    let mut taken = HashMap::<Datum, usize>::new();
    let (line, value) = dequeues.into_iter().find(|(line, value)| {
        let taken = taken.entry(*value).or_default();
        *taken += 1;
        let put_in = enqueued.get(value).map_or(0, |puts| puts.partition_point(|put| put < line));
        *taken > put_in
    })?;
    let is_told = |interval: &Seen<'_>| match interval.call {
        Call::Enqueue(own) => own == value && interval.invoked < line,
        Call::Dequeue(own) => own == value && interval.returned <= line,
        _ => false,
    };
    let witness = Witness::of(ledger, all.iter().filter(is_told).cloned());
    let puts = witness.members.iter().filter(|(_, i)| matches!(i.call, Call::Enqueue(_))).count();
    let sentence = format!(
        "Then {value} was enqueued {}. However it was dequeued {}: a contradiction.",
        times(puts),
        times(witness.members.len() - puts),
        value = ledger.value(value),
    );
    Some(witness.anomaly(DOUBLE_DEQUEUE, &sentence))
}

fn times(number: usize) -> String {
    if number == 1 { "once".to_owned() } else { format!("{number} times") }
}

/// Returns the value acknowledged first among those that were never dequeued although the queue was
/// drained.
pub(crate) fn lost(ledger: &Ledger, all: &[Interval<Call>]) -> Option<Anomaly> {
    let drained = all.iter().rfind(|interval| interval.call == Call::Drained)?;
    // For each value: how often it was dequeued, and the acknowledged enqueues that the drain must
    // have found.
    let mut fates = BTreeMap::<Datum, (usize, Vec<Seen<'_>>)>::new();
    let mut may_be_taken = 0;
    for interval in all {
        match interval.call {
            Call::Enqueue(value) if interval.returned < drained.invoked => {
                fates.entry(value).or_default().1.push(interval);
            }
            Call::Dequeue(value) => fates.entry(value).or_default().0 += 1,
            Call::Take => may_be_taken += 1,
            Call::Leak => return None,
            _ => {}
        }
    }
    let lost = fates.into_values().flat_map(|(taken, puts)| puts.into_iter().skip(taken));
    let mut lost: Vec<Seen<'_>> = lost.collect();
    if lost.len() <= may_be_taken {
        return None;
    }
    lost.sort_unstable_by_key(|put| put.returned);
    let put = lost[0];
    let witness = Witness::of(ledger, [put, drained].into_iter().cloned());
    let cast = witness.cast();
    let [(put, _), (drain, _)] = &witness.members[..] else { return None };
    let more = match lost.len() - 1 {
        0 => String::new(),
        1 => " One more element is never dequeued.".to_owned(),
        more => format!(" {more} more elements are never dequeued."),
    };
    let unanswered = match may_be_taken {
        0 => String::new(),
        some => format!(" ({} without an answer took one each at most.)", count(some, "dequeue")),
    };
    let sentence = format!(
        "Then {} comes before {drain}, which drains the queue, because {}. However {} is never \
         dequeued: it is lost, a contradiction.{more}{unanswered}",
        cast.label(put),
        cast.before(put, drain),
        put.argument,
        drain = cast.label(drain),
    );
    Some(witness.anomaly(AnomalyKind::LostElement, &sentence))
}

/// Recognises an operation that found the queue empty while a value was certainly in it.
fn filled(witness: &Witness<'_, Call>) -> Option<Anomaly> {
    let find = |is: fn(&Call) -> bool| {
        let mut found = witness.members.iter().filter(|(_, interval)| is(&interval.call));
        found.next().map(|(operation, _)| operation)
    };
    let put = find(|call| matches!(call, Call::Enqueue(_)))?;
    let empty = find(|call| *call == Call::Empty)?;
    let take = find(|call| matches!(call, Call::Dequeue(_)));
    let is_whole = witness.members.len() == 2 + usize::from(take.is_some());
    if !is_whole || !put.precedes(empty) || take.is_some_and(|take| !empty.precedes(take)) {
        return None;
    }
    let cast = witness.cast();
    let late = take.map_or_else(
        || format!("no operation dequeues {}", put.argument),
        |take| {
            format!(
                "{} takes it only later, because {}",
                cast.label(take),
                cast.before(empty, take)
            )
        },
    );
    let sentence = format!(
        "Then {} comes before {empty}, because {}, and {late}. However {empty} finds nothing: a contradiction.",
        cast.label(put),
        cast.before(put, empty),
        empty = cast.label(empty),
    );
    Some(witness.anomaly(AnomalyKind::LostElement, &sentence))
}
