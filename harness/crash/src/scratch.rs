//! The temporary directories of a search, below `scratch` in its result directory.
//!
//! ```text
//! recordings/   on disk
//! workers/N/    in memory, so that an fsync costs nothing
//! on-disk/N/    the workers with large files
//! work/         each worker mounts its own directory here, because programs store absolute paths
//! ```

use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use anyhow::{Context, Result};
use nix::mount::{MntFlags, MsFlags, mount, umount2};

use crate::SubjectSpec;

/// The path of a subject's directory, below the result directory.
pub(crate) const WORK: &str = "scratch/work";

/// Where a worker keeps its files.
#[derive(Clone, Copy)]
pub(crate) enum Storage {
    Memory,
    Disk,
}

impl Storage {
    /// A setup may create any amount of data, whereas a recording has a limit.
    pub(crate) fn for_recording(subject: &SubjectSpec) -> Storage {
        if subject.commands().is_some_and(crate::Commands::has_setup) {
            Storage::Disk
        } else {
            Storage::Memory
        }
    }
}

/// Removed when dropped.
pub(crate) struct Scratch {
    root: PathBuf,
    /// Where workers mount their directories.
    pub(crate) work: PathBuf,
    count: AtomicUsize,
}

/// Returns the directory of all searches, given a path within the directory of a subject.
pub(crate) fn runs_above(path: &Path) -> Option<&Path> {
    path.ancestors().find(|it| it.ends_with(WORK))?.ancestors().nth(3)
}

impl Scratch {
    /// *Requires* a sandbox, with which its mounts end.
    pub(crate) fn create(home: &Path) -> Result<Scratch> {
        assert!(sandbox::isolation::inside().is_some(), "a mount outside a sandbox would stay");
        let failed = || format!("failed to create directories in {}", home.display());
        fs::create_dir_all(home).with_context(failed)?;
        let home = home.canonicalize()?;
        let root = home.join("scratch");
        fs::create_dir(&root).with_context(failed)?;
        let scratch = Scratch { root, work: home.join(WORK), count: AtomicUsize::new(0) };
        let workers = scratch.root.join("workers");
        fs::create_dir(&workers)
            .and_then(|()| fs::create_dir(&scratch.work))
            .with_context(failed)?;
        // Before Linux 6.6, tmpfs lacks O_DIRECT and extended attributes. The disk is slower, but works.
        if mount(Some("tmpfs"), &workers, Some("tmpfs"), MsFlags::empty(), None::<&str>).is_ok() {
            let mut direct = File::options();
            if direct
                .write(true)
                .create_new(true)
                .custom_flags(nix::libc::O_DIRECT)
                .open(workers.join("probe"))
                .is_err()
            {
                umount2(&workers, MntFlags::MNT_DETACH)?;
            }
        }
        Ok(scratch)
    }

    pub(crate) fn new_worker(&self, storage: Storage) -> PathBuf {
        let parent = match storage {
            Storage::Memory => "workers",
            Storage::Disk => "on-disk",
        };
        self.root.join(format!("{parent}/{}", self.count.fetch_add(1, Relaxed)))
    }

    pub(crate) fn new_recording(&self) -> PathBuf {
        self.root.join(format!("recordings/{}", self.count.fetch_add(1, Relaxed)))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = umount2(&self.root.join("workers"), MntFlags::MNT_DETACH);
        let _ = fs::remove_dir_all(&self.root);
    }
}
