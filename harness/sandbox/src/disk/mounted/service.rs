//! Answers the kernel's requests for a mounted disk.

mod requests;

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fuser::{FileAttr, FileHandle, FileType, INodeNo, Owner, Request};
use nix::errno::Errno;
use vfs::VfsFile;

use super::call::Call;
use super::handles::Handles;
use super::names::Id;
use super::observer::Observer;
use super::system_calls::SystemCalls;
use super::tree::{Listing, Open, SyncScope, Tree};
use crate::disk::FileOperation::{self, Create, Fsync};

/// The disk as the kernel sees it.
pub(super) struct Service {
    tree: Arc<Tree>,
    observer: Arc<Observer>,
    calls: Arc<SystemCalls>,
    /// A directory on the disk that has the contents.
    below: PathBuf,
    files: Handles<Open>,
    /// The entries of each open directory when it was last read from its start.
    directories: Handles<Listing>,
}

impl Service {
    pub(super) fn new(
        tree: Arc<Tree>,
        observer: Arc<Observer>,
        calls: Arc<SystemCalls>,
        below: &Path,
    ) -> Service {
        Service {
            tree,
            observer,
            calls,
            below: below.to_owned(),
            files: Handles::new(),
            directories: Handles::new(),
        }
    }

    /// Shows the observer an operation on inodes, or on names in directories.
    fn admit(
        &self,
        thread: u32,
        operation: FileOperation,
        on: &[(INodeNo, Option<&OsStr>)],
    ) -> io::Result<()> {
        if self.tree.records_only_contents() {
            return on.iter().try_for_each(|(id, _)| self.tree.forget_changes(id.0));
        }
        self.calls.attribute(thread);
        let paths = on.iter().map(|(id, name)| self.tree.path(id.0, *name)).collect();
        self.observer.admit(&Call { operation, paths })
    }

    /// Carries out a `change` that discards the data of `file`, if that exists.
    fn replace(
        &self,
        file: io::Result<FileAttr>,
        change: impl FnOnce() -> io::Result<()>,
    ) -> io::Result<()> {
        let has_data = file.is_ok_and(|it| it.kind == FileType::RegularFile && it.size > 0);
        change().map(|()| self.observer.count_change(0, has_data))
    }

    fn serve_sync(
        &self,
        thread: u32,
        id: INodeNo,
        is_data_only: bool,
        sync: &dyn Fn(SyncScope) -> io::Result<()>,
    ) -> io::Result<()> {
        if self.tree.records_only_contents() {
            // The kernel reports success, and sends no further syncs.
            return Err(Errno::ENOSYS.into());
        }
        self.admit(thread, Fsync, &[(id, None)])?;
        self.calls.complete_sync(thread, id.0, is_data_only, sync)
    }

    fn make(
        &self,
        (parent, name): (INodeNo, &OsStr),
        kind: (FileType, u32),
        request: &Request,
        owner: Owner,
        target: &OsStr,
    ) -> io::Result<FileAttr> {
        self.admit(request.pid(), Create, &[(parent, Some(name))])?;
        self.tree.make((parent.0, name), kind, (owner.uid, owner.gid), target)
    }

    fn open_file(&self, id: Id) -> io::Result<FileHandle> {
        Ok(self.files.add(self.tree.open(id)?))
    }

    fn read_file(&self, handle: FileHandle, offset: u64, size: u32) -> io::Result<Vec<u8>> {
        let file = self.files.get(handle)?;
        let bytes = file.len()?.saturating_sub(offset).min(size.into());
        let mut buffer = vec![0; bytes as usize];
        file.read_at(&mut buffer, offset)?;
        Ok(buffer)
    }
}
