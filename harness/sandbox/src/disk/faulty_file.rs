//! An open file of a disk under test, with the faults that are ordered for that disk.
//!
//! Before each change it is recorded how to undo it, and after an fsync that the change is durable.
//! A write that fails by order has written the first half of its bytes. An fsync that fails by
//! order does not reach the system: the data it should have covered can still be read, is lost at a
//! power loss, and a later successful fsync does not change that (as on Linux, which marks the
//! pages clean).

use std::fmt::Debug;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use rustix::fs::{SeekFrom, seek};
use rustix::io::Errno;
use vfs::VfsFile;

use super::book::{Fate, FileId, Undo, What};
use super::orders::{Faults, Operation};
use crate::disk::point::Step;
use crate::mutex::locked;

pub(super) static ZEROS: [u8; 64 << 10] = [0; _];

/// Where changes of files are recorded.
pub(super) trait Changes: Debug + Send + Sync {
    /// Returns the number that the next change will have.
    fn next(&self) -> u64;
    /// Records that a file is about to change. If this returns an error, the change must not be made.
    fn change(&self, file: FileId, undo: Undo) -> io::Result<()>;
    /// Records that an fsync of a file has covered its changes below a number, or failed to.
    fn settle(&self, file: FileId, below: u64, fate: Fate) -> io::Result<()>;
}

#[derive(Debug)]
pub(super) struct Shared<L> {
    pub(super) ledger: L,
    pub(super) faults: Faults,
}

/// An open file, shared by all its handles.
#[derive(Debug)]
pub(super) struct FaultyFile<L> {
    pub(super) id: FileId,
    file: Arc<dyn VfsFile>,
    /// Path under which the file was first opened.
    path: PathBuf,
    /// Whether no other file ever gets that path, so that holes can be looked up through it.
    owns_path: bool,
    /// Locked while the file changes, so that ledger and file see changes in the same order.
    extent: Mutex<Extent>,
    shared: Arc<Shared<L>>,
}

/// Sizes that are cached to avoid a system call before each write.
#[derive(Clone, Copy, Debug)]
struct Extent {
    length: u64,
    /// Everything from this offset on is zero: preallocated space, of which nothing need be saved.
    content: u64,
}

impl<L: Changes> FaultyFile<L> {
    pub(super) fn new(
        id: FileId,
        file: Arc<dyn VfsFile>,
        path: &Path,
        shared: &Arc<Shared<L>>,
    ) -> io::Result<FaultyFile<L>> {
        let length = file.len()?;
        let extent = Mutex::new(Extent { length, content: length });
        Ok(FaultyFile {
            id,
            file,
            path: path.to_owned(),
            owns_path: false,
            extent,
            shared: Arc::clone(shared),
        })
    }

    /// Declares that no other file ever gets its path. Its holes then cost neither memory nor time.
    pub(super) fn owning_path(self) -> FaultyFile<L> {
        FaultyFile { owns_path: true, ..self }
    }

    /// Returns the parts of `range` that may hold data. A short range is not searched for holes.
    fn without_holes(&self, range: Range<u64>) -> io::Result<Vec<Range<u64>>> {
        let is_searched = self.owns_path && range.end > range.start + ZEROS.len() as u64;
        let Some(Ok(file)) = is_searched.then(|| File::open(&self.path)) else {
            return Ok(vec![range]);
        };
        let mut parts = Vec::new();
        let mut offset = range.start;
        loop {
            match seek(&file, SeekFrom::Data(offset)) {
                Ok(start) if start < range.end => {
                    offset = seek(&file, SeekFrom::Hole(start))?;
                    parts.push(start..offset.min(range.end));
                }
                Ok(_) | Err(Errno::NXIO) => return Ok(parts),
                Err(error) => return Err(error.into()),
            }
        }
    }

    pub(super) fn length(&self) -> u64 {
        locked(&self.extent).length
    }

    /// Returns the bytes from `begin` to `end`, as far as the file goes, without zeros at the end.
    fn old(&self, extent: Extent, begin: u64, end: u64) -> io::Result<Vec<u8>> {
        let bytes = self.skip_zeros(begin, end.min(extent.content))?.saturating_sub(begin);
        let mut old = vec![0; usize::try_from(bytes).map_err(|_| ErrorKind::FileTooLarge)?];
        self.file.read_at(&mut old, begin)?;
        let content = old.iter().rposition(|&byte| byte != 0).map_or(0, |last| last + 1);
        old.truncate(content);
        Ok(old)
    }

