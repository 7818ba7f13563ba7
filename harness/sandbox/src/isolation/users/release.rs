//! Returns the files of containers to the user who started the run.
//!
//! Containers create files that this user could not delete, directories that anyone may write, and set-user-ID
//! programs. So their directories are private during the run, and the run's init repairs them after all other
//! processes have ended. It also does that when schism is killed.

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::Path;
use std::sync::OnceLock;

use itertools::Itertools as _;
use nix::errno::Errno;
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::wait;
use nix::unistd::{Pid, getegid, geteuid, getpid};
use rustix::fs::{MemfdFlags, memfd_create};

use crate::isolation::warden::PARENT_DIED;

/// The confined directories, each followed by a zero byte. The harness writes this file, and init reads it.
static DIRECTORIES: OnceLock<File> = OnceLock::new();

/// Runs in init before it starts the harness.
pub(crate) fn prepare() {
    if super::id_maps::is_requested()
        && let Ok(file) = memfd_create("confined", MemfdFlags::CLOEXEC)
        && set_pdeathsig(PARENT_DIED).is_ok()
    {
        DIRECTORIES.get_or_init(|| file.into());
    }
}

pub(super) fn is_prepared() -> bool {
    DIRECTORIES.get().is_some()
}

/// Creates a directory for files of containers. It is private until the run ends, and then all in it belongs to the
/// invoking user. Does nothing in a run without images.
pub(crate) fn confine(directory: &Path) -> io::Result<()> {
    let Some(mut list) = DIRECTORIES.get() else { return Ok(()) };
    fs::create_dir_all(directory)?;
    list.write_all(&[directory.canonicalize()?.as_os_str().as_bytes(), b"\0"].concat())?;
    fs::set_permissions(directory, Permissions::from_mode(0o700))
}

/// Ends the other processes of the run, and releases the confined directories.
pub(crate) fn finish() {
    let Some(mut list) = DIRECTORIES.get() else { return };
    assert_eq!(getpid().as_raw(), 1, "only init may signal its whole PID namespace");
    let _ = kill(Pid::from_raw(-1), Signal::SIGKILL);
    while wait() != Err(Errno::ECHILD) {}
    let mut paths = Vec::new();
    let _ = list.rewind().and_then(|()| list.read_to_end(&mut paths));
    for path in paths.split(|it| *it == 0).unique() {
        let path = Path::new(OsStr::from_bytes(path));
        if path.canonicalize().is_ok_and(|it| it == path)
            && let Err(error) = release(path)
        {
            let path = path.display();
            let _ = writeln!(io::stderr(), "schism: failed to reset the owners in {path}: {error}");
        }
    }
}

/// Leaves the directory private after an error.
fn release(directory: &Path) -> io::Result<()> {
    release_entries(directory, directory.metadata()?.dev())?;
    let mode = directory.join("..").metadata()?.mode() & 0o775 | 0o700;
    fs::set_permissions(directory, Permissions::from_mode(mode))
}

fn release_entries(directory: &Path, device: u64) -> io::Result<()> {
    let uid = geteuid().as_raw();
    let gid = getegid().as_raw();
    for entry in directory.read_dir()? {
        let path = entry?.path();
        let metadata = match path.symlink_metadata() {
            // A killed harness leaves its disks mounted. Their files are its own.
            Err(error) if error.kind() == ErrorKind::NotConnected => continue,
            Ok(metadata) if metadata.is_dir() && metadata.dev() != device => continue,
            result => result?,
        };
        if metadata.uid() != uid || metadata.gid() != gid {
            lchown(&path, Some(uid), Some(gid))?;
        }
        let mode = metadata.mode() & 0o755 | if metadata.is_dir() { 0o700 } else { 0o400 };
        if !metadata.is_symlink() && mode != metadata.mode() & 0o7777 {
            fs::set_permissions(&path, Permissions::from_mode(mode))?;
        }
        if metadata.is_dir() {
            release_entries(&path, device)?;
        }
    }
    Ok(())
}
