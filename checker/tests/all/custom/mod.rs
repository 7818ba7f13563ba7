//! Tests of `check` and `ModelChecker`, and the models that they share.

mod brute_force;
mod counterexamples;
mod model_checker;

use checker::SequentialModel;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Op {
    Put(i64),
    Get,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Object {
    Register(i64),
    Counter(i64),
    Queue(Vec<i64>),
    /// `Put` tries to acquire it, and `Get` releases it. Both return the former holder.
    Lock(Option<i64>),
}

impl SequentialModel for Object {
    type Input = Op;
    type Output = Option<i64>;

    fn step(&mut self, op: &Op) -> Option<i64> {
        match (self, *op) {
            (Object::Register(value) | Object::Counter(value), Op::Get)
            | (Object::Lock(Some(value)), Op::Put(_)) => return Some(*value),
            (Object::Queue(items), Op::Get) => return (!items.is_empty()).then(|| items.remove(0)),
            (Object::Lock(holder), Op::Get) => return holder.take(),
            (Object::Register(value), Op::Put(new)) => *value = new,
            (Object::Counter(sum), Op::Put(amount)) => *sum += amount,
            (Object::Queue(items), Op::Put(item)) => items.push(item),
            (Object::Lock(holder), Op::Put(client)) => *holder = Some(client),
        }
        None
    }
}
