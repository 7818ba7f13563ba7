//! Names the anomalies of queues and locks.
//!
//! | name | what happened |
//! |---|---|
//! | double dequeue | a value was dequeued more often than it was enqueued |
//! | reordered dequeue | the later of two values was dequeued before the earlier |
//! | lost element | a value was never dequeued, although the queue was empty or returned a later value |
//! | lock held twice | two clients held the lock at the same time |
//! | release of an unheld lock | a client released a lock that it did not hold |
//!
//! Source: Bouajjani et al., ICALP 2015, §4 (bad patterns of queues); Jepsen's locks and queues.

use crate::AnomalyKind;
use crate::algorithms::linearizability::explanation::{Explained, Witness};
use crate::event::Function;
use crate::finding::Anomaly;
use crate::model::{Lock, Queue, lock, queue};
use crate::operation::Operation;

impl Explained for Queue {
    const WEAKER_PROPERTIES: Option<&'static str> = Some("at-least-once,fifo");

    fn named(&self, witness: &Witness<'_, queue::Call>) -> Option<Anomaly> {
        double(witness).or_else(|| reordered(witness)).or_else(|| lost(witness))
    }
}

/// Returns the enqueue and the dequeue, if any, of each value that was enqueued once.
fn lives<'w>(witness: &'w Witness<'_, queue::Call>) -> Vec<(&'w Operation, Option<&'w Operation>)> {
    let calls = || witness.members.iter();
    let dequeue = |value| {
        let mut taken = calls().filter(move |(_, i)| i.call == queue::Call::Dequeue(value));
        taken.next().map(|(operation, _)| operation)
    };
    let lives = calls().filter_map(|(operation, interval)| match interval.call {
        queue::Call::Enqueue(value) => Some((operation, dequeue(value))),
        _ => None,
    });
    lives.collect()
}

fn double(witness: &Witness<'_, queue::Call>) -> Option<Anomaly> {
    let first = witness.operations().find(|operation| operation.f == Function::Dequeue)?;
    let value = first.reply().filter(|value| !value.is_nil())?;
    let puts = witness.operations().filter(|o| o.f == Function::Enqueue).count();
    let takes: Vec<&Operation> =
        witness.operations().filter(|o| o.f == Function::Dequeue).collect();
    let all_alike = takes.iter().all(|take| take.reply() == Some(value))
        && witness
            .operations()
            .filter(|o| o.f == Function::Enqueue)
            .all(|put| put.argument == *value);
    if !all_alike || takes.len() <= puts {
        return None;
    }
    let times = if puts == 1 { "once".to_owned() } else { format!("{puts} times") };
    let sentence = format!(
        "Then {value} was enqueued {times}. However it was dequeued {} times: a contradiction.",
        takes.len()
    );
    Some(witness.anomaly(AnomalyKind::DoubleDequeue, &sentence))
}

fn reordered(witness: &Witness<'_, queue::Call>) -> Option<Anomaly> {
    let lives = lives(witness);
    let [(a, Some(a_taken)), (b, Some(b_taken))] = lives[..] else { return None };
    if witness.members.len() != 4 {
        return None;
    }
    let cast = witness.cast();
    let told = |early: &Operation, early_taken: &Operation, late: &Operation, late_taken| {
        let both = early.precedes(late) && Operation::precedes(late_taken, early_taken);
        both.then(|| {
            let sentence = format!(
                "Then {} is in front of {}, because {}. However {} is taken first, because {}: a \
                 contradiction.",
                early.argument,
                late.argument,
                cast.before(early, late),
                late.argument,
                cast.before(late_taken, early_taken),
            );
            witness.anomaly(AnomalyKind::ReorderedDequeue, &sentence)
        })
    };
    told(a, a_taken, b, b_taken).or_else(|| told(b, b_taken, a, a_taken))
}

fn lost(witness: &Witness<'_, queue::Call>) -> Option<Anomaly> {
    let lives = lives(witness);
    let (put, _) = lives.iter().find(|(_, taken)| taken.is_none())?;
    let cast = witness.cast();
    let others: Vec<&Operation> =
        witness.operations().filter(|o| o.invoked != put.invoked).collect();
    // The witness ends before a later dequeue of the value, so the whole history must be searched
    // for one.
    let key = witness.members.first().map(|(_, own)| witness.ledger.entry(own.entry).key);
    let is_taken_later = witness.ledger.entries().iter().any(|entry| {
        let is_dequeue =
            *witness.ledger.function(entry) == Function::Dequeue && Some(entry.key) == key;
        let taken = entry.replied().filter(|_| is_dequeue);
        taken.is_some_and(|taken| witness.ledger.value(taken) == put.argument)
    });
    let sentence = match others[..] {
        [other, taken]
            if is_taken_later && put.precedes(other) && taken.reply() == Some(&other.argument) =>
        {
            let sentence = format!(
                "Then {} is in front of {}, because {}. However {} takes {}, which is behind it: a \
                 contradiction.",
                put.argument,
                other.argument,
                cast.before(put, other),
                cast.label(taken),
                other.argument,
            );
            return Some(witness.anomaly(AnomalyKind::ReorderedDequeue, &sentence));
        }
        [empty] if empty.reply().is_some_and(crate::Value::is_nil) && put.precedes(empty) => {
            format!(
                "Then {} comes before {empty}, because {}, and no operation dequeues {}. However \
                 {empty} finds nothing: a contradiction.",
                cast.label(put),
                cast.before(put, empty),
                put.argument,
                empty = cast.label(empty),
            )
        }
        [other, taken] if put.precedes(other) && taken.reply() == Some(&other.argument) => format!(
            "Then {} is in front of {}, because {}, and no operation dequeues it. However {} \
             takes {}, which is behind it: a contradiction.",
            put.argument,
            other.argument,
            cast.before(put, other),
            cast.label(taken),
            other.argument,
        ),
        _ => return None,
    };
    Some(witness.anomaly(AnomalyKind::LostElement, &sentence))
}

impl Explained for Lock {
    fn named(&self, witness: &Witness<'_, lock::Call>) -> Option<Anomaly> {
        let only = |f: Function| witness.operations().all(|operation| operation.f == f);
        if witness.members.len() == 1 && only(Function::Release) {
            let sentence = "However its client did not hold the lock: a contradiction.";
            return Some(witness.anomaly(AnomalyKind::ReleaseOfUnheldLock, sentence));
        }
        let acquires: Vec<&(Operation, _)> =
            witness.members.iter().filter(|(o, _)| o.f == Function::Acquire).collect();
        let [(one, first), (two, second)] = acquires[..] else { return None };
        let had = |own: &lock::Call, by: &Operation| {
            let lock::Call::Acquire(hold) = own else { return false };
            let ends = lock::Call::Release(*hold);
            let end = witness.members.iter().find(|(_, interval)| interval.call == ends);
            end.is_none_or(|(release, _)| by.precedes(release))
        };
        if !(one.is_ok() && two.is_ok() && had(&first.call, two) && had(&second.call, one)) {
            return None;
        }
        let cast = witness.cast();
        let sentence = format!(
            "Then {one} was acknowledged and its client had not begun to release the lock when \
             {two} was; and likewise the other way round. However only one of them can hold it: a \
             contradiction.",
            one = cast.label(one),
            two = cast.label(two),
        );
        Some(witness.anomaly(AnomalyKind::LockHeldTwice, &sentence))
    }
}
