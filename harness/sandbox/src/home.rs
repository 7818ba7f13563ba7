//! The layout of a node's directory, and paths below a node's root.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::disk::DataDirectory;

/// The output of a node, in its directory.
pub const LOG_FILE: &str = "node.log";
/// The kernel's limit for one path.
const SYMLINKS_MAX: usize = 40;

/// Returns the data directory of the node whose directory is `home`.
pub fn data_directory_of(home: &Path) -> PathBuf {
    home.join(DataDirectory::NAME)
}

/// Writes a file, and creates the directories above it.
pub fn write_file(path: &Path, text: &str) -> Result<()> {
    let directory = path.parent().map_or(Ok(()), fs::create_dir_all);
    let written = directory.and_then(|()| fs::write(path, text));
    written.with_context(|| format!("failed to write {}", path.display()))
}

/// Returns where `path` leads for a process whose root is `root`. The result need not exist.
pub fn resolve(root: &Path, path: &Path) -> Result<PathBuf> {
    let reversed = |path: &Path| path.iter().rev().map(OsStr::to_owned).collect::<Vec<_>>();
    let (mut remaining, mut resolved, mut symlinks) = (reversed(path), PathBuf::new(), 0);
    while let Some(part) = remaining.pop() {
        match part.as_bytes() {
            b"/" => resolved.clear(),
            b"." => {}
            b".." => drop(resolved.pop()),
            _ => match root.join(&resolved).join(&part).read_link() {
                Ok(target) => {
                    symlinks += 1;
                    ensure!(symlinks <= SYMLINKS_MAX, "too many levels of symbolic links");
                    remaining.extend(reversed(&target));
                }
                Err(_) => resolved.push(part),
            },
        }
    }
    Ok(root.join(resolved))
}
