//! The file system of the operating system.
//!
//! Reads and writes state their offset (`pread`, `pwrite`), so threads can share a file handle. A sync is
//! `fdatasync`: it makes the contents durable and the metadata needed to read them, such as the length, but
//! not the timestamps. Writing to allocated blocks changes no length, so such a sync writes less.
//!
//! A process that has reached its limit of open files cannot open another until it closes one, which is most
//! often a client's connection. The engine should not fail because of that. Opening a file is therefore
//! retried for up to a minute ([`in_turn`]). Source: POSIX.1-2024, `fdatasync`, `posix_fallocate`, `open`.

use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::fcntl::{PosixFadviseAdvice, posix_fadvise, posix_fallocate};

use super::{Lock, Vfs, VfsFile};

/// Only the owner may read and write new files.
const PRIVATE: u32 = 0o600;
/// How long opening a file is retried.
const PATIENCE: Duration = Duration::from_mins(1);
/// Pause between two attempts.
const PAUSE: Duration = Duration::from_millis(5);

/// Calls `open` and retries while the process or the system has too many open files.
///
/// Errors: that of `open`; for too many open files only after a minute.
pub fn in_turn<T>(mut open: impl FnMut() -> io::Result<T>) -> io::Result<T> {
    let mut deadline = None;
    loop {
        match open() {
            Err(error) if is_shortage(&error) => {
                let until = *deadline.get_or_insert_with(|| {
                    tracing::warn!(%error, "too many open files: retrying");
                    Instant::now() + PATIENCE
                });
                if Instant::now() > until {
                    return Err(error);
                }
                thread::sleep(PAUSE);
            }
            opened => return opened,
        }
    }
}

fn is_shortage(error: &io::Error) -> bool {
    matches!(error.raw_os_error().map(Errno::from_raw), Some(Errno::EMFILE | Errno::ENFILE))
}

/// The file system of the operating system.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemDisk;

impl Vfs for SystemDisk {
    fn create(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(true).mode(PRIVATE);
        Ok(Arc::new(SystemFile { file: in_turn(|| options.open(path))?, read_only: None }))
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        let (file, read_only) =
            in_turn(|| match File::options().read(true).write(true).open(path) {
                // Inspecting a directory must work without write permission and on a read-only file system.
                Err(error) if is_read_only(&error) => Ok((File::open(path)?, Some(error.kind()))),
                opened => Ok((opened?, None)),
            })?;
        Ok(Arc::new(SystemFile { file, read_only }))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    /// Skips names that are not UTF-8, because the engine creates none.
    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in in_turn(|| fs::read_dir(directory))? {
            let entry = entry?;
            if entry.file_type()?.is_file()
                && let Ok(name) = entry.file_name().into_string()
            {
                names.push(name);
            }
        }
        names.sort_unstable();
        Ok(names)
    }

    /// Syncs the parent directory, because a new name is not durable before.
    fn create_directory(&self, path: &Path) -> io::Result<()> {
        if path.is_dir() {
            return Ok(());
        }
        let above = path.parent().filter(|above| !above.as_os_str().is_empty());
        let above = above.unwrap_or(Path::new("."));
        self.create_directory(above)?;
        match fs::create_dir(path) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists || !path.is_dir() => Err(error),
            _ => self.sync_directory(above),
        }
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        in_turn(|| File::open(path))?.sync_all()
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        let mut options = File::options();
        options.write(true).create(true).truncate(false).mode(PRIVATE);
        let file = in_turn(|| options.open(path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Box::new(SystemLock { file, path: path.to_owned() }))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

#[derive(Debug)]
struct SystemFile {
    file: File,
    /// Why the file could not be opened for writing.
    read_only: Option<ErrorKind>,
}

impl SystemFile {
    /// Returns the file, or why it cannot be changed. The system would only say `EBADF` or `EINVAL`.
    fn writable(&self) -> io::Result<&File> {
        self.read_only.map_or(Ok(&self.file), |why| Err(why.into()))
    }
}

impl VfsFile for SystemFile {
    fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        self.file.read_exact_at(buffer, offset)
    }

    fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        self.writable()?.write_all_at(bytes, offset)
    }

