//! The file system of a node under test: the system's own, with a ledger of what is not synced, and
//! with faults that can be ordered while the node runs.
//!
//! Every operation is done on the real file. So a killed process loses nothing, and the files can
//! be inspected with the usual tools. Before each change the ledger records how to undo it, and
//! after an fsync that the change is durable. A file that was removed or replaced keeps a second
//! name in the directory of the ledger until its own directory is synced.
//!
//! *Limitation*: a move to another directory is a link and a removal, which become durable one after
//! the other. Source: Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020, §3.

use std::collections::HashMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, Weak};

use vfs::{Lock, SystemDisk, Vfs, VfsFile};

use super::book::{Directory, Entry, Fate, FileId, NameChange, UnsyncedChanges};
use super::faulty_file::{FaultyFile, Shared};
use super::ledger::{Ledger, Room};
use super::orders::{Faults, Operation};
use super::power_loss::names_in;
use crate::disk::point::Step;
use crate::mutex::locked;

/// The disk of one node. *Requires* that nothing else writes to its files, because the ledger would
/// miss these changes.
#[derive(Debug)]
pub struct FaultyDisk {
    data: PathBuf,
    shared: Arc<Shared<Ledger>>,
    /// Open files by inode. All handles of a file share one entry, so that they agree on its
    /// length. The lock is held while names change, so that ledger and directory see changes in the
    /// same order.
    open: Mutex<HashMap<FileId, Weak<FaultyFile<Ledger>>>>,
}

impl FaultyDisk {
    /// Opens the disk below `data`, which is created if it does not exist, with the faults ordered
    /// in `orders`. Changes that an earlier, killed process had not synced remain unsynced.
    ///
    /// *Errors*: `WouldBlock` while another process uses the disk.
    pub fn open(data: &Path, orders: &Path) -> io::Result<FaultyDisk> {
        SystemDisk.create_directory(data)?;
        let room = Room::make(data)?;
        let mut book = room.read()?;
        // A killed process may have recorded a last change of names without making it.
        let last = |(_, directory): &(&String, &Directory)| {
            directory.pending.last().map(|(number, _)| *number)
        };
        if let Some((path, directory)) = book.directories.iter().max_by_key(last)
            && let Some((_, change)) = directory.pending.last()
            && !change.is_seen_in(&names_in(&data.join(path))?)
        {
            book.apply(Entry::Withdrawn { directory: path.clone() });
        }
        let shared = Shared { ledger: Ledger::begin(room, book)?, faults: Faults::open(orders)? };
        let disk =
            FaultyDisk { data: data.to_owned(), shared: Arc::new(shared), open: Mutex::default() };
        disk.forget_removed()?;
        Ok(disk)
    }

    /// Returns the path of a directory as the ledger stores it.
    fn directory(&self, path: &Path) -> io::Result<String> {
        let below = path.strip_prefix(&self.data).ok().and_then(Path::to_str);
        below.map(str::to_owned).ok_or_else(|| ErrorKind::InvalidInput.into())
    }

    /// Splits a path into directory and name. From now on, the ledger tracks the names of that
    /// directory.
    fn split(&self, path: &Path) -> io::Result<(String, String)> {
        let name = path.file_name().and_then(|name| name.to_str());
        let (above, name) = path.parent().zip(name).ok_or(ErrorKind::InvalidInput)?;
        let directory = self.directory(above)?;
        if !self.shared.ledger.ask(|book| book.directories.contains_key(&directory)) {
            let durable = names_in(above)?;
            self.shared.ledger.note(Entry::Found { directory: directory.clone(), durable })?;
        }
        Ok((directory, name.to_owned()))
    }

    /// Records a change of names, and then makes it.
    fn rename_noted(
        &self,
        directory: String,
        change: NameChange,
        make: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        self.shared.ledger.note(Entry::Named { directory: directory.clone(), change })?;
        let done = make();
        if done.is_err() {
            self.shared.ledger.note(Entry::Withdrawn { directory })?;
        }
        done
    }

    fn file(
        &self,
        open: &mut HashMap<FileId, Weak<FaultyFile<Ledger>>>,
        id: FileId,
        file: Arc<dyn VfsFile>,
        path: &Path,
    ) -> io::Result<Arc<FaultyFile<Ledger>>> {
        if let Some(known) = open.get(&id).and_then(Weak::upgrade) {
            return Ok(known);
        }
        let file = Arc::new(FaultyFile::new(id, file, path, &self.shared)?);
        open.insert(id, Arc::downgrade(&file));
        Ok(file)
    }

