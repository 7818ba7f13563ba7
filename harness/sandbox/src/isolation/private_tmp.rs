//! Gives a server its own `/tmp`: the directory `tmp` in the node's directory.
//!
//! Programs, suites and the run directory may themselves be below the machine's `/tmp`. So that is mounted
//! elsewhere, read-only, and the node gets a symbolic link to each of its entries. A server that empties its `/tmp`
//! removes only the links.

use std::os::unix::fs::{DirBuilderExt, FileTypeExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::{fs, io};

use nix::mount::{MsFlags, mount};
use nix::sys::statvfs::{FsFlags, statvfs};

use super::new_root::bind;
use super::users::id_maps::NOBODY;

/// The environment variable that asks a container for a private `/tmp`.
pub const VARIABLE: &str = "SCHISM_PRIVATE_TMP";
/// Where the server sees the machine's `/tmp`. Each container has its own `/dev/shm`.
const SHARED: &str = "/dev/shm/.machine/tmp";
/// The server cannot list this directory, so one that empties `/dev/shm` does not find [`SHARED`].
const UNLISTED: &str = "/dev/shm/.machine";

/// Replaces `/tmp`. *Requires* a private mount namespace.
pub(super) fn enter(home: &Path) -> io::Result<()> {
    let own = home.join("tmp");
    fs::create_dir_all(&own)?;
    fs::DirBuilder::new().recursive(true).mode(0o300).create(UNLISTED)?;
    fs::create_dir_all(SHARED)?;
    // A server may have a capability (see `private_owners`), but never over this group. With a single id it has none.
    let _ = chown(UNLISTED, None, Some(NOBODY));
    let (tmp, shared) = (fs::canonicalize("/tmp")?, Path::new(SHARED));
    bind(&tmp, shared)?;
    for writable in [fs::canonicalize(".")?, home.canonicalize()?] {
        if writable != tmp
            && let Ok(below) = writable.strip_prefix(&tmp)
        {
            bind(&writable, &shared.join(below))?;
        }
    }
    make_read_only(shared)?;
    for entry in fs::read_dir(SHARED)?.flatten() {
        let link = own.join(entry.file_name());
        // A socket belongs to a server outside the run.
        if entry.file_type().is_ok_and(|it| !it.is_socket()) && link.symlink_metadata().is_err() {
            symlink(entry.path(), link)?;
        }
    }
    Ok(bind(&own, &tmp)?)
}

/// Makes a bind mount read-only, but not the mounts below it.
fn make_read_only(path: &Path) -> nix::Result<()> {
    let current = statvfs(path)?.flags();
    let mut flags = MsFlags::MS_REMOUNT | MsFlags::MS_BIND | MsFlags::MS_RDONLY;
    // A user namespace may not clear any of these flags.
    flags |= MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    flags.set(MsFlags::MS_NOEXEC, current.contains(FsFlags::ST_NOEXEC));
    mount(None::<&str>, path, None::<&str>, flags, None::<&str>)
}

/// Translates a path through which a container sees the machine's `/tmp`.
pub(crate) fn machine_path(path: PathBuf) -> PathBuf {
    match path.strip_prefix(SHARED) {
        Ok(below) => Path::new("/tmp").join(below),
        Err(_) => path,
    }
}

/// Removes the links, which dangle outside the container. One that remains does no harm.
pub fn remove_links(home: &Path) {
    for entry in fs::read_dir(home.join("tmp")).into_iter().flatten().flatten() {
        if entry.path().read_link().is_ok_and(|it| it.starts_with(SHARED)) {
            let _ = fs::remove_file(entry.path());
        }
    }
}
