//! An intercepted open(2), and the emulation of `O_TMPFILE`, whose request the FUSE library does not implement.
//!
//! Such a file is created for the caller under a placeholder name, which only the kernel's cache gets to know. It is
//! opened through the caller's own mount, because linkat(2) does not cross mounts.

use std::ffi::{CStr, OsStr};
use std::fs::{File, Permissions};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use nix::fcntl::OFlag;
use nix::libc;
use nix::sys::stat::Mode;

use super::mount::Mount;
use crate::disk::mounted::tree::PLACEHOLDER;
use crate::isolation::sync_calls::{BlockedCall, Rule, without_descriptors};
use crate::process::thread::Thread;

/// Selects the calls that may open a file with `flags`.
pub(super) fn rules(flags: i32) -> Vec<Rule> {
    vec![
        Rule::with_flags(libc::SYS_openat, 2, flags),
        Rule::all(libc::SYS_openat2),
        #[cfg(target_arch = "x86_64")]
        Rule::with_flags(libc::SYS_open, 1, flags),
    ]
}

/// The arguments of a call that opens a file for writing.
pub(super) struct OpenCall {
    /// The link in `/proc` to the directory at which `path` starts.
    base: PathBuf,
    path: PathBuf,
    flags: i32,
    mode: u32,
}

impl OpenCall {
    pub(super) fn read(call: &BlockedCall, thread: &Thread) -> Option<OpenCall> {
        let [descriptor, address, flags, mode] = openat_arguments(call, thread)?;
        let flags = Some(flags as i32).filter(|it| it & libc::O_ACCMODE != libc::O_RDONLY)?;
        let bytes = thread.memory(address, libc::PATH_MAX as usize)?;
        let path =
            Path::new(OsStr::from_bytes(CStr::from_bytes_until_nul(&bytes).ok()?.to_bytes()));
        let (base, path) = if let Ok(rest) = path.strip_prefix("/proc/self") {
            (thread.directory.clone(), rest)
        } else if let Ok(rest) = path.strip_prefix("/") {
            (thread.directory.join("root"), rest)
        } else {
            (thread.descriptor(descriptor), path)
        };
        Some(OpenCall { base, path: path.to_owned(), flags, mode: mode as u32 })
    }

    pub(super) fn is_tmpfile(&self) -> bool {
        self.flags & libc::O_TMPFILE == libc::O_TMPFILE
    }

    /// Returns the absolute path, unless it names a file of the kernel or a descriptor.
    pub(super) fn absolute_path(&self) -> Option<PathBuf> {
        let path = self.base.read_link().ok()?.join(&self.path);
        let is_special = ["/proc", "/sys", "/dev"].iter().any(|it| path.starts_with(it));
        (!is_special || path.starts_with("/dev/shm")).then_some(path)
    }

    /// Answers `call` if its directory is on the disk. Returns `None` if that fails.
    pub(super) fn create_tmpfile(
        &self,
        call: &mut BlockedCall,
        thread: &Thread,
        mount: &Mount,
    ) -> Option<()> {
        let directory = self.base.join(&self.path);
        let mut is_on_disk = false;
        without_descriptors(&mut || mount.inode(&directory).map(|it| is_on_disk = it.is_some()))
            .ok()?;
        if !is_on_disk {
            return Some(());
        }
        let number = |key: &str, radix: u32| u32::from_str_radix(&thread.status(key)?, radix).ok();
        let mode = self.mode & !number("Umask:", 8)?;
        let flags = (self.flags & !libc::O_TMPFILE) | libc::O_CREAT | libc::O_EXCL;
        let path = directory.join(format!("{PLACEHOLDER}{}", call.id));
        let create = || -> std::io::Result<File> {
            let file =
                File::from(nix::fcntl::open(&path, OFlag::from_bits_retain(flags), Mode::S_IRWXU)?);
            fchown(&file, number("Uid:", 10), number("Gid:", 10))?;
            file.set_permissions(Permissions::from_mode(mode))?;
            Ok(file)
        };
        call.return_file(flags, &create).ok()
    }
}

/// Returns the arguments of any variant of open(2) as those of openat(2).
fn openat_arguments(call: &BlockedCall, thread: &Thread) -> Option<[u64; 4]> {
    let [first, second, third, fourth, ..] = call.arguments;
    Some(match call.number {
        libc::SYS_openat => [first, second, third, fourth],
        libc::SYS_openat2 => {
            let how = thread.memory(third, 16)?;
            [
                first,
                second,
                u64::from_ne_bytes(*how.first_chunk()?),
                u64::from_ne_bytes(*how.last_chunk()?),
            ]
        }
        _ => [libc::AT_FDCWD as u64, first, second, third],
    })
}
