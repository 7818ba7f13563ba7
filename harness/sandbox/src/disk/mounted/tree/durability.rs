//! Changes of file contents on a mounted disk, and what fsyncs and power losses do to them.
//!
//! Changes of names and of lengths form one journal, ordered by the numbers of the book. An fsync
//! commits it up to the last change of its own inode, and a power loss leaves a prefix of the rest.
//!
//! Source: Linux, `fs/ext4/fsync.c` (`i_sync_tid` and `i_datasync_tid`).

use std::ops::Range;
use std::{fs, io};

use fuser::FileType;
use nix::errno::Errno;
use nix::fcntl::FallocateFlags;
use rand::{Rng, RngExt};
use vfs::VfsFile;

use super::{Call, Id, Open, ROOT, State, Tree, limits, locked};
use crate::disk::FileOperation;
use crate::disk::book::{Fate, What};
use crate::disk::faulty_file::Changes;
use crate::disk::orders::Operation;
use crate::disk::power::Outage;
use crate::disk::power_loss::{LossReport, restore_file};
use crate::disk::recording::{Effect, Recorder};
use crate::disk::survival::{PAGE_BYTES, Remains};

/// The changes that one sync covers. By default, these are all changes of its inode so far.
#[derive(Default)]
pub(in super::super) struct SyncScope {
    pub(in super::super) start: Option<SyncStart>,
    /// Whole pages.
    pub(in super::super) range: Option<Range<u64>>,
}

/// The ends of an inode's changes and of its part of the journal when a sync began.
#[derive(Clone, Copy)]
pub(in super::super) struct SyncStart {
    pub(super) end: u64,
    pub(super) journal_end: u64,
}

impl Tree {
    /// Writes `data`, and returns how many bytes were written. As on Linux, a write that fails has
    /// written nothing, and one that fails after its first page is short.
    pub(in super::super) fn write(
        &self,
        file: &Open,
        offset: u64,
        mut data: &[u8],
    ) -> io::Result<usize> {
        if let Err(error) = self.shared.faults.strike(Operation::Write) {
            let head = (offset.next_multiple_of(PAGE_BYTES) - offset) as usize;
            if head == 0 || head >= data.len() {
                return Err(error);
            }
            data = &data[..head];
        }
        let (length, end) = (file.length(), offset + data.len() as u64);
        // A program that writes without end must not fill the machine's memory.
        self.recorder.as_ref().map_or(Ok(()), Recorder::require_complete)?;
        let number = self.shared.ledger.next();
        file.write(data, offset)?;
        self.record_write(number, file.id, offset, data);
        let mut state = self.state();
        let inode = state.inode(file.id)?;
        let allocates = end > length.min(inode.allocated_bytes);
        // An overwrite changes only the times, and not even those within one tick of the kernel's clock.
        if allocates {
            inode.journal(self.shared.ledger.next(), true);
        }
        inode.allocated_bytes = inode.allocated_bytes.max(end.next_multiple_of(PAGE_BYTES));
        Ok(data.len())
    }

    pub(in super::super) fn truncate(&self, file: &Open, length: u64) -> io::Result<()> {
        let number = self.shared.ledger.next();
        file.set_len(length)?;
        self.record_length(number, file);
        self.journal_extents(file)
    }

    /// Carries out fallocate(2).
    pub(in super::super) fn allocate(
        &self,
        file: &Open,
        offset: u64,
        length: u64,
        mode: FallocateFlags,
    ) -> io::Result<()> {
        let clears = FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_ZERO_RANGE;
        if !(mode - clears - FallocateFlags::FALLOC_FL_KEEP_SIZE).is_empty() {
            self.note_limit(limits::REFUSED_FALLOCATE);
            return Err(Errno::EOPNOTSUPP.into());
        }
        let frees = mode.contains(FallocateFlags::FALLOC_FL_PUNCH_HOLE);
        self.shared.faults.strike(if frees { Operation::Change } else { Operation::Write })?;
        let (end, number) = (offset + length, self.shared.ledger.next());
        if mode.intersects(clears) {
            file.clear(offset..end, |offset, zeros| {
                self.record_write(number, file.id, offset, zeros);
            })?;
        }
        if !mode.contains(FallocateFlags::FALLOC_FL_KEEP_SIZE) && end > file.length() {
            file.resize(end, |file| file.allocate(end))?;
            self.record_length(number, file);
        }
        self.journal_extents(file)
    }