    fn open_with(
        &self,
        open: &mut HashMap<FileId, Weak<FaultyFile<Ledger>>>,
        path: &Path,
    ) -> io::Result<Arc<FaultyFile<Ledger>>> {
        let file = SystemDisk.open(path)?;
        self.split(path)?;
        self.file(open, fs::metadata(path)?.ino(), file, path)
    }

    fn create_with(
        &self,
        open: &mut HashMap<FileId, Weak<FaultyFile<Ledger>>>,
        path: &Path,
    ) -> io::Result<Arc<FaultyFile<Ledger>>> {
        match self.open_with(open, path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            there => {
                let there = there?;
                there.resize(0, |file| file.set_len(0))?;
                return Ok(there);
            }
        }
        let (directory, name) = self.split(path)?;
        // The ledger must know the inode before the file has a name.
        let new = self.shared.ledger.room.new_file();
        let file = SystemDisk.create(&new)?;
        let id = fs::metadata(&new)?.ino();
        open.remove(&id);
        let change = NameChange::Create { name, file: id };
        self.rename_noted(directory, change, || fs::rename(&new, path))?;
        self.file(open, id, file, path)
    }

    fn move_to_other_directory(&self, from: &Path, to: &Path) -> io::Result<()> {
        {
            let _names = locked(&self.open);
            let (directory, name) = self.split(to)?;
            let change = NameChange::Create { name, file: fs::metadata(from)?.ino() };
            self.rename_noted(directory, change, || fs::hard_link(from, to))?;
        }
        self.sync_directory(to.parent().ok_or(ErrorKind::InvalidInput)?)?;
        self.remove(from)
    }

    /// Deletes removed files that no power loss can bring back.
    fn forget_removed(&self) -> io::Result<()> {
        let named = self.shared.ledger.ask(UnsyncedChanges::named);
        for path in self.shared.ledger.room.list()? {
            if !named.contains(&fs::metadata(&path)?.ino()) {
                fs::remove_file(path)?;
            }
        }
        Ok(())
    }
}

impl Vfs for FaultyDisk {
    fn create(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        self.shared.faults.strike(Operation::Write)?;
        Ok(self.create_with(&mut locked(&self.open), path)?)
    }

    fn open(&self, path: &Path) -> io::Result<Arc<dyn VfsFile>> {
        Ok(self.open_with(&mut locked(&self.open), path)?)
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        if from.parent() != to.parent() {
            return self.move_to_other_directory(from, to);
        }
        self.shared.faults.strike(Operation::Change)?;
        let _names = locked(&self.open);
        let file = fs::metadata(from)?.ino();
        let ((directory, old), (_, new)) = (self.split(from)?, self.split(to)?);
        match fs::metadata(to) {
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            there => self.shared.ledger.room.keep(there?.ino(), to)?,
        }
        let change = NameChange::Rename { from: old, to: new, file };
        self.rename_noted(directory, change, || SystemDisk.rename(from, to))?;
        self.shared.faults.reach(Step::Renamed, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        self.shared.faults.strike(Operation::Change)?;
        let _names = locked(&self.open);
        let file = fs::metadata(path)?.ino();
        let (directory, name) = self.split(path)?;
        self.shared.ledger.room.keep(file, path)?;
        let change = NameChange::Remove { name, file };
        self.rename_noted(directory, change, || SystemDisk.remove(path))?;
        self.shared.faults.reach(Step::Removed, path)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        SystemDisk.list(directory)
    }

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        SystemDisk.create_directory(path)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        let directory = self.directory(path)?;
        let below = {
            let _names = locked(&self.open);
            self.shared.ledger.ask(UnsyncedChanges::next)
        };
        let struck = self.shared.faults.strike(Operation::Sync);
        let synced = struck.and_then(|()| SystemDisk.sync_directory(path));
        let fate = if synced.is_ok() { Fate::Durable } else { Fate::Lost };
        let mut open = locked(&self.open);
        if self.shared.ledger.ask(|book| book.directories.contains_key(&directory)) {
            self.shared.ledger.note(Entry::NamesSettled { directory, below, fate })?;
            self.forget_removed()?;
        }
        open.retain(|_, file| file.strong_count() > 0);
        synced
    }

    fn lock(&self, path: &Path) -> io::Result<Option<Box<dyn Lock>>> {
        if !path.exists() {
            self.create(path)?;
        }
        SystemDisk.lock(path)
    }
}

#[cfg(test)]
mod tests;
