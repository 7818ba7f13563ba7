//! The directory of an engine: its lock, its file names, and atomic replacement of files.
//!
//! ```text
//! LOCK  MANIFEST  SCRUB  log-00000000000000000001  table-00000000000000000001  *.tmp (unfinished; removed at start)
//! ```
//!
//! Files that must not be seen half-written are written under a temporary name, synced and renamed, and then
//! the directory is synced. After a crash such a file is either complete or absent. Source: Pillai et al.,
//! "All File Systems Are Not Created Equal", OSDI 2014.
//!
//! Fsyncs of the directory run one at a time, and all fail once one has failed, because that failure may have
//! lost a name that another thread created.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use instrumentation::bug::Bug;
use vfs::{Lock, Vfs, VfsFile};

use crate::interface::EngineError;

/// The directory of one engine and the file system that contains it.
#[derive(Debug)]
pub struct Directory {
    vfs: Arc<dyn Vfs>,
    path: PathBuf,
    /// The result of the last sync. Locked during a sync, so that none succeeds before a failure is recorded.
    synced: Mutex<Result<(), EngineError>>,
    /// Held as long as this value lives; `None` for a reader that inspects the directory without locking it.
    _lock: Option<Box<dyn Lock>>,
}

/// The files found in a directory, in ascending order of their numbers.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Listing {
    pub(super) logs: Vec<u64>,
    pub(super) tables: Vec<u64>,
    /// Unfinished files that a crash left behind.
    pub(super) temporary: Vec<PathBuf>,
}

/// A file that is being written, before it gets its name.
pub struct TemporaryFile<'f> {
    file: &'f dyn VfsFile,
    path: &'f Path,
    length: u64,
}

impl TemporaryFile<'_> {
    pub(super) fn path(&self) -> &Path {
        self.path
    }

    /// Writes `bytes` at the end, without buffering.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), EngineError> {
        self.file.write_at(bytes, self.length).map_err(EngineError::io("write", self.path))?;
        self.length += bytes.len() as u64;
        Ok(())
    }
}

impl Directory {
    /// Creates the directory if it is absent, and locks it. Fails with [`EngineError::InUse`] if another
    /// process holds the lock.
    pub(super) fn open(vfs: Arc<dyn Vfs>, path: &Path) -> Result<Directory, EngineError> {
        vfs.create_directory(path).map_err(EngineError::io("create", path))?;
        let lock_path = path.join(LOCK);
        let lock = vfs.lock(&lock_path).map_err(EngineError::io("lock", &lock_path))?;
        let lock = lock.ok_or_else(|| EngineError::InUse { path: path.to_owned() })?;
        Ok(Directory { _lock: Some(lock), ..Directory::open_unlocked(vfs, path) })
    }

    /// Opens the directory for inspection, without creating or locking it.
    pub fn open_unlocked(vfs: Arc<dyn Vfs>, path: &Path) -> Directory {
        Directory { vfs, path: path.to_owned(), synced: Mutex::new(Ok(())), _lock: None }
    }

    /// Opens the subdirectory `name`, and creates it if it is absent.
    pub(super) fn create_child(&self, name: &str) -> Result<Directory, EngineError> {
        let path = self.path.join(name);
        self.vfs.create_directory(&path).map_err(EngineError::io("create", &path))?;
        Ok(Directory::open_unlocked(self.vfs.clone(), &path))
    }

