//! A large file as it was when a recording began. It stays on disk, and states hold only the pages that differ from it.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read, Seek};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustix::fs::{SeekFrom, seek};

use super::{Id, RecorderOptions};

/// Within a recording. Each file in it is named after its inode.
const DIRECTORY: &str = "bases";
/// A smaller file is cheaper to keep in memory.
const BYTES_MIN: u64 = 64 << 10;

/// How a recording stores the contents of the files that exist at its start.
#[derive(Clone, Copy, Debug, serde::Serialize, serde::Deserialize)]
pub enum InitialData {
    /// As writes, which count against its limit.
    Writes,
    /// Large files are copied beside it.
    Copies,
    /// Not at all, because the reader has them as a [`super::Snapshot`].
    Omitted,
}

impl RecorderOptions {
    /// Stores the initial `content` of a file. Returns false if the caller must record it as writes.
    pub(in crate::disk) fn store_initial(&self, file: Id, content: &File) -> io::Result<bool> {
        let length = content.metadata()?.len();
        match self.initial_data {
            InitialData::Omitted => Ok(true),
            InitialData::Copies if length >= BYTES_MIN => {
                let directory = self.directory.join(DIRECTORY);
                fs::create_dir_all(&directory)?;
                let copy = File::create(directory.join(file.to_string()))?;
                copy_sparse(content, &copy, 0..length)?;
                copy.set_len(length).map(|()| true)
            }
            _ => Ok(false),
        }
    }
}

pub(super) struct Base {
    pub(super) file: Id,
    pub(super) length: u64,
    path: PathBuf,
}

impl Base {
    pub(super) fn list(directory: &Path) -> io::Result<BTreeMap<Id, Arc<Base>>> {
        let mut bases = BTreeMap::new();
        let directory = directory.join(DIRECTORY);
        if directory.try_exists()? {
            for entry in directory.read_dir()? {
                let entry = entry?;
                let file: Id =
                    entry.file_name().to_string_lossy().parse().map_err(io::Error::other)?;
                let length = entry.metadata()?.len();
                bases.insert(file, Arc::new(Base { file, length, path: entry.path() }));
            }
        }
        Ok(bases)
    }

    /// Fills `buffer`, or as much of it as lies within the file.
    pub(super) fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
        let count = buffer.len().min((self.length - offset) as usize);
        File::open(&self.path)?.read_exact_at(&mut buffer[..count], offset)
    }

    /// *Requires* that `target` has no data in `range`.
    pub(super) fn copy_to(&self, target: &File, range: Range<u64>) -> io::Result<()> {
        copy_sparse(&File::open(&self.path)?, target, range)
    }
}

fn copy_sparse(mut source: &File, mut target: &File, mut range: Range<u64>) -> io::Result<()> {
    while !range.is_empty() {
        let start = match seek(source, SeekFrom::Data(range.start)) {
            Err(rustix::io::Errno::NXIO) => break,
            start => start?,
        };
        let end = seek(source, SeekFrom::Hole(start))?.min(range.end);
        source.seek(io::SeekFrom::Start(start))?;
        target.seek(io::SeekFrom::Start(start))?;
        io::copy(&mut source.take(end.saturating_sub(start)), &mut target)?;
        range.start = end;
    }
    Ok(())
}
