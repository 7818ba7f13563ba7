//! A message broker, and oracles for its delivery guarantees.

use std::collections::{BTreeSet, VecDeque};

use checker::Property;

use super::Spec;
use super::orders::{final_states, only_if};
use super::simulation::{Edn, Op, Outcome, System, World, or_nil};

#[derive(Clone, Copy, PartialEq)]
enum Call {
    Enqueue(i64),
    Dequeue(Option<i64>),
}

#[derive(Default)]
struct Broker {
    ready: VecDeque<i64>,
    /// Delivered without an acknowledgement, and hidden until they are delivered again.
    unacked: Vec<i64>,
}

impl System for Broker {
    type Call = Call;
    const HAS_FINAL_TIMEOUTS: bool = true;

    fn request(&mut self, world: &mut World, _: usize) -> Call {
        if world.chance(0.55) { Call::Enqueue(world.new_value()) } else { Call::Dequeue(None) }
    }

    fn apply(&mut self, world: &mut World, op: &mut Op<Call>) -> bool {
        if op.is_final || world.chance(0.2) {
            self.restart(world);
        }
        match &mut op.call {
            Call::Enqueue(_) if world.sometimes("loses values") => {}
            Call::Enqueue(value) if world.sometimes("reorders") => self.ready.push_front(*value),
            Call::Enqueue(value) => self.ready.push_back(*value),
            Call::Dequeue(value) => *value = self.ready.pop_front(),
        }
        true
    }

    fn complete(&mut self, world: &mut World, op: &Op<Call>) {
        let returns = if op.is_ok() {
            world.sometimes("redelivers")
        } else {
            op.is_final || world.chance(0.5)
        };
        if returns && let Call::Dequeue(value) = op.call {
            self.unacked.extend(value);
        }
    }

    fn restart(&mut self, _: &mut World) {
        for value in self.unacked.drain(..) {
            self.ready.push_front(value);
        }
    }

    /// Makes one more attempt after the queue was empty.
    fn final_request(so_far: &[Op<Call>]) -> Option<Call> {
        let is_done =
            matches!(so_far, [.., end, _] if end.is_ok() && end.call == Call::Dequeue(None));
        (!is_done).then_some(Call::Dequeue(None))
    }

    fn garble(call: &mut Call, world: &mut World) {
        if let Call::Dequeue(value) = call {
            *value = world.any_value();
        }
    }

    fn format(op: &Op<Call>) -> Edn {
        match op.call {
            Call::Enqueue(value) => Edn::new("enqueue", &value, &value),
            Call::Dequeue(_) => Edn::new("dequeue", &"nil", &or_nil(recorded_value(op))),
        }
    }
}

/// Every other process also records the value of a dequeue that timed out.
fn recorded_value(op: &Op<Call>) -> Option<i64> {
    let Call::Dequeue(value) = op.call else { return None };
    value.filter(|_| op.is_ok() || op.process.is_multiple_of(2))
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
struct Model {
    waiting: Vec<i64>,
    delivered: BTreeSet<i64>,
}

impl Model {
    fn deliver(mut self, value: i64) -> Model {
        self.waiting.retain(|other| *other != value);
        self.delivered.insert(value);
        self
    }
}

/// Runs a queue whose dequeues can return what `may_return` allows.
fn has_order(
    ops: &[Op<Call>],
    is_ordered: bool,
    may_return: impl Fn(&Model, &Op<Call>, Option<i64>) -> bool,
) -> bool {
    let step = |mut model: Model, op: &Op<Call>| match op.call {
        Call::Enqueue(value) => {
            model.waiting.push(value);
            if !is_ordered {
                model.waiting.sort_unstable();
            }
            vec![model]
        }
        Call::Dequeue(_) if !op.is_ok() => {
            let taken = model.waiting.iter().filter(|value| may_return(&model, op, Some(**value)));
            let taken =
                taken.filter(|value| recorded_value(op).is_none_or(|named| named == **value));
            taken.map(|value| model.clone().deliver(*value)).collect()
        }
        Call::Dequeue(value) => {
            only_if(may_return(&model, op, value), value.into_iter().fold(model, Model::deliver))
        }
    };
    !final_states(ops, &step).is_empty()
}

fn loses_nothing(ops: &[Op<Call>]) -> bool {
    let finals = ops.iter().rev().filter(|op| op.is_final && op.is_ok());
    let end = finals.take_while(|op| op.call == Call::Dequeue(None)).last();
    let is_named = |value: &i64| {
        ops.iter().any(|op| op.outcome == Outcome::Info && recorded_value(op) == Some(*value))
    };
    has_order(ops, false, |model, op, value| match value {
        Some(value) => model.waiting.contains(&value) || model.delivered.contains(&value),
        None => {
            end.is_none_or(|end| op.invoked_ms != end.invoked_ms)
                || model.waiting.iter().all(is_named)
        }
    })
}

fn repeats_nothing(ops: &[Op<Call>]) -> bool {
    has_order(ops, false, |model, _, value| {
        value.is_none_or(|value| model.waiting.contains(&value))
    })
}

fn keeps_order(ops: &[Op<Call>]) -> bool {
    let is_returned =
        |value| ops.iter().any(|op| op.is_ok() && op.call == Call::Dequeue(Some(value)));
    let mut kept = ops.to_vec();
    kept.retain(|op| !matches!(op.call, Call::Enqueue(value) if !is_returned(value)));
    has_order(&kept, true, |model, _, value| {
        value.is_none_or(|value| {
            model.waiting.first() == Some(&value) || model.delivered.contains(&value)
        })
    })
}

#[test]
fn at_least_once_matches_its_oracle_and_simulator() {
    let (allowed, defects) = (&["redelivers", "reorders"], &["loses values"]);
    Spec::<Broker> { property: Property::AtLeastOnce, allowed, defects, oracle: loses_nothing }
        .test();
}

#[test]
fn at_most_once_matches_its_oracle_and_simulator() {
    let (allowed, defects) = (&["loses values", "reorders"], &["redelivers"]);
    Spec::<Broker> { property: Property::AtMostOnce, allowed, defects, oracle: repeats_nothing }
        .test();
}

#[test]
fn fifo_matches_its_oracle_and_simulator() {
    let (allowed, defects) = (&["loses values", "redelivers"], &["reorders"]);
    Spec::<Broker> { property: Property::Fifo, allowed, defects, oracle: keeps_order }.test();
}