    fn record_length(&self, number: u64, file: &Open) {
        let effect = Effect::Resize { file: file.id, length: file.length() };
        self.record(number, (FileOperation::Resize, file.id), effect, &[]);
    }

    fn journal_extents(&self, file: &Open) -> io::Result<()> {
        let end = file.length().next_multiple_of(PAGE_BYTES);
        let mut state = self.state();
        let inode = state.inode(file.id)?;
        inode.journal(self.shared.ledger.next(), true);
        inode.allocated_bytes = inode.allocated_bytes.min(end);
        Ok(())
    }

    pub(in super::super) fn change_count(&self) -> u64 {
        self.shared.ledger.next()
    }

    /// Returns the start of a sync of `id` that begins now.
    pub(in super::super) fn sync_start(&self, id: Id, is_data_only: bool) -> io::Result<SyncStart> {
        let mut state = self.state();
        let inode = state.inode(id)?;
        let is_data_only = is_data_only && inode.kind != FileType::Directory;
        let journal_end = if is_data_only { inode.fdatasync_end } else { inode.fsync_end };
        Ok(SyncStart { end: self.change_count(), journal_end })
    }

    /// Carries out fsync(2) of a file, or fdatasync(2) if `is_data_only`.
    pub(in super::super) fn sync_within(
        &self,
        file: &Open,
        is_data_only: bool,
        scope: &SyncScope,
    ) -> io::Result<()> {
        let start = scope.start.map_or_else(|| self.sync_start(file.id, is_data_only), Ok)?;
        let sync = || match &scope.range {
            Some(range) => file.sync_with(&|below, fate| {
                locked(&self.shared.ledger).settle_range(file.id, below, range, fate);
                Ok(())
            }),
            None => file.sync(),
        };
        self.record_fsync(file.id, start, scope.range.clone(), &sync)?;
        self.commit(start.journal_end)
    }

    pub(in super::super) fn sync_directory_within(
        &self,
        id: Id,
        scope: &SyncScope,
    ) -> io::Result<()> {
        let start = scope.start.map_or_else(|| self.sync_start(id, false), Ok)?;
        self.shared.faults.strike(Operation::Sync)?;
        self.record_fsync(id, start, None, &|| self.shared.faults.power.require())?;
        self.commit(start.journal_end)
    }

    #[cfg(test)]
    pub(in super::super) fn sync(&self, file: &Open, is_data_only: bool) -> io::Result<()> {
        self.sync_within(file, is_data_only, &SyncScope::default())
    }

    #[cfg(test)]
    pub(in super::super) fn sync_directory(&self, id: Id) -> io::Result<()> {
        self.sync_directory_within(id, &SyncScope::default())
    }

    /// Makes all changes so far durable, as the kernel's writeback does in time.
    pub(in super::super) fn settle(&self) -> io::Result<()> {
        self.shared.faults.power.require()?;
        let ledger = &self.shared.ledger;
        let end = ledger.next();
        if let Some(recorder) = &self.recorder {
            let call =
                Call { operation: FileOperation::Fsync, paths: vec!["(all files)".to_owned()] };
            recorder.record(end, Some(call), Effect::SyncAll, &[]);
        }
        for id in self.state().inodes.keys() {
            ledger.settle(*id, end, Fate::Durable)?;
        }
        self.commit(end)
    }

    /// Makes the journal durable for changes with numbers below `end`.
    fn commit(&self, end: u64) -> io::Result<()> {
        let mut state = self.state();
        state.committed = state.committed.max(end);
        if state.names.commit(end) > 0 { self.forget_removed(&mut state) } else { Ok(()) }
    }

