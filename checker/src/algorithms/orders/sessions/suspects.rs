//! Finds the steps that can be part of a violation: those on a cycle of causes and overwrites.
//!
//! Within a key, the four session guarantees only require that causes come before effects, and that
//! a database returns the newest write in the causal past of the read. So if causes and overwrites
//! of all keys together have no cycle, every guarantee holds. If the writes of a key have no valid
//! order, they lie on such a cycle. Real time adds more edges if it counts.

use crate::algorithms::orders::causality::Overwrite;
use crate::algorithms::orders::graph::Graph;
use crate::algorithms::orders::registers::Registers;
use crate::algorithms::orders::sessions::arrows::real_time;
use crate::algorithms::orders::stretches::Stretches;

/// The steps that can be part of a violation.
pub(crate) struct Suspects {
    /// For each step, the first step of its strongly connected component in the causal order;
    /// [`NONE`] if the step is on no cycle.
    cycle: Vec<u32>,
}

/// Marks a step that is on no cycle.
const NONE: u32 = u32::MAX;

impl Suspects {
    /// Treats every step as a suspect.
    pub(crate) fn all(registers: &Registers<'_>) -> Suspects {
        Suspects { cycle: vec![0; registers.steps.len()] }
    }

    /// Returns the suspects of `registers`, whose reads imply `overwrites`. *Requires* that `order`
    /// has causes before effects.
    pub(crate) fn of(
        registers: &Registers<'_>,
        order: &[u32],
        overwrites: &[Overwrite],
        is_real_time: bool,
    ) -> Suspects {
        let stretches = if is_real_time && !agrees_with_time(registers, order) {
            Stretches::whole(order.len())
        } else {
            Stretches::of(order, overwrites.iter().map(|other| (other.lost, other.kept)))
        };
        let mut cycle = vec![NONE; order.len()];
        if stretches.is_empty() {
            return Suspects { cycle };
        }
        let component = components(registers, overwrites, &stretches, is_real_time);
        let mut firsts = vec![NONE; component.len()];
        for step in order.iter().copied() {
            let first = &mut firsts[component[step as usize] as usize];
            if *first == NONE {
                *first = step;
            } else {
                cycle[step as usize] = *first;
                cycle[*first as usize] = *first;
            }
        }
        Suspects { cycle }
    }

    /// Returns the suspects among the steps in `part`, which are renumbered.
    pub(crate) fn among(&self, part: &[u32]) -> Suspects {
        Suspects { cycle: part.iter().map(|step| self.cycle[*step as usize]).collect() }
    }

    /// Whether there are no suspects.
    pub(crate) fn is_empty(&self) -> bool {
        self.cycle.iter().all(|first| *first == NONE)
    }

    /// Returns the first step of the component that `step` belongs to, or `None` if `step` is on no
    /// cycle.
    pub(crate) fn first_beside(&self, step: u32) -> Option<u32> {
        Some(self.cycle[step as usize]).filter(|first| *first != NONE)
    }

    /// Whether `step` is on a cycle.
    pub(crate) fn covers(&self, step: u32) -> bool {
        self.cycle[step as usize] != NONE
    }

    /// Whether both steps can be on a common cycle.
    pub(crate) fn joins(&self, first: u32, second: u32) -> bool {
        self.covers(first) && self.cycle[first as usize] == self.cycle[second as usize]
    }
}

/// Whether `order` respects real time between the writes of each key.
fn agrees_with_time(registers: &Registers<'_>, order: &[u32]) -> bool {
    let mut first_over = vec![u32::MAX; registers.keys.len()];
    order.iter().rev().filter(|step| registers.step(**step).writes).all(|write| {
        let entry = registers.entry(*write);
        let over = &mut first_over[registers.step(*write).key as usize];
        let is_in_time = entry.invoked < *over;
        if entry.is_ok() {
            *over = entry.completed.min(*over);
        }
        is_in_time
    })
}

/// Returns the strongly connected component of each step, and of the auxiliary nodes for real time.
fn components(
    registers: &Registers<'_>,
    overwrites: &[Overwrite],
    stretches: &Stretches,
    is_real_time: bool,
) -> Vec<u32> {
    let mut edges = stretches.causes(registers);
    let later = overwrites.iter().map(|overwrite| (overwrite.lost, overwrite.kept));
    edges.extend(later.filter(|(lost, kept)| stretches.joins(*lost, *kept)));
    if is_real_time {
        let arrows = real_time(registers, |write| stretches.covers(write));
        edges.extend(arrows.iter().map(|arrow| (arrow.tail, arrow.head)));
    }
    let nodes = edges.iter().map(|(tail, head)| tail.max(head) + 1).max().unwrap_or(0);
    Graph::of(registers.steps.len().max(nodes as usize), &edges).components()
}
