//! A read-only FUSE file system with the host's files. The kernel caches every answer for the whole run.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use fuser::{
    Errno, FileAttr, FileHandle, FileType, Filesystem, Generation, INodeNo, InitFlags,
    KernelConfig, LockOwner, OpenFlags, ReplyAttr, ReplyData, ReplyDirectory, ReplyEntry,
    ReplyOpen,
};
use nix::libc::{ENOENT, S_IFDIR, S_IFLNK};

use super::channel::Channel;
use crate::protocol::{Attributes, Reply, Request};

const FOREVER: Duration = Duration::from_hours(1000);
/// The kernel caches an entry with this number as missing.
const MISSING: INodeNo = INodeNo(0);
/// For listings, which come before lookups.
const UNKNOWN: INodeNo = INodeNo(u32::MAX as u64);

pub(super) struct HostFiles {
    channel: Arc<Channel>,
    /// By inode number, from one.
    inodes: Mutex<Vec<Inode>>,
}

#[derive(Default)]
struct Inode {
    path: PathBuf,
    attributes: Attributes,
    /// The inode numbers of the entries that were looked up.
    children: BTreeMap<String, u32>,
    listing: Option<BTreeMap<String, u32>>,
}

impl HostFiles {
    pub(super) fn new(channel: Arc<Channel>) -> HostFiles {
        let attributes = Attributes { mode: S_IFDIR | 0o755, ..Attributes::default() };
        HostFiles {
            channel,
            inodes: Mutex::new(vec![Inode { path: "/".into(), attributes, ..Inode::default() }]),
        }
    }

    fn inodes(&self) -> MutexGuard<'_, Vec<Inode>> {
        self.inodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn call(&self, request: &Request) -> Result<(Reply, Vec<u8>), Errno> {
        match self.channel.call(request, &[]).map_err(|_| Errno::EIO)? {
            (Reply::Errno(number), _) => Err(Errno::from_i32(number)),
            reply => Ok(reply),
        }
    }

    fn find(&self, parent: INodeNo, name: &str) -> Result<FileAttr, Errno> {
        let mut inodes = self.inodes();
        if !inodes[index(parent)].children.contains_key(name) {
            let path = inodes[index(parent)].path.join(name);
            let (Reply::Attributes(attributes), _) = self.call(&Request::Stat(path.clone()))?
            else {
                return Err(Errno::EIO);
            };
            inodes.push(Inode { path, attributes, ..Inode::default() });
            let number = inodes.len() as u32;
            inodes[index(parent)].children.insert(name.to_owned(), number);
        }
        let id = INodeNo(inodes[index(parent)].children[name].into());
        Ok(convert(id, &inodes[index(id)].attributes))
    }
}

impl Filesystem for HostFiles {
    fn init(&mut self, _: &fuser::Request, config: &mut KernelConfig) -> std::io::Result<()> {
        // It only saves requests.
        let _ = config.add_capabilities(InitFlags::FUSE_CACHE_SYMLINKS);
        Ok(())
    }

    fn lookup(&self, _: &fuser::Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        match self.find(parent, &name.to_string_lossy()) {
            Ok(found) => reply.entry(&FOREVER, &found, Generation(0)),
            Err(errno) if errno.code() == ENOENT => {
                reply.entry(&FOREVER, &convert(MISSING, &Attributes::default()), Generation(0));
            }
            Err(errno) => reply.error(errno),
        }
    }

    fn getattr(&self, _: &fuser::Request, id: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply.attr(&FOREVER, &convert(id, &self.inodes()[index(id)].attributes));
    }

    fn readlink(&self, _: &fuser::Request, id: INodeNo, reply: ReplyData) {
        match &self.inodes()[index(id)].attributes.link_target {
            Some(target) => reply.data(target.as_os_str().as_encoded_bytes()),
            None => reply.error(Errno::EINVAL),
        }
    }

    /// After this error the kernel opens files without asking, and keeps their pages.
    fn open(&self, _: &fuser::Request, _: INodeNo, _: OpenFlags, _: bool, reply: ReplyOpen) {
        reply.error(Errno::ENOSYS);
    }

    fn opendir(&self, _: &fuser::Request, _: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        reply.error(Errno::ENOSYS);
    }

    fn read(
        &self,
        _: &fuser::Request,
        id: INodeNo,
        _: FileHandle,
        offset: u64,
        length: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        let path = self.inodes()[index(id)].path.clone();
        match self.call(&Request::Read { path, offset, length }) {
            Ok((_, data)) => reply.data(&data),
            Err(errno) => reply.error(errno),
        }
    }

    fn readdir(
        &self,
        _: &fuser::Request,
        id: INodeNo,
        _: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        let directory = &mut self.inodes()[index(id)];
        if directory.listing.is_none() {
            let mut entries = match self.call(&Request::List(directory.path.clone())) {
                Ok((Reply::Entries(entries), _)) => entries,
                other => return reply.error(other.err().unwrap_or(Errno::EIO)),
            };
            entries.insert(".".to_owned(), S_IFDIR);
            entries.insert("..".to_owned(), S_IFDIR);
            directory.listing = Some(entries);
        }
        let entries = directory.listing.get_or_insert_default().iter().skip(offset as usize);
        for (next, (name, file_type)) in (offset + 1..).zip(entries) {
            if reply.add(UNKNOWN, next, kind(*file_type), name) {
                break;
            }
        }
        reply.ok();
    }
}

fn index(id: INodeNo) -> usize {
    id.0 as usize - 1
}

fn kind(file_type: u32) -> FileType {
    match file_type {
        S_IFDIR => FileType::Directory,
        S_IFLNK => FileType::Symlink,
        _ => FileType::RegularFile,
    }
}

/// All files belong to root, as whom the harness runs. The host checks the user's rights.
fn convert(ino: INodeNo, attributes: &Attributes) -> FileAttr {
    let time = attributes.modified.try_into().unwrap_or(std::time::UNIX_EPOCH);
    FileAttr {
        ino,
        size: attributes.size,
        blocks: attributes.size.div_ceil(512),
        atime: time,
        mtime: time,
        ctime: time,
        crtime: time,
        kind: kind(attributes.file_type()),
        perm: (attributes.mode & 0o1777) as u16,
        nlink: 1,
        uid: 0,
        gid: 0,
        rdev: 0,
        blksize: 4096,
        flags: 0,
    }
}
