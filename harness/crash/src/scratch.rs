//! The temporary directories of a search, below `scratch` in its result directory.
//!
//! ```text
//! recordings/   on disk
//! workers/N/    in memory, so that an fsync costs nothing
//! work/         each worker mounts its own directory here, because programs store absolute paths
//! ```
//!
//! `scratch` is itself a mount point, so that replays can use the same paths at any time.

use std::fs::{self, File};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

use anyhow::{Context, Result};
use nix::mount::{MntFlags, MsFlags, mount, umount2};

/// Removed when dropped.
pub(crate) struct Scratch {
    root: PathBuf,
    /// The directory that is mounted at `root`.
    source: PathBuf,
    has_created_root: bool,
    count: AtomicUsize,
}

/// Returns the directory of all searches, given a path within the directory of a subject.
pub(crate) fn runs_above(path: &Path) -> Option<&Path> {
    path.ancestors().find(|it| it.ends_with("scratch/work"))?.ancestors().nth(3)
}

impl Scratch {
    /// *Requires* a sandbox, with which its mounts end.
    pub(crate) fn create(home: &Path) -> Result<Scratch> {
        assert!(sandbox::isolation::inside().is_some(), "a mount outside a sandbox would stay");
        let (root, failed) = (home.join("scratch"), || {
            format!("failed to create directories in {}", home.display())
        });
        fs::create_dir_all(home).with_context(failed)?;
        let source = home.join(format!("scratch-{}", jiff::Timestamp::now().as_nanosecond()));
        fs::create_dir(&source).with_context(failed)?;
        let has_created_root = fs::create_dir(&root).is_ok();
        let scratch = Scratch {
            root: root.canonicalize()?,
            source,
            has_created_root,
            count: AtomicUsize::new(0),
        };
        mount(Some(&scratch.source), &root, None::<&str>, MsFlags::MS_BIND, None::<&str>)
            .with_context(failed)?;
        let workers = scratch.root.join("workers");
        fs::create_dir(&workers)
            .and_then(|()| fs::create_dir(scratch.work()))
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

    pub(crate) fn work(&self) -> PathBuf {
        self.root.join("work")
    }

    pub(crate) fn new_worker(&self) -> PathBuf {
        self.root.join(format!("workers/{}", self.count.fetch_add(1, Relaxed)))
    }

    pub(crate) fn new_recording(&self) -> PathBuf {
        self.root.join(format!("recordings/{}", self.count.fetch_add(1, Relaxed)))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = umount2(&self.root, MntFlags::MNT_DETACH);
        let _ = fs::remove_dir_all(&self.source);
        if self.has_created_root {
            let _ = fs::remove_dir(&self.root);
        }
    }
}
