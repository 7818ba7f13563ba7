//! What a mounted disk knows of a file or directory besides its names and content.

use std::ffi::OsString;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::time::{SystemTime, UNIX_EPOCH};

use fuser::{FileAttr, FileType, INodeNo};

use super::names::Id;
use super::xattrs::Xattrs;

#[derive(Debug)]
pub(super) struct Inode {
    pub(super) kind: FileType,
    pub(super) mode: u16,
    pub(super) owner: (u32, u32),
    /// When it was made or last touched. Files know better themselves.
    pub(super) touched: SystemTime,
    pub(super) target: OsString,
    pub(super) xattrs: Xattrs,
    /// An fsync commits the journal for changes with numbers below this one.
    pub(super) fsync_end: u64,
    /// An fdatasync commits the journal for changes with numbers below this one.
    pub(super) fdatasync_end: u64,
    /// End of the last page that was written. A write beyond it allocates blocks.
    pub(super) allocated_bytes: u64,
}

impl Inode {
    pub(super) fn new(kind: FileType, mode: u32, owner: (u32, u32)) -> Inode {
        Inode {
            kind,
            mode: rights(mode),
            owner,
            touched: SystemTime::now(),
            target: OsString::new(),
            xattrs: Xattrs::default(),
            fsync_end: 0,
            fdatasync_end: 0,
            allocated_bytes: 0,
        }
    }

    pub(super) fn of(metadata: &Metadata) -> Inode {
        let kind = FileType::from_std(metadata.file_type()).unwrap_or(FileType::RegularFile);
        Inode {
            touched: metadata.modified().unwrap_or(UNIX_EPOCH),
            allocated_bytes: metadata.len(),
            ..Inode::new(kind, metadata.mode(), (metadata.uid(), metadata.gid()))
        }
    }

    /// Records a change of metadata, after which the journal ends at `end`. An fdatasync waits for it
    /// only if it `locates_data`, as the length does and the times do not.
    pub(super) fn journal(&mut self, end: u64, locates_data: bool) {
        self.fsync_end = end;
        if locates_data {
            self.fdatasync_end = end;
        }
    }

    /// Returns the attributes of `id`, for a file without those of its content.
    pub(super) fn attributes(&self, id: Id, nlink: u32) -> FileAttr {
        let touched = self.touched;
        FileAttr {
            ino: INodeNo(id),
            size: self.target.len() as u64,
            blocks: 0,
            atime: touched,
            mtime: touched,
            ctime: touched,
            crtime: touched,
            kind: self.kind,
            perm: self.mode,
            nlink,
            uid: self.owner.0,
            gid: self.owner.1,
            rdev: 0,
            blksize: 4096,
            flags: 0,
        }
    }
}

/// Returns the rights in a mode, without the kind of the file.
pub(super) fn rights(mode: u32) -> u16 {
    (mode & 0o7777) as u16
}
