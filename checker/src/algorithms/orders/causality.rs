//! Derives the order of writes from reads and their causal past.
//!
//! For each read of a value `w1`, and for each session, the walk finds the last write `w2` of the
//! same key in the read's past. This is a look-up by position, because a vector clock covers a
//! prefix of each session. If `w2` is not in the past of `w1`, the read implies that `w1` came
//! later than `w2`: an [`Overwrite`]. All earlier writes of that session come before `w2`, so the
//! last one is enough.
//!
//! ```text
//! session 1   w2 ──────────┐                 w2 is in the past of r, r returned w1:
//! session 2        w1 ──┐  │                 so w1 overwrote w2
//! session 3             r <┘
//! ```
//!
//! Source: Bouajjani et al., POPL 2017, §4 (bad patterns); Møldrup and Pavlogiannis, "AWDIT", PLDI
//! 2025 (causal consistency in operations × sessions).

use crate::algorithms::orders::clocks::{Halted, Visitor, walk};
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::writers::Writers;
use crate::search::Budget;

/// A read that returned `kept` although it had `lost` in its past.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Overwrite {
    /// The write that the read did not return.
    pub(crate) lost: u32,
    /// The write that the read returned. It is later than `lost`, or the read is a violation.
    pub(crate) kept: u32,
    /// The read.
    pub(crate) read: u32,
}

/// The result of the walk.
#[derive(Debug, Default)]
pub(crate) struct Met {
    /// The overwrites that reads imply, without those that already follow from the causal order.
    pub(crate) overwrites: Vec<Overwrite>,
    /// Reads of the initial state with a write of their key in the past, as (read, write).
    pub(crate) initial: Vec<(u32, u32)>,
}
/// Returns what every read implies about the writes in its past.
pub(crate) fn met(
    registers: &Registers<'_>,
    order: &[u32],
    budget: &Budget,
) -> Result<Met, Halted> {
    let mut collector =
        Collector { registers, writers: Writers::of(registers), met: Met::default() };
    walk(registers, order, budget, &mut collector)?;
    Ok(collector.met)
}

struct Collector<'r, 'l> {
    registers: &'r Registers<'l>,
    writers: Writers,
    met: Met,
}

impl Visitor for Collector<'_, '_> {
    fn visit(&mut self, number: u32, past: &[u32], source: Option<&[u32]>) {
        let step = self.registers.step(number);
        match (step.reads, source) {
            (Source::Initial, _) => {
                let first = self.writers.first(step.key, past);
                self.met.initial.extend(first.map(|write| (number, write)));
            }
            (Source::Of(kept), Some(source)) => {
                let overwrites = &mut self.met.overwrites;
                self.writers.each_last(step.key, kept, past, source, |lost| {
                    overwrites.push(Overwrite { lost, kept, read: number });
                });
            }
            _ => {}
        }
    }

    fn bytes(&self) -> usize {
        self.met.overwrites.len() * size_of::<Overwrite>()
    }
}

/// Returns those of `overwrites` in which `kept` was in the past of `lost`. Their reads are
/// violations whatever the order of writes.
pub(crate) fn certain(
    registers: &Registers<'_>,
    order: &[u32],
    mut overwrites: Vec<Overwrite>,
    budget: &Budget,
) -> Result<Vec<Overwrite>, Halted> {
    overwrites.sort_unstable();
    let mut asker = Asker { registers, overwrites, certain: Vec::new() };
    walk(registers, order, budget, &mut asker)?;
    Ok(asker.certain)
}

struct Asker<'r, 'l> {
    registers: &'r Registers<'l>,
    overwrites: Vec<Overwrite>,
    certain: Vec<Overwrite>,
}

impl Visitor for Asker<'_, '_> {
    fn visit(&mut self, number: u32, past: &[u32], _: Option<&[u32]>) {
        let from = self.overwrites.partition_point(|overwrite| overwrite.lost < number);
        let own = self.overwrites[from..].iter().take_while(|overwrite| overwrite.lost == number);
        let is_past = |overwrite: &&Overwrite| {
            let kept = self.registers.step(overwrite.kept);
            past[kept.session as usize] >= kept.rank
        };
        self.certain.extend(own.filter(is_past));
    }

    fn bytes(&self) -> usize {
        0
    }
}
