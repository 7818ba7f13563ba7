//! Tries every order of a history's operations that agrees with real time.

use std::collections::HashSet;
use std::hash::Hash;

use super::simulation::{Op, Outcome};

/// Returns the states in which a model can end. `step` returns its possible states after an
/// operation. A failed operation never happens, and an indeterminate one at any time or never.
pub(super) fn final_states<C, State: Clone + Default + Eq + Hash>(
    ops: &[Op<C>],
    step: &dyn Fn(State, &Op<C>) -> Vec<State>,
) -> Vec<State> {
    let all: Vec<_> = (0..ops.len()).filter(|index| ops[*index].outcome != Outcome::Fail).collect();
    let (mut stack, mut seen, mut ends) =
        (vec![(all, State::default())], HashSet::new(), Vec::new());
    while let Some((left, state)) = stack.pop() {
        if !seen.insert((left.clone(), state.clone())) {
            continue;
        }
        for &next in &left {
            if left.iter().all(|other| !ops[*other].precedes(&ops[next])) {
                let rest: Vec<_> = left.iter().copied().filter(|other| *other != next).collect();
                stack.extend(
                    step(state.clone(), &ops[next]).into_iter().map(|it| (rest.clone(), it)),
                );
            }
        }
        if left.iter().all(|index| !ops[*index].is_ok()) {
            ends.push(state);
        }
    }
    ends
}

/// Returns `state` as the only successor, or none.
pub(super) fn only_if<State>(is_legal: bool, state: State) -> Vec<State> {
    if is_legal { vec![state] } else { Vec::new() }
}

pub(super) fn subsets<T: Copy>(items: &[T]) -> impl Iterator<Item = Vec<T>> {
    (0..1_u32 << items.len()).map(move |mask| {
        (0..items.len()).filter(|index| mask >> index & 1 == 1).map(|index| items[index]).collect()
    })
}
