//! The log segment that is being written.
//!
//! Space is allocated ahead of the records, so that an fsync has to write data but no new file length. The
//! space is as large as the segment's contents, within limits, so that a small log stays a small file.
//! Recovery ignores the zeros. [`Segment::finish`] frees the unused space with an fsync, [`Segment::trim`]
//! without.
//!
//! The first write to allocated space still makes the file system record that it is in use, and an fsync
//! waits for that record. If each commit is synced, the space is therefore filled with zeros first
//! ([`Segment::fill_ahead`]): on ext4, an fsync after overwriting takes two thirds of the time. (PostgreSQL
//! fills its segments for the same reason: `wal_init_zero`.)
//!
//! Filling has a cost: small records are written twice, and one fsync in several thousand has a megabyte to
//! write. Copy-on-write file systems gain nothing from it, nor does a disk that is short of bandwidth, so a
//! segment is no longer filled after a slow fsync.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};

use instrumentation::bug::Bug;
use rand::TryRng;
use rand::rngs::SysRng;
use vfs::VfsFile;

use super::super::directory::Directory;
use super::super::format::SegmentHeader;
use crate::interface::EngineError;

/// Minimum number of bytes to allocate ahead.
const AHEAD_BYTES_MIN: u64 = 64 << 10;
/// Maximum number of bytes to allocate ahead.
const AHEAD_BYTES_MAX: u64 = 4 << 20;
/// Maximum number of bytes to fill with zeros, since the next fsync has to write all of them.
const FILLED_BYTES_MAX: u64 = 1 << 20;
/// Groups of records larger than this are not preceded by zeros: writing so much twice would cost more than
/// it saves.
const FILLED_FOR_BYTES_MAX: usize = 64 << 10;
/// An fsync that takes longer ends the filling of its segment.
const SLOW_SYNC: Duration = Duration::from_millis(250);

/// The file of a segment, shared by the thread that writes it and the one that syncs it.
#[derive(Debug)]
pub(crate) struct SegmentFile {
    number: u64,
    file: Arc<dyn VfsFile>,
    path: PathBuf,
    was_slow: AtomicBool,
}

impl SegmentFile {
    pub(super) fn number(&self) -> u64 {
        self.number
    }

    /// Waits until everything written before is durable. *Requires* that only one thread calls this at a
    /// time: of two concurrent syncs, only one gets the error of a lost write.
    pub(super) fn sync(&self) -> Result<(), EngineError> {
        let begun = Instant::now();
        let synced = self.file.sync().map_err(EngineError::io("sync", &self.path));
        self.note_sync(begun.elapsed());
        if Bug::SyncErrorIgnored.is_planted() { Ok(()) } else { synced }
    }

    pub(super) fn note_sync(&self, took: Duration) {
        self.was_slow.fetch_or(took > SLOW_SYNC, Relaxed);
    }
}

/// The log segment that is being written.
#[derive(Debug)]
pub(crate) struct Segment {
    file: Arc<SegmentFile>,
    header: SegmentHeader,
    /// Offset of the next record. Everything before it was written without an error.
    written: u64,
    /// Length of the file, including space allocated ahead.
    allocated: u64,
    /// A write or truncation failed, or the next segment may exist already. No further records are accepted.
    is_broken: bool,
}

impl Segment {
    /// Creates segment `number`, durable when this returns. Its header states that everything up to sequence
    /// `synced` is durable.
    ///
    /// *Requires* that this is true, and that `first_sequence` is greater than 0 and than `synced`.
    pub(crate) fn create(
        directory: &Directory,
        number: u64,
        first_sequence: u64,
        synced: u64,
    ) -> Result<Segment, EngineError> {
        assert!(first_sequence > 0, "sequence 0 is reserved: zeros must not form a valid record");
        assert!(
            synced < first_sequence,
            "durable sequence {synced} must be below the segment's first, {first_sequence}"
        );
        let path = directory.log(number);
        let salt = SysRng.try_next_u32().map_err(|error| {
            EngineError::io("generate a salt for", &path)(std::io::Error::other(error))
        })?;
        let header = SegmentHeader { number, first_sequence, synced, salt };
        let file = directory.vfs().create(&path).map_err(EngineError::io("create", &path))?;
        let bytes = header.encode();
        file.write_at(&bytes, 0).map_err(EngineError::io("write", &path))?;
        file.sync().map_err(EngineError::io("sync", &path))?;
        directory.sync()?;
        Ok(Segment::at(file, path, header, bytes.len() as u64))
    }

