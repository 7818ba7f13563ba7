//! Searches for one order of all steps that keeps the order of each session and in which every read
//! returns the last write.
//!
//! This is a depth-first search over the positions of the sessions and the values of the keys, in
//! which one session at a time takes its next step. The problem is NP-complete even if each read
//! identifies its write, so the search must avoid as many alternatives as possible. These
//! reductions are exact; each keeps at least one valid order if there is one:
//!
//! - A read whose key holds its value is taken at once, because it changes nothing.
//! - A value is not overwritten while reads of it are still to come, because no other write
//!   restores it.
//! - Therefore a compare-and-set is taken as soon as it is possible: nothing can come between it
//!   and the value it found.
//! - A write that no operation reads is taken as soon as no read needs the value it overwrites.
//! - A write waits for those that some read shows to be earlier (see `clocks`).
//!
//! The remaining choice is which of several writes comes first. The one that was invoked first is
//! tried first. For each failed attempt, the positions are remembered, because the same positions
//! would fail again.
//!
//! Source: Gibbons and Korach, "Testing Shared Memories", 1997, §3 (VSC-read); Wei et al.,
//! "Verifying PRAM Consistency over Read/Write Traces of Data Replicas", 2016, for the benefit of
//! unique values.

mod clocks;
pub(crate) mod writers;

use std::collections::HashSet;

use crate::algorithms::orders::graph::Graph;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sorting::causal_order;
use crate::search::{Budget, Meter};

/// The result of a search.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Found {
    /// There is a valid order, this one.
    Order(Vec<u32>),
    /// There is no valid order.
    None,
    /// The search gave up, for this reason.
    Spent(String),
}

const NOTHING: u32 = u32::MAX;

/// Searches for one order of all steps in `registers`. *Requires* that every read has exactly one
/// source.
pub(crate) fn search(registers: &Registers<'_>, budget: &Budget, meter: &mut Meter) -> Found {
    let Ok(order) = causal_order(registers) else { return Found::None };
    let edges = match clocks::overwrites(registers, &order, budget) {
        Ok(edges) => edges,
        Err(spent) => return Found::Spent(spent.to_string()),
    };
    let mut board = Board::of(registers, Graph::of(registers.steps.len(), &edges));
    board.run(budget, meter)
}

/// The current state of the search, with the information needed to backtrack.
struct Board<'r, 'l> {
    registers: &'r Registers<'l>,
    /// How many steps each session has taken.
    taken: Vec<u32>,
    /// The write that each key holds; [`NOTHING`] for the initial state.
    held: Vec<u32>,
    /// How many reads of each write are still to come. The entries after those of the writes are
    /// for the initial state of each key.
    to_come: Vec<u32>,
    /// Whether any operation reads the write.
    is_read: Vec<bool>,
    /// The writes that must come after each write, and how many writes each one still waits for.
    after: Graph,
    waits: Vec<u32>,
    /// The steps taken, each with the value that its key held before.
    trail: Vec<(u32, u32)>,
    left: usize,
    failed: HashSet<Box<[u32]>>,
}

/// A point of the search with several alternatives.
struct Choice {
    trail: usize,
    sessions: Vec<u32>,
}

impl<'r, 'l> Board<'r, 'l> {
    fn of(registers: &'r Registers<'l>, after: Graph) -> Board<'r, 'l> {
        let (steps, keys) = (registers.steps.len(), registers.keys.len());
        let mut to_come = vec![0; steps + keys];
        let mut waits = vec![0; steps];
        for (number, step) in (0..).zip(&registers.steps) {
            match step.reads {
                Source::Of(write) => to_come[write as usize] += 1,
                Source::Initial => to_come[steps + step.key as usize] += 1,
                Source::None | Source::Unclear => {}
            }
            for later in after.successors(number) {
                waits[*later as usize] += 1;
            }
        }
        Board {
            registers,
            taken: vec![0; registers.sessions.len()],
            held: vec![NOTHING; keys],
            is_read: to_come.iter().map(|count| *count > 0).collect(),
            to_come,
            after,
            waits,
            trail: Vec::new(),
            left: steps,
            failed: HashSet::new(),
        }
    }

