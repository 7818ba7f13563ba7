//! Builds the state in which some changes are lost, and as much else survives as the model allows.
//!
//! A loss takes along only later changes, so one pass from the oldest to the newest decides:
//!
//! | what is lost | takes along |
//! |---|---|
//! | a write to a sector | later writes to that sector |
//! | a write to a new block | all writes to that block |
//! | the growth of a file | later changes of its length |
//! | a truncation | later writes to the blocks that it frees |
//! | a change of a name | later changes of that name |
//! | on ext4, a change of a name or a resize | all later changes of names and lengths |

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;

use super::crash_point::Pending;
use super::{Change, CrashPoint, Effect, Id, Loss, LossKind, Snapshot, split};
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
struct FileLosses {
    /// Until the state is complete, the content may go on beyond it, with bytes that a truncation failed to clear.
    length: u64,
    is_length_fixed: bool,
    /// The length that the file would have without losses.
    cached_length: u64,
    /// The start of the blocks that a lost truncation has freed. Later writes to these offsets went to other blocks.
    freed_from: u64,
    stale_sectors: BTreeSet<u64>,
    has_zero_tail: bool,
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
        let durable_lengths: BTreeMap<Id, usize> = self
            .pending
            .iter()
            .enumerate()
            .filter(|(_, it)| it.is_committed && (it.range.is_empty() || it.is_append()))
            .filter_map(|(index, it)| Some((it.file?, index)))
            .collect();
        for (index, change) in self.pending.iter().enumerate() {
            let losses = if change.is_committed { &[] } else { losses };
            let own = &losses[losses.partition_point(|it| it.operation < change.operation)..];
            let own = &own[..own.partition_point(|it| it.operation == change.operation)];
            let is_length_durable =
                change.file.and_then(|it| durable_lengths.get(&it)) >= Some(&index);
            match *self.effect(change) {
                Effect::Write { file, .. } => {
                    builder.write(file, change, own, is_length_durable)?;
                }
                Effect::Resize { file, length } => {
                    let kind = builder.resize(file, length, own, is_length_durable)?;
                    builder.note_metadata(change, kind);
                }
                Effect::Names(ref names) => {
                    let kind = builder.rename(names, !own.is_empty());
                    builder.note_metadata(change, kind);
                }
                _ => unreachable!("only names, lengths and writes are pending"),
            }
        }
        builder.state.snapshot.has_zero_tail = builder.files.values().any(|it| it.has_zero_tail);
        for (file, losses) in builder.files {
            builder.state.snapshot.content(file).resize(losses.length)?;
        }
        Ok(builder.state)
    }
}

impl<'p> Builder<'p> {
    fn note_metadata(&mut self, change: &Pending, loss: Option<LossKind>) {
        if let Some(kind) = loss {
            self.state.lost.insert(change.operation, kind);
            self.has_journal_ended = !self.point.model.posix;
        }
    }

    fn rename(&mut self, names: &'p Change, is_lost: bool) -> Option<LossKind> {
        let places = || names.iter().map(|(place, _)| place);
        if is_lost || self.has_journal_ended || places().any(|it| self.stale_names.contains(it)) {
            self.stale_names.extend(places());
            return Some(LossKind::Whole);
        }
        self.state.snapshot.rename(names);
        None
    }

    fn resize(
        &mut self,
        file: Id,
        length: u64,
        own: &[Loss],
        is_durable: bool,
    ) -> io::Result<Option<LossKind>> {
        let model = self.point.model;
        let content = self.state.snapshot.content(file);
        let losses = self.files.entry(file).or_insert_with(|| FileLosses::new(content.length));
        let is_truncation = length < std::mem::replace(&mut losses.cached_length, length);
        let block_end = length.next_multiple_of(PAGE_BYTES);
        losses.is_length_fixed |=
            self.has_journal_ended || !is_durable && own.iter().any(|it| it.kind != LossKind::Hole);
        let is_lost = losses.is_length_fixed;
        let mut kind = is_lost.then_some(LossKind::Whole);
        if is_lost && is_truncation {
            losses.freed_from = losses.freed_from.min(block_end);
        } else if !is_lost {
            content.resize(content.length.clamp(length, block_end))?;
            losses.has_zero_tail &= length >= losses.length;
            losses.length = length;
            losses.stale_sectors.split_off(&(block_end / SECTOR_BYTES));
        }
        // ext4 writes the zeros before it commits the truncation, and XFS does not.
        let is_forced = !is_lost && !model.posix;
        let tail = length..block_end.min(content.length);
        for part in split(&tail, SECTOR_BYTES).filter(|_| is_truncation) {
            // A truncation that another loss takes along is lost as a whole.
            let is_missing = is_lost && own.is_empty() || overlaps(own, &part);
            if is_forced || losses.keeps(&part, is_missing) {
                content.write(part.start, &vec![0; (part.end - part.start) as usize])?;
                kind = if is_lost { Some(LossKind::Torn) } else { kind };
            } else {
                kind = kind.or(Some(LossKind::Hole));
            }
        }
        Ok(kind)
    }

