//! Replays a recording, and tracks which changes are durable and which a crash could still undo.

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::content::Content;
use super::loss::{self, Loss, LossKind};
use super::{Change, Effect, Id, Recording, Snapshot, split};
use crate::disk::survival::{PAGE_BYTES, SECTOR_BYTES};

/// The guarantees of the file system. The default covers ext4 with its default options.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Model {
    /// There is no journal: only the fsync of its directory makes a name durable.
    pub posix: bool,
    /// Any sector of an append can be lost on its own, even in a new block.
    pub append_holes: bool,
}

impl Model {
    /// Returns the bytes around `offset` that a write to a file of `length` loses together. A new block stays an
    /// unwritten extent until all of it is on the disk.
    pub(super) fn unit_at(self, offset: u64, length: u64) -> Range<u64> {
        let is_new = !self.append_holes && offset >= length.next_multiple_of(PAGE_BYTES);
        let bytes = if is_new { PAGE_BYTES } else { SECTOR_BYTES };
        offset / bytes * bytes..(offset / bytes + 1) * bytes
    }
}

/// A change that is not durable.
#[derive(Clone)]
pub(super) struct Pending {
    pub(super) operation: usize,
    /// `None` for a change of names.
    pub(super) file: Option<Id>,
    /// The part of a write that is pending. Empty for other changes.
    pub(super) range: Range<u64>,
    /// Whether it is durable, but waits for earlier changes of its file that are not.
    pub(super) is_committed: bool,
    /// For a write, the length that its file had before.
    pub(super) old_length: u64,
    /// The ways to lose it alone. The first loses all of it.
    pub(super) losses: Arc<[Loss]>,
}

impl Pending {
    /// Whether it is a write that has made its file longer.
    pub(super) fn is_append(&self) -> bool {
        self.range.end > self.old_length
    }

    /// Whether it is a write to `file` that starts within `range`. `None` is the whole file.
    fn writes_to(&self, file: Id, range: Option<&Range<u64>>) -> bool {
        self.file == Some(file)
            && !self.range.is_empty()
            && range.is_none_or(|it| it.contains(&self.range.start))
    }
}

/// The disk just before one operation of a recording completes.
#[derive(Clone)]
pub struct CrashPoint<'r> {
    /// The recording that it belongs to.
    pub recording: &'r Recording,
    /// The guarantees that apply.
    pub model: Model,
    /// The index of that operation.
    pub index: usize,
    /// What programs read: the disk with its page cache.
    pub cached: Snapshot,
    pub(super) durable: Snapshot,
    /// Oldest first.
    pub(super) pending: Vec<Pending>,
    /// The number of all their `losses`.
    pub(super) loss_count: usize,
    /// The writes whose fsync failed, page by page. Linux marks their pages clean.
    pub(super) unwritten: Vec<Pending>,
}

