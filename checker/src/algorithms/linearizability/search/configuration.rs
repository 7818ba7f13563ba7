//! A configuration of the search: the open calls that have taken effect, and the resulting state.
//!
//! At a layer, every earlier call has taken effect, and some of the open calls are *ahead*: they
//! have taken effect before they had to. The set of these has one bit for each slot, which is two
//! words if no more than 128 calls are open at once. Calls that may never happen are only counted,
//! by kind, if they were *spent* (used in the order); usually none were. So the size of a
//! configuration depends on the concurrency, and not on the length of the history.
//!
//! Equal configurations of a layer have equal futures. If two differ only in what they spent, the
//! one that spent less *covers* the other: it can do whatever the other can, in the same order,
//! because calls that may never happen are optional.

use smallvec::SmallVec;

/// A set of slots.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Slots(SmallVec<u64, 2>);

impl Slots {
    pub(super) fn contains(&self, slot: u32) -> bool {
        self.0.get(slot as usize / 64).is_some_and(|word| word >> (slot % 64) & 1 == 1)
    }

    pub(super) fn insert(&mut self, slot: u32) {
        let word = slot as usize / 64;
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        self.0[word] |= 1 << (slot % 64);
    }

    /// Invariant: the last word is not zero, so that equal sets have equal words.
    pub(super) fn remove(&mut self, slot: u32) {
        if let Some(word) = self.0.get_mut(slot as usize / 64) {
            *word &= !(1 << (slot % 64));
        }
        while self.0.last() == Some(&0) {
            self.0.pop();
        }
    }

    fn spilled(&self) -> usize {
        if self.0.spilled() { self.0.len() * 8 } else { 0 }
    }
}

/// For each kind of call that may never happen, how many took effect. Sorted by kind, without
/// zeros.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Spent(SmallVec<(u32, u32), 2>);

impl Spent {
    pub(super) fn of(&self, kind: u32) -> u32 {
        self.0.binary_search_by_key(&kind, |(own, _)| *own).map_or(0, |at| self.0[at].1)
    }

    pub(super) fn spend(&mut self, kind: u32) {
        match self.0.binary_search_by_key(&kind, |(own, _)| *own) {
            Ok(at) => self.0[at].1 += 1,
            Err(at) => self.0.insert(at, (kind, 1)),
        }
    }

    /// Whether `other` spent at least as many calls of every kind as `self`.
    pub(super) fn covers(&self, other: &Spent) -> bool {
        self.0.iter().all(|(kind, count)| *count <= other.of(*kind))
    }

    fn spilled(&self) -> usize {
        if self.0.spilled() { self.0.len() * 8 } else { 0 }
    }
}

/// The open calls that have taken effect, and the resulting state.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Core<S> {
    pub(super) ahead: Slots,
    pub(super) state: S,
}

/// A node of the search graph.
#[derive(Clone, Debug)]
pub(super) struct Configuration<S> {
    /// The return that the configuration has reached.
    pub(super) layer: u32,
    pub(super) core: Core<S>,
    pub(super) spent: Spent,
    /// The order that led here, if orders are recorded.
    pub(super) trail: u32,
}

impl<S> Configuration<S> {
    /// Estimates the bytes that a cache needs for this configuration. `weight` is the heap size of
    /// its state.
    pub(super) fn bytes(&self, weight: usize) -> usize {
        let spilled = self.core.ahead.spilled() + self.spent.spilled();
        // Counted twice: once in the visited set, once in the queue.
        2 * (size_of::<Configuration<S>>() + spilled + weight)
    }
}