    /// Continues a segment after its first `written` bytes and cuts off the rest. Otherwise an old record
    /// there could appear to follow the next one written, if that happens to end where the old one begins.
    pub(super) fn resume(
        file: Arc<dyn VfsFile>,
        path: PathBuf,
        header: SegmentHeader,
        written: u64,
    ) -> Result<Segment, EngineError> {
        let mut segment = Segment::at(file, path, header, written);
        segment.cut()?;
        Ok(segment)
    }

    fn at(file: Arc<dyn VfsFile>, path: PathBuf, header: SegmentHeader, written: u64) -> Segment {
        let file =
            Arc::new(SegmentFile { number: header.number, file, path, was_slow: false.into() });
        Segment { file, header, written, allocated: written, is_broken: false }
    }

    /// The file, for the thread that syncs it.
    pub(crate) fn file(&self) -> &Arc<SegmentFile> {
        &self.file
    }

    pub(crate) fn number(&self) -> u64 {
        self.header.number
    }

    /// The initial value of the checksums of this segment's records.
    pub(crate) fn salt(&self) -> u32 {
        self.header.salt
    }

    /// Number of bytes written, including the header.
    pub(crate) fn bytes(&self) -> u64 {
        self.written
    }

    /// Fills the space for the next `bytes` of records, and some beyond, with zeros. Does nothing if there is
    /// enough space, or for large groups, which use allocated space as it is. After an error the segment
    /// accepts no more records.
    pub(crate) fn fill_ahead(&mut self, bytes: usize) -> Result<(), EngineError> {
        let end = self.written + bytes as u64;
        if end <= self.allocated || bytes > FILLED_FOR_BYTES_MAX || self.file.was_slow.load(Relaxed)
        {
            return Ok(());
        }
        self.unless_broken(|segment| {
            let length = end + end.clamp(AHEAD_BYTES_MIN, FILLED_BYTES_MAX);
            let zeros = vec![0; (length - segment.allocated) as usize];
            let SegmentFile { file, path, .. } = &*segment.file;
            let filled = file.write_at(&zeros, segment.allocated);
            filled.map_err(EngineError::io("write", path))?;
            segment.allocated = length;
            Ok(())
        })
    }

    /// Writes the records of a group with one system call. After an error the segment accepts no more
    /// records.
    pub(crate) fn append(&mut self, records: &[u8]) -> Result<(), EngineError> {
        self.unless_broken(|segment| {
            let end = segment.written + records.len() as u64;
            segment.allocate(end)?;
            let SegmentFile { file, path, .. } = &*segment.file;
            let written = file.write_at(records, segment.written);
            written.map_err(EngineError::io("write", path))?;
            segment.written = end;
            Ok(())
        })
    }

    /// Frees the unused space and syncs the file. *Requires* that no other sync runs; this holds once
    /// everything appended is synced.
    pub(crate) fn finish(&mut self) -> Result<(), EngineError> {
        self.unless_broken(Segment::cut)
    }

    /// Frees the unused space without an fsync. After a power loss it may be back, filled with zeros.
    pub(crate) fn trim(&mut self) -> Result<(), EngineError> {
        self.unless_broken(Segment::shorten)
    }

    /// Accepts no more records: the next segment may exist already, and would no longer continue this one.
    pub(crate) fn give_up(&mut self) {
        self.is_broken = true;
    }

    fn unless_broken(
        &mut self,
        work: impl FnOnce(&mut Segment) -> Result<(), EngineError>,
    ) -> Result<(), EngineError> {
        if self.is_broken {
            return Err(EngineError::Closed(format!(
                "writing {} failed",
                self.file.path.display()
            )));
        }
        let done = work(self);
        self.is_broken = done.is_err();
        done
    }

    fn allocate(&mut self, end: u64) -> Result<(), EngineError> {
        if end <= self.allocated {
            return Ok(());
        }
        let length = end + end.clamp(AHEAD_BYTES_MIN, AHEAD_BYTES_MAX);
        let SegmentFile { file, path, .. } = &*self.file;
        file.allocate(length).map_err(EngineError::io("allocate", path))?;
        self.allocated = length;
        Ok(())
    }

    fn shorten(&mut self) -> Result<(), EngineError> {
        let SegmentFile { file, path, .. } = &*self.file;
        file.set_len(self.written).map_err(EngineError::io("truncate", path))?;
        self.allocated = self.written;
        Ok(())
    }

    fn cut(&mut self) -> Result<(), EngineError> {
        self.shorten()?;
        self.file.sync()
    }
}
