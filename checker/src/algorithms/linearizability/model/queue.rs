//! Model of a first-in first-out queue.
//!
//! ```text
//! enqueue v     held := held · v        dequeue → v      held = v · rest, held := rest
//!                                       dequeue → nil    held is empty
//! ```
//!
//! A dequeue without an answer may have taken whatever value was first.
//!
//! If two values were each enqueued once, and the dequeue of one ended before that of the other
//! began, the first must have been in front. So the search drops an order that puts it behind at
//! once, instead of only when the wrong value is dequeued.
//!
//! Source: Herlihy and Wing, 1990, §2; Bouajjani et al., ICALP 2015 (the order of dequeues).

use std::sync::Arc;

use hashbrown::{HashMap, HashSet};

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::values;
use crate::model::{Model, Shown, no_such};

/// A queue, initially empty.
#[derive(Clone, Debug, Default)]
pub struct Queue {
    /// For each value that was enqueued once and dequeued, the lines on which its dequeue began and
    /// ended.
    turns: Arc<HashMap<Datum, (u32, u32)>>,
}

/// An operation on a queue, with its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Puts this value at the tail; nil stands for any value that is never dequeued.
    Enqueue(Datum),
    /// Takes this value from the head.
    Dequeue(Datum),
    /// Found the queue empty.
    Empty,
    /// A dequeue without an answer, which may have taken the first value.
    Take,
}

impl Call {
    /// Returns the queue operation of `entry` with its reply, or `None` if it had no effect or only
    /// read one replica.
    pub(super) fn of(ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        let call = match (ledger.function(entry), entry.argument) {
            (Function::Enqueue, value) if !value.is_nil() => Call::Enqueue(value),
            (Function::Dequeue, _) => match entry.replied() {
                Some(Datum::Nil) => Call::Empty,
                Some(value) => Call::Dequeue(value),
                None => Call::Take,
            },
            (Function::ReadReplica, _) => return Ok(None),
            _ => return no_such(ledger, entry),
        };
        Ok(entry.may_have_happened().then_some(call))
    }
}

/// Formats the values in a queue, with `…` for one that is never dequeued.
pub(super) fn in_words(ledger: &Ledger, held: &[Datum]) -> String {
    let word = |value: &Datum| match value {
        Datum::Nil => "…".to_owned(),
        value => ledger.value(*value).to_string(),
    };
    held.iter().map(word).collect::<Vec<_>>().join(" ")
}

impl Queue {
    /// Returns the queue that `entries` operate on, or an error if one is no queue operation.
    pub fn of(ledger: &Ledger, entries: &[u32]) -> Result<Queue, String> {
        let queue = Queue::default();
        let calls = entries.iter().filter_map(|number| {
            let call = queue.call(ledger, ledger.entry(*number)).transpose()?;
            Some(call.map(|call| Interval::of(*number, ledger, call)))
        });
        Ok(Queue::in_turn(&calls.collect::<Result<Vec<_>, String>>()?))
    }

    /// Returns the queue that `intervals` operate on.
    fn in_turn(intervals: &[Interval<Call>]) -> Queue {
        let mut enqueued = HashMap::<Datum, u32>::new();
        let mut turns = HashMap::new();
        for interval in intervals {
            match interval.call {
                Call::Enqueue(value) => *enqueued.entry(value).or_default() += 1,
                Call::Dequeue(value) if interval.is_certain() => {
                    turns.insert(value, (interval.invoked, interval.returned));
                }
                _ => {}
            }
        }
        turns.retain(|value, _| enqueued.get(value) == Some(&1));
        Queue { turns: Arc::new(turns) }
    }

    /// Whether a value in `held` was dequeued after `value`, so that `value` cannot be behind it.
    fn is_overtaken(&self, held: &[Datum], value: Datum) -> bool {
        let Some((_, ended)) = self.turns.get(&value) else { return false };
        let later = |other: &Datum| self.turns.get(other).is_some_and(|(began, _)| began > ended);
        held.iter().any(later)
    }
}

impl Model for Queue {
    type Call = Call;
    /// The values, first to last.
    type State = Vec<Datum>;

    fn noun(&self) -> &'static str {
        "queue"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        Call::of(ledger, entry)
    }

    fn init(&self) -> Vec<Datum> {
        Vec::new()
    }

    fn step(&self, held: &Vec<Datum>, call: &Call) -> Option<Vec<Datum>> {
        match (*call, held.split_first()) {
            (Call::Enqueue(value), _) if self.is_overtaken(held, value) => None,
            (Call::Enqueue(value), _) => Some([held, &[value][..]].concat()),
            (Call::Dequeue(value), Some((first, rest))) => (*first == value).then(|| rest.to_vec()),
            (Call::Take, Some((_, rest))) => Some(rest.to_vec()),
            (Call::Take | Call::Empty, None) => Some(Vec::new()),
            (Call::Dequeue(_), None) | (Call::Empty, Some(_)) => None,
        }
    }

    fn is_read(&self, call: &Call) -> bool {
        *call == Call::Empty
    }

    fn is_total(&self, call: &Call) -> bool {
        matches!(call, Call::Enqueue(_) | Call::Take)
    }

    fn written(&self, call: &Call) -> Option<Datum> {
        match *call {
            Call::Enqueue(value) | Call::Dequeue(value) => Some(value),
            Call::Empty | Call::Take => None,
        }
    }

    fn shown(&self, call: &Call) -> Shown {
        match *call {
            Call::Dequeue(value) => Shown::Values(vec![value]),
            Call::Enqueue(_) | Call::Empty | Call::Take => Shown::NOTHING,
        }
    }

    fn unseen(&self, call: &Call) -> Call {
        match *call {
            Call::Enqueue(_) => Call::Enqueue(Datum::Nil),
            other => other,
        }
    }

    fn without(
        &self,
        mut intervals: Vec<Interval<Call>>,
        gone: &HashSet<Datum>,
    ) -> (Self, Vec<Interval<Call>>) {
        let is_gone = |call: &Call| self.written(call).is_some_and(|value| gone.contains(&value));
        intervals.retain(|interval| !is_gone(&interval.call));
        (Queue::in_turn(&intervals), intervals)
    }

    /// A value that stays although it was dequeued, or was dequeued without being enqueued, affects
    /// all values behind it. So either all operations on a value are left out, or none.
    fn part(&self, whole: &[Interval<Call>], kept: &[usize]) -> (Self, Vec<Interval<Call>>) {
        values::part_of_whole_values(self, whole, kept)
    }

    fn weight(&self, held: &Vec<Datum>) -> usize {
        held.len() * size_of::<Datum>()
    }

    fn describe(&self, ledger: &Ledger, held: &Vec<Datum>) -> String {
        format!("[{}]", in_words(ledger, held))
    }
}
