//! Moves a container into the root file system of an image.
//!
//! Source: `pivot_root(2)`. After `chroot`, the kernel would refuse the server's user namespace.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{chdir, pivot_root, sethostname};
use serde::{Deserialize, Serialize};

/// The environment variable that names a JSON file with a [`NewRoot`].
pub(crate) const VARIABLE: &str = "SCHISM_NEW_ROOT";

/// What a process in an image sees.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct NewRoot {
    pub root: PathBuf,
    /// Directories of the machine, each with its mount point below `root`.
    pub(crate) binds: Vec<(PathBuf, PathBuf)>,
    /// The node's network namespace.
    pub network: PathBuf,
    pub(crate) hostname: String,
    pub(crate) working_directory: PathBuf,
    /// All environment variables.
    pub environment: BTreeMap<String, String>,
}

impl NewRoot {
    /// Returns the root that this process was asked to enter, if any.
    pub(super) fn requested() -> Result<Option<NewRoot>> {
        std::env::var_os(VARIABLE)
            .map(|file| Ok(serde_json::from_slice(&fs::read(file)?)?))
            .transpose()
    }

    /// *Requires* a private mount namespace.
    pub(super) fn enter(&self) -> Result<()> {
        setns(File::open(&self.network)?, CloneFlags::CLONE_NEWNET)?;
        unshare(CloneFlags::CLONE_NEWUTS)?;
        sethostname(&self.hostname)?;
        for (source, target) in &self.binds {
            // The directory of a volume is missing on a new or wiped disk, and must survive a power loss.
            if fs::create_dir(source).is_ok() {
                File::open(source.join(".."))?.sync_all()?;
            }
            bind(source, target)
                .with_context(|| format!("failed to mount {}", source.display()))?;
        }
        chdir(&self.root)?;
        pivot_root(".", ".").context("failed to change the root")?;
        umount2(".", MntFlags::MNT_DETACH)?;
        Ok(chdir(&self.working_directory)?)
    }
}

/// Makes `source` and the mounts below it appear at `target`.
pub(crate) fn bind(source: &Path, target: &Path) -> nix::Result<()> {
    mount(Some(source), target, None::<&str>, MsFlags::MS_BIND | MsFlags::MS_REC, None::<&str>)
}