    /// The file system that contains the directory.
    pub(super) fn vfs(&self) -> &Arc<dyn Vfs> {
        &self.vfs
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    pub(super) fn lock(&self) -> PathBuf {
        self.path.join(LOCK)
    }

    pub(super) fn manifest(&self) -> PathBuf {
        self.path.join("MANIFEST")
    }

    pub(super) fn scrub_position(&self) -> PathBuf {
        self.path.join("SCRUB")
    }

    pub(super) fn log(&self, number: u64) -> PathBuf {
        self.path.join(numbered(LOG, number))
    }

    pub(super) fn table(&self, number: u64) -> PathBuf {
        self.path.join(numbered(TABLE, number))
    }

    /// Lists the engine's files. Files with other names are ignored.
    pub(super) fn list(&self) -> Result<Listing, EngineError> {
        let names = self.vfs.list(&self.path).map_err(EngineError::io("list", &self.path))?;
        let mut listing = Listing::default();
        for name in names {
            if let Some(number) = number(LOG, &name) {
                listing.logs.push(number);
            } else if let Some(number) = number(TABLE, &name) {
                listing.tables.push(number);
            } else if Path::new(&name).extension().is_some_and(|it| it == TEMPORARY) {
                listing.temporary.push(self.path.join(name));
            }
        }
        Ok(listing)
    }

    /// Reads a small file; `None` if it does not exist. A file longer than `bytes_max` is reported as
    /// damaged.
    pub fn read(&self, path: &Path, bytes_max: u64) -> Result<Option<Vec<u8>>, EngineError> {
        let file = match self.vfs.open(path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            opened => opened.map_err(EngineError::io("open", path))?,
        };
        let length = file.len().map_err(EngineError::io("read", path))?;
        if length > bytes_max {
            return Err(EngineError::damaged(path, bytes_max, "the file is too long"));
        }
        let mut bytes = vec![0; usize::try_from(length).expect("bytes_max fits into memory")];
        file.read_at(&mut bytes, 0).map_err(EngineError::io("read", path))?;
        Ok(Some(bytes))
    }

    /// Atomically replaces the file at `path` by one with `bytes`, durable when this returns.
    pub fn publish(&self, path: &Path, bytes: &[u8]) -> Result<(), EngineError> {
        self.publish_in_parts(path, |file| file.append(bytes))
    }

    /// Atomically replaces the file at `path` by what `write` appends, durable when this returns.
    /// A file that could not be finished is removed, because it may have filled the disk.
    pub fn publish_in_parts<E: From<EngineError>>(
        &self,
        path: &Path,
        write: impl FnOnce(&mut TemporaryFile<'_>) -> Result<(), E>,
    ) -> Result<(), E> {
        let temporary = path.with_extension(TEMPORARY);
        let created = self.vfs.create(&temporary);
        let file = created.map_err(EngineError::io("create", &temporary))?;
        let written = write(&mut TemporaryFile { file: &*file, path: &temporary, length: 0 });
        let renamed = written.and_then(|()| {
            file.sync().map_err(EngineError::io("sync", &temporary))?;
            Ok(self.vfs.rename(&temporary, path).map_err(EngineError::io("rename", &temporary))?)
        });
        if renamed.is_err()
            && let Err(error) = self.remove(&temporary)
        {
            tracing::warn!(%error, "an unfinished file could not be removed");
        }
        renamed?;
        Ok(self.sync()?)
    }

    /// Makes created, renamed and removed names durable. After one failure, every call fails: the failed sync
    /// may have lost names of other threads, whose own syncs would then succeed without having written them.
    pub(super) fn sync(&self) -> Result<(), EngineError> {
        if Bug::DirectoryUnsynced.is_planted() {
            return Ok(());
        }
        let mut synced = self.synced.lock().unwrap_or_else(PoisonError::into_inner);
        if synced.is_ok() {
            *synced =
                self.vfs.sync_directory(&self.path).map_err(EngineError::io("sync", &self.path));
        }
        synced.clone()
    }

    /// Returns the error of the sync that has failed, if one has.
    pub(super) fn last_sync(&self) -> Result<(), EngineError> {
        self.synced.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Removes a file that the manifest does not name. If a crash restores the file, the next start removes
    /// it again.
    pub(super) fn remove(&self, path: &Path) -> Result<(), EngineError> {
        self.vfs.remove(path).map_err(EngineError::io("remove", path))
    }
}

const LOCK: &str = "LOCK";
const LOG: &str = "log-";
const TABLE: &str = "table-";
const TEMPORARY: &str = "tmp";

/// Pads the number with zeros, so that names sort in numeric order.
fn numbered(kind: &str, number: u64) -> String {
    format!("{kind}{number:020}")
}

/// Parses the number from a name that [`numbered`] made. Other forms, such as `log-1`, are ignored.
fn number(kind: &str, name: &str) -> Option<u64> {
    let number = name.strip_prefix(kind)?.parse().ok()?;
    (numbered(kind, number) == name).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;
    use vfs::{Data, ModelDisk, Names, Remains, SystemDisk};

    fn at() -> &'static Path {
        Path::new("engine")
    }

    #[test]
    fn a_directory_has_one_owner_until_that_is_dropped() {
        let path = tempfile::tempdir().unwrap();
        let disks: [Arc<dyn Vfs>; 2] = [Arc::new(SystemDisk), Arc::new(ModelDisk::new())];
        for disk in disks {
            let path = path.path().join("engine");
            let owner = Directory::open(disk.clone(), &path).unwrap();
            let second = Directory::open(disk.clone(), &path).unwrap_err();
            assert!(matches!(second, EngineError::InUse { .. }), "{second}");
            let looking = Directory::open_unlocked(disk.clone(), &path);
            assert_eq!(looking.list().unwrap(), Listing::default());
            drop(owner);
            Directory::open(disk, &path).unwrap();
        }
    }

    #[test]
    fn opening_unlocked_creates_nothing() {
        let disk = Arc::new(ModelDisk::new());
        let looking = Directory::open_unlocked(disk.clone(), at());
        let absent = looking.list().unwrap_err();
        assert!(matches!(absent, EngineError::Io { action: "list", .. }), "{absent}");
        assert_eq!(disk.operations(), 0);
    }

    #[test]
    fn files_are_listed_by_kind_and_strangers_left_out() {
        let disk = Arc::new(ModelDisk::new());
        let directory = Directory::open(disk.clone(), at()).unwrap();
        let ours = [directory.log(10), directory.log(9), directory.table(3), directory.manifest()];
        let strangers = ["log-7", "log-+0000000000000000007", "table-x", "notes", "a.tmp"];
        for path in ours.into_iter().chain(strangers.map(|name| at().join(name))) {
            disk.create(&path).unwrap();
        }
        let expected =
            Listing { logs: vec![9, 10], tables: vec![3], temporary: vec![at().join("a.tmp")] };
        assert_eq!(directory.list().unwrap(), expected);
    }

    #[test]
    fn what_is_published_is_there_whole_or_not_at_all() {
        let script = |disk: &ModelDisk| {
            let directory = Directory::open(Arc::new(disk.clone()), at())?;
            directory.publish(&directory.manifest(), &[1; 1000])?;
            directory.publish(&directory.manifest(), &[2; 2000])
        };
        let whole = ModelDisk::new();
        script(&whole).unwrap();
        for operation in 0..whole.operations() {
            let disk = ModelDisk::new();
            disk.cut_after(operation);
            script(&disk).unwrap_err();
            for remains in Remains::all() {
                let left = disk.after_power_loss(remains);
                let found = left.files().into_iter().find(|(path, _)| path.ends_with("MANIFEST"));
                let is_whole =
                    found.is_none_or(|(_, bytes)| bytes == [1; 1000] || bytes == [2; 2000]);
                assert!(is_whole, "cut after {operation}; {remains}");
            }
        }
        let lost = whole.after_power_loss(Remains { data: Data::Lost, names: Names::Lost });
        assert!(lost.files().contains(&(at().join("MANIFEST"), vec![2; 2000])));
    }

    #[test]
    fn a_failed_publish_leaves_the_files_as_they_were() {
        for (before, step) in (0..).zip(["create", "write", "sync", "rename"]) {
            let disk = Arc::new(ModelDisk::new());
            let directory = Directory::open(disk.clone(), at()).unwrap();
            directory.publish(&directory.manifest(), b"old").unwrap();
            let files = disk.files();
            disk.fail_operation(disk.operations() + before, std::io::ErrorKind::StorageFull);
            let error = directory.publish(&directory.manifest(), b"new").unwrap_err();
            assert!(matches!(error, EngineError::Io { action, .. } if action == step), "{error}");
            assert_eq!(disk.files(), files, "{step}");
        }
    }

    #[test]
    fn a_name_that_a_failed_sync_lost_is_never_reported_as_durable() {
        let disk = Arc::new(ModelDisk::new());
        let directory = Directory::open(disk.clone(), at()).unwrap();
        // A flush creates its table. Before it syncs the directory, a rotation of the log fails to.
        disk.create(&directory.table(1)).unwrap().sync().unwrap();
        disk.fail_operation(disk.operations(), std::io::ErrorKind::Other);
        let of_rotation = directory.sync().unwrap_err();
        let of_flush = directory.sync();
        assert_eq!(disk.durable_files(), []);
        assert_eq!(of_flush.unwrap_err().to_string(), of_rotation.to_string());
    }

    #[test]
    fn a_removed_file_is_gone_for_good_after_a_sync() {
        let disk = Arc::new(ModelDisk::new());
        let directory = Directory::open(disk.clone(), at()).unwrap();
        directory.publish(&directory.table(1), b"table").unwrap();
        directory.remove(&directory.table(1)).unwrap();
        assert_eq!(disk.durable_files().len(), 2, "LOCK and the removed table");
        directory.sync().unwrap();
        assert_eq!(disk.durable_files().len(), 1);
        let absent = directory.remove(&directory.table(1)).unwrap_err();
        assert!(matches!(absent, EngineError::Io { action: "remove", .. }), "{absent}");
    }
}