    fn write(
        &mut self,
        file: Id,
        change: &Pending,
        own: &[Loss],
        is_length_durable: bool,
    ) -> io::Result<()> {
        let model = self.point.model;
        let content = self.state.snapshot.content(file);
        let losses = self.files.entry(file).or_insert_with(|| FileLosses::new(content.length));
        let range = &change.range;
        let length = losses.length;
        losses.cached_length = losses.cached_length.max(range.end);
        if range.end > length {
            losses.is_length_fixed |= self.has_journal_ended;
            losses.length =
                if is_length_durable { range.end } else { losses.appended_length(range, own) };
            losses.is_length_fixed |= losses.length < range.end;
            content.resize(losses.length.max(content.length))?;
        }
        let mut kept: Vec<Range<u64>> = Vec::new();
        for part in split(&(range.start..range.end.min(losses.length)), SECTOR_BYTES) {
            let unit = model.unit_at(part.start, change.old_length);
            let written = unit.start.max(range.start)..unit.end.min(range.end).min(losses.length);
            if !losses.keeps(&unit, overlaps(own, &written)) {
                continue;
            }
            match kept.last_mut() {
                Some(last) if last.end == part.start => last.end = part.end,
                _ => kept.push(part),
            }
        }
        for part in &kept {
            content.write(part.start, &self.point.recording.data(change.operation, part)?)?;
        }
        if losses.length > length {
            losses.has_zero_tail =
                losses.length > range.start && kept.last().is_none_or(|it| it.end < losses.length);
        }
        if kept.first() != Some(range) {
            let has_grown = losses.length > length && !is_length_durable;
            let kind = if kept.is_empty() && !has_grown { LossKind::Whole } else { LossKind::Torn };
            self.state.lost.insert(change.operation, kind);
        }
        Ok(())
    }
}

fn overlaps(losses: &[Loss], bytes: &Range<u64>) -> bool {
    losses.iter().any(|it| it.bytes.start < bytes.end && bytes.start < it.bytes.end)
}

impl FileLosses {
    fn new(length: u64) -> FileLosses {
        FileLosses {
            length,
            is_length_fixed: false,
            cached_length: length,
            freed_from: u64::MAX,
            stale_sectors: BTreeSet::new(),
            has_zero_tail: false,
        }
    }

    /// Returns whether a change of one sector or new block reaches the disk. If not, no later one does.
    fn keeps(&mut self, unit: &Range<u64>, is_lost: bool) -> bool {
        let sectors = unit.start / SECTOR_BYTES..unit.end.div_ceil(SECTOR_BYTES);
        if self.stale_sectors.contains(&sectors.start) || unit.start >= self.freed_from {
            return false;
        }
        self.stale_sectors.extend(sectors.filter(|_| is_lost));
        !is_lost
    }

    /// Returns the length after an append: its end, a page boundary before that, or the old length.
    fn appended_length(&self, range: &Range<u64>, own: &[Loss]) -> u64 {
        let start = self.length.max(range.start);
        let sector = start / SECTOR_BYTES;
        if self.is_length_fixed {
            return self.length;
        }
        let ends_append =
            |it: &&Loss| it.bytes.end > sector * SECTOR_BYTES && it.kind != LossKind::Hole;
        match own
            .iter()
            .filter(ends_append)
            .map(|it| it.bytes.start / PAGE_BYTES * PAGE_BYTES)
            .min()
        {
            Some(page) => page.max(self.length),
            None => range.end,
        }
    }
}
