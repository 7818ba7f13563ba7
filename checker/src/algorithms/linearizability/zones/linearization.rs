//! Constructs a valid order for a linearizable key.
//!
//! Chains are sorted by the left end of their zones. Within a chain, values follow each other; each
//! update comes before the reads that found its value, and reads are sorted by invocation.
//! [`crate::zones`] proves that this order respects real time.

use super::acts::{Act, NONE};
use super::sweep::{Sweep, Value};

/// A key whose operations have a valid order.
pub struct Linearizable<'l> {
    pub(super) entries: &'l [u32],
    pub(super) sweep: Sweep,
}

impl Linearizable<'_> {
    /// Returns the numbers of the entries in an order that respects real time and that a register
    /// accepts. It leaves out failed operations, reads without an answer, reads of single replicas,
    /// and unanswered updates whose value no operation found.
    pub fn order(&self) -> Vec<u32> {
        let places = self.sweep.places();
        let mut order: Vec<(u64, u32)> = self
            .happened()
            .map(|act| {
                let Act { value, .. } = self.sweep.acts.all[act as usize];
                let chain = self.sweep.values[value as usize].chain;
                let zone = self.sweep.chains[chain as usize];
                let left = u64::from(zone.settled.min(zone.wanted));
                let is_read = self.sweep.acts.all[act as usize].is_read();
                let place = u64::from(places[value as usize]) << 1 | u64::from(is_read);
                (left << 32 | place, self.entries[act as usize])
            })
            .collect();
        order.sort_unstable();
        order.into_iter().map(|(_, number)| number).collect()
    }

    /// Returns every act that is known to have happened: it ended, or its value was found.
    fn happened(&self) -> impl Iterator<Item = u32> {
        let acts = &self.sweep.acts;
        let reads = acts.ends.iter().map(|end| *end as u32);
        let reads = reads.filter(|act| acts.all[*act as usize].is_read());
        let known = |(writer, value): &(&u32, &Value)| value.chain != NONE && **writer != NONE;
        let writers = acts.writers.iter().zip(&self.sweep.values).filter(known);
        writers.map(|(writer, _)| *writer).chain(reads)
    }
}

impl std::fmt::Debug for Linearizable<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Linearizable({} chains)", self.sweep.chains.len())
    }
}
