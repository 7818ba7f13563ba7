//! The files and directories of a mounted disk.
//!
//! Names and rights are kept in memory, because the harness outlives the servers. The content of a
//! file is in a file of the system whose name is its number.

mod adoption;
mod durability;
mod recording;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{OsStr, OsString};
use std::fs::{self, FileTimes};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::SystemTime;

use fuser::{FileAttr, FileType, RenameFlags};
use nix::errno::Errno;
use vfs::{SystemDisk, Vfs};

pub(super) use self::durability::SyncScope;
use super::super::FileOperation;
use super::super::book::{Entry, Fate, FileId, Undo, UnsyncedChanges};
use super::super::faulty_file::{Changes, FaultyFile, Shared};
use super::super::orders::Operation;
use super::super::recording::{Effect, Recorder};
use super::call::Call;
use super::inode::{Inode, rights};
use super::limits;
use super::names::{Change, Id, Names};
use super::xattrs::Xattrs;
use crate::mutex::locked;

pub(in crate::disk) const ROOT: Id = 1;
/// The longest name that Linux file systems take. FUSE itself takes longer ones.
const NAME_BYTES_MAX: usize = 255;

/// A file whose name begins with this is created without a name, as by `O_TMPFILE`.
pub(super) const PLACEHOLDER: &str = ".schism-tmpfile-";

pub(super) type Listing = Vec<(Id, FileType, OsString)>;

/// Changes of files, in memory.
type Book = Mutex<UnsyncedChanges>;
pub(super) type Open = FaultyFile<Book>;

impl Changes for Book {
    fn next(&self) -> u64 {
        locked(self).next()
    }

    fn change(&self, file: FileId, undo: Undo) -> io::Result<()> {
        locked(self).apply(Entry::Changed { file, undo });
        Ok(())
    }

    fn settle(&self, file: FileId, below: u64, fate: Fate) -> io::Result<()> {
        locked(self).apply(Entry::Settled { file, below, fate });
        Ok(())
    }
}

#[derive(Debug, Default)]
struct State {
    names: Names,
    inodes: BTreeMap<Id, Inode>,
    next: Id,
    open: BTreeMap<Id, Weak<Open>>,
    removed: BTreeSet<Id>,
    /// The journal is durable for changes with lower numbers.
    committed: u64,
    /// The [`limits`] that the program has met.
    limits: BTreeSet<&'static str>,
    /// Files from `O_TMPFILE` that have not had a name yet.
    anonymous: BTreeSet<Id>,
}

#[derive(Debug)]
pub(super) struct Tree {
    contents: PathBuf,
    shared: Arc<Shared<Book>>,
    state: Mutex<State>,
    pub(super) recorder: Option<Recorder>,
}

