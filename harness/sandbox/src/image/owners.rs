//! The owners of an image's files.
//!
//! The cache must stay deletable and free of set-user-ID programs. So its files belong to the user, and a table beside
//! them has what a run restores in its overlay.

use std::collections::BTreeMap;
use std::fs::{self, Metadata, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::Path;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::home::resolve;

/// The table, in an image's directory of the cache.
pub(crate) const FILE: &str = "owners-1.json";
const SET_ID_BITS: u32 = 0o6000;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub(super) struct Ownership {
    pub(super) uid: u32,
    pub(super) gid: u32,
    pub(super) mode: u32,
}

impl Ownership {
    pub(super) fn of(metadata: &Metadata) -> Ownership {
        Ownership { uid: metadata.uid(), gid: metadata.gid(), mode: metadata.mode() }
    }

    /// Follows no symbolic link, and skips an owner that the run's user namespace does not map.
    pub(super) fn apply(self, path: &Path) -> io::Result<()> {
        let kept_bits = match lchown(path, Some(self.uid), Some(self.gid)) {
            Err(error) if error.kind() == ErrorKind::InvalidInput => !SET_ID_BITS,
            result => result.map(|()| u32::MAX)?,
        };
        if path.is_symlink() {
            return Ok(());
        }
        fs::set_permissions(path, Permissions::from_mode(self.mode & kept_bits))
    }
}

/// The files that are not simply root's, by their path below the image's root.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Owners(BTreeMap<String, Ownership>);

impl Owners {
    pub(super) fn read(directory: &Path) -> Result<Owners> {
        Ok(serde_json::from_slice(&fs::read(directory.join(FILE))?)?)
    }

    pub(super) fn record(&mut self, path: &Path, header: &tar::Header) {
        let uid = header.uid().unwrap_or(0) as u32;
        let gid = header.gid().unwrap_or(0) as u32;
        let mode = header.mode().unwrap_or(0);
        let path = path.display().to_string();
        if uid == 0 && gid == 0 && mode & SET_ID_BITS == 0 {
            self.0.remove(&path);
        } else {
            self.0.insert(path, Ownership { uid, gid, mode });
        }
    }

    pub(super) fn restore(&self, root: &Path) -> Result<()> {
        for (name, ownership) in &self.0 {
            let parent = Path::new(name).parent().unwrap_or(Path::new(""));
            let path = root.join(name);
            // A later layer may have removed the file, or replaced a directory above it by a link.
            if resolve(root, parent).is_ok_and(|it| it == root.join(parent))
                && path.symlink_metadata().is_ok()
            {
                ownership
                    .apply(&path)
                    .with_context(|| format!("failed to set the owner of /{name}"))?;
            }
        }
        Ok(())
    }
}