    /// Deletes removed files that no power loss can bring back, once they are closed. Other inodes
    /// stay, because it is not known whether they are open.
    fn forget_removed(&self, state: &mut State) -> io::Result<()> {
        let State { open, names, removed, inodes, .. } = state;
        open.retain(|_, file| file.strong_count() > 0);
        removed.retain(|id| inodes[id].kind == FileType::RegularFile && names.links(*id) == 0);
        for id in removed.extract_if(.., |id| !open.contains_key(id) && !names.knows(*id)) {
            inodes.remove(&id);
            fs::remove_file(self.content(id))?;
            locked(&self.shared.ledger).forget(id);
        }
        Ok(())
    }

    pub(in super::super) fn stall(&self) -> Outage<'_> {
        self.shared.faults.power.stall()
    }

    /// Discards what was not synced, except for what survives by chance. *Requires* that no server
    /// uses the files.
    pub(in super::super) fn lose_power(
        &self,
        remains: Remains,
        rng: &mut impl Rng,
    ) -> io::Result<LossReport> {
        // Linux begins writeback only after seconds, so this is the usual outcome. It is also the one
        // that shows every missing fsync.
        let remains =
            if remains != Remains::All && rng.random() { Remains::Nothing } else { remains };
        let mut state = self.state();
        // Handles of killed servers may yet have to be closed, and know the old lengths.
        state.open.clear();
        let mut files = locked(&self.shared.ledger).take_files();
        let numbers = files.values().flatten().map(|change| change.number);
        let numbers = numbers.chain(state.names.pending()).chain([u64::MAX]);
        let mut ends: Vec<u64> = numbers.filter(|number| *number >= state.committed).collect();
        ends.sort_unstable();
        let journal_end = remains.choose(&ends, rng);
        let mut lost = state.lose_names(journal_end);
        for (&id, changes) in files.iter_mut().filter(|(id, _)| state.names.links(**id) > 0) {
            // A failed fsync loses data, but no entries of the journal.
            for change in changes.iter_mut().filter(|change| change.fate == Fate::Lost) {
                if let What::Length(_) = change.undo.what {
                    change.fate = Fate::Pending;
                }
            }
            let bytes = restore_file(changes, &self.content(id), journal_end, remains, rng)?;
            lost.note_content(&state.path(id, None), bytes);
        }
        state.removed = state.inodes.keys().copied().collect();
        self.forget_removed(&mut state)?;
        let State { inodes, names, .. } = &mut *state;
        inodes.retain(|id, _| *id == ROOT || names.links(*id) > 0);
        Ok(lost)
    }

    /// Returns the limits of the simulation that the operations so far have met.
    pub(in super::super) fn limits(&self) -> Vec<&'static str> {
        if self.observes_system_calls() {
            return self.state().limits.iter().copied().collect();
        }
        let state = self.state();
        limits::OF_LIVE_RUNS.into_iter().filter(|it| state.limits.contains(it)).collect()
    }

    pub(in super::super) fn observes_system_calls(&self) -> bool {
        self.recorder.is_some()
    }

    pub(in super::super) fn records_only_contents(&self) -> bool {
        self.recorder.as_ref().is_some_and(|it| it.options.only_contents)
    }

    /// Frees the undo records of a file on a disk that never loses power.
    pub(in super::super) fn forget_changes(&self, id: Id) -> io::Result<()> {
        locked(&self.shared.ledger).forget(id);
        self.commit(self.change_count())
    }

    pub(in super::super) fn note_limit(&self, limit: &'static str) {
        self.state().limits.insert(limit);
    }

    pub(in super::super) fn has_mapped_writes(&self) -> bool {
        self.state().limits.contains(limits::MAPPED_STORES)
    }
}

impl State {
    /// Undoes the changes of names that are numbered `journal_end` or higher.
    fn lose_names(&mut self, journal_end: u64) -> LossReport {
        let (mut lost, mut before) = (LossReport::default(), Vec::new());
        for (directory, name) in self.names.pending_places().cloned() {
            before.push((
                self.path(directory, Some(&name)),
                self.names.get(directory, &name),
                directory,
                name,
            ));
        }
        lost.total.names = self.names.lose(journal_end) as u64;
        for (path, file, directory, name) in before {
            lost.note_name(&path, file, self.names.get(directory, &name));
        }
        lost
    }
}
