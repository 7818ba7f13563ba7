//! Reads a log segment through a sliding window, so that memory is bounded by its longest record and not by
//! its length.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use vfs::VfsFile;

use super::super::directory::{Directory, TemporaryFile};
use crate::interface::EngineError;

/// Minimum number of bytes read at once.
const WINDOW_BYTES: usize = 256 << 10;
const ZEROS: &[u8] = &[0; 512];

/// A segment file with a buffered part of it.
#[derive(Debug)]
pub(super) struct Window {
    file: Arc<dyn VfsFile>,
    path: PathBuf,
    length: u64,
    /// File offset of the first byte in `bytes`.
    begin: u64,
    bytes: Vec<u8>,
}

impl Window {
    /// Opens a segment. A missing file is reported as damage.
    pub(super) fn open(directory: &Directory, path: PathBuf) -> Result<Window, EngineError> {
        let opened = directory.vfs().open(&path).map_err(|error| match error.kind() {
            ErrorKind::NotFound => EngineError::damaged(&path, 0, "the segment is missing"),
            _ => EngineError::io("open", &path)(error),
        });
        let file = opened?;
        let length = file.len().map_err(EngineError::io("measure", &path))?;
        Ok(Window { file, path, length, begin: 0, bytes: Vec::new() })
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn into_file(self) -> (Arc<dyn VfsFile>, PathBuf) {
        (self.file, self.path)
    }

    /// Drops the first `bytes` of the file from the page cache.
    pub(super) fn evict(&self, bytes: u64) {
        self.file.evict(0, bytes);
    }

    /// Makes the contents of the file durable.
    pub(super) fn sync(&self) -> Result<(), EngineError> {
        self.file.sync().map_err(EngineError::io("sync", &self.path))
    }

    /// Returns `bytes` bytes at `offset`, or `None` if the file is shorter. Checks the file's length before
    /// it allocates, because `bytes` may come from a damaged header.
    pub(super) fn get(&mut self, offset: u64, bytes: usize) -> Result<Option<&[u8]>, EngineError> {
        if self.length.checked_sub(offset).is_none_or(|left| left < bytes as u64) {
            return Ok(None);
        }
        let is_inside =
            offset >= self.begin && offset + bytes as u64 <= self.begin + self.bytes.len() as u64;
        if !is_inside {
            self.fill(offset, bytes.max(WINDOW_BYTES))?;
        }
        let at = usize::try_from(offset - self.begin).expect("the window covers the offset");
        Ok(Some(&self.bytes[at..at + bytes]))
    }

    /// Appends the bytes before `end` to `copy`.
    pub(super) fn copy_to(
        &mut self,
        copy: &mut TemporaryFile<'_>,
        end: u64,
    ) -> Result<(), EngineError> {
        for begin in (0..end.min(self.length)).step_by(WINDOW_BYTES) {
            self.fill(begin, (end - begin).min(WINDOW_BYTES as u64) as usize)?;
            copy.append(&self.bytes)?;
        }
        Ok(())
    }

    /// Offset after the last nonzero byte, or `from` if there is none at or after it.
    pub(super) fn content_end(&mut self, from: u64) -> Result<u64, EngineError> {
        let mut end = self.length;
        while end > from {
            let begin = end.saturating_sub(WINDOW_BYTES as u64).max(from);
            self.fill(begin, usize::try_from(end - begin).expect("at most WINDOW_BYTES"))?;
            // Segments are preallocated, so most of the search is over zeros. Skip them by blocks.
            let blank = self.bytes.rchunks(ZEROS.len()).take_while(|it| *it == ZEROS).count();
            let rest = &self.bytes[..self.bytes.len() - blank * ZEROS.len()];
            if let Some(last) = rest.iter().rposition(|&byte| byte != 0) {
                return Ok(begin + last as u64 + 1);
            }
            end = begin;
        }
        Ok(from)
    }

    /// Reads `bytes` bytes at `offset` into the window, fewer at the end of the file.
    fn fill(&mut self, offset: u64, bytes: usize) -> Result<(), EngineError> {
        let left = usize::try_from(self.length - offset).unwrap_or(usize::MAX);
        if self.bytes.len() != bytes.min(left) {
            self.bytes = vec![0; bytes.min(left)];
        }
        self.begin = offset;
        let read = self.file.read_at(&mut self.bytes, offset);
        read.map_err(EngineError::io("read", &self.path))
    }
}
