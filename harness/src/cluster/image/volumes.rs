//! Puts an image's volumes on the node's disk, and finds data that a server keeps elsewhere.
//!
//! Such data survives every power loss, so it would make a server without fsync look durable.

use std::path::{Path, PathBuf};
use std::{fs, io};

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};

use super::layer::resolve;
use super::manifest::Process;
use crate::plan::targets::NodeContext;

/// A file of at most this size is taken for a PID or lock file.
const MARKER_BYTES_MAX: u64 = 32;

/// A file that a server wrote outside its data directory.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StrayFile {
    pub(crate) path: String,
    /// Whether it is in a volume, or the data directory is unused.
    pub(crate) is_data: bool,
}

/// Returns the image's volumes, except those with files that a mount would hide, and nested ones.
pub(super) fn empty(process: &Process, root: &Path) -> Vec<PathBuf> {
    let declared = process.volumes.iter().flatten().map(|(path, _)| Path::new("/").join(path));
    let is_empty = |path: &PathBuf| {
        resolve(root, path).is_ok_and(|it| fs::read_dir(it).map_or(0, Iterator::count) == 0)
    };
    let mut volumes: Vec<_> = declared.filter(is_empty).collect();
    volumes.sort();
    volumes.dedup_by(|inner, outer| inner.starts_with(outer));
    volumes
}

/// Returns directories of the node's disk with their mount points: the `chosen` one, or else all `volumes`.
pub(super) fn binds(
    chosen: Option<&str>,
    volumes: &[PathBuf],
    node: &NodeContext,
) -> Result<Vec<(PathBuf, PathBuf)>> {
    let volumes = chosen.map_or_else(|| volumes.to_vec(), |it| vec![it.into()]);
    let bind = |volume: &PathBuf| {
        ensure!(
            !node.home.starts_with(volume),
            "the volume {} would hide the run directory; use `--runs`",
            volume.display()
        );
        let own = node.data.join(format!("volume{}", volume.to_string_lossy().replace('/', "-")));
        Ok((if volumes.len() == 1 { node.data.clone() } else { own }, volume.clone()))
    };
    volumes.iter().map(bind).collect()
}

/// Returns the largest file among the `changes` of an overlay, and prefers those in `volumes`.
pub(super) fn stray_file(
    changes: &Path,
    volumes: &[PathBuf],
    data: &Path,
) -> io::Result<Option<StrayFile>> {
    let is_disk_unused = files(data)?.is_empty();
    let stray = files(changes)?.into_iter().filter(|(_, path)| !path.starts_with("/etc"));
    let ranked =
        stray.map(|(bytes, path)| (volumes.iter().any(|it| path.starts_with(it)), bytes, path));
    Ok(ranked.max().map(|(is_in_volume, _, path)| StrayFile {
        path: path.display().to_string(),
        is_data: is_in_volume || is_disk_unused,
    }))
}

/// Returns the size of each file that is more than a marker, and its path with `root` as `/`.
fn files(root: &Path) -> io::Result<Vec<(u64, PathBuf)>> {
    let (mut files, mut directories) = (Vec::new(), vec![PathBuf::new()]);
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(root.join(&directory))?.flatten() {
            let path = directory.join(entry.file_name());
            match entry.metadata() {
                Ok(it) if it.is_dir() => directories.push(path),
                Ok(it) if it.is_file() && it.len() > MARKER_BYTES_MAX => {
                    files.push((it.len(), Path::new("/").join(path)));
                }
                _ => {}
            }
        }
    }
    Ok(files)
}
