//! Decides whether operations that a witness leaves out could have made its order possible.
//!
//! A few operations without a valid order prove something about the whole history only if every
//! order of the whole yields an order of the few once the others are removed. That holds if none of
//! the few depends on a removed operation:
//!
//! - *register*: on every update that may have written what a read or a compare-and-set of the few
//!   returned. In an order of the whole, the last update before such an operation is one of those,
//!   and it still is when the others are removed. An update is not needed if one of the few
//!   certainly replaced its value before the read.
//! - *key-value*: a piece of which an update is left out is removed from all replies ([`pieces`]).
//! - *set*: an element of which an update is left out is removed from all replies too, so no
//!   remaining operation may have that element as its argument.
//! - *queue*: the witness has all operations on a value or none, and every dequeue that may have
//!   taken any value, unless its own dequeues return all that it enqueues.
//!   What remains is the queue of the other values.
//! - *counter*, *lock*: on every update that may have happened before the last of the few had
//!   ended.
//!
//! An update that was invoked after the last of the few had ended cannot affect them, unless only
//! the order within each session counts.

use std::collections::BTreeSet;

use hashbrown::HashSet;

use super::exhaust::{FEW_MOST, Time, no_order};
use super::object::{Duty, Item, Kind, members, pair, was_declined};
use super::pieces;
use crate::event::{Function, Value};
use crate::operation::{Operation, Outcome};

/// Returns `few` in a form that can be checked alone, or operations of `all` that they must not
/// leave out, in order.
pub(super) fn alone<'h>(
    kind: Kind,
    initial: &Value,
    time: Time,
    all: &[&'h Operation],
    few: &[&Operation],
) -> Result<Vec<Operation>, Vec<&'h Operation>> {
    let must = few.iter().filter(|operation| kind.duty(operation) == Duty::Must);
    let last = must.filter_map(|operation| operation.completed).max().unwrap_or(0);
    let lines: HashSet<usize> = few.iter().map(|one| one.invoked).collect();
    let is_kept = |operation: &Operation| lines.contains(&operation.invoked);
    let is_struck = |operation: &&&Operation| {
        let in_time = (operation.invoked < last || time == Time::Session)
            && kind.duty(operation) != Duty::None;
        in_time && !is_kept(operation) && operation.f != Function::Read
    };
    let struck = || all.iter().filter(is_struck).copied();
    let whole = || few.iter().map(|operation| (*operation).clone()).collect();
    if kind == Kind::Set {
        let arguments: HashSet<_> = few.iter().map(|one| Item::of(&one.argument)).collect();
        let halves: Vec<_> =
            struck().filter(|it| arguments.contains(&Item::of(&it.argument))).collect();
        let gone = struck().map(|operation| Item::of(&operation.argument)).collect();
        return if halves.is_empty() { Ok(overlook(&gone, whole())) } else { Err(halves) };
    }
    if kind == Kind::Kv {
        let updates = all.iter().filter(|one| one.f != Function::Read && one.may_have_happened());
        let (updates, struck) =
            (updates.copied().collect::<Vec<_>>(), struck().collect::<Vec<_>>());
        return pieces::without(initial, &updates, &struck, whole())
            .map_err(|missing| vec![missing]);
    }
    let seen = Seen::by(kind, time, few);
    let missing: Vec<_> = struck().filter(|operation| seen.depends_on(operation)).collect();
    if missing.is_empty() { Ok(whole()) } else { Err(missing) }
}

/// Limit on the pairs of operations compared to complete a witness: about one second.
const PAIRS_MOST: usize = 1 << 28;

/// Completes `witness` with the operations that it must not leave out. Returns the lines of their
/// invocations, from one, ascending. The result stays incomplete if the witness becomes too large
/// to verify, or too expensive to complete.
pub(crate) fn closed(
    kind: Kind,
    initial: &Value,
    time: Time,
    all: &[Operation],
    witness: &[Operation],
) -> Vec<usize> {
    let all: Vec<&Operation> = all.iter().collect();
    let mut lines: BTreeSet<usize> = witness.iter().map(|operation| operation.invoked).collect();
    let mut looked = 0;
    while lines.len() <= FEW_MOST && looked < PAIRS_MOST {
        looked += all.len() * lines.len();
        let is_kept = |operation: &&&Operation| lines.contains(&operation.invoked);
        let few: Vec<&Operation> = all.iter().filter(is_kept).copied().collect();
        match alone(kind, initial, time, &all, &few) {
            Ok(rest) if no_order(kind, initial, time, &rest).is_ok() => break,
            // The parts removed from replies mattered too. A witness of all operations removes
            // nothing.
            Ok(_) if (lines.len() + 1..=FEW_MOST).contains(&all.len()) => {
                lines.extend(all.iter().map(|one| one.invoked));
            }
            Ok(_) => break,
            Err(missing) => {
                // The latest acknowledged write of a register may have replaced the earlier ones.
                let replaces =
                    time == Time::Real && matches!(kind, Kind::Register | Kind::RegisterObserved);
                match missing.iter().rfind(|it| replaces && it.is_ok()) {
                    Some(latest) => drop(lines.insert(latest.invoked)),
                    None => lines.extend(missing.iter().take(FEW_MOST).map(|it| it.invoked)),
                }
            }
        }
    }
    lines.into_iter().map(|line| line + 1).collect()
}