    fn run(&mut self, budget: &Budget, meter: &mut Meter) -> Found {
        let mut choices = vec![self.choice()];
        while let Some(choice) = choices.last_mut() {
            if self.left == 0 {
                return Found::Order(self.trail.iter().map(|(step, _)| *step).collect());
            }
            let trail = choice.trail;
            let Some(session) = choice.sessions.pop() else {
                choices.pop();
                let known = self.position();
                if let Err(spent) = meter.take(budget, 2 * size_of_val(&*known)) {
                    return Found::Spent(spent.to_string());
                }
                self.failed.insert(known);
                if let Some(before) = choices.last() {
                    self.back_to(before.trail);
                }
                continue;
            };
            self.back_to(trail);
            self.take(session);
            let next = self.choice();
            if self.failed.is_empty() || !self.failed.contains(&self.position()) {
                if let Err(spent) = meter.take(budget, 0) {
                    return Found::Spent(spent.to_string());
                }
                choices.push(next);
            }
        }
        Found::None
    }

    /// Takes every step that needs no choice, and returns the sessions that can take the next one.
    /// The first to try is last.
    fn choice(&mut self) -> Choice {
        while self.take_forced() {}
        let mut sessions: Vec<(u32, u32)> = (0..self.taken.len() as u32)
            .filter_map(|session| {
                let head = self.head(session)?;
                self.may_come(head).then(|| (self.registers.entry(head).invoked, session))
            })
            .collect();
        sessions.sort_unstable_by(|one, other| other.cmp(one));
        let sessions = sessions.into_iter().map(|(_, session)| session).collect();
        Choice { trail: self.trail.len(), sessions }
    }

    /// Makes one pass over the sessions. Returns whether any step was taken.
    fn take_forced(&mut self) -> bool {
        let before = self.trail.len();
        for session in 0..self.taken.len() as u32 {
            while let Some(head) = self.head(session) {
                let is_choice = self.registers.step(head).reads == Source::None;
                if is_choice && self.is_read[head as usize] || !self.may_come(head) {
                    break;
                }
                self.take(session);
            }
        }
        self.trail.len() > before
    }

    fn head(&self, session: u32) -> Option<u32> {
        let steps = &self.registers.sessions[session as usize];
        steps.get(self.taken[session as usize] as usize).copied()
    }

    /// Returns the index in `to_come` for the value that `key` holds.
    fn needed(&self, key: u32) -> usize {
        let held = self.held[key as usize];
        let initial = self.registers.steps.len() + key as usize;
        if held == NOTHING { initial } else { held as usize }
    }

    fn may_come(&self, number: u32) -> bool {
        let step = self.registers.step(number);
        let held = self.held[step.key as usize];
        let (is_satisfied, own) = match step.reads {
            Source::None => (true, 0),
            // While a read of the initial state is to come, no write of the key is taken, so the
            // read is always satisfied.
            Source::Initial => (true, 1),
            Source::Of(write) => (held == write, 1),
            Source::Unclear => (false, 0),
        };
        let is_free = || self.to_come[self.needed(step.key)] == own;
        let is_turn = || self.waits[number as usize] == 0;
        is_satisfied && (!step.writes || is_free() && is_turn())
    }

    fn take(&mut self, session: u32) {
        let number = self.head(session).expect("a session that may go on has a step");
        let step = *self.registers.step(number);
        let held = self.held[step.key as usize];
        self.trail.push((number, held));
        if step.reads != Source::None {
            let needed = self.needed(step.key);
            self.to_come[needed] -= 1;
        }
        if step.writes {
            self.held[step.key as usize] = number;
        }
        for later in self.after.successors(number) {
            self.waits[*later as usize] -= 1;
        }
        self.taken[session as usize] += 1;
        self.left -= 1;
    }

    fn back_to(&mut self, trail: usize) {
        while self.trail.len() > trail {
            let (number, held) = self.trail.pop().expect("the trail is longer than `trail`");
            let step = *self.registers.step(number);
            self.held[step.key as usize] = held;
            if step.reads != Source::None {
                let needed = self.needed(step.key);
                self.to_come[needed] += 1;
            }
            for later in self.after.successors(number) {
                self.waits[*later as usize] += 1;
            }
            self.taken[step.session as usize] -= 1;
            self.left += 1;
        }
    }

    /// Returns the positions of the sessions. Equal positions have equal futures: the value of a
    /// key matters only while a read of it is still to come, and until then it is not replaced.
    fn position(&self) -> Box<[u32]> {
        self.taken.iter().copied().collect()
    }
}