impl<'r> CrashPoint<'r> {
    /// Returns the point before the first operation.
    pub fn first(recording: &'r Recording, model: Model) -> CrashPoint<'r> {
        let (cached, durable, pending, unwritten) = Default::default();
        CrashPoint {
            recording,
            model,
            index: 0,
            cached,
            durable,
            pending,
            loss_count: 0,
            unwritten,
        }
    }

    /// Returns the point before the operation `index`.
    pub fn at(recording: &'r Recording, model: Model, index: usize) -> io::Result<CrashPoint<'r>> {
        let mut point = CrashPoint::first(recording, model);
        point.advance_to(index).map(|()| point)
    }

    /// Moves on to a later point.
    pub fn advance_to(&mut self, index: usize) -> io::Result<()> {
        assert!(index >= self.index, "cannot go back from point {} to {index}", self.index);
        while self.index < index {
            self.replay_next()?;
            self.index += 1;
            self.restart_if_due()?;
        }
        Ok(())
    }

    pub(super) fn effect(&self, change: &Pending) -> &'r Effect {
        &self.recording.operations[change.operation].effect
    }

    fn replay_next(&mut self) -> io::Result<()> {
        let operation = &self.recording.operations[self.index];
        if let Effect::Write { file, .. } | Effect::Resize { file, .. } = operation.effect {
            for snapshot in [&mut self.cached, &mut self.durable] {
                // A program may keep writing to a file whose removal is durable.
                let Some(attributes) = snapshot.attributes(file) else { return Ok(()) };
                attributes.modified = operation.time;
            }
        }
        match operation.effect {
            Effect::Inode(id, ref attributes) => {
                for snapshot in [&mut self.cached, &mut self.durable] {
                    let is_new = snapshot.attributes(id).is_none();
                    snapshot.set_attributes(id, attributes.clone());
                    if let Some(base) = self.recording.bases.get(&id).filter(|_| is_new) {
                        *snapshot.content(id) = Content::of(base);
                    }
                }
            }
            Effect::Names(ref change) => {
                self.cached.rename(change);
                self.push(None, 0..0, vec![Loss::whole(self.index)]);
            }
            Effect::Write { file, ref range, .. } => self.write(file, range)?,
            Effect::Resize { file, length } => self.resize(file, length)?,
            Effect::Sync { inode, end, journal_end, has_failed, ref range, .. } => {
                if let Some(range) = range {
                    self.split_writes(inode, range);
                }
                if has_failed {
                    self.fail_fsync(inode, end, range.as_ref());
                } else {
                    self.fsync(inode, end, journal_end, range.as_ref())?;
                }
            }
            Effect::SyncAll => self.make_durable(&vec![true; self.pending.len()])?,
            Effect::Mark => {}
        }
        Ok(())
    }

    fn push(&mut self, file: Option<Id>, range: Range<u64>, losses: Vec<Loss>) {
        self.loss_count += losses.len();
        let old_length = file.map_or(0, |it| self.cached.content(it).length);
        self.pending.push(Pending {
            operation: self.index,
            file,
            range,
            is_committed: false,
            old_length,
            losses: losses.into(),
        });
    }

    fn write(&mut self, file: Id, range: &Range<u64>) -> io::Result<()> {
        // A page that is dirty again is written back whole.
        let pages = range.start / PAGE_BYTES..range.end.div_ceil(PAGE_BYTES);
        let is_dirtied = |it: &mut Pending| {
            it.file == Some(file) && pages.contains(&(it.range.start / PAGE_BYTES))
        };
        self.pending.extend(self.unwritten.extract_if(.., is_dirtied));
        let (data, content) = (self.recording.data(self.index, range)?, self.cached.content(file));
        let changed = content.changed_sectors(range.start, &data)?;
        let losses = loss::of_write(self.index, range, content.length, &changed, self.model);
        self.push(Some(file), range.clone(), losses);
        self.cached.content(file).write(range.start, &data)
    }

    fn resize(&mut self, file: Id, length: u64) -> io::Result<()> {
        let losses =
            loss::of_resize(self.index, self.cached.content(file).length, length, self.model);
        self.cached.content(file).resize(length)?;
        for page in self.unwritten.iter_mut().filter(|it| it.file == Some(file)) {
            page.range.end = page.range.end.min(length);
        }
        self.unwritten.retain(|it| !it.range.is_empty());
        self.push(Some(file), 0..0, losses);
        Ok(())
    }

    /// Splits the pending writes to `file`, so that each lies within `range` or outside it.
    fn split_writes(&mut self, file: Id, range: &Range<u64>) {
        for mut change in std::mem::take(&mut self.pending) {
            for edge in [range.start, range.end] {
                if change.file == Some(file) && change.range.start < edge && edge < change.range.end
                {
                    self.pending
                        .push(Pending { range: change.range.start..edge, ..change.clone() });
                    change.range.start = edge;
                }
            }
            self.pending.push(change);
        }
    }

    fn fail_fsync(&mut self, file: Id, end: u64, range: Option<&Range<u64>>) {
        let operations = &self.recording.operations;
        let is_covered = |it: &mut Pending| {
            !it.is_committed && it.writes_to(file, range) && operations[it.operation].number < end
        };
        for write in self.pending.extract_if(.., is_covered) {
            let pages = split(&write.range, PAGE_BYTES);
            self.unwritten.extend(pages.map(|range| Pending { range, ..write.clone() }));
        }
    }

    fn fsync(
        &mut self,
        inode: Id,
        end: u64,
        journal_end: u64,
        range: Option<&Range<u64>>,
    ) -> io::Result<()> {
        // Newest first, because a change that becomes durable takes along those that it depends on.
        let (mut is_journaled, mut is_covered, mut places) = (false, false, BTreeSet::new());
        let mut is_durable = vec![false; self.pending.len()];
        for (change, is_durable) in self.pending.iter_mut().zip(&mut is_durable).rev() {
            let operation = &self.recording.operations[change.operation];
            is_journaled |=
                !self.model.posix && change.range.is_empty() && operation.number < journal_end;
            if let Effect::Names(names) = &operation.effect {
                let is_needed = names.iter().any(|(place @ (directory, _), _)| {
                    *directory == inode && operation.number < end || places.contains(place)
                });
                *is_durable = if self.model.posix { is_needed } else { is_journaled };
                places.extend(names.iter().map(|(place, _)| place).filter(|_| is_needed));
            } else {
                is_covered |= change.file == Some(inode) && operation.number < end;
                *is_durable = is_covered
                    && change.file == Some(inode)
                    && (change.range.is_empty() || change.writes_to(inode, range));
                change.is_committed |= is_journaled && change.range.is_empty();
            }
        }
        // The zeros of a truncation can still be lost if they lie outside the range.
        let is_open = |it: &Pending| {
            let is_outside = |loss: &Loss| {
                loss.kind == LossKind::Hole
                    && range.is_some_and(|synced| !synced.contains(&loss.bytes.start))
            };
            it.file == Some(inode) && it.range.is_empty() && it.losses.iter().any(is_outside)
        };
        if self.pending.iter().any(is_open) {
            for (change, is_durable) in self.pending.iter_mut().zip(&mut is_durable) {
                let is_committed = std::mem::take(is_durable) && !is_open(change);
                change.is_committed |= is_committed;
            }
        }
        self.make_durable(&is_durable)
    }

    fn make_durable(&mut self, is_selected: &[bool]) -> io::Result<()> {
        let mut unlinked = Vec::new();
        for (change, is_selected) in std::mem::take(&mut self.pending).into_iter().zip(is_selected)
        {
            match *self.effect(&change) {
                Effect::Names(ref names) if *is_selected => {
                    unlinked.extend(self.durable.rename(names));
                }
                Effect::Resize { file, length } if *is_selected => {
                    self.durable.content(file).resize(length)?;
                    // The sync of a range leaves earlier writes pending, which must not undo a truncation.
                    self.pending.retain_mut(|it| {
                        if !it.writes_to(file, None) {
                            return true;
                        }
                        it.range.end = it.range.end.min(length);
                        !it.range.is_empty()
                    });
                }
                Effect::Write { file, .. } if *is_selected => {
                    let data = self.recording.data(change.operation, &change.range)?;
                    self.durable.content(file).write(change.range.start, &data)?;
                }
                _ => self.pending.push(change),
            }
        }
        if !unlinked.is_empty() {
            self.forget_unreachable(&unlinked);
        }
        self.loss_count =
            self.pending.iter().filter(|it| !it.is_committed).map(|it| it.losses.len()).sum();
        Ok(())
    }

    /// Drops those of `inodes` that no crash can bring back.
    fn forget_unreachable(&mut self, inodes: &[Id]) {
        let mut named = self.durable.named();
        named.extend(
            self.pending.iter().filter_map(|it| self.names(it)).flatten().filter_map(|(_, id)| *id),
        );
        for &id in inodes.iter().filter(|id| !named.contains(id)) {
            self.durable.forget(id);
            self.cached.forget(id);
            self.pending.retain(|it| it.file != Some(id));
            self.unwritten.retain(|it| it.file != Some(id));
        }
    }

    fn names(&self, change: &Pending) -> Option<&'r Change> {
        if let Effect::Names(names) = self.effect(change) { Some(names) } else { None }
    }
}
