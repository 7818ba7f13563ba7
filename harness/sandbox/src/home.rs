//! The layout of a node's directory.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::disk::DataDirectory;

/// The output of a node, in its directory.
pub const LOG: &str = "node.log";

/// Returns the data directory of the node whose directory is `home`.
pub fn disk_of(home: &Path) -> PathBuf {
    home.join(DataDirectory::NAME)
}

/// Writes a file, and creates the directories above it.
pub fn write_file(path: &Path, text: &str) -> Result<()> {
    let directory = path.parent().map_or(Ok(()), fs::create_dir_all);
    let written = directory.and_then(|()| fs::write(path, text));
    written.with_context(|| format!("failed to write {}", path.display()))
}
