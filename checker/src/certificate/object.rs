//! The behaviour of each kind of object, for verifying certificates: a state, and one function that
//! steps it.
//!
//! The checkers' models describe the same behaviour with types that make a search fast. A verifier
//! must not rely on them, so this module is independent and works on values as the history has
//! them. The tests of certificates check that both agree.

use std::collections::{BTreeMap, VecDeque};

use serde::{Deserialize, Serialize};

use crate::event::{Function, Value};
use crate::operation::{Operation, Outcome};

/// A kind of object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// A register with read, write, delete and compare-and-set. A failed compare-and-set has no
    /// place in the order.
    Register,
    /// A register like `Register`, in which a failed compare-and-set observed another value than it
    /// expected.
    RegisterObserved,
    /// A key with get, put, append and delete of texts or lists.
    #[serde(rename = "key-value")]
    Kv,
    /// A set with add, remove, read of all elements, and a membership test of one element.
    Set,
    /// A counter with add, and read of the sum.
    Counter,
    /// A first-in first-out queue.
    Queue,
    /// A queue that returns each value once, in any order.
    UnorderedQueue,
    /// A generator that returns each id once.
    UniqueIds,
    /// A lock that only its holder may release.
    Lock,
    /// A lock that any client may release.
    Mutex,
}

/// The content of an object.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State<'h> {
    /// A register's value unless it is nil, a counter's sum, a lock's holder while it is held, the
    /// values of a queue by age, or the pieces of a text or list.
    sequence: VecDeque<Item<'h>>,
    /// The elements of a set or of an unordered queue, or the ids so far, each with its count.
    counts: BTreeMap<Item<'h>, usize>,
}

