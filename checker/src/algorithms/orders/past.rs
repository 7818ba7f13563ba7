//! Finds a causal path between two steps, with the fewest reads from other sessions.
//!
//! The search goes backwards from the later step: through its session, the writes that were read
//! there, the sessions of these writes, and so on. It covers a prefix of each session, so each step
//! is visited once, however many paths lead to it.

use std::collections::VecDeque;

use hashbrown::HashMap;

use crate::algorithms::orders::registers::{Registers, Source};

/// A point where the search entered a session: at the write `step`, which `reader` read.
struct Entrance {
    step: u32,
    reader: u32,
    /// The entrance through which the search reached `reader`.
    next: Option<usize>,
}

/// Returns the steps from one for which `is_goal` holds to `end`. Each step is followed by one that
/// the same session ran later, or that read from it. The goal is in the past of `end`, and is not
/// `end` itself.
pub(crate) fn path(
    registers: &Registers<'_>,
    end: u32,
    is_goal: impl Fn(u32) -> bool,
) -> Option<Vec<u32>> {
    let step = registers.step(end);
    let mut entrances = vec![Entrance { step: end, reader: end, next: None }];
    let mut queue = VecDeque::from([(0, step.rank - 1)]);
    if let Source::Of(write) = step.reads {
        entrances.push(Entrance { step: write, reader: end, next: Some(0) });
        queue.push_back((1, registers.step(write).rank));
    }
    let mut covered: HashMap<u32, u32> = HashMap::new();
    while let Some((entrance, until)) = queue.pop_front() {
        let session = registers.step(entrances[entrance].step).session;
        let known = covered.entry(session).or_insert(0);
        let fresh = *known..until.max(*known);
        *known = fresh.end;
        for rank in fresh.rev() {
            let number = registers.sessions[session as usize][rank as usize];
            if is_goal(number) {
                return Some(told(number, entrance, &entrances));
            }
            if let Source::Of(write) = registers.step(number).reads {
                entrances.push(Entrance { step: write, reader: number, next: Some(entrance) });
                queue.push_back((entrances.len() - 1, registers.step(write).rank));
            }
        }
    }
    None
}

fn told(goal: u32, entrance: usize, entrances: &[Entrance]) -> Vec<u32> {
    let mut path = vec![goal];
    let mut push = |step: u32| {
        if path.last() != Some(&step) {
            path.push(step);
        }
    };
    let mut at = Some(entrance);
    while let Some(entrance) = at.map(|at| &entrances[at]) {
        push(entrance.step);
        push(entrance.reader);
        at = entrance.next;
    }
    path
}
