//! The volumes and bind mounts that a container is given.
//!
//! *Invariant*: the source of a bind mount is only read. A container gets a copy, without sockets and devices.

use std::fs::{self, Metadata, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::layer::create_directories;
use super::overlay::permit;
use super::owners::Ownership;
use crate::home::{resolve, write_file};
use crate::isolation::identity::Identity;
use crate::isolation::users::id_maps::{self, NOBODY};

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
    /// Why a writable mount is on no node's disk, and how to change that.
    pub remedy: Option<String>,
}

/// The initial content of a [`Mount`].
#[derive(Clone, Debug, PartialEq)]
pub enum Content {
    /// An empty directory.
    Empty,
    /// The image's files at the mount point.
    Image,
    /// The image's files, or else a directory such as the server would have created there.
    Data,
    /// A copy of this file or directory of the machine.
    Copy(PathBuf),
    /// A file with this text.
    Text(String),
}

/// Decides who owns copied files in a container with real users.
#[derive(Clone, Copy)]
pub(super) struct CopyOwners {
    /// The container's user, who gets the files whose owner is unknown.
    pub(super) user: Identity,
    pub(super) knows_machine_owners: bool,
}

impl CopyOwners {
    /// Returns the ids that a file of the machine has outside the run's user namespace, as Docker shows them.
    fn of_machine_file(self, seen: Ownership) -> Ownership {
        let [uid, gid] = id_maps::request();
        let translate = |id: u32, invoker: u32, fallback: u32| match id {
            _ if !self.knows_machine_owners => fallback,
            _ if uid == 0 => id,
            0 if invoker <= NOBODY => invoker,
            _ => fallback,
        };
        Ownership {
            uid: translate(seen.uid, uid, self.user.uid),
            gid: translate(seen.gid, gid, self.user.gid),
            mode: seen.mode,
        }
    }
}

impl Mount {
    /// Fills the storage, unless another container has. `home` is the directory of the node whose image is at `root`.
    pub(super) fn seed(&self, root: &Path, home: &Path, owners: Option<CopyOwners>) -> Result<()> {
        let is_empty = self.storage.read_dir().is_ok_and(|mut it| it.next().is_none());
        if self.storage.symlink_metadata().is_ok_and(|it| it.is_symlink() || !is_empty) {
            return Ok(());
        }
        let source = match &self.content {
            Content::Text(text) => {
                return write_file(&self.storage, text).and_then(|()| permit(&self.storage, 0o444));
            }
            Content::Empty => None,
            Content::Image | Content::Data => {
                Some(resolve(root, &self.target)?).filter(|it| it.is_dir())
            }
            Content::Copy(path) => Some(
                path.canonicalize()
                    .with_context(|| format!("failed to open {}", path.display()))?,
            ),
        };
        let Some(source) = source else {
            create_directories(&self.storage)?;
            if let Some(CopyOwners { user, .. }) = owners.filter(|_| self.content == Content::Data)
            {
                // Root may start the server as any user.
                let mode = if user.uid == 0 { 0o1777 } else { 0o755 };
                Ownership { uid: user.uid, gid: user.gid, mode }.apply(&self.storage)?;
            }
            return Ok(());
        };
        self.storage.parent().map_or(Ok(()), fs::create_dir_all)?;
        let is_of_machine = matches!(self.content, Content::Copy(_));
        let mut copy = TreeCopy { home: home.canonicalize()?, bytes: 0, owners, is_of_machine };
        copy.copy(&source, &self.storage).with_context(|| {
            format!("failed to copy {} for {}", source.display(), self.target.display())
        })
    }
}

struct TreeCopy {
    home: PathBuf,
    bytes: u64,
    /// `None`: the container has a single id.
    owners: Option<CopyOwners>,
    is_of_machine: bool,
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
        } else {
            return Ok(());
        }
        self.copy_owner(&metadata, to)
    }

    fn copy_owner(&self, metadata: &Metadata, to: &Path) -> Result<()> {
        let Some(owners) = self.owners else { return Ok(()) };
        let seen = Ownership::of(metadata);
        let ownership = if self.is_of_machine { owners.of_machine_file(seen) } else { seen };
        Ok(ownership.apply(to)?)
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