    /// If the file system cannot allocate, the file is extended without reserving space. A later write may
    /// then fail because the disk is full, which the engine handles like any failed write.
    fn allocate(&self, length: u64) -> io::Result<()> {
        let before = self.len()?;
        let bytes = i64::try_from(length).map_err(|_| ErrorKind::FileTooLarge)?;
        // Retried, because a signal is not a reason to fail a write.
        let allocated = loop {
            match posix_fallocate(self.writable()?, 0, bytes) {
                Err(Errno::EINTR) => {}
                allocated => break allocated,
            }
        };
        match allocated {
            Err(Errno::EOPNOTSUPP | Errno::EINVAL | Errno::ENOSYS) => {
                if before < length {
                    self.set_len(length)
                } else {
                    Ok(())
                }
            }
            Err(error) => {
                // Some file systems keep what they found room for.
                self.set_len(before)?;
                Err(error.into())
            }
            Ok(()) => Ok(()),
        }
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.writable()?.set_len(length)
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn evict(&self, offset: u64, length: u64) {
        let advice = PosixFadviseAdvice::POSIX_FADV_DONTNEED;
        let (offset, length) = (offset.cast_signed(), length.cast_signed());
        if let Err(error) = posix_fadvise(&self.file, offset, length, advice) {
            tracing::debug!(%error, "failed to drop pages from the cache");
        }
    }
}

/// A lock that the system releases when the process ends.
#[derive(Debug)]
struct SystemLock {
    file: File,
    path: PathBuf,
}

impl Lock for SystemLock {}

impl Drop for SystemLock {
    /// Unlocks explicitly. A child process that was just forked has a copy of the handle until it calls exec,
    /// so closing this handle alone would leave the directory locked until then.
    fn drop(&mut self) {
        if let Err(error) = self.file.unlock() {
            tracing::warn!(path = %self.path.display(), %error, "failed to unlock");
        }
    }
}

fn is_read_only(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_finds_no_room_waits_and_any_other_failure_is_told_at_once() {
        let opened = |answers: &[Errno]| {
            let mut answers = answers.iter();
            in_turn(|| answers.next().map_or(Ok(answers.len()), |&why| Err(why.into())))
        };
        assert_eq!(opened(&[Errno::EMFILE, Errno::ENFILE]).unwrap(), 0);
        let refused = opened(&[Errno::EMFILE, Errno::ENOSPC, Errno::EMFILE]).unwrap_err();
        assert_eq!(refused.raw_os_error(), Some(Errno::ENOSPC as i32));
    }

    #[test]
    fn a_directory_is_locked_once_until_its_lock_is_dropped() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("LOCK");
        let held = SystemDisk.lock(&path).unwrap();
        assert!(held.is_some());
        assert!(SystemDisk.lock(&path).unwrap().is_none());
        drop(held);
        assert!(SystemDisk.lock(&path).unwrap().is_some());
    }

    #[test]
    fn directories_are_made_with_those_above_and_files_alone_are_listed() {
        let directory = tempfile::tempdir().unwrap();
        let deep = directory.path().join("a/b");
        SystemDisk.create_directory(&deep).unwrap();
        SystemDisk.create_directory(&deep).unwrap();
        SystemDisk.create(&deep.join("two")).unwrap();
        SystemDisk.create(&deep.join("one")).unwrap();
        SystemDisk.create_directory(&deep.join("three")).unwrap();
        assert_eq!(SystemDisk.list(&deep).unwrap(), ["one", "two"]);
        let in_the_way = SystemDisk.create_directory(&deep.join("one")).unwrap_err();
        assert_eq!(in_the_way.kind(), ErrorKind::AlreadyExists);
    }

    #[test]
    fn allocation_grows_a_file_with_zeros_and_never_shrinks_it() {
        let directory = tempfile::tempdir().unwrap();
        let file = SystemDisk.create(&directory.path().join("file")).unwrap();
        file.write_at(b"abc", 0).unwrap();
        file.allocate(5).unwrap();
        file.allocate(2).unwrap();
        let mut bytes = [1; 5];
        file.read_at(&mut bytes, 0).unwrap();
        assert_eq!((&bytes, file.len().unwrap()), (b"abc\0\0", 5));
    }
}
