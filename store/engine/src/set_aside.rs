//! Moves the files of an engine that cannot start to a subdirectory, and begins an empty one in their place.
//!
//! ```text
//! copy the manifest -> replace it by one that names a missing segment -> move the files -> create that segment
//! ```
//!
//! After a crash before the last step, the engine still cannot start, and the next call goes on. So the directory
//! never passes for a new one that has lost nothing.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use vfs::Vfs;

use super::directory::Directory;
use super::log::Segment;
use super::losses::{KeyRanges, Losses};
use super::manifest::Manifest;
use super::restore::MANIFEST_BYTES_MAX;
use crate::interface::EngineError;

/// Moves the engine at `path` to its subdirectory `name`, which is returned, and leaves an empty engine that
/// has `lost` these ranges.
pub fn set_aside(
    vfs: Arc<dyn Vfs>,
    path: &Path,
    name: &str,
    lost: KeyRanges,
) -> Result<PathBuf, EngineError> {
    let directory = Directory::open(vfs, path)?;
    let aside = directory.create_child(name)?;
    if aside.read(&aside.manifest(), MANIFEST_BYTES_MAX)?.is_none()
        && let Some(bytes) = directory.read(&directory.manifest(), MANIFEST_BYTES_MAX)?
    {
        aside.publish(&aside.manifest(), &bytes)?;
    }
    // Higher numbers than those of all old files, so that no two files ever have one name.
    let (listing, moved) = (directory.list()?, aside.list()?);
    let above =
        |ours: &[u64], theirs: &[u64]| ours.last().max(theirs.last()).map_or(1, |it| it + 1);
    let manifest = Manifest {
        next_table: above(&listing.tables, &moved.tables),
        oldest_log: above(&listing.logs, &moved.logs),
        losses: Losses { ranges: lost, has_corrupt_tail: false },
        ..Manifest::fresh()
    };
    directory.publish(&directory.manifest(), &manifest.encode())?;
    let tables = listing.tables.iter().map(|it| (directory.table(*it), aside.table(*it)));
    let logs = listing.logs.iter().map(|it| (directory.log(*it), aside.log(*it)));
    for (from, to) in tables.chain(logs) {
        // An interrupted move can leave both names.
        if directory.vfs().open(&to).is_ok() {
            aside.remove(&to)?;
        }
        directory.vfs().rename(&from, &to).map_err(EngineError::io("move", &from))?;
    }
    aside.sync()?;
    directory.sync()?;
    Segment::create(&directory, manifest.oldest_log, 1, 0)?;
    Ok(aside.path().to_owned())
}
