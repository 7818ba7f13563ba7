//! Answers the kernel's requests for a mounted disk.

use std::ffi::OsStr;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use fuser::{
    BsdFileFlags, Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, INodeNo,
    InitFlags, KernelConfig, LockOwner, OpenFlags, RenameFlags, ReplyAttr, ReplyCreate, ReplyData,
    ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite, ReplyXattr,
    Request, TimeOrNow, WriteFlags,
};
use nix::fcntl::{FallocateFlags, OFlag};
use nix::sys::stat::SFlag;
use nix::sys::statvfs::statvfs;
use vfs::VfsFile;

use super::call::Call;
use super::handles::Handles;
use super::names::Id;
use super::observer::Observer;
use super::reply::{FIRST, FOR_LONG, answer, done, entry, sized};
use super::tree::{Listing, Open, Tree};
use crate::disk::FileOperation::{self, Create, Fsync, Remove, Rename, Resize, Write};

/// The disk as the kernel sees it.
pub(super) struct Service {
    tree: Arc<Tree>,
    observer: Arc<Observer>,
    /// A directory on the disk that has the contents.
    below: PathBuf,
    files: Handles<Open>,
    /// The entries of each open directory when it was last read from its start.
    directories: Handles<Listing>,
}

impl Service {
    pub(super) fn new(tree: Arc<Tree>, observer: Arc<Observer>, below: &Path) -> Service {
        Service {
            tree,
            observer,
            below: below.to_owned(),
            files: Handles::new(),
            directories: Handles::new(),
        }
    }

    /// Shows the observer an operation on inodes, or on names in directories.
    fn admit(&self, operation: FileOperation, on: &[(INodeNo, Option<&OsStr>)]) -> io::Result<()> {
        let paths = on.iter().map(|(id, name)| self.tree.path(id.0, *name)).collect();
        self.observer.admit(&Call { operation, paths })
    }

