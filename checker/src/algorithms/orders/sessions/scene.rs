//! Reduces a store to the steps that are needed to find and explain a violation.
//!
//! ```text
//! order   a  b  c  d  e  f  g  h  i  j  k  l
//!               w     w        r                 writes on one cycle, and the last read of any of them
//!               ╰──────────────╯                 the scene
//! ```
//!
//! The order of two suspects follows only from steps that wrote or read one of them, and in every
//! causal order the paths between these steps lie in between. So no step outside the scene can add
//! a proof or shorten one. A read whose source is outside says nothing here: if it implied an order
//! of two suspects, its source would be a suspect too.
//!
//! The initial state comes before all writes of its key. If a read returned it after a write, the
//! scene contains everything since the first write of the key, which can be long. Other scenes are
//! mostly short, because most values are overwritten soon.

use crate::algorithms::orders::causality::{Met, met};
use crate::algorithms::orders::clocks::Halted;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::algorithms::orders::sessions::suspects::Suspects;
use crate::algorithms::orders::stretches::Stretches;
use crate::search::Budget;

/// The part of a store in which guarantees may have been broken.
pub(crate) struct Scene<'l> {
    /// The store, reduced to this part.
    pub(crate) registers: Registers<'l>,
    /// The steps of this part, causes before effects.
    pub(crate) order: Vec<u32>,
    pub(crate) suspects: Suspects,
}

impl<'l> Scene<'l> {
    /// Returns the scene of `registers`, or `None` if every guarantee was kept. *Requires* that
    /// `order` has causes before effects.
    pub(crate) fn of(
        registers: &Registers<'l>,
        order: &[u32],
        is_real_time: bool,
        budget: &Budget,
    ) -> Result<Option<Scene<'l>>, Halted> {
        let Met { overwrites, initial } = met(registers, order, budget)?;
        let suspects = Suspects::of(registers, order, &overwrites, is_real_time);
        if suspects.is_empty() && initial.is_empty() {
            return Ok(None);
        }
        let bare = initial.iter().map(|(read, _)| *read);
        let is_part = parts(registers, order, &stretches(registers, order, &suspects, bare));
        let steps = 0..order.len() as u32;
        let part: Vec<u32> = steps.filter(|step| is_part[*step as usize]).collect();
        let place = |step: &u32| part.binary_search(step).expect("`part` has every step") as u32;
        let order = order.iter().filter(|step| is_part[**step as usize]).map(place).collect();
        let suspects = suspects.among(&part);
        Ok(Some(Scene { registers: registers.only(&part), order, suspects }))
    }
}

/// Returns the parts of `order` that belong to the scene: for each cycle, from its first suspect to
/// the last step that is a suspect or read from one; and for each of the `bare` reads, which
/// wrongly returned the initial state, from the first write of the key to the read.
fn stretches(
    registers: &Registers<'_>,
    order: &[u32],
    suspects: &Suspects,
    bare: impl Iterator<Item = u32>,
) -> Stretches {
    let mut first_write = vec![0; registers.keys.len()];
    for write in order.iter().rev().filter(|step| registers.step(**step).writes) {
        first_write[registers.step(*write).key as usize] = *write;
    }
    let bare = bare.map(|read| (read, first_write[registers.step(read).key as usize]));
    let cycles = (0..).zip(&registers.steps).flat_map(|(number, step)| {
        let source = match step.reads {
            Source::Of(write) => suspects.first_beside(write),
            _ => None,
        };
        let firsts = suspects.first_beside(number).into_iter().chain(source);
        firsts.map(move |first| (number, first))
    });
    Stretches::of(order, cycles.chain(bare))
}

/// Returns for each step whether it is in one of `stretches`, or proves that an unanswered write
/// there happened.
fn parts(registers: &Registers<'_>, order: &[u32], stretches: &Stretches) -> Vec<bool> {
    let steps = 0..order.len() as u32;
    let mut is_part: Vec<bool> = steps.map(|step| stretches.covers(step)).collect();
    for step in order {
        if let Source::Of(write) = registers.step(*step).reads {
            is_part[*step as usize] |= is_part[write as usize] && !registers.entry(write).is_ok();
        }
    }
    is_part
}
