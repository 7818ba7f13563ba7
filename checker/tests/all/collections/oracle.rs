//! Tries every order of a few operations on a queue, a set or a counter.

use std::collections::BTreeSet;

use checker::{Function, Operation, Value};

use super::store::Object;

/// The values of a queue or a set, or the amounts that were added to a counter.
type State = Vec<i64>;

/// Whether `operations`, at most 128, are linearizable. One that has not completed need not
/// take effect, even if it has a reply.
pub(super) fn has_order(object: Object, operations: &[Operation]) -> bool {
    let mut visited = BTreeSet::new();
    let mut stack = vec![(0_u128, State::new())];
    while let Some((done, state)) = stack.pop() {
        let rest = || operations.iter().enumerate().filter(|(at, _)| done >> at & 1 == 0);
        let answered = rest().map(|(_, it)| it).filter(|it| it.is_ok() && it.completed.is_some());
        let Some(due) = answered.min_by_key(|it| it.completed) else { return true };
        for (at, next) in rest().filter(|(_, next)| !due.precedes(next)) {
            // A drain takes its values one by one, so it can take effect again.
            let done = done | u128::from(next.f != Function::Drain) << at;
            for mut state in successors(object, &state, next) {
                if object != Object::Fifo {
                    state.sort_unstable();
                }
                if visited.insert((done, state.clone())) {
                    stack.push((done, state));
                }
            }
        }
    }
    false
}

fn successors(object: Object, state: &State, operation: &Operation) -> Vec<State> {
    let may_return = |value: Value| operation.reply().is_none_or(|reply| *reply == value);
    let when = |holds: bool, state: State| holds.then_some(state).into_iter().collect();
    let with = |value: i64| [state, &[value][..]].concat();
    let without = |value: i64| state.iter().copied().filter(|it| *it != value).collect::<State>();
    match (object, &operation.f, operation.argument.number()) {
        (Object::Counter { totals, .. }, _, amount) => {
            let sum = state.iter().sum::<i64>() + amount.unwrap_or(0);
            when(amount.is_some() && !totals || may_return(Value::Int(sum)), vec![sum])
        }
        (_, Function::Enqueue, Some(value)) => vec![with(value)],
        (_, Function::Dequeue, _) if state.is_empty() => when(may_return(Value::Nil), Vec::new()),
        (_, Function::Dequeue | Function::Drain, _) => {
            let reach = if object == Object::Fifo { 1 } else { state.len() };
            let places = (0..reach).filter(|at| may_return(Value::Int(state[*at])));
            places.map(|at| [&state[..at], &state[at + 1..]].concat()).collect()
        }
        (_, Function::Add, Some(value)) => vec![[without(value), vec![value]].concat()],
        (_, Function::Remove, Some(value)) => vec![without(value)],
        (_, _, Some(value)) => when(may_return(Value::Bool(state.contains(&value))), state.clone()),
        (_, _, None) => when(may_return(Value::Set(state.clone())), state.clone()),
    }
}
