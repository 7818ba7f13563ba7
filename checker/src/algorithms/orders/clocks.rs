//! Walks over all steps with vector clocks, causes before effects.
//!
//! For each session, the walk keeps a vector clock: how many steps of every other session are in
//! its causal past. A read joins the clock of the write it returned. A write whose value will be
//! read stores a copy of its clock, which is dropped after the last reader. So memory depends on
//! the number of values that are still to be read, and not on the length of the history.
//!
//! Cost: steps × sessions; joins are simple loops over arrays.
//!
//! Source: Mattern, "Virtual Time and Global States of Distributed Systems", 1989; Møldrup and
//! Pavlogiannis, "AWDIT", PLDI 2025. Difference: clocks are dropped after the last reader.

use crate::algorithms::orders::registers::{Registers, Source};
use crate::gaps::reason::{Reason, Undecided};
use crate::search::Budget;

/// Why the walk stopped early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Halted {
    /// Clocks and overwrites exceeded the limit of bytes.
    Bytes(usize),
    /// The caller stopped the walk, because its time budget was spent.
    Stopped,
}

impl Halted {
    /// Returns why the verdict is unknown.
    pub(crate) fn undecided(&self) -> Undecided {
        let reason =
            if matches!(self, Halted::Stopped) { Reason::TimeBudget } else { Reason::SearchLimit };
        reason.because(format!("the graph traversal gave up {self}"))
    }
}

impl std::fmt::Display for Halted {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Halted::Bytes(limit) => write!(f, "after {limit} bytes of vector clocks"),
            Halted::Stopped => f.write_str("at its time limit"),
        }
    }
}
/// Receives each step of a walk, with its causal past and the clock of the write it read.
pub(crate) trait Visitor {
    /// Visits the read or write `step`. A clock has the number of steps of each session in the
    /// past; `past` does not yet count `step` itself.
    fn visit(&mut self, step: u32, past: &[u32], source: Option<&[u32]>);
    /// Visits `write` with the clock of what its server must have held when it accepted the write.
    /// Only called if writes follow reads.
    fn accept(&mut self, _write: u32, _held: &[u32]) {}
    /// Returns the bytes that the visitor has stored so far.
    fn bytes(&self) -> usize;
}

/// Visits every step with its clock. *Requires* that `order` has causes before effects.
pub(crate) fn walk(
    registers: &Registers<'_>,
    order: &[u32],
    budget: &Budget,
    visitor: &mut impl Visitor,
) -> Result<(), Halted> {
    let mut clocks = Clocks::of(registers);
    for number in order {
        let bytes = clocks.pool.bytes() + visitor.bytes();
        if bytes > budget.bytes {
            return Err(Halted::Bytes(budget.bytes));
        }
        if budget.is_stopped() {
            return Err(Halted::Stopped);
        }
        clocks.take(*number, visitor);
    }
    Ok(())
}

/// A pool of vector clocks of one width in a single allocation.
pub(crate) struct Pool {
    width: usize,
    clocks: Vec<u32>,
    free: Vec<u32>,
}

/// Marks a missing clock.
pub(crate) const NOWHERE: u32 = u32::MAX;

impl Pool {
    /// Creates an empty pool of clocks with `width` sessions.
    pub(crate) fn of(width: usize) -> Pool {
        Pool { width, clocks: Vec::new(), free: Vec::new() }
    }

