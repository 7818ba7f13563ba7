//! File system interface of the engine. All its file operations go through here.
//!
//! There are two implementations: the operating system's file system, and a modelled disk that tracks which
//! changes are durable and can discard the others. Files have no cursor; every read and write states its
//! offset. File contents survive a power loss only after [`VfsFile::sync`]. Creating, renaming and removing
//! files survives it only after [`Vfs::sync_directory`]. Source: Pillai et al., "All File Systems Are Not
//! Created Equal", OSDI 2014, §2.

use std::fmt::Debug;
use std::io;
use std::path::Path;
use std::sync::Arc;

mod model;
mod system;

pub use model::{Data, ModelDisk, Names, Remains, Rest, Tear};
pub use system::{SystemDisk, in_turn};

/// A file system.
pub trait Vfs: Debug + Send + Sync {
    /// Creates an empty file for reading and writing. An existing file is truncated.
    fn create(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>>;
    /// Opens an existing file for reading and writing.
    fn open(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>>;
    /// Renames a file and replaces an existing file at `to`. Between directories, `to` must not exist.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file. It stays readable through open handles.
    fn remove(&self, path: &Path) -> io::Result<()>;
    /// Lists the names of the files in a directory, in ascending order.
    fn list(&self, directory: &Path) -> io::Result<Vec<String>>;
    /// Creates a directory and its parents if they are absent. They are durable when this returns.
    fn create_directory(&self, path: &Path) -> io::Result<()>;
    /// Makes all names created, renamed and removed so far in a directory durable.
    fn sync_directory(&self, path: &Path) -> io::Result<()>;
    /// Locks a directory through the file at `path`. Returns `None` if another owner holds the lock. The lock
    /// is released when the returned value is dropped or the process ends.
    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Lock>>>;
}

/// An open file.
#[expect(clippy::len_without_is_empty, reason = "to ask whether it is empty may fail as well")]
pub trait VfsFile: Debug + Send + Sync {
    /// Fills `buffer` from `offset` on. Fails with `UnexpectedEof` if the file is too short.
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;
    /// Writes all of `bytes` at `offset` and extends the file if necessary.
    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
    /// Extends the file with zeros to at least `length` bytes and reserves disk space for them, so that later
    /// writes there do not change its length. If there is no room for all of them, the length stays.
    fn allocate(&self, length: u64) -> io::Result<()>;
    /// Truncates or extends the file to exactly `length` bytes.
    fn set_len(&self, length: u64) -> io::Result<()>;
    /// Length of the file in bytes.
    fn len(&self) -> io::Result<u64>;
    /// Makes everything written so far durable, including the length of the file.
    fn sync(&self) -> io::Result<()>;
    /// Asks the system to drop these bytes from its page cache, so that the next read sees the disk.
    fn evict(&self, offset: u64, length: u64) {
        let _ = (offset, length);
    }
}

/// Holds a lock until it is dropped.
pub trait Lock: Debug + Send + Sync {}
