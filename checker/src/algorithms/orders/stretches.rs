//! Finds the parts of a causal order that can contain a cycle.
//!
//! ```text
//! order   a  b  c  d  e  f  g  h  i  j  k  l
//!               └─◀──┘           └─◀─────┘         an overwrite that goes against the order
//!               ╰────╯           ╰───────╯         a stretch
//! ```
//!
//! A cycle must go backwards as well as forwards, and only overwrites go backwards. So every gap
//! between two steps within a cycle is crossed by a backward overwrite, and the whole cycle lies in
//! one stretch. Concurrent operations are short, so in a valid history stretches are few and small,
//! and no graph of the whole history is needed.
//!
//! Source: Pearce and Kelly, "A Dynamic Topological Sort Algorithm for Directed Acyclic Graphs",
//! 2006 (the affected region of an edge).

use crate::algorithms::orders::registers::{Registers, Source};

/// The parts of an order that backward edges span.
#[doc(hidden)]
pub struct Stretches {
    /// The stretch of each step; [`NONE`] if it is in none.
    pub of_step: Vec<u32>,
    count: u32,
}

/// Marks a step outside every stretch.
const NONE: u32 = u32::MAX;

impl Stretches {
    /// Returns the stretches of `order` that backward edges span. In each pair of `later`, the
    /// first step must come before the second.
    pub fn of(order: &[u32], later: impl Iterator<Item = (u32, u32)>) -> Stretches {
        let mut place = vec![0_u32; order.len()];
        for (at, step) in (0..).zip(order) {
            place[*step as usize] = at;
        }
        // A difference array: how many backward edges span the gap after each position.
        let mut over = vec![0_i32; order.len()];
        let mut is_any = false;
        for (first, second) in later {
            let (first, second) = (place[first as usize], place[second as usize]);
            if second < first {
                over[second as usize] += 1;
                over[first as usize] -= 1;
                is_any = true;
            }
        }
        let mut stretches = Stretches { of_step: vec![NONE; order.len()], count: 0 };
        if is_any {
            stretches.number(order, &over);
        }
        stretches
    }

    /// Returns a single stretch with all steps.
    pub(crate) fn whole(steps: usize) -> Stretches {
        Stretches { of_step: vec![0; steps], count: 1 }
    }

    fn number(&mut self, order: &[u32], over: &[i32]) {
        let mut open = 0;
        for (step, change) in order.iter().zip(over) {
            let was_open = open > 0;
            open += change;
            if was_open || open > 0 {
                self.of_step[*step as usize] = self.count;
            }
            self.count += u32::from(was_open && open == 0);
        }
    }

    /// Whether no edge goes backwards.
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Whether `step` is in a stretch.
    pub(crate) fn covers(&self, step: u32) -> bool {
        self.of_step[step as usize] != NONE
    }

    /// Whether both steps are in the same stretch.
    pub(crate) fn joins(&self, first: u32, second: u32) -> bool {
        self.covers(first) && self.of_step[first as usize] == self.of_step[second as usize]
    }

    /// Returns the causal edges within stretches: the order of each session, and every write before
    /// its readers.
    pub(crate) fn causes(&self, registers: &Registers<'_>) -> Vec<(u32, u32)> {
        let sessions = registers.sessions.iter().flat_map(|steps| steps.windows(2));
        let own = sessions.map(|pair| (pair[0], pair[1]));
        let sources = (0..).zip(&registers.steps).filter_map(|(read, step)| match step.reads {
            Source::Of(write) => Some((write, read)),
            _ => None,
        });
        own.chain(sources).filter(|(first, second)| self.joins(*first, *second)).collect()
    }
}
