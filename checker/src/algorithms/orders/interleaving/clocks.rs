//! Derives from vector clocks which writes must come before which, to prune the search.
//!
//! For each session, the walk keeps a vector clock: how many steps of every session are in its
//! causal past. A read joins the clock of the write it returned. For each session, the last write
//! of the key in the read's past must then come before the write that was returned. A clock is
//! dropped after its last use, so memory depends on the number of values that are still to be read.
//!
//! Cost: steps × sessions, like one attempt of the search.
//!
//! Source: Mattern, "Virtual Time and Global States of Distributed Systems", 1989; Møldrup and
//! Pavlogiannis, "AWDIT", PLDI 2025.

use super::writers::Writers;
use crate::algorithms::orders::registers::{Registers, Source};
use crate::search::{Budget, Meter, Spent};

/// Returns pairs of writes of which a read shows that the first is older, without those that follow
/// from the causal order. *Requires* that `order` has causes before effects.
pub(super) fn overwrites(
    registers: &Registers<'_>,
    order: &[u32],
    budget: &Budget,
) -> Result<Vec<(u32, u32)>, Spent> {
    let mut readers = vec![0_u32; registers.versions()];
    for version in order.iter().filter_map(|step| registers.found(*step)) {
        readers[version as usize] += 1;
    }
    let width = registers.sessions.len();
    let clock_bytes = width * size_of::<u32>();
    let (mut of_session, mut of_write) = (vec![Vec::new(); width], vec![Vec::new(); order.len()]);
    let (mut writers, mut pairs, mut meter) =
        (Writers::of(registers), Vec::new(), Meter::default());
    for number in order.iter().copied() {
        let step = registers.step(number);
        let clock: &mut Vec<u32> = &mut of_session[step.session as usize];
        if step.rank == 1 {
            meter.hold(budget, clock_bytes)?;
            clock.resize(width, 0);
        }
        if let Source::Of(kept) = step.reads {
            let source: &mut Vec<u32> = &mut of_write[kept as usize];
            clock.iter_mut().zip(&*source).for_each(|(own, other)| *own = (*own).max(*other));
            let known = pairs.len();
            writers.each_last(step.key, kept, clock, source, |lost| pairs.push((lost, kept)));
            meter.hold(budget, size_of_val(&pairs[known..]))?;
            readers[kept as usize] -= 1;
            if readers[kept as usize] == 0 {
                *source = Vec::new();
                meter.give_back(clock_bytes);
            }
        }
        clock[step.session as usize] = step.rank;
        if readers[number as usize] > 0 {
            meter.hold(budget, clock_bytes)?;
            of_write[number as usize].clone_from(clock);
        }
        if step.rank as usize == registers.sessions[step.session as usize].len() {
            *clock = Vec::new();
            meter.give_back(clock_bytes);
        }
    }
    Ok(pairs)
}