    fn make(
        &self,
        (parent, name): (INodeNo, &OsStr),
        kind: (FileType, u32),
        request: &Request,
        target: &OsStr,
    ) -> io::Result<FileAttr> {
        self.admit(Create, &[(parent, Some(name))])?;
        self.tree.make((parent.0, name), kind, (request.uid(), request.gid()), target)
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

fn kind_of(mode: u32) -> FileType {
    match SFlag::from_bits_truncate(mode & SFlag::S_IFMT.bits()) {
        SFlag::S_IFIFO => FileType::NamedPipe,
        SFlag::S_IFSOCK => FileType::Socket,
        _ => FileType::RegularFile,
    }
}

fn time(asked: Option<TimeOrNow>) -> Option<SystemTime> {
    asked.map(|asked| match asked {
        TimeOrNow::SpecificTime(time) => time,
        TimeOrNow::Now => SystemTime::now(),
    })
}

impl Filesystem for Service {
    fn init(&mut self, _: &Request, config: &mut KernelConfig) -> io::Result<()> {
        // Saves a request for `security.capability` before each write, where the kernel offers it.
        let _ = config.add_capabilities(InitFlags::FUSE_HANDLE_KILLPRIV_V2);
        Ok(())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        entry(reply, self.tree.look_up(parent.0, name));
    }

    fn getattr(&self, _: &Request, id: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        answer!(reply, self.tree.attributes(id.0), found => reply.attr(&FOR_LONG, &found));
    }

    fn setattr(
        &self,
        _: &Request,
        id: INodeNo,
        mode: Option<u32>,
        uid: Option<u32>,
        gid: Option<u32>,
        size: Option<u64>,
        accessed: Option<TimeOrNow>,
        modified: Option<TimeOrNow>,
        _: Option<SystemTime>,
        _: Option<FileHandle>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<SystemTime>,
        _: Option<BsdFileFlags>,
        reply: ReplyAttr,
    ) {
        let resized = size.map_or(Ok(()), |size| {
            self.admit(Resize, &[(id, None)])?;
            self.tree.truncate(&*self.tree.open(id.0)?, size)
        });
        let times = (time(accessed), time(modified));
        let touched = resized.and_then(|()| self.tree.touch(id.0, mode, (uid, gid), times));
        let found = touched.and_then(|()| self.tree.attributes(id.0));
        answer!(reply, found, found => reply.attr(&FOR_LONG, &found));
    }

    fn readlink(&self, _: &Request, id: INodeNo, reply: ReplyData) {
        answer!(reply, self.tree.target(id.0), target => reply.data(target.as_encoded_bytes()));
    }

    fn mknod(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        _: u32,
        reply: ReplyEntry,
    ) {
        let kind = (kind_of(mode), mode & !umask);
        entry(reply, self.make((parent, name), kind, request, OsStr::new("")));
    }

    fn mkdir(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        reply: ReplyEntry,
    ) {
        let kind = (FileType::Directory, mode & !umask);
        entry(reply, self.make((parent, name), kind, request, OsStr::new("")));
    }

    fn symlink(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        reply: ReplyEntry,
    ) {
        let kind = (FileType::Symlink, 0o777);
        entry(reply, self.make((parent, name), kind, request, target.as_os_str()));
    }

    fn link(&self, _: &Request, id: INodeNo, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let admitted = self.admit(Create, &[(parent, Some(name))]);
        entry(reply, admitted.and_then(|()| self.tree.link(id.0, parent.0, name)));
    }

    fn unlink(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let admitted = self.admit(Remove, &[(parent, Some(name))]);
        done(reply, admitted.and_then(|()| self.tree.remove(parent.0, name)));
    }

    fn rmdir(&self, request: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.unlink(request, parent, name, reply);
    }

    fn rename(
        &self,
        _: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: INodeNo,
        new: &OsStr,
        flags: RenameFlags,
        reply: ReplyEmpty,
    ) {
        let admitted = self.admit(Rename, &[(parent, Some(name)), (target, Some(new))]);
        done(
            reply,
            admitted.and_then(|()| self.tree.rename((parent.0, name), (target.0, new), flags)),
        );
    }

    fn create(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: u32,
        umask: u32,
        _: i32,
        reply: ReplyCreate,
    ) {
        let kind = (FileType::RegularFile, mode & !umask);
        let file = self.make((parent, name), kind, request, OsStr::new(""));
        let opened = file.and_then(|file| Ok((file, self.open_file(file.ino.0)?)));
        answer!(reply, opened, (file, handle) => {
            reply.created(&FOR_LONG, &file, FIRST, handle, FopenFlags::FOPEN_KEEP_CACHE);
        });
    }

    fn open(&self, _: &Request, id: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        answer!(reply, self.open_file(id.0), handle => {
            reply.opened(handle, FopenFlags::FOPEN_KEEP_CACHE);
        });
    }

    fn read(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        answer!(reply, self.read_file(handle, offset, size), bytes => reply.data(&bytes));
    }

    fn write(
        &self,
        _: &Request,
        id: INodeNo,
        handle: FileHandle,
        offset: u64,
        data: &[u8],
        origin: WriteFlags,
        flags: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        // The kernel itself sends an fsync after a synchronous write.
        let is_synchronous = OFlag::from_bits_truncate(flags.0).contains(OFlag::O_DSYNC);
        // Stores to a memory map are in the page cache already, so they survive a kill.
        let is_writeback = origin.contains(WriteFlags::FUSE_WRITE_CACHE);
        if is_writeback {
            self.tree.note_mapped_write();
        }
        let admitted = self.admit(Write, &[(id, None)]);
        let file = if is_writeback { Ok(()) } else { admitted }.and(self.files.get(handle));
        let written = file.and_then(|file| self.tree.write(&file, offset, data, is_synchronous));
        answer!(reply, written, bytes => reply.written(bytes as u32));
    }

    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        reply.ok();
    }

    fn release(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        self.files.remove(handle);
        reply.ok();
    }

    fn fsync(&self, _: &Request, id: INodeNo, handle: FileHandle, data: bool, reply: ReplyEmpty) {
        let file = self.admit(Fsync, &[(id, None)]).and(self.files.get(handle));
        done(reply, file.and_then(|file| self.tree.sync(&file, data)));
    }

    fn opendir(&self, _: &Request, id: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        let handle = self.directories.add(Arc::new(self.tree.list(id.0)));
        reply.opened(handle, FopenFlags::empty());
    }

    fn readdir(
        &self,
        _: &Request,
        id: INodeNo,
        handle: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        if offset == 0 {
            self.directories.set(handle, Arc::new(self.tree.list(id.0)));
        }
        let Ok(listing) = self.directories.get(handle) else { return reply.error(Errno::EBADF) };
        for ((id, kind, name), next) in listing.iter().zip(1..).skip(offset as usize) {
            if reply.add(INodeNo(*id), next, *kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn releasedir(
        &self,
        _: &Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        self.directories.remove(handle);
        reply.ok();
    }

    fn fsyncdir(&self, _: &Request, id: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        let admitted = self.admit(Fsync, &[(id, None)]);
        done(reply, admitted.and_then(|()| self.tree.sync_directory(id.0)));
    }

    fn statfs(&self, _: &Request, _: INodeNo, reply: ReplyStatfs) {
        answer!(reply, statvfs(&self.below).map_err(io::Error::from), of => reply.statfs(
            of.blocks(),
            of.blocks_free(),
            of.blocks_available(),
            of.files(),
            of.files_free(),
            of.block_size() as u32,
            of.name_max() as u32,
            of.fragment_size() as u32,
        ));
    }

    fn fallocate(
        &self,
        _: &Request,
        id: INodeNo,
        handle: FileHandle,
        offset: u64,
        length: u64,
        mode: i32,
        reply: ReplyEmpty,
    ) {
        let file = self.admit(Resize, &[(id, None)]).and(self.files.get(handle));
        let mode = FallocateFlags::from_bits_retain(mode);
        done(reply, file.and_then(|file| self.tree.allocate(&file, offset, length, mode)));
    }

    fn setxattr(
        &self,
        _: &Request,
        id: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: i32,
        _: u32,
        reply: ReplyEmpty,
    ) {
        done(reply, self.tree.change_xattrs(id.0, |xattrs| xattrs.set(name, value, flags)));
    }

    fn getxattr(&self, _: &Request, id: INodeNo, name: &OsStr, size: u32, reply: ReplyXattr) {
        sized(reply, size, self.tree.xattrs(id.0).and_then(|xattrs| xattrs.get(name)));
    }

    fn listxattr(&self, _: &Request, id: INodeNo, size: u32, reply: ReplyXattr) {
        sized(reply, size, self.tree.xattrs(id.0).map(|xattrs| xattrs.list()));
    }

    fn removexattr(&self, _: &Request, id: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        done(reply, self.tree.change_xattrs(id.0, |xattrs| xattrs.remove(name)));
    }
}
