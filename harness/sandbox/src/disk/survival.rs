//! Draws which unsynced changes of one file survive a power loss.
//!
//! - Each sector keeps a prefix of the writes to it, independently of other sectors.
//! - Changes of the length are journaled, so a prefix of them survives. An append may end at a page
//!   boundary, and may lag behind the journal, because its blocks are allocated at writeback.
//! - Appended data reaches the disk before the length that covers it, except with [`Remains::Some`].
//! - Writes whose fsync failed never survive.
//!
//! Source: Pillai et al., "All File Systems Are Not Created Equal", OSDI 2014, §3.

use std::collections::HashSet;
use std::ops::Range;

use rand::{Rng, RngExt};

use super::book::{Fate, FileChange, What};

/// Disks write a sector completely or not at all.
pub(super) const SECTOR_BYTES: u64 = 512;
/// The unit of writeback and of block allocation.
pub(super) const PAGE_BYTES: u64 = 4096;

/// How much survives of the changes that no fsync had made durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remains {
    /// Nothing survives.
    Nothing,
    /// A random part survives. Writes may be torn, and appended data may have holes of zeros, as on
    /// ext4 with `data=writeback`.
    Some,
    /// Everything survives, because the system had written it already. Changes lost by a failed
    /// fsync are still lost.
    All,
    /// A random part survives. Writes may be torn, but appended data has no holes, as on ext4 with
    /// `data=ordered`.
    Ordered,
}

impl Remains {
    /// Draws one of `choices`, which are sorted from the least to the most that can survive. The last
    /// is favoured, because a state is made of several draws. *Panics* if there is none.
    pub(super) fn choose<T: Copy>(self, choices: &[T], rng: &mut impl Rng) -> T {
        choices[match self {
            Remains::Nothing => 0,
            Remains::Some | Remains::Ordered if rng.random_ratio(3, 4) => {
                rng.random_range(0..choices.len())
            }
            _ => choices.len() - 1,
        }]
    }
}

/// What survives of the changes of a file.
#[derive(Debug)]
pub(super) struct Survival {
    /// One entry for each change.
    pub(super) kept: Vec<Kept>,
    /// The file's length after the power loss.
    pub(super) length: u64,
}

/// What survives of one change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kept {
    Nothing,
    /// The change of length.
    Length,
    /// These ranges of the file, as the write left them.
    Bytes(Vec<Range<u64>>),
}

/// The unsynced changes of a file at a power loss.
#[derive(Clone, Copy)]
pub(super) struct Unsynced<'a> {
    /// Oldest first.
    pub(super) changes: &'a [FileChange],
    /// The file's length after all changes.
    pub(super) length: u64,
    /// The journal has reached the disk for changes with lower numbers.
    pub(super) journal_end: u64,
}

impl Unsynced<'_> {
    pub(super) fn draw(self, remains: Remains, rng: &mut impl Rng) -> Survival {
        let (covered, length) = remains.choose(&self.lengths(), rng);
        let written_back = remains.choose(&(0..=self.lost_truncation()).collect::<Vec<_>>(), rng);
        let odds = remains.choose(&[0.25, 0.5, 0.75, 0.95, 1.0], rng);
        let mut kept = vec![Kept::Nothing; self.changes.len()];
        // Newest first: a sector that has a write also has all earlier ones.
        let mut on_disk = HashSet::new();
        for (index, change) in self.changes.iter().enumerate().rev() {
            let What::Write { offset, bytes } = change.undo.what else {
                if self.is_journaled(change) {
                    kept[index] = Kept::Length;
                }
                continue;
            };
            let limit = if index + 1 < covered { u64::MAX } else { length };
            let range = offset..(offset + bytes).min(self.length_after(index)).min(limit);
            let is_ordered = remains != Remains::Some && index < covered;
            kept[index] = Kept::Bytes(filter_sectors(range, |part| {
                let sector = part.start / SECTOR_BYTES;
                if change.fate != Fate::Pending {
                    return change.fate == Fate::Durable;
                }
                let is_required = is_ordered && part.end > change.undo.length;
                if is_required || index < written_back && rng.random_bool(odds) {
                    on_disk.insert(sector);
                }
                on_disk.contains(&sector)
            }));
        }
        Survival { kept, length }
    }

    /// Returns the lengths that the file may be left with, each after the number of changes that led
    /// to it.
    fn lengths(self) -> Vec<(usize, u64)> {
        let mut length = self.changes.first().map_or(self.length, |first| first.undo.length);
        let mut lengths = vec![(0, length)];
        for (index, change) in self.changes.iter().enumerate() {
            if !self.is_journaled(change) {
                continue;
            }
            let after = self.length_after(index);
            match change.undo.what {
                What::Length(_) => {
                    length = after;
                    lengths.clear();
                }
                What::Write { offset, bytes } if after.min(offset + bytes) > length => {
                    let first_page = length.max(offset) / PAGE_BYTES + 1;
                    length = after.min(offset + bytes);
                    let pages = first_page..length.div_ceil(PAGE_BYTES);
                    lengths.extend(pages.map(|page| (index + 1, page * PAGE_BYTES)));
                    if change.fate == Fate::Durable {
                        lengths.clear();
                    }
                }
                What::Write { .. } => continue,
            }
            lengths.push((index + 1, length));
        }
        lengths
    }

    /// Returns the index of the first truncation that is undone, or the number of changes. Later
    /// writes went to new blocks, and must not show in the old content.
    fn lost_truncation(self) -> usize {
        let is_lost = |change: &FileChange| {
            let shrinks = matches!(change.undo.what, What::Length(it) if it < change.undo.length);
            shrinks && change.fate == Fate::Pending && !self.is_journaled(change)
        };
        self.changes.iter().position(is_lost).unwrap_or(self.changes.len())
    }

    fn is_journaled(self, change: &FileChange) -> bool {
        change.fate == Fate::Durable
            || change.fate == Fate::Pending && change.number < self.journal_end
    }

    /// Returns the observed length after a change, which may have been recorded but never made.
    fn length_after(self, index: usize) -> u64 {
        self.changes.get(index + 1).map_or(self.length, |next| next.undo.length)
    }
}

/// Splits `range` at sector boundaries, and returns the parts that `keeps` accepts, merged.
fn filter_sectors(
    range: Range<u64>,
    mut keeps: impl FnMut(&Range<u64>) -> bool,
) -> Vec<Range<u64>> {
    let mut kept: Vec<Range<u64>> = Vec::new();
    let mut start = range.start;
    while start < range.end {
        let part = start..(start + 1).next_multiple_of(SECTOR_BYTES).min(range.end);
        start = part.end;
        if keeps(&part) {
            match kept.last_mut() {
                Some(last) if last.end == part.start => last.end = part.end,
                _ => kept.push(part),
            }
        }
    }
    kept
}
