//! The callbacks of FUSE.

use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use fuser::{
    Errno, FileAttr, FileHandle, FileType, Filesystem, FopenFlags, INodeNo, InitFlags,
    KernelConfig, LockOwner, Mode, OpenFlags, Owner, RenameFlags, ReplyAttr, ReplyCreate,
    ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry, ReplyOpen, ReplyStatfs, ReplyWrite,
    ReplyXattr, Request, SecurityContext, SetAttr, TimeOrNow, WriteFlags, XattrFlags,
};
use nix::fcntl::{FallocateFlags, OFlag};
use nix::sys::statvfs::statvfs;

use super::Service;
use crate::disk::FileOperation::{Create, Remove, Rename, Resize, Write};
use crate::disk::mounted::limits;
use crate::disk::mounted::reply::{FIRST, FOR_LONG, answer, done, entry, sized};
use crate::disk::recording::Caller;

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
        // The parts of a large direct write must arrive in order, so that each recording has the same operations.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        Ok(())
    }

    fn lookup(&self, _: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let found = self.tree.look_up(parent.0, name);
        let is_absent = found.as_ref().is_err_and(|it| it.kind() == io::ErrorKind::NotFound);
        // Inode 0 lets the kernel cache the absence. On other disks, a power loss can bring the name back.
        if is_absent && self.tree.records_only_contents() {
            let absent =
                self.tree.attributes(parent.0).map(|it| FileAttr { ino: INodeNo(0), ..it });
            return entry(reply, absent);
        }
        entry(reply, found);
    }

    fn getattr(&self, _: &Request, id: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        answer!(reply, self.tree.attributes(id.0), found => reply.attr(&FOR_LONG, &found));
    }

    fn setattr(
        &self,
        request: &Request,
        id: INodeNo,
        changes: SetAttr,
        _: Option<FileHandle>,
        _: bool,
        reply: ReplyAttr,
    ) {
        let SetAttr { mode, uid, gid, size, atime, mtime, .. } = changes;
        let resized = size.map_or(Ok(()), |size| {
            self.admit(request.pid(), Resize, &[(id, None)])?;
            let truncate = || self.tree.truncate(&*self.tree.open(id.0)?, size);
            if size == 0 { self.replace(self.tree.attributes(id.0), truncate) } else { truncate() }
        });
        let times = (time(atime), time(mtime));
        let mode = mode.map(|it| it.bits().into());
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
        kind: FileType,
        mode: Mode,
        umask: Mode,
        _: u32,
        owner: Owner,
        _: &[SecurityContext<'_>],

        reply: ReplyEntry,
    ) {
        let kind = (kind, (mode - umask).bits().into());
        entry(reply, self.make((parent, name), kind, request, owner, OsStr::new("")));
    }

    fn mkdir(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        umask: Mode,
        owner: Owner,
        _: &[SecurityContext<'_>],

        reply: ReplyEntry,
    ) {
        let kind = (FileType::Directory, (mode - umask).bits().into());
        entry(reply, self.make((parent, name), kind, request, owner, OsStr::new("")));
    }

    fn symlink(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        owner: Owner,
        _: &[SecurityContext<'_>],

        reply: ReplyEntry,
    ) {
        let kind = (FileType::Symlink, 0o777);
        entry(reply, self.make((parent, name), kind, request, owner, target.as_os_str()));
    }

    fn link(
        &self,
        request: &Request,
        id: INodeNo,
        parent: INodeNo,
        name: &OsStr,
        reply: ReplyEntry,
    ) {
        let admitted = self.admit(request.pid(), Create, &[(parent, Some(name))]);
        entry(reply, admitted.and_then(|()| self.tree.link(id.0, parent.0, name)));
    }

    fn unlink(&self, request: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let admitted = self.admit(request.pid(), Remove, &[(parent, Some(name))]);
        let remove = || self.tree.remove(parent.0, name);
        done(
            reply,
            admitted.and_then(|()| self.replace(self.tree.look_up(parent.0, name), remove)),
        );
    }

    fn rmdir(&self, request: &Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        self.unlink(request, parent, name, reply);
    }

    fn rename(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        target: INodeNo,
        new: &OsStr,
        flags: RenameFlags,
        _: Option<Owner>,
        reply: ReplyEmpty,
    ) {
        let admitted =
            self.admit(request.pid(), Rename, &[(parent, Some(name)), (target, Some(new))]);
        let rename = || self.tree.rename((parent.0, name), (target.0, new), flags);
        done(reply, admitted.and_then(|()| self.replace(self.tree.look_up(target.0, new), rename)));
    }

    fn create(
        &self,
        request: &Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        umask: Mode,
        _: OpenFlags,
        _: bool,
        owner: Owner,
        _: &[SecurityContext<'_>],

        reply: ReplyCreate,
    ) {
        let kind = (FileType::RegularFile, (mode - umask).bits().into());
        let file = self.make((parent, name), kind, request, owner, OsStr::new(""));
        let opened = file.and_then(|file| Ok((file, self.open_file(file.ino.0)?)));
        answer!(reply, opened, (file, handle) => {
            reply.created(&FOR_LONG, &file, FIRST, handle, FopenFlags::FOPEN_KEEP_CACHE);
        });
    }

    fn open(&self, _: &Request, id: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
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
        request: &Request,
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
            self.tree.note_limit(limits::MAPPED_STORES);
        }
        let admitted =
            self.admit(if is_writeback { 0 } else { request.pid() }, Write, &[(id, None)]);
        if is_synchronous {
            Caller::mark_synchronous_write();
        }
        let file = if is_writeback { Ok(()) } else { admitted }.and(self.files.get(handle));
        let written = file.and_then(|file| self.tree.write(&file, offset, data));
        self.observer.count_change(written.as_ref().map_or(0, |bytes| *bytes as u64), false);
        if is_writeback {
            self.calls.note_writeback(id.0);
        } else if is_synchronous && written.is_ok() {
            let bytes = offset..offset + data.len() as u64;
            self.calls.note_synchronous_write(request.pid(), id.0, bytes);
        } else {
            self.calls.note_write(request.pid(), id.0);
        }
        answer!(reply, written, bytes => reply.written(bytes as u32));
    }

    fn flush(&self, _: &Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        // The kernel still writes the file back at each close, but no longer waits for this reply.
        reply.error(Errno::ENOSYS);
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

    fn fsync(
        &self,
        request: &Request,
        id: INodeNo,
        handle: FileHandle,
        data: bool,
        reply: ReplyEmpty,
    ) {
        let sync = |scope| self.tree.sync_within(&*self.files.get(handle)?, data, &scope);
        done(reply, self.serve_sync(request.pid(), id, data, &sync));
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

    fn fsyncdir(&self, request: &Request, id: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        let sync = |scope| self.tree.sync_directory_within(id.0, &scope);
        done(reply, self.serve_sync(request.pid(), id, false, &sync));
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
        request: &Request,
        id: INodeNo,
        handle: FileHandle,
        offset: u64,
        length: u64,
        mode: fuser::FallocateFlags,
        reply: ReplyEmpty,
    ) {
        let file = self.admit(request.pid(), Resize, &[(id, None)]).and(self.files.get(handle));
        let mode = FallocateFlags::from_bits_retain(mode.bits());
        done(reply, file.and_then(|file| self.tree.allocate(&file, offset, length, mode)));
    }

    fn setxattr(
        &self,
        _: &Request,
        id: INodeNo,
        name: &OsStr,
        value: &[u8],
        flags: XattrFlags,
        _: u32,
        _: bool,
        reply: ReplyEmpty,
    ) {
        done(reply, self.tree.change_xattrs(id.0, |xattrs| xattrs.set(name, value, flags.bits())));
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
