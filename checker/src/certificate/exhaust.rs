//! Tries every order of a few operations.
//!
//! Depth-first search over the sets of operations already placed, each with the state it leads to;
//! no such pair is tried twice. Deliberately without optimisations, because readers must be able to
//! trust it.

use std::collections::BTreeSet;

use super::object::{Duty, Kind};
use crate::event::Value;
use crate::operation::Operation;

/// The largest witness that is tried, in operations.
pub(super) const FEW_MOST: usize = 512;

/// The most sets of operations that are tried. A witness that needs more is too large to verify.
const TRIED_MOST: usize = 1 << 17;

/// The constraint that every order must satisfy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Time {
    /// An operation that had ended before another began comes before it.
    Real,
    /// The operations of one process keep their order.
    Session,
}

/// Returns `Ok` if `few` have no valid order; otherwise why that is not shown.
pub(super) fn no_order(
    kind: Kind,
    initial: &Value,
    time: Time,
    few: &[Operation],
) -> Result<(), String> {
    let few: Vec<&Operation> = few.iter().filter(|one| kind.duty(one) != Duty::None).collect();
    if few.len() > FEW_MOST {
        return Err(format!(
            "the counterexample of {} operations is too large to verify",
            few.len()
        ));
    }
    let mut tried = BTreeSet::new();
    let mut open = vec![(vec![false; few.len()], kind.start(initial))];
    while let Some((done, state)) = open.pop() {
        let left = || (0..few.len()).filter(|at| !done[*at]);
        if left().all(|at| kind.duty(few[at]) != Duty::Must) {
            return Err("the counterexample has a valid order".to_owned());
        }
        let ends = left().filter(|at| kind.duty(few[*at]) == Duty::Must);
        let first_end = ends.filter_map(|at| few[at].completed).min().unwrap_or(usize::MAX);
        let is_free = |at: &usize| match time {
            Time::Real => few[*at].invoked < first_end,
            Time::Session => !left().any(|other| {
                few[other].process == few[*at].process && few[other].invoked < few[*at].invoked
            }),
        };
        for at in left().filter(is_free) {
            let mut next = state.clone();
            if !kind.step(&mut next, few[at]) {
                continue;
            }
            let mut done = done.clone();
            done[at] = true;
            if tried.insert((done.clone(), next.clone())) {
                open.push((done, next));
            }
        }
        if tried.len() > TRIED_MOST {
            return Err(format!(
                "the counterexample of {} operations is too large to verify",
                few.len()
            ));
        }
    }
    Ok(())
}