    /// Moves `end` back towards `begin` over chunks of zeros. Servers truncate logs with many megabytes
    /// of preallocated space at each start.
    fn skip_zeros(&self, begin: u64, mut end: u64) -> io::Result<u64> {
        let mut chunk = Vec::new();
        while end > begin + ZEROS.len() as u64 {
            chunk.resize(ZEROS.len(), 0);
            self.file.read_at(&mut chunk, end - ZEROS.len() as u64)?;
            if chunk != ZEROS {
                break;
            }
            end -= ZEROS.len() as u64;
        }
        Ok(end)
    }

    /// Overwrites `range` with zeros, without extending the file, and shows each write to `observe`.
    pub(super) fn clear(&self, range: Range<u64>, observe: impl Fn(u64, &[u8])) -> io::Result<()> {
        let end = range.end.min(locked(&self.extent).content);
        for part in self.without_holes(range.start..end)? {
            for offset in part.clone().step_by(ZEROS.len()) {
                let zeros = &ZEROS[..ZEROS.len().min((part.end - offset) as usize)];
                self.write(zeros, offset)?;
                observe(offset, zeros);
            }
        }
        Ok(())
    }

    /// Writes `bytes`, regardless of ordered faults.
    pub(super) fn write(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        if bytes.is_empty() {
            return Ok(());
        }
        let mut extent = locked(&self.extent);
        let end = offset + bytes.len() as u64;
        let old = self.old(*extent, offset, end)?;
        let what = What::Write { offset, bytes: bytes.len() as u64 };
        let undo = Undo { what, length: extent.length, old, beyond_holes: Vec::new() };
        self.shared.ledger.change(self.id, undo)?;
        // Updated before the write, which may fail halfway.
        extent.content = extent.content.max(end);
        let written = self.file.write_at(bytes, offset);
        extent.length = if written.is_ok() { extent.length.max(end) } else { self.file.len()? };
        extent.content = extent.content.min(extent.length);
        written
    }

    /// Syncs the file, and lets `settle` record the fate of the changes below a number.
    pub(super) fn sync_with(&self, settle: &dyn Fn(u64, Fate) -> io::Result<()>) -> io::Result<()> {
        let below = {
            let _no_write_is_half_done = locked(&self.extent);
            self.shared.ledger.next()
        };
        let struck = self.shared.faults.strike(Operation::Sync);
        let synced = struck.and_then(|()| self.file.sync());
        self.shared.faults.power.require()?;
        let fate = if synced.is_ok() { Fate::Durable } else { Fate::Lost };
        settle(below, fate)?;
        synced?;
        self.shared.faults.reach(Step::Synced, &self.path)
    }

    pub(super) fn resize(
        &self,
        length: u64,
        resize: impl FnOnce(&dyn VfsFile) -> io::Result<()>,
    ) -> io::Result<()> {
        let mut extent = locked(&self.extent);
        let mut undo = Undo {
            what: What::Length(length),
            length: extent.length,
            old: Vec::new(),
            beyond_holes: Vec::new(),
        };
        for part in self.without_holes(length..extent.content)? {
            let old = self.old(*extent, part.start, part.end)?;
            if part.start == length {
                undo.old = old;
            } else {
                undo.beyond_holes.push((part.start, old));
            }
        }
        self.shared.ledger.change(self.id, undo)?;
        let resized = resize(&*self.file);
        extent.length = self.file.len()?;
        extent.content = extent.content.min(extent.length);
        resized
    }
}

impl<L: Changes> VfsFile for FaultyFile<L> {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let struck = self.shared.faults.strike(Operation::Write);
        let half = &bytes[..bytes.len() / 2];
        if bytes.iter().all(|&byte| byte == 0) {
            // Zeros are written to preallocate space, and are not a step at which a crash can be
            // ordered.
            self.write(if struck.is_ok() { bytes } else { half }, offset)?;
            return struck;
        }
        let bytes = if struck.is_ok() { bytes } else { half };
        if self.shared.faults.is_last(Step::HalfWritten, &self.path)? {
            self.write(half, offset)?;
            self.shared.faults.reach(Step::HalfWritten, &self.path)?;
        }
        self.write(bytes, offset)?;
        self.shared.faults.reach(Step::Written, &self.path)?;
        struck
    }

    fn allocate(&self, length: u64) -> io::Result<()> {
        self.shared.faults.strike(Operation::Write)?;
        if length <= locked(&self.extent).length {
            return self.file.allocate(length);
        }
        self.resize(length, |file| file.allocate(length))
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.shared.faults.strike(Operation::Change)?;
        self.resize(length, |file| file.set_len(length))
    }

    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn sync(&self) -> io::Result<()> {
        self.sync_with(&|below, fate| self.shared.ledger.settle(self.id, below, fate))
    }
}
