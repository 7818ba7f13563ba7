//! Groups questions about versions into batches, each of which one sweep answers.
//!
//! Each question has a *lane*: one bit of the word that the sweep propagates. A batch costs as much
//! as the windows of its lanes span together. So it has lanes of similar length that begin close to
//! each other, and one long window does not slow down the short ones.

use std::ops::RangeInclusive;

use crate::algorithms::orders::registers::Registers;

/// The number of lanes in a batch.
pub(super) const WIDTH: usize = u64::BITS as usize;

/// Shorter windows count as equally long.
const SHORT: u32 = 256;

/// A question about one version, which the nodes from `first` to `last` answer.
#[derive(Clone, Copy)]
pub(super) struct Lane {
    pub(super) key: u32,
    pub(super) version: u32,
    pub(super) first: u32,
    pub(super) last: u32,
}

/// Sorts `lanes` such that neighbours make good batches, with short windows first.
pub(super) fn sort(lanes: &mut [Lane]) {
    lanes.sort_by_key(|lane| ((lane.last - lane.first).max(SHORT).ilog2() / 2, lane.first));
}

/// The lanes of one sweep.
pub(super) struct Batch {
    lanes: Vec<Lane>,
    of_key: Vec<u64>,
    of_version: Vec<u64>,
}

impl Batch {
    /// Returns an empty batch for the versions of `registers`.
    pub(super) fn of(registers: &Registers<'_>) -> Batch {
        let (of_key, of_version) = (vec![0; registers.keys.len()], vec![0; registers.versions()]);
        Batch { lanes: Vec::new(), of_key, of_version }
    }

    /// Replaces the lanes by the next ones of `lanes`, sorted by key and then by the `rank` of
    /// their versions. Returns their common window, or `None` if none are left.
    pub(super) fn fill(
        &mut self,
        lanes: impl Iterator<Item = Lane>,
        rank: impl Fn(u32) -> u32,
    ) -> Option<RangeInclusive<u32>> {
        for lane in self.lanes.drain(..) {
            self.of_key[lane.key as usize] = 0;
            self.of_version[lane.version as usize] = 0;
        }
        self.lanes.extend(lanes.take(WIDTH));
        self.lanes.sort_unstable_by_key(|lane| (lane.key, rank(lane.version)));
        for (at, lane) in self.lanes.iter().enumerate() {
            self.of_key[lane.key as usize] |= 1 << at;
            self.of_version[lane.version as usize] = 1 << at;
        }
        let first = self.lanes.iter().map(|lane| lane.first).min()?;
        Some(first..=self.lanes.iter().map(|lane| lane.last).max()?)
    }

    /// Returns the bits of the lanes of `key`.
    pub(super) fn of_key(&self, key: u32) -> u64 {
        self.of_key[key as usize]
    }

    /// Returns the bit of the lane of `version`, or zero if it has none.
    pub(super) fn of_version(&self, version: u32) -> u64 {
        self.of_version[version as usize]
    }

    /// Returns the bits of the lanes of `key` whose versions are `older`. *Requires* that these
    /// have the lowest ranks.
    pub(super) fn older(&self, key: u32, older: impl Fn(u32) -> bool) -> u64 {
        let bits = self.of_key(key);
        if bits == 0 {
            return 0;
        }
        let own = &self.lanes[bits.trailing_zeros() as usize..][..bits.count_ones() as usize];
        let count = own.partition_point(|lane| older(lane.version));
        bits & !bits.unbounded_shl(count as u32)
    }

    /// Returns the lanes whose `bits` are set.
    pub(super) fn lanes(&self, bits: u64) -> impl Iterator<Item = &Lane> {
        let rests = std::iter::successors(Some(bits), |bits| Some(bits & bits.wrapping_sub(1)));
        rests.take_while(|bits| *bits != 0).map(|bits| &self.lanes[bits.trailing_zeros() as usize])
    }
}
