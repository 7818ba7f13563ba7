//! Builds the state in which some changes are lost, and as much else survives as the model allows.
//!
//! A loss takes along only later changes, so one pass from the oldest to the newest decides:
//!
//! | what is lost | takes along |
//! |---|---|
//! | a write to a sector | later writes to that sector |
//! | the growth of a file | later changes of its length |
//! | a truncation | later changes of the file |
//! | a change of a name | later changes of that name |
//! | on ext4, a change of a name or a resize | all later changes of names and lengths |

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use super::crash_point::Pending;
use super::{CrashPoint, Effect, Id, Loss, LossKind, Snapshot, split};
use crate::disk::mounted::Place;
use crate::disk::survival::{PAGE_BYTES, SECTOR_BYTES};

/// What a crash has left.
pub struct CrashState {
    /// The files.
    pub snapshot: Snapshot,
    /// The operations that did not reach the disk completely.
    pub lost: BTreeMap<usize, LossKind>,
}

/// The consequences of the losses so far for one file.
#[derive(Default)]
struct FileLosses {
    is_length_fixed: bool,
    /// The length that the file would have without losses, once it has changed.
    cached_length: Option<u64>,
    is_truncation_lost: bool,
    stale_sectors: BTreeSet<u64>,
}

struct Builder<'p> {
    point: &'p CrashPoint<'p>,
    state: CrashState,
    has_journal_ended: bool,
    stale_names: BTreeSet<&'p Place>,
    files: BTreeMap<Id, FileLosses>,
}

impl CrashPoint<'_> {
    /// Returns the state with `losses`, which are ordered by operation. Those that the model forbids are ignored.
    pub fn apply(&self, losses: &[Loss]) -> io::Result<CrashState> {
        let lost = self.unwritten.iter().map(|it| (it.operation, LossKind::Whole)).collect();
        let mut builder = Builder {
            point: self,
            state: CrashState { snapshot: self.durable.clone(), lost },
            has_journal_ended: false,
            stale_names: BTreeSet::new(),
            files: BTreeMap::new(),
        };
        let committed = self.pending.iter().filter(|it| it.is_committed);
        let last_resizes: BTreeMap<Id, usize> =
            committed.filter_map(|it| Some((it.file?, it.operation))).collect();
        for change in &self.pending {
            let own = &losses[losses.partition_point(|it| it.operation < change.operation)..];
            let own = &own[..own.partition_point(|it| it.operation == change.operation)];
            let is_length_durable =
                change.file.and_then(|it| last_resizes.get(&it)) >= Some(&change.operation);
            match change.file {
                Some(file) if !change.range.is_empty() => {
                    builder.write(file, change, own, is_length_durable)?;
                }
                _ => builder.change_metadata(change, !own.is_empty() && !is_length_durable)?,
            }
        }
        Ok(builder.state)
    }
}

impl Builder<'_> {
    fn change_metadata(&mut self, change: &Pending, mut is_lost: bool) -> io::Result<()> {
        is_lost |= self.has_journal_ended;
        match *self.point.effect(change) {
            Effect::Names(ref names) => {
                is_lost |= names.iter().any(|(place, _)| self.stale_names.contains(place));
                if is_lost {
                    self.stale_names.extend(names.iter().map(|(place, _)| place));
                } else {
                    self.state.snapshot.rename(names);
                }
            }
            Effect::Resize { file, length } => {
                let (losses, content) =
                    (self.files.entry(file).or_default(), self.state.snapshot.content(file));
                let is_truncation =
                    length < losses.cached_length.replace(length).unwrap_or(content.length);
                is_lost |= losses.is_length_fixed;
                losses.is_length_fixed = is_lost;
                losses.is_truncation_lost |= is_lost && is_truncation;
                if !is_lost {
                    content.resize(length)?;
                    losses.stale_sectors.split_off(&length.div_ceil(SECTOR_BYTES));
                }
            }
            _ => unreachable!("only names, lengths and writes are pending"),
        }
        if is_lost {
            self.state.lost.insert(change.operation, LossKind::Whole);
            self.has_journal_ended = !self.point.model.posix;
        }
        Ok(())
    }

    fn write(
        &mut self,
        file: Id,
        change: &Pending,
        own: &[Loss],
        is_length_durable: bool,
    ) -> io::Result<()> {
        let (losses, content) =
            (self.files.entry(file).or_default(), self.state.snapshot.content(file));
        let (range, length, has_holes) =
            (&change.range, content.length, self.point.model.append_holes);
        losses.cached_length = Some(losses.cached_length.unwrap_or(length).max(range.end));
        if range.end > length {
            losses.is_length_fixed |= self.has_journal_ended;
            let end = if is_length_durable {
                range.end
            } else {
                losses.appended_length(range, length, own, has_holes)
            };
            losses.is_length_fixed |= end < range.end;
            content.resize(end)?;
        }
        let mut kept: Vec<Range<u64>> = Vec::new();
        for part in split(&(range.start..range.end.min(content.length)), SECTOR_BYTES) {
            let sector = part.start / SECTOR_BYTES;
            let is_lost =
                own.iter().any(|it| it.bytes.start < part.end && part.start < it.bytes.end);
            // Without holes, the end of a file reaches the disk before a length that covers it.
            let is_forced = is_length_durable && !has_holes && (sector + 1) * SECTOR_BYTES > length;
            if is_lost && !is_forced
                || losses.is_truncation_lost
                || losses.stale_sectors.contains(&sector)
            {
                losses.stale_sectors.insert(sector);
            } else if let Some(last) = kept.last_mut().filter(|it| it.end == part.start) {
                last.end = part.end;
            } else {
                kept.push(part);
            }
        }
        for part in &kept {
            content.write(part.start, &self.point.recording.data(change.operation, part)?)?;
        }
        if kept.first() != Some(range) {
            let kind = if kept.is_empty() { LossKind::Whole } else { LossKind::Torn };
            self.state.lost.insert(change.operation, kind);
        }
        Ok(())
    }
}

impl FileLosses {
    /// Returns the length after an append to a file of `length`: its end, a page boundary within it, or the old one.
    fn appended_length(
        &self,
        range: &Range<u64>,
        length: u64,
        own: &[Loss],
        has_holes: bool,
    ) -> u64 {
        let start = length.max(range.start);
        let sector = start / SECTOR_BYTES;
        if self.is_length_fixed || !has_holes && self.stale_sectors.contains(&sector) {
            return length;
        }
        let ends_append = |it: &&Loss| {
            it.bytes.end > sector * SECTOR_BYTES && !(has_holes && it.kind == LossKind::Hole)
        };
        match own
            .iter()
            .filter(ends_append)
            .map(|it| it.bytes.start / PAGE_BYTES * PAGE_BYTES)
            .min()
        {
            Some(page) if page > start => page,
            Some(_) => length,
            None => range.end,
        }
    }
}