/// A value in a form that can be sorted and hashed.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Item<'h> {
    Nil,
    Int(i64),
    Text(&'h str),
    Literal(&'h str),
    Other(String),
}

impl<'h> Item<'h> {
    pub(super) fn of(value: &'h Value) -> Item<'h> {
        match value {
            Value::Nil => Item::Nil,
            Value::Int(number) => Item::Int(*number),
            Value::Text(text) => Item::Text(text),
            Value::Literal(text) => Item::Literal(text),
            other => Item::Other(format!("{other:?}")),
        }
    }

    /// Returns the members of a list in order. Nil and the empty text have no piece, and other values are one.
    pub(super) fn pieces(value: &'h Value) -> Vec<Item<'h>> {
        match Item::of(value) {
            Item::Text("") => Vec::new(),
            item => Item::all(value).unwrap_or_else(|| vec![item]),
        }
    }

    /// Returns the members of a list in order. `None` if `value` is neither a list nor nil.
    fn all(value: &'h Value) -> Option<Vec<Item<'h>>> {
        match value {
            Value::Nil => Some(Vec::new()),
            Value::Set(numbers) => Some(numbers.iter().copied().map(Item::Int).collect()),
            Value::List(values) => Some(values.iter().map(Item::of).collect()),
            _ => None,
        }
    }
}

impl<'h> State<'h> {
    /// Replaces the content by `item`.
    fn set(&mut self, item: Item<'h>) {
        self.sequence.clear();
        self.sequence.extend((item != Item::Nil).then_some(item));
    }

    /// Removes `item` once. Returns whether it was there.
    fn take(&mut self, item: &Item<'h>) -> bool {
        match self.counts.get_mut(item) {
            Some(count @ 2..) => {
                *count -= 1;
                true
            }
            _ => self.counts.remove(item).is_some(),
        }
    }

    /// Whether `reply` lists each element once.
    fn has_elements(&self, reply: &Value) -> bool {
        Item::all(reply).is_some_and(|mut listed| {
            listed.sort_unstable();
            listed.iter().eq(self.counts.keys())
        })
    }

    /// Whether `reply` is the concatenation of the pieces; of no pieces it is empty.
    fn has_pieces(&self, reply: &Value) -> bool {
        let mut pieces = self.sequence.iter();
        let Value::Text(text) = reply else {
            return pieces.eq(&Item::pieces(reply));
        };
        let rest = pieces.try_fold(text.as_str(), |rest, piece| match piece {
            Item::Text(piece) => rest.strip_prefix(piece),
            _ => None,
        });
        rest == Some("")
    }
}

impl Kind {
    /// Whether `operation` must be in an order of the operations, may be in it, or has no place
    /// there.
    pub(super) fn duty(self, operation: &Operation) -> Duty {
        let observes = self == Kind::RegisterObserved && operation.f == Function::Cas;
        match operation.outcome {
            // A reply of `false` means that the compare-and-set failed.
            Outcome::Ok(Value::Bool(false)) if operation.f == Function::Cas => {
                if observes {
                    Duty::Must
                } else {
                    Duty::None
                }
            }
            Outcome::Ok(Value::Bool(false))
                if matches!(operation.f, Function::Acquire | Function::Release) =>
            {
                Duty::None
            }
            _ if operation.f == Function::ReadReplica => Duty::None,
            Outcome::Ok(_) => Duty::Must,
            Outcome::Fail if observes => Duty::Must,
            Outcome::Fail => Duty::None,
            Outcome::Info => Duty::May,
        }
    }

    /// Whether an object of this kind has such an operation. Nothing can be proved about others.
    pub(super) fn knows(self, operation: &Operation) -> bool {
        let argument = &operation.argument;
        let is_single = !matches!(argument, Value::Set(_) | Value::List(_) | Value::Note(_));
        let is_empty = matches!(argument, Value::Text(text) if text.is_empty());
        match (self, &operation.f) {
            (_, Function::ReadReplica) => true,
            (Kind::Register | Kind::RegisterObserved, Function::Cas) => pair(argument).is_some(),
            (Kind::Register | Kind::RegisterObserved, f) => {
                is_single && matches!(f, Function::Read | Function::Write | Function::Delete)
            }
            (Kind::Kv, Function::Write | Function::Append) => {
                is_single && !argument.is_nil() && !is_empty
            }
            (Kind::Kv, f) => matches!(f, Function::Read | Function::Delete),
            (Kind::Set, f) => {
                let updates = matches!(f, Function::Add | Function::Remove) && !argument.is_nil();
                is_single && (updates || *f == Function::Read)
            }
            (Kind::Counter, Function::Add) => {
                argument.number().is_some_and(|number| number.unsigned_abs() < 1 << 40)
            }
            (Kind::Counter, f) => *f == Function::Read,
            (Kind::Queue, f) => {
                let updates = *f == Function::Enqueue && !argument.is_nil();
                is_single && (updates || *f == Function::Dequeue)
            }
            // An unanswered dequeue does not tell which value it took, nor a drain when it took
            // each value.
            (Kind::UnorderedQueue, Function::Dequeue) => operation.outcome != Outcome::Info,
            (Kind::UnorderedQueue, f) => is_single && *f == Function::Enqueue && !argument.is_nil(),
            (Kind::UniqueIds, f) => *f == Function::Generate,
            (Kind::Lock | Kind::Mutex, f) => matches!(f, Function::Acquire | Function::Release),
        }
    }

    /// Returns the content before any operation; registers, strings, lists and counters start with `initial`.
    pub(super) fn start(self, initial: &Value) -> State<'_> {
        let mut state = State::default();
        match self {
            Kind::Register | Kind::RegisterObserved => state.set(Item::of(initial)),
            Kind::Kv => state.sequence = Item::pieces(initial).into(),
            Kind::Counter => state.set(Item::Int(initial.number().unwrap_or(0))),
            _ => {}
        }
        state
    }

    /// Applies `operation` to `state`. Returns false, and leaves any state, if the object could not
    /// have replied so.
    pub(super) fn step<'h>(self, state: &mut State<'h>, operation: &'h Operation) -> bool {
        let (argument, reply) = (Item::of(&operation.argument), operation.reply());
        let held = state.sequence.front().cloned().unwrap_or(Item::Nil);
        let shows_held = || reply.is_none_or(|reply| Item::of(reply) == held);
        let is_register = matches!(self, Kind::Register | Kind::RegisterObserved);
        let process = Item::Int(operation.process.into());
        match (self, &operation.f) {
            (_, Function::Read) if is_register => return shows_held(),
            (_, Function::Write) if is_register || self == Kind::Kv => state.set(argument),
            (_, Function::Delete) if is_register || self == Kind::Kv => state.sequence.clear(),
            (_, Function::Cas) if is_register => {
                let pair = Item::all(&operation.argument).map(<[Item<'_>; 2]>::try_from);
                let Some(Ok([from, to])) = pair else { return false };
                if !was_declined(operation) {
                    state.set(to);
                }
                return (held == from) != was_declined(operation);
            }
            (Kind::Kv, Function::Read) => return reply.is_none_or(|it| state.has_pieces(it)),
            (Kind::Set, Function::Add) => drop(state.counts.insert(argument, 1)),
            (Kind::Set, Function::Remove) => drop(state.counts.remove(&argument)),
            (Kind::Set, Function::Read) if argument != Item::Nil => {
                let is_member = Value::Bool(state.counts.contains_key(&argument));
                return reply.is_none_or(|reply| *reply == is_member);
            }
            (Kind::Set, Function::Read) => return reply.is_none_or(|it| state.has_elements(it)),
            (Kind::Counter, Function::Add) => {
                let (Item::Int(sum), Item::Int(amount)) = (&held, argument) else { return false };
                let Some(sum) = sum.checked_add(amount) else { return false };
                state.set(Item::Int(sum));
            }
            (Kind::Counter, Function::Read) => {
                return shows_held() || held == Item::Int(0) && reply.is_some_and(Value::is_nil);
            }
            (Kind::Kv, Function::Append) | (Kind::Queue, Function::Enqueue) => {
                state.sequence.push_back(argument);
            }
            (Kind::Queue, Function::Dequeue) => {
                state.sequence.pop_front();
                return shows_held();
            }
            (Kind::UnorderedQueue, Function::Enqueue) => {
                *state.counts.entry(argument).or_default() += 1;
            }
            (Kind::UnorderedQueue, Function::Dequeue) => {
                return match reply.map(Item::of) {
                    Some(Item::Nil) => state.counts.is_empty(),
                    taken => taken.is_some_and(|taken| state.take(&taken)),
                };
            }
            (Kind::UniqueIds, Function::Generate) => {
                return reply.is_none_or(|id| state.counts.insert(Item::of(id), 1).is_none());
            }
            (Kind::Lock | Kind::Mutex, Function::Acquire) if held == Item::Nil => {
                state.set(process);
            }
            (Kind::Lock, Function::Release) if held == process => state.sequence.clear(),
            (Kind::Mutex, Function::Release) if held != Item::Nil => state.sequence.clear(),
            _ => return false,
        }
        true
    }
}

/// Whether the operation failed or replied `false`.
pub(super) fn was_declined(operation: &Operation) -> bool {
    matches!(operation.outcome, Outcome::Fail | Outcome::Ok(Value::Bool(false)))
}

/// Whether an operation belongs in an order of the operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Duty {
    /// The operation happened.
    Must,
    /// The operation may have happened.
    May,
    /// The operation did not happen, or has no reply that an order would explain.
    None,
}

/// Returns the expected and the new value of a compare-and-set.
pub(super) fn pair(argument: &Value) -> Option<(Value, Value)> {
    match argument {
        Value::Set(two) if two.len() == 2 => Some((Value::Int(two[0]), Value::Int(two[1]))),
        Value::List(two) if two.len() == 2 => Some((two[0].clone(), two[1].clone())),
        _ => None,
    }
}

/// Returns the elements of a reply.
pub(super) fn members(reply: &Value) -> Option<Vec<Value>> {
    match reply {
        Value::Nil => Some(Vec::new()),
        Value::Set(numbers) => Some(numbers.iter().copied().map(Value::Int).collect()),
        Value::List(values) => Some(values.clone()),
        _ => None,
    }
}
