//! Model of a queue that returns each value once, in any order.
//!
//! ```text
//! enqueue v     held := held + v        dequeue → v      v ∈ held, held := held - v
//!                                       dequeue → nil    held is empty
//! drain → v w   dequeues of v and w, at any moments while it runs
//! ```
//!
//! A dequeue without an answer may have taken one value that no other operation returned, and a
//! drain without an answer any number of them. Nil stands for each value that no operation is known
//! to have taken.
//!
//! Source: Knossos's `unordered-queue`; Jepsen's `total-queue`, which splits drains in the same
//! way.

use hashbrown::{HashMap, HashSet};

use crate::event::Function;
use crate::ledger::{Datum, Entry, Ledger};
use crate::model::interval::Interval;
use crate::model::queue::{self, in_words};
use crate::model::values;
use crate::model::{Model, Shown, no_such};

/// An unordered queue, initially empty.
#[derive(Clone, Copy, Debug, Default)]
pub struct UnorderedQueue;

/// An operation on an unordered queue, with its reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Call {
    /// Adds this value; nil stands for any value that no operation returns.
    Enqueue(Datum),
    /// Takes this value.
    Dequeue(Datum),
    /// Found the queue empty.
    Empty,
    /// A dequeue without an answer, which may have taken a value.
    Take,
    /// A drain without an answer: from now on, any value that no operation returns may be gone.
    Leak,
    /// The end of a drain: every value had been taken.
    Drained,
}

impl From<queue::Call> for Call {
    fn from(call: queue::Call) -> Call {
        match call {
            queue::Call::Enqueue(value) => Call::Enqueue(value),
            queue::Call::Dequeue(value) => Call::Dequeue(value),
            queue::Call::Empty => Call::Empty,
            queue::Call::Take => Call::Take,
        }
    }
}

/// Returns `intervals` with dequeues in place of drains. A drain without an answer becomes as many
/// dequeues without an answer as there are enqueues.
pub(crate) fn without_drains(intervals: &[Interval<Call>]) -> Vec<Interval<queue::Call>> {
    let mut enqueues = intervals.iter().filter(|it| matches!(it.call, Call::Enqueue(_))).count();
    let dequeues = intervals.iter().flat_map(|&Interval { call, entry, invoked, returned }| {
        let (call, copies) = match call {
            Call::Enqueue(value) => (queue::Call::Enqueue(value), 1),
            Call::Dequeue(value) => (queue::Call::Dequeue(value), 1),
            Call::Empty => (queue::Call::Empty, 1),
            Call::Take => (queue::Call::Take, 1),
            Call::Leak => (queue::Call::Take, std::mem::take(&mut enqueues)),
            Call::Drained => (queue::Call::Empty, 0),
        };
        std::iter::repeat_n(Interval { call, entry, invoked, returned }, copies)
    });
    dequeues.collect()
}

/// The content of an unordered queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Held {
    /// The values, ascending.
    values: Vec<Datum>,
    /// Whether values that no operation returned may have been taken.
    leaks: bool,
}

impl UnorderedQueue {
    /// Returns the queue that `entries` operate on, or an error if its remaining content cannot be
    /// determined.
    pub fn of(ledger: &Ledger, entries: &[u32]) -> Result<UnorderedQueue, String> {
        let (mut empty, mut taken, mut twice) = (None, None, None);
        let mut enqueued = HashMap::<Datum, u32>::new();
        for entry in entries.iter().map(|number| ledger.entry(*number)) {
            let line = entry.invoked + 1;
            match (ledger.function(entry), entry.replied()) {
                _ if !entry.may_have_happened() => {}
                (Function::Enqueue, _) => {
                    let times = enqueued.entry(entry.argument).or_default();
                    *times += 1;
                    twice = twice.or((*times > 1).then_some(line));
                }
                (Function::Dequeue | Function::Drain, None) => taken = taken.or(Some(line)),
                (Function::Dequeue, Some(Datum::Nil)) => empty = empty.or(Some(line)),
                _ => {}
            }
        }
        match (empty, taken, twice) {
            (Some(empty), Some(taken), Some(twice)) => Err(format!(
                "line {empty} found the queue empty, which cannot be verified: line {taken} has \
                 no answer, and line {twice} enqueues a value for the second time"
            )),
            _ => Ok(UnorderedQueue),
        }
    }
}

impl Model for UnorderedQueue {
    type Call = Call;
    type State = Held;

    fn noun(&self) -> &'static str {
        "queue"
    }

    fn call(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Call>, String> {
        Ok(queue::Call::of(ledger, entry)?.map(Call::from))
    }

    fn calls(&self, ledger: &Ledger, entry: &Entry) -> Result<Option<Vec<Call>>, String> {
        if *ledger.function(entry) != Function::Drain {
            return Ok(None);
        }
        let Some(reply) = entry.replied() else {
            let may_have = entry.may_have_happened();
            return Ok(Some(may_have.then_some(Call::Leak).into_iter().collect()));
        };
        let Some(taken) = ledger.words().members(reply) else { return no_such(ledger, entry) };
        let taken = taken.iter().copied().map(Call::Dequeue);
        Ok(Some(taken.chain([Call::Drained]).collect()))
    }

    fn init(&self) -> Held {
        Held::default()
    }

    fn step(&self, held: &Held, call: &Call) -> Option<Held> {
        let Held { values, leaks } = held;
        let next = |values: Vec<Datum>| Some(Held { values, leaks: *leaks });
        let without = |value: Datum| {
            let at = values.binary_search(&value).ok()?;
            Some([&values[..at], &values[at + 1..]].concat())
        };
        match *call {
            Call::Enqueue(Datum::Nil) if *leaks => Some(held.clone()),
            Call::Enqueue(value) => {
                let at = values.partition_point(|other| *other < value);
                next([&values[..at], &[value][..], &values[at..]].concat())
            }
            Call::Dequeue(value) => next(without(value)?),
            Call::Take => next(without(Datum::Nil).unwrap_or_else(|| values.clone())),
            Call::Leak => {
                let known = values.iter().copied().filter(|value| !value.is_nil());
                Some(Held { values: known.collect(), leaks: true })
            }
            Call::Empty => values.is_empty().then(|| held.clone()),
            Call::Drained => Some(held.clone()),
        }
    }

    fn is_read(&self, call: &Call) -> bool {
        matches!(call, Call::Empty | Call::Drained)
    }

    fn is_total(&self, call: &Call) -> bool {
        !matches!(call, Call::Dequeue(_) | Call::Empty)
    }

    fn written(&self, call: &Call) -> Option<Datum> {
        match *call {
            Call::Enqueue(value) | Call::Dequeue(value) => Some(value),
            Call::Empty | Call::Take | Call::Leak | Call::Drained => None,
        }
    }

    fn shown(&self, call: &Call) -> Shown {
        match *call {
            Call::Dequeue(value) => Shown::Values(vec![value]),
            _ => Shown::NOTHING,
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
        (*self, intervals)
    }

    /// A value that stays although it was taken keeps the queue from being empty, which affects all
    /// operations. So either all operations on a value are left out, or none.
    fn part(&self, whole: &[Interval<Call>], kept: &[usize]) -> (Self, Vec<Interval<Call>>) {
        values::part_of_whole_values(self, whole, kept)
    }

    fn weight(&self, held: &Held) -> usize {
        held.values.len() * size_of::<Datum>()
    }

    fn describe(&self, ledger: &Ledger, held: &Held) -> String {
        format!("{{{}}}", in_words(ledger, &held.values))
    }
}
