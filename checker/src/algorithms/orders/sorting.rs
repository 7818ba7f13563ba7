//! Sorts all steps with causes before effects, or finds a cycle among them.
//!
//! The *causal order* is the smallest order that contains the order of each session and puts every
//! write before the reads that return it. Among the possible sorted orders, this one follows the
//! `moments` of the steps as far as possible, so that few reads are stale.
//! A step whose source has not been placed yet blocks its session. Sessions that block each
//! other for ever form a cycle, which means that steps cause themselves.
//!
//! Source: Kahn, "Topological sorting of large networks", 1962, with sessions in place of nodes.

use crate::algorithms::orders::moments::by_moment;
use crate::algorithms::orders::registers::{Registers, Source};

/// A cycle of causes: each step comes before the next, and the last before the first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cycle(pub(crate) Vec<u32>);

/// Returns all steps with causes before effects, or a cycle among them.
pub(crate) fn causal_order(registers: &Registers<'_>) -> Result<Vec<u32>, Cycle> {
    let mut sorter = Sorter::of(registers);
    for step in by_moment(registers) {
        sorter.allow(step);
    }
    sorter.finish()
}

/// Whether every read with a known source returns the latest write of its key in `order`. Then no
/// read can have a newer write in its past.
pub(crate) fn is_sequential(registers: &Registers<'_>, order: &[u32]) -> bool {
    let mut held = vec![Source::Initial; registers.keys.len()];
    order.iter().all(|number| {
        let step = registers.step(*number);
        let held = &mut held[step.key as usize];
        let is_latest = step.reads == *held || matches!(step.reads, Source::None | Source::Unclear);
        if step.writes {
            *held = Source::Of(*number);
        }
        is_latest
    })
}

/// Places steps in order, but none before the earlier steps of its session and its source.
struct Sorter<'r, 'l> {
    registers: &'r Registers<'l>,
    order: Vec<u32>,
    is_taken: Vec<bool>,
    /// For each session, how many steps are placed, and how many may be placed.
    taken: Vec<u32>,
    allowed: Vec<u32>,
    /// For each write, a session that waits for it; for each session, the next one that waits for
    /// the same write.
    waiting: Vec<u32>,
    also: Vec<u32>,
}

const NOBODY: u32 = u32::MAX;

impl<'r, 'l> Sorter<'r, 'l> {
    fn of(registers: &'r Registers<'l>) -> Sorter<'r, 'l> {
        let (steps, sessions) = (registers.steps.len(), registers.sessions.len());
        Sorter {
            registers,
            order: Vec::with_capacity(steps),
            is_taken: vec![false; steps],
            taken: vec![0; sessions],
            allowed: vec![0; sessions],
            waiting: vec![NOBODY; steps],
            also: vec![NOBODY; sessions],
        }
    }

    /// Allows the session of `step` to proceed up to it, and resumes the sessions that waited for
    /// the steps placed.
    fn allow(&mut self, step: u32) {
        let step = self.registers.step(step);
        let allowed = &mut self.allowed[step.session as usize];
        let is_idle = *allowed == self.taken[step.session as usize];
        *allowed = step.rank.max(*allowed);
        if !is_idle {
            return;
        }
        let mut runnable = vec![step.session];
        while let Some(session) = runnable.pop() {
            self.run(session, &mut runnable);
        }
    }

    /// Places the allowed steps of `session`, until one must wait for a write.
    fn run(&mut self, session: u32, runnable: &mut Vec<u32>) {
        let at = session as usize;
        while self.taken[at] < self.allowed[at] {
            let number = self.registers.sessions[at][self.taken[at] as usize];
            if let Source::Of(write) = self.registers.step(number).reads
                && !self.is_taken[write as usize]
            {
                let first = std::mem::replace(&mut self.waiting[write as usize], session);
                self.also[at] = first;
                return;
            }
            self.taken[at] += 1;
            self.is_taken[number as usize] = true;
            self.order.push(number);
            let mut waiter = std::mem::replace(&mut self.waiting[number as usize], NOBODY);
            while waiter != NOBODY {
                runnable.push(waiter);
                waiter = std::mem::replace(&mut self.also[waiter as usize], NOBODY);
            }
        }
    }

    fn finish(self) -> Result<Vec<u32>, Cycle> {
        if self.order.len() == self.registers.steps.len() {
            return Ok(self.order);
        }
        Err(self.cycle())
    }

    /// Every unfinished session waits for a write of another unfinished session. Follows these
    /// until one repeats.
    fn cycle(&self) -> Cycle {
        let stuck =
            |session: &usize| self.taken[*session] < self.registers.sessions[*session].len() as u32;
        let starts = (0..self.registers.sessions.len()).filter(stuck);
        let mut seen_from = vec![NOBODY; self.registers.sessions.len()];
        let mut shortest: Option<Vec<u32>> = None;
        for start in starts {
            let mut session = start;
            while seen_from[session] == NOBODY {
                seen_from[session] = start as u32;
                session = self.waits_for(session).1;
            }
            // A session seen from an earlier start belongs to a cycle that is already known.
            if seen_from[session] == start as u32 {
                let cycle = self.cycle_from(session);
                if shortest.as_ref().is_none_or(|known| cycle.len() < known.len()) {
                    shortest = Some(cycle);
                }
            }
        }
        Cycle(shortest.expect("sessions that never finish wait for each other in a cycle"))
    }

    /// Returns the read that blocks `session`, and the session of its source.
    fn waits_for(&self, session: usize) -> (u32, usize) {
        let read = self.registers.sessions[session][self.taken[session] as usize];
        let Source::Of(write) = self.registers.step(read).reads else {
            unreachable!("only a read with a source waits")
        };
        (read, self.registers.step(write).session as usize)
    }

    fn cycle_from(&self, first: usize) -> Vec<u32> {
        let mut cycle = Vec::new();
        let mut session = first;
        loop {
            // Collects the steps backwards: this read, its source, the read before that in the
            // source's session, …
            let (read, next) = self.waits_for(session);
            let Source::Of(write) = self.registers.step(read).reads else { break };
            if cycle.last() != Some(&read) {
                cycle.push(read);
            }
            cycle.push(write);
            session = next;
            if session == first {
                break;
            }
        }
        // If the read at the start is a compare-and-set, it can also be the last source.
        if cycle.len() > 1 && cycle.first() == cycle.last() {
            cycle.pop();
        }
        cycle.reverse();
        cycle
    }
}