/// Returns `few` operations of a set with the elements in `gone` removed from all replies.
fn overlook(gone: &HashSet<Item<'_>>, mut few: Vec<Operation>) -> Vec<Operation> {
    for operation in &mut few {
        if let Outcome::Ok(reply) = &mut operation.outcome
            && let Some(mut elements) = members(reply)
            && operation.f == Function::Read
        {
            elements.retain(|element| !gone.contains(&Item::of(element)));
            *reply = Value::List(elements);
        }
    }
    few
}

/// The operations of a witness, asked which other operations they depend on.
struct Seen<'f> {
    kind: Kind,
    time: Time,
    few: &'f [&'f Operation],
    /// The values that the few operations enqueued or dequeued.
    values: Vec<Value>,
    /// Whether the few operations enqueue some value more often than they dequeue it.
    has_undelivered_value: bool,
}

impl<'f> Seen<'f> {
    fn by(kind: Kind, time: Time, few: &'f [&'f Operation]) -> Seen<'f> {
        let of_queue = |operation: &&Operation| match operation.f {
            Function::Dequeue => operation.reply().cloned(),
            _ => Some(operation.argument.clone()),
        };
        let values = few
            .iter()
            .filter(|_| matches!(kind, Kind::Queue | Kind::UnorderedQueue))
            .filter_map(of_queue);
        let values: Vec<Value> = values.collect();
        let is_undelivered = |value: &Value| {
            let calls = |f: Function| few.iter().filter(move |it| it.f == f);
            calls(Function::Enqueue).filter(|it| it.argument == *value).count()
                > calls(Function::Dequeue).filter(|it| it.reply() == Some(value)).count()
        };
        Seen { kind, time, few, has_undelivered_value: values.iter().any(is_undelivered), values }
    }

    fn depends_on(&self, operation: &Operation) -> bool {
        let argument = &operation.argument;
        match (self.kind, &operation.f) {
            (Kind::Register | Kind::RegisterObserved, f) => {
                let written = match f {
                    Function::Cas if was_declined(operation) => return false,
                    Function::Cas => pair(argument).map_or(Value::Nil, |(_, to)| to),
                    Function::Delete => Value::Nil,
                    _ => argument.clone(),
                };
                let mut few = self.few.iter().filter(|one| self.kind.duty(one) != Duty::None);
                few.any(|one| saw(one, &written) && !self.was_over(operation, one))
            }
            (Kind::Queue | Kind::UnorderedQueue, Function::Dequeue) => {
                operation.reply().map_or(self.has_undelivered_value, |taken| {
                    self.values.contains(taken) && !taken.is_nil()
                })
            }
            (Kind::Queue | Kind::UnorderedQueue, _) => self.values.contains(argument),
            (Kind::UniqueIds, _) => false,
            (Kind::Kv | Kind::Set | Kind::Counter | Kind::Lock | Kind::Mutex, _) => true,
        }
    }

    /// Whether one of the few certainly replaced the value of `update` in a register before
    /// `reader` took effect.
    fn was_over(&self, update: &Operation, reader: &Operation) -> bool {
        let is_update =
            |f: &Function| matches!(f, Function::Write | Function::Delete | Function::Cas);
        let replaces = |one: &&&Operation| is_update(&one.f) && !was_declined(one);
        let mut later = self.few.iter().filter(replaces);
        self.time == Time::Real
            && later.any(|later| update.precedes(later) && later.precedes(reader))
    }
}

/// Whether `reader` may have observed `written` in a register. A failed compare-and-set only shows
/// that another value was there, which any update may have written.
fn saw(reader: &Operation, written: &Value) -> bool {
    match reader.f {
        Function::Cas if was_declined(reader) => true,
        Function::Cas => pair(&reader.argument).is_some_and(|(from, _)| from == *written),
        Function::Read => reader.reply() == Some(written),
        _ => false,
    }
}