    /// Returns the size of all clocks in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.clocks.len() * size_of::<u32>()
    }

    fn range(&self, place: u32) -> std::ops::Range<usize> {
        let from = place as usize * self.width;
        from..from + self.width
    }

    /// Returns the clock at `place`.
    pub(crate) fn clock(&self, place: u32) -> &[u32] {
        &self.clocks[self.range(place)]
    }

    /// Makes the clock at `place` cover `rank` steps of `session`.
    pub(crate) fn set(&mut self, place: u32, session: usize, rank: u32) {
        self.clocks[place as usize * self.width + session] = rank;
    }

    /// Resets the clock at `place` to zeros.
    pub(crate) fn clear(&mut self, place: u32) {
        let range = self.range(place);
        self.clocks[range].fill(0);
    }

    /// Returns a free place. Its clock has arbitrary content.
    fn place(&mut self) -> u32 {
        self.free.pop().unwrap_or_else(|| {
            let place = (self.clocks.len() / self.width) as u32;
            self.clocks.resize(self.clocks.len() + self.width, 0);
            place
        })
    }

    /// Allocates a clock of zeros and returns its place.
    pub(crate) fn empty(&mut self) -> u32 {
        let place = self.place();
        self.clear(place);
        place
    }

    /// Allocates a copy of the clock at `place` and returns its place.
    pub(crate) fn copy(&mut self, place: u32) -> u32 {
        let copy = self.place();
        self.assign(copy, place);
        copy
    }

    /// Copies the clock at `from` to `own`.
    pub(crate) fn assign(&mut self, own: u32, from: u32) {
        let from = self.range(from);
        self.clocks.copy_within(from, own as usize * self.width);
    }

    /// Frees the clock at `place`.
    pub(crate) fn release(&mut self, place: u32) {
        self.free.push(place);
    }

    /// Joins the clock at `from` into the one at `own`: the maximum for each session.
    pub(crate) fn join(&mut self, own: u32, from: u32) {
        if own == from {
            return;
        }
        let (own, from, width) =
            (own as usize * self.width, from as usize * self.width, self.width);
        let (low, high) = self.clocks.split_at_mut(own.max(from));
        let (mine, other) = if own < from {
            (&mut low[own..own + width], &high[..width])
        } else {
            (&mut high[..width], &low[from..from + width])
        };
        for (mine, other) in mine.iter_mut().zip(other) {
            *mine = (*mine).max(*other);
        }
    }
}

/// Returns for each step how many reads return its value.
pub(crate) fn readers(registers: &Registers<'_>) -> Vec<u32> {
    let mut readers = vec![0; registers.steps.len()];
    for step in &registers.steps {
        if let Source::Of(write) = step.reads {
            readers[write as usize] += 1;
        }
    }
    readers
}

/// The clocks that are still needed.
struct Clocks<'r, 'l> {
    registers: &'r Registers<'l>,
    pool: Pool,
    /// The clock of each session while it runs, and of each write while reads of it are still to
    /// come.
    of_session: Vec<u32>,
    of_write: Vec<u32>,
    readers: Vec<u32>,
}

impl<'r, 'l> Clocks<'r, 'l> {
    fn of(registers: &'r Registers<'l>) -> Clocks<'r, 'l> {
        let (steps, width) = (registers.steps.len(), registers.sessions.len());
        Clocks {
            registers,
            pool: Pool::of(width),
            of_session: vec![NOWHERE; width],
            of_write: vec![NOWHERE; steps],
            readers: readers(registers),
        }
    }

    /// Returns the clock of `session`, which starts with zeros.
    fn of_session(&mut self, session: usize) -> u32 {
        if self.of_session[session] == NOWHERE {
            self.of_session[session] = self.pool.empty();
        }
        self.of_session[session]
    }

    fn take(&mut self, number: u32, visitor: &mut impl Visitor) {
        let step = *self.registers.step(number);
        let session = step.session as usize;
        let own = self.of_session(session);
        if let Source::Of(write) = step.reads {
            let from = self.of_write[write as usize];
            self.pool.join(own, from);
            visitor.visit(number, self.pool.clock(own), Some(self.pool.clock(from)));
            self.readers[write as usize] -= 1;
            if self.readers[write as usize] == 0 {
                self.pool.release(from);
            }
        } else {
            visitor.visit(number, self.pool.clock(own), None);
        }
        self.pool.set(own, session, step.rank);
        if self.readers[number as usize] > 0 {
            self.of_write[number as usize] = self.pool.copy(own);
        }
        if step.rank as usize == self.registers.sessions[session].len() {
            self.pool.release(own);
        }
    }
}
