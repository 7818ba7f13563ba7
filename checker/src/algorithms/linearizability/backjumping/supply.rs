//! The updates that have not taken effect yet, indexed by label and deadline.
//!
//! Each update has a *slot* in one list, sorted by label, access and return. Equal updates form a
//! *kind*, which is a range of slots. Among them the search always takes the first that was invoked
//! in time: the earliest deadline first, and those that may never happen last. A segment tree over
//! the invocations finds it in logarithmic time, however many updates are open.

use std::cmp::Reverse;
use std::ops::Range;

use super::access::Label;
use super::problem::{Problem, group_starts};

/// In place of an invocation: the slot is empty.
const TAKEN: u32 = u32::MAX;

/// The updates that have not taken effect yet.
pub(super) struct Supply {
    /// For each slot, its update and the end of its kind.
    slots: Vec<(u32, u32)>,
    /// For each operation that is an update, its slot.
    slot_of: Vec<u32>,
    label_starts: Vec<u32>,
    /// The earliest invocation below each node. The second half has the slots, and node `n` has the
    /// children `2n` and `2n + 1`.
    tree: Vec<u32>,
}

impl Supply {
    pub(super) fn of(problem: &Problem) -> Supply {
        // Of the updates that may never happen, the later ones come first, because the earlier ones
        // fit into more places.
        let key = |number: u32| {
            let it = problem.operation(number);
            Some((problem.label_of(it.access)?, it.access, it.returned, Reverse(number)))
        };
        let mut keys: Vec<_> = (0..problem.operations.len() as u32).filter_map(key).collect();
        keys.sort_unstable();
        let leaves = (keys.len() + 1).next_power_of_two();
        let mut supply = Supply {
            slots: Vec::with_capacity(keys.len()),
            slot_of: vec![0; problem.operations.len()],
            label_starts: group_starts(problem.labels.len(), keys.iter().map(|key| key.0)),
            tree: vec![TAKEN; 2 * leaves],
        };
        for kind in keys.chunk_by(|one, other| one.1 == other.1) {
            let end = (supply.slots.len() + kind.len()) as u32;
            for &(.., Reverse(number)) in kind {
                supply.slot_of[number as usize] = supply.slots.len() as u32;
                supply.tree[leaves + supply.slots.len()] = problem.operation(number).invoked;
                supply.slots.push((number, end));
            }
        }
        for node in (1..leaves).rev() {
            supply.tree[node] = supply.tree[2 * node].min(supply.tree[2 * node + 1]);
        }
        supply
    }

    pub(super) fn update(&self, slot: u32) -> u32 {
        self.slots[slot as usize].0
    }

    pub(super) fn slot(&self, update: u32) -> u32 {
        self.slot_of[update as usize]
    }

    pub(super) fn kind_end(&self, slot: u32) -> u32 {
        self.slots[slot as usize].1
    }

    pub(super) fn all_slots(&self) -> Range<u32> {
        0..self.slots.len() as u32
    }

    pub(super) fn slots_of(&self, label: Label) -> Range<u32> {
        self.label_starts[label as usize]..self.label_starts[label as usize + 1]
    }

    pub(super) fn has(&self, update: u32) -> bool {
        self.tree[self.tree.len() / 2 + self.slot(update) as usize] != TAKEN
    }

    pub(super) fn take(&mut self, update: u32) {
        self.set(update, TAKEN);
    }

    pub(super) fn put_back(&mut self, update: u32, invoked: u32) {
        self.set(update, invoked);
    }

    fn set(&mut self, update: u32, mut earliest: u32) {
        let mut node = self.tree.len() / 2 + self.slot(update) as usize;
        while node > 0 && self.tree[node] != earliest {
            self.tree[node] = earliest;
            earliest = earliest.min(self.tree[node ^ 1]);
            node /= 2;
        }
    }

    /// Returns the first of `slots` with an update that was invoked before `line`.
    pub(super) fn first(&self, slots: Range<u32>, line: u32) -> Option<u32> {
        let leaves = self.tree.len() / 2;
        let (mut start, end) = (slots.start as usize, slots.end as usize);
        // Skips the largest subtrees that begin at `start`, until one has such an update.
        let (mut node, mut width) = (leaves + start, 1);
        while start < end && self.tree[node] >= line {
            start += width;
            node += 1;
            let levels = node.trailing_zeros();
            (node, width) = (node >> levels, width << levels);
        }
        if start >= end {
            return None;
        }
        while node < leaves {
            node = 2 * node + usize::from(self.tree[2 * node] >= line);
        }
        Some((node - leaves) as u32).filter(|slot| *slot < slots.end)
    }

    /// Returns [`Supply::first`] of each kind in `slots`.
    pub(super) fn kinds(&self, slots: Range<u32>, line: u32) -> impl Iterator<Item = u32> {
        let end = slots.end;
        let next = move |slot: &u32| self.first(self.kind_end(*slot)..end, line);
        std::iter::successors(self.first(slots, line), next)
    }
}