impl Tree {
    fn state(&self) -> MutexGuard<'_, State> {
        locked(&self.state)
    }

    fn content(&self, id: Id) -> PathBuf {
        self.contents.join(id.to_string())
    }

    /// Returns the numbers of everything there is, and the names in the root.
    pub(super) fn known(&self) -> (Vec<Id>, Vec<OsString>) {
        let state = self.state();
        let names = state.names.within(ROOT).map(|(name, _)| name.to_owned());
        (state.inodes.keys().copied().collect(), names.collect())
    }

    /// Returns a path of `id` relative to the root, followed by `name`.
    pub(super) fn path(&self, id: Id, name: Option<&OsStr>) -> String {
        self.state().path(id, name)
    }

    /// Returns a path of `id` relative to the root, if it has a name.
    pub(super) fn exact_path(&self, id: Id) -> Option<PathBuf> {
        self.state().exact_path(id, None)
    }

    /// Whether `id` is a regular file that is open or mapped.
    pub(super) fn is_open(&self, id: Id) -> bool {
        self.state().open.get(&id).is_some_and(|it| it.strong_count() > 0)
    }

    pub(super) fn attributes(&self, id: Id) -> io::Result<FileAttr> {
        let state = self.state();
        let inode = state.inodes.get(&id).ok_or(Errno::ENOENT)?;
        let mut attributes = inode.attributes(id, state.link_count(id));
        drop(state);
        if attributes.kind == FileType::RegularFile {
            let of = fs::metadata(self.content(id))?;
            (attributes.size, attributes.blocks) = (of.len(), of.blocks());
            (attributes.atime, attributes.mtime) = (of.accessed()?, of.modified()?);
            attributes.ctime = attributes.mtime.max(attributes.ctime);
        }
        Ok(attributes)
    }

    pub(super) fn look_up(&self, directory: Id, name: &OsStr) -> io::Result<FileAttr> {
        if name.len() > NAME_BYTES_MAX {
            return Err(Errno::ENAMETOOLONG.into());
        }
        let id = self.state().names.get(directory, name).ok_or(Errno::ENOENT)?;
        self.attributes(id)
    }

    pub(super) fn target(&self, id: Id) -> io::Result<OsString> {
        Ok(self.state().inodes.get(&id).ok_or(Errno::ENOENT)?.target.clone())
    }

    pub(super) fn list(&self, directory: Id) -> Listing {
        let state = self.state();
        let parent = state.names.parents(directory).next().unwrap_or(directory);
        let dots = [(OsStr::new("."), directory), (OsStr::new(".."), parent)];
        let named = dots.into_iter().chain(state.names.within(directory));
        let entry = |(name, id): (&OsStr, Id)| Some((id, state.inodes.get(&id)?.kind, name.into()));
        named.filter_map(entry).collect()
    }

    pub(super) fn make(
        &self,
        (directory, name): (Id, &OsStr),
        (kind, mut mode): (FileType, u32),
        mut owner: (u32, u32),
        target: &OsStr,
    ) -> io::Result<FileAttr> {
        self.shared.faults.strike(Operation::Write)?;
        let mut state = self.state();
        if state.names.get(directory, name).is_some() {
            return Err(Errno::EEXIST.into());
        }
        let parent = state.inode(directory)?;
        if u32::from(parent.mode) & nix::libc::S_ISGID != 0 {
            owner.1 = parent.owner.1;
            mode |= if kind == FileType::Directory { nix::libc::S_ISGID } else { 0 };
        }
        let id = state.add(Inode { target: target.to_owned(), ..Inode::new(kind, mode, owner) });
        if kind == FileType::RegularFile {
            SystemDisk.create(&self.content(id))?;
        }
        self.record_inode(&state, id);
        if name.as_encoded_bytes().starts_with(PLACEHOLDER.as_bytes()) {
            state.anonymous.insert(id);
        } else {
            self.change(&mut state, vec![((directory, name.to_owned()), Some(id))]);
        }
        drop(state);
        self.attributes(id)
    }

    pub(super) fn link(&self, id: Id, directory: Id, name: &OsStr) -> io::Result<FileAttr> {
        self.shared.faults.strike(Operation::Change)?;
        let mut state = self.state();
        if state.names.get(directory, name).is_some() {
            return Err(Errno::EEXIST.into());
        }
        self.change(&mut state, vec![((directory, name.to_owned()), Some(id))]);
        drop(state);
        self.attributes(id)
    }

    pub(super) fn remove(&self, directory: Id, name: &OsStr) -> io::Result<()> {
        self.shared.faults.strike(Operation::Change)?;
        let mut state = self.state();
        let id = state.names.get(directory, name).ok_or(Errno::ENOENT)?;
        state.require_empty(id)?;
        self.change(&mut state, vec![((directory, name.to_owned()), None)]);
        Ok(())
    }

    pub(super) fn rename(
        &self,
        (directory, name): (Id, &OsStr),
        (target, new): (Id, &OsStr),
        flags: RenameFlags,
    ) -> io::Result<()> {
        self.shared.faults.strike(Operation::Change)?;
        let mut state = self.state();
        let id = state.names.get(directory, name).ok_or(Errno::ENOENT)?;
        let left_behind = match state.names.get(target, new) {
            _ if flags.contains(RenameFlags::RENAME_WHITEOUT) => return Err(Errno::EINVAL.into()),
            Some(_) if flags.contains(RenameFlags::RENAME_NOREPLACE) => {
                return Err(Errno::EEXIST.into());
            }
            // Two names of one file stay as they are.
            Some(old) if old == id => return Ok(()),
            old if flags.contains(RenameFlags::RENAME_EXCHANGE) => Some(old.ok_or(Errno::ENOENT)?),
            Some(old) => state.require_empty(old).map(|()| None)?,
            None => None,
        };
        let old = ((directory, name.to_owned()), left_behind);
        self.change(&mut state, vec![old, ((target, new.to_owned()), Some(id))]);
        Ok(())
    }

    /// Changes rights, owner and times of `id`, where they are given.
    pub(super) fn touch(
        &self,
        id: Id,
        mode: Option<u32>,
        owner: (Option<u32>, Option<u32>),
        times: (Option<SystemTime>, Option<SystemTime>),
    ) -> io::Result<()> {
        let mut state = self.state();
        let inode = state.inode(id)?;
        inode.journal(self.shared.ledger.next(), false);
        let before = (inode.mode, inode.owner);
        inode.mode = mode.map_or(inode.mode, rights);
        inode.owner = (owner.0.unwrap_or(inode.owner.0), owner.1.unwrap_or(inode.owner.1));
        inode.touched = times.1.unwrap_or_else(SystemTime::now);
        let is_file = inode.kind == FileType::RegularFile;
        if before != (inode.mode, inode.owner) && !state.anonymous.contains(&id) {
            state.limits.insert(limits::ATTRIBUTES);
        }
        drop(state);
        if is_file && times != (None, None) {
            let file = fs::File::options().write(true).open(self.content(id))?;
            let set = times.0.map_or(FileTimes::new(), |it| FileTimes::new().set_accessed(it));
            file.set_times(times.1.map_or(set, |it| set.set_modified(it)))?;
        }
        self.record_inode(&self.state(), id);
        Ok(())
    }

    pub(super) fn xattrs(&self, id: Id) -> io::Result<Xattrs> {
        Ok(self.state().inode(id)?.xattrs.clone())
    }

    pub(super) fn change_xattrs(
        &self,
        id: Id,
        change: impl FnOnce(&mut Xattrs) -> io::Result<()>,
    ) -> io::Result<()> {
        self.shared.faults.strike(Operation::Change)?;
        let mut state = self.state();
        state.limits.insert(limits::ATTRIBUTES);
        let inode = state.inode(id)?;
        inode.journal(self.shared.ledger.next(), false);
        change(&mut inode.xattrs).map(|()| self.record_inode(&state, id))
    }

    /// Opens a file. All its handles are one, so that they agree on its length.
    pub(super) fn open(&self, id: Id) -> io::Result<Arc<Open>> {
        let mut state = self.state();
        if let Some(open) = state.open.get(&id).and_then(Weak::upgrade) {
            return Ok(open);
        }
        let path = self.content(id);
        let file = FaultyFile::new(id, SystemDisk.open(&path)?, &path, &self.shared)?;
        let open = Arc::new(file.owning_path());
        state.open.insert(id, Arc::downgrade(&open));
        Ok(open)
    }

    /// Changes names, and journals that for their directories and for the inodes they refer to.
    fn change(&self, state: &mut State, change: Change) {
        let number = locked(&self.shared.ledger).number();
        for ((directory, name), new) in &change {
            let old = state.names.get(*directory, name);
            state.removed.extend(old);
            for id in [Some(*directory), old, *new].into_iter().flatten() {
                let was_anonymous = state.anonymous.remove(&id);
                let is_created = !was_anonymous && state.names.links(id) == 0;
                let Ok(inode) = state.inode(id) else { continue };
                inode.journal(number + 1, is_created);
                if id == *directory {
                    inode.touched = SystemTime::now();
                }
            }
        }
        if let Some(recorder) = &self.recorder {
            let operation = match change[..] {
                [(_, Some(_))] => FileOperation::Create,
                [_] => FileOperation::Remove,
                _ => FileOperation::Rename,
            };
            let paths = change
                .iter()
                .map(|((directory, name), _)| state.path(*directory, Some(name)))
                .collect();
            recorder.record(
                number,
                Some(Call { operation, paths }),
                Effect::Names(change.clone()),
                &[],
            );
        }
        state.names.change(number, change);
    }
}

