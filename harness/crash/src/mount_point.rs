//! Makes a directory appear in this mount namespace alone, at a path that the user may be unable to create.
//!
//! Programs store absolute paths, so a saved state must be checked at the path that it had on its first machine. The
//! deepest existing ancestor is covered with a tmpfs, into which its entries are mounted again.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::symlink;
use std::path::Path;

use nix::mount::{MsFlags, mount};
use nix::unistd::pivot_root;

/// Creates the absolute `path` unless it exists. `staging` is an unused path in a writable directory.
pub(crate) fn create(path: &Path, staging: &Path) -> io::Result<()> {
    assert!(sandbox::isolation::inside().is_some(), "a mount outside a sandbox would stay");
    let ancestor = path.ancestors().find(|it| it.exists()).ok_or(io::ErrorKind::NotFound)?;
    if ancestor == path {
        return Ok(());
    }
    fs::create_dir(staging)?;
    mount(Some("tmpfs"), staging, Some("tmpfs"), MsFlags::empty(), None::<&str>)?;
    fs::create_dir_all(staging.join(path.strip_prefix(ancestor).expect("it is an ancestor")))?;
    // Nothing is hidden in a directory that cannot be entered, such as another user's home.
    if ancestor.join(".").exists() {
        for entry in ancestor.read_dir()? {
            let entry = entry?;
            match mirror(&entry.path(), &staging.join(entry.file_name())) {
                Err(error) if entry.path().exists() => return Err(error),
                _ => {}
            }
        }
    }
    if ancestor.parent().is_some() {
        return Ok(mount(Some(staging), ancestor, None::<&str>, MsFlags::MS_MOVE, None::<&str>)?);
    }
    // A mount on `/` has no effect on lookups.
    let working_directory = std::env::current_dir()?;
    let old_root = staging.join(".machine");
    fs::create_dir(&old_root)?;
    pivot_root(staging, &old_root)?;
    std::env::set_current_dir(working_directory)
}

fn mirror(source: &Path, target: &Path) -> io::Result<()> {
    if let Ok(destination) = source.read_link() {
        return symlink(destination, target);
    }
    if source.is_dir() { fs::create_dir(target) } else { File::create_new(target).map(drop) }?;
    Ok(mount(Some(source), target, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)?)
}
