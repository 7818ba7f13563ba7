//! The volumes and bind mounts that a container is given.
//!
//! *Invariant*: the source of a bind mount is only read. A container gets a copy, without sockets and devices.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::home::{resolve, write_file};

const COPY_BYTES_MAX: u64 = 2 << 30;

/// A file or directory that appears in a container.
#[derive(Clone, Debug, PartialEq)]
pub struct Mount {
    /// The path in the container.
    pub target: PathBuf,
    /// Where its files are during the run. A relative path is in the memory of this container.
    pub storage: PathBuf,
    /// The part of `storage` that is mounted.
    pub subpath: PathBuf,
    /// What `storage` starts with.
    pub content: Content,
    /// Whether writes fail.
    pub is_read_only: bool,
}

/// The initial content of a [`Mount`].
#[derive(Clone, Debug, PartialEq)]
pub enum Content {
    /// An empty directory.
    Empty,
    /// The image's files at the mount point.
    Image,
    /// A copy of this file or directory of the machine.
    Copy(PathBuf),
    /// A file with this text.
    Text(String),
}

impl Mount {
    /// Returns the file of the machine of which `path` in the container is a copy.
    pub(super) fn source_of(&self, path: &Path) -> Option<PathBuf> {
        let Content::Copy(source) = &self.content else { return None };
        Some(
            source
                .join(&self.subpath)
                .join(path.strip_prefix(&self.target).ok()?)
                .components()
                .collect(),
        )
    }

    /// Fills the storage, unless another container has. `home` is the directory of the node whose image is at `root`.
    pub(super) fn seed(&self, root: &Path, home: &Path) -> Result<()> {
        let is_empty = self.storage.read_dir().is_ok_and(|mut it| it.next().is_none());
        if self.storage.symlink_metadata().is_ok_and(|it| it.is_symlink() || !is_empty) {
            return Ok(());
        }
        let source = match &self.content {
            Content::Text(text) => return write_file(&self.storage, text),
            Content::Empty => None,
            Content::Image => Some(resolve(root, &self.target)?).filter(|it| it.is_dir()),
            Content::Copy(path) => Some(
                path.canonicalize()
                    .with_context(|| format!("failed to open {}", path.display()))?,
            ),
        };
        let Some(source) = source else { return Ok(fs::create_dir_all(&self.storage)?) };
        self.storage.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut copy = TreeCopy { home: home.canonicalize()?, bytes: 0 };
        copy.copy(&source, &self.storage).with_context(|| {
            format!("failed to copy {} for {}", source.display(), self.target.display())
        })
    }
}

struct TreeCopy {
    home: PathBuf,
    bytes: u64,
}

impl TreeCopy {
    fn copy(&mut self, from: &Path, to: &Path) -> Result<()> {
        let unreadable = || format!("failed to read {}", from.display());
        let metadata = from.symlink_metadata().with_context(unreadable)?;
        if metadata.is_symlink() {
            symlink(from.read_link()?, to)?;
        } else if metadata.is_file() {
            self.bytes += metadata.len();
            ensure!(
                self.bytes <= COPY_BYTES_MAX,
                "it has more than 2 GiB; mount only the part that the service needs"
            );
            fs::copy(from, to).with_context(unreadable)?;
        } else if metadata.is_dir() {
            fs::create_dir_all(to)?;
            for entry in from.read_dir().with_context(unreadable)? {
                let entry = entry?;
                if !self.holds_runs(&entry.path()) {
                    self.copy(&entry.path(), &to.join(entry.file_name()))?;
                }
            }
            fs::set_permissions(
                to,
                Permissions::from_mode(metadata.permissions().mode() & 0o1777 | 0o700),
            )?;
        }
        Ok(())
    }

    /// A project that mounts itself would otherwise copy this run, and all earlier ones.
    fn holds_runs(&self, directory: &Path) -> bool {
        // A node's directory is RUNS/SUITE/RUN/nodes/NODE.
        directory.ends_with("runs/withheld")
            || self
                .home
                .strip_prefix(directory)
                .is_ok_and(|rest| rest.components().count() <= 4 || directory.ends_with("runs"))
    }
}