impl State {
    fn path(&self, id: Id, name: Option<&OsStr>) -> String {
        match self.exact_path(id, name) {
            Some(path) => path.to_string_lossy().into_owned(),
            None if self.anonymous.contains(&id) => "(O_TMPFILE)".to_owned(),
            None => "(deleted)".to_owned(),
        }
    }

    fn exact_path(&self, mut id: Id, name: Option<&OsStr>) -> Option<PathBuf> {
        let mut parts: Vec<&OsStr> = name.into_iter().collect();
        while id != ROOT {
            let (directory, name) = self.names.places(id).next()?;
            parts.push(name);
            id = *directory;
        }
        Some(if parts.is_empty() { ".".into() } else { parts.iter().rev().collect() })
    }

    fn add(&mut self, inode: Inode) -> Id {
        let id = self.next;
        self.next += 1;
        self.inodes.insert(id, inode);
        id
    }

    fn inode(&mut self, id: Id) -> io::Result<&mut Inode> {
        Ok(self.inodes.get_mut(&id).ok_or(Errno::ENOENT)?)
    }

    /// Returns the link count of `id`. That of a directory includes `.`, and `..` of its children.
    fn link_count(&self, id: Id) -> u32 {
        let is_directory = |id| self.inodes[&id].kind == FileType::Directory;
        // The kernel refuses to link a file whose count is 0.
        let names = self.names.links(id) + usize::from(id == ROOT || self.anonymous.contains(&id));
        if names == 0 || !is_directory(id) {
            return names as u32;
        }
        2 + self.names.within(id).filter(|(_, child)| is_directory(*child)).count() as u32
    }

    /// Returns an error if `id` is a directory with names in it.
    fn require_empty(&self, id: Id) -> io::Result<()> {
        match self.names.within(id).next() {
            Some(_) => Err(Errno::ENOTEMPTY.into()),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
