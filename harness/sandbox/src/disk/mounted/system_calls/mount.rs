//! The disk from the kernel's side: which paths and mappings belong to it, and its dirty pages.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use nix::libc;
use rustix::fs::{AtFlags, CWD, Statx, StatxFlags, statx};

use super::{Id, Tree};
use crate::isolation::sync_calls::without_descriptors;
use crate::mutex::locked;
use crate::process::thread::{Thread, parse_hex};

pub(super) struct Mount {
    /// As in `/proc/PID/maps`.
    device: String,
    root: PathBuf,
    /// Locked during a writeback.
    is_mounted: Mutex<bool>,
}

/// Uses the kernel's cached attributes, so that a descriptor's path causes no FUSE request.
fn stat(path: &Path) -> io::Result<Statx> {
    Ok(statx(CWD, path, AtFlags::STATX_DONT_SYNC, StatxFlags::INO)?)
}

fn device(stat: &Statx) -> String {
    format!("{:02x}:{:02x}", stat.stx_dev_major, stat.stx_dev_minor)
}

impl Mount {
    pub(super) fn at(root: &Path) -> io::Result<Mount> {
        Ok(Mount {
            device: device(&stat(root)?),
            root: root.to_owned(),
            is_mounted: Mutex::new(true),
        })
    }

    pub(super) fn close(&self) {
        *locked(&self.is_mounted) = false;
    }

    /// Whether `path` is on the disk, as far as its spelling shows.
    pub(super) fn contains(&self, path: &Path) -> bool {
        path.starts_with(&self.root) && !path.iter().any(|it| it == "..")
    }

    /// Returns `None` for a path on another file system.
    pub(super) fn inode(&self, path: &Path) -> io::Result<Option<Id>> {
        stat(path).map(|it| (device(&it) == self.device).then_some(it.stx_ino))
    }

    /// Whether `path` is on the file system of a directory above the disk, or of the root of `thread`.
    /// Without FUSE, the data could be there too.
    pub(super) fn is_within_file_system_of(&self, path: &Path, thread: &Thread) -> bool {
        let Ok(wanted) = stat(path).map(|it| device(&it)) else { return false };
        let matches = |directory: &Path| stat(directory).is_ok_and(|it| device(&it) == wanted);
        self.root.ancestors().skip(1).any(matches) || matches(&thread.directory.join("root"))
    }

    /// Returns the files and their bytes that `thread` syncs with these arguments of msync(2).
    pub(super) fn mapped_parts(
        &self,
        thread: &Thread,
        [address, length]: [u64; 2],
    ) -> Vec<(Id, Range<u64>)> {
        let maps = thread.read("maps").unwrap_or_default();
        let addresses = address..address.saturating_add(length);
        maps.lines().filter_map(|it| self.mapped_part(it, &addresses)).collect()
    }

    /// Returns the file and its bytes that a `line` of `/proc/PID/maps` shares at `addresses`.
    fn mapped_part(&self, line: &str, addresses: &Range<u64>) -> Option<(Id, Range<u64>)> {
        let [span, mode, offset, device, inode, ..] = line.split(' ').collect::<Vec<_>>()[..]
        else {
            return None;
        };
        let (start, end) = span.split_once('-')?;
        let start = parse_hex(start)?;
        let part = addresses.start.max(start)..addresses.end.min(parse_hex(end)?);
        if device != self.device || !mode.ends_with('s') || part.is_empty() {
            return None;
        }
        let offset = parse_hex(offset)?;
        Some((inode.parse().ok()?, offset + (part.start - start)..offset + (part.end - start)))
    }

    /// Makes the kernel send the dirty pages of `files`, and returns those for which that has succeeded.
    pub(super) fn write_back(&self, tree: &Tree, files: &[Id]) -> Vec<Id> {
        let is_mounted = locked(&self.is_mounted);
        flush(is_mounted.then_some(self.root.as_path()), tree, files)
    }

    /// Writes `files` back from within a FUSE request, unless another writeback may be waiting for that request.
    pub(super) fn try_write_back(&self, tree: &Tree, files: &[Id]) {
        if let Ok(is_mounted) = self.is_mounted.try_lock() {
            flush(is_mounted.then_some(self.root.as_path()), tree, files);
        }
    }
}

/// Opens and closes each file, because FUSE writes a file back at each close(2) and waits for that.
fn flush(root: Option<&Path>, tree: &Tree, files: &[Id]) -> Vec<Id> {
    let mut clean: Vec<Id> = Vec::new();
    let Some(root) = root.filter(|_| !files.is_empty()) else { return clean };
    let _ = without_descriptors(&mut || {
        for &id in files {
            let Some(path) = tree.exact_path(id).filter(|_| !clean.contains(&id)) else { continue };
            let file = File::options()
                .read(true)
                .custom_flags(libc::O_NONBLOCK | libc::O_NOFOLLOW)
                .open(root.join(path));
            let Ok(file) = file else { continue };
            let flags = AtFlags::EMPTY_PATH | AtFlags::STATX_DONT_SYNC;
            // The file may have been renamed meanwhile.
            if statx(&file, "", flags, StatxFlags::INO).is_ok_and(|it| it.stx_ino == id) {
                clean.push(id);
            }
        }
        Ok(())
    });
    clean
}
