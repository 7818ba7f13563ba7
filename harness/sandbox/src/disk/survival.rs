//! Draws which unsynced changes of one file survive a power loss.
//!
//! - Each sector keeps a prefix of the writes to it, independently of other sectors.
//! - Changes of the length are journaled, so a prefix of them survives. An append may end at a page
//!   boundary, and may lag behind the journal, because its blocks are allocated at writeback.
//! - A length can reach the disk before the appended data. A new block is then lost as a whole, except with
//!   [`Remains::Some`].
//! - A truncation that is undone may have zeroed the rest of its last block.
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
    /// A random part survives. Writes may be torn, as on ext4 with its default options. A new block survives whole
    /// or not at all.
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

#[derive(Debug)]
pub(super) struct Survival {
    /// One entry for each change.
    pub(super) kept: Vec<Kept>,
    /// The file's length after the power loss.
    pub(super) length: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Kept {
    Nothing,
    Length,
    /// The zeros that a truncation left in these ranges, but not its length.
    Zeros(Vec<Range<u64>>),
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
        let freed_from = self.freed_from();
        let candidates = freed_from.partition_point(|it| *it > 0);
        let written_back = remains.choose(&(0..=candidates).collect::<Vec<_>>(), rng);
        let odds = remains.choose(&[0.25, 0.5, 0.75, 0.95, 1.0], rng);
        let has_holes = remains == Remains::Some || rng.random();
        let mut kept = vec![Kept::Nothing; self.changes.len()];
        // Newest first: a sector that has a write also has all earlier ones.
        let mut on_disk = HashSet::new();
        for (index, change) in self.changes.iter().enumerate().rev() {
            let limit = if index + 1 < covered { u64::MAX } else { length };
            let range = match change.undo.what {
                What::Length(_) if self.is_journaled(change) => {
                    kept[index] = Kept::Length;
                    continue;
                }
                What::Length(new) => new..change.undo.length.min(new.next_multiple_of(PAGE_BYTES)),
                What::Write { offset, bytes } => {
                    offset..(offset + bytes).min(self.length_after(index))
                }
            };
            let range = range.start..range.end.min(limit);
            let is_ordered = !has_holes && index < covered;
            let has_new_blocks = remains != Remains::Some;
            let new_from = change.undo.length.next_multiple_of(PAGE_BYTES);
            let ranges = filter_sectors(range.clone(), |part| {
                if change.fate != Fate::Pending || part.start >= freed_from[index] {
                    return change.fate == Fate::Durable;
                }
                let unit = if has_new_blocks && part.start >= new_from {
                    PAGE_BYTES
                } else {
                    SECTOR_BYTES
                };
                let start = part.start / unit * unit;
                let sectors = start / SECTOR_BYTES..(start + unit) / SECTOR_BYTES;
                let is_required = is_ordered && part.end > change.undo.length;
                let is_drawn = index < written_back && part.start == start.max(range.start);
                if is_required || is_drawn && rng.random_bool(odds) {
                    on_disk.insert(part.start / SECTOR_BYTES);
                }
                sectors.into_iter().any(|it| on_disk.contains(&it))
            });
            kept[index] = match change.undo.what {
                What::Length(_) => Kept::Zeros(ranges),
                What::Write { .. } => Kept::Bytes(ranges),
            };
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
                    let first_page = length / PAGE_BYTES + 1;
                    length = after.min(offset + bytes);
                    // Of the gap before a sparse write, only the first boundary is listed.
                    let within = (first_page + 1).max(offset / PAGE_BYTES + 1)..;
                    let pages = [first_page]
                        .into_iter()
                        .chain(within)
                        .take_while(|it| it * PAGE_BYTES < length);
                    lengths.extend(pages.map(|page| (index + 1, page * PAGE_BYTES)));
                    if change.fate == Fate::Durable {
                        lengths.clear();
                    }
                }
                // The sync of a range can cover a write into the gap before an unsynced append.
                What::Write { offset, bytes } if change.fate == Fate::Durable => {
                    lengths.retain(|(_, it)| *it >= after.min(offset + bytes));
                    continue;
                }
                What::Write { .. } => continue,
            }
            lengths.push((index + 1, length));
        }
        lengths
    }

    /// Returns for each change the start of the blocks that undone truncations have freed by then. Writes to these
    /// offsets went to new blocks, and must not show in the old content.
    fn freed_from(self) -> Vec<u64> {
        let mut start = u64::MAX;
        let after = |change: &FileChange| {
            if let What::Length(new) = change.undo.what
                && new < change.undo.length
                && change.fate == Fate::Pending
                && !self.is_journaled(change)
            {
                start = start.min(new.next_multiple_of(PAGE_BYTES));
            }
            start
        };
        self.changes.iter().map(after).collect()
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
