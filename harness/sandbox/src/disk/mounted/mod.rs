//! The disk of a server that is not the bundled store: a file system that knows what was synced.
//!
//! ```text
//! server ── its data directory ──► kernel ── FUSE ──► Service ──► Tree ──► contents, a file each
//! ```
//!
//! It works with every program, also with those that are linked statically, and needs no privilege
//! beyond `/dev/fuse`. As on the disk of the bundled store, operations can be ordered to fail, and a
//! power loss discards what was not synced. `docs/reference/disks.md` states the model.
//!
//! What a server has written through a memory map counts as written when the kernel hands it on, at
//! the latest when the power is lost.
//!
//! Source: Linux, `Documentation/filesystems/fuse.rst`.

mod call;
mod handles;
mod inode;
mod names;
mod observer;
mod reply;
mod service;
mod tree;
mod xattrs;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fuser::{BackgroundSession, Config, INodeNo, MountOption, Notifier, SessionACL};
use rand::Rng;

use super::power::Outage;
use super::recording::Recorder;
use super::{LossReport, Lost, Remains};
use crate::isolation::sync_calls;
use crate::process::spawner::Spawner;
pub(super) use call::{Call, Counter, shape};
pub(super) use names::{Change, Id, Place, apply};
pub use observer::{Observer, Trace};
use service::Service;
pub(super) use tree::ROOT;
use tree::Tree;

/// How many requests of a server are answered at a time. Slow fsyncs must not stop the others.
const THREADS: usize = 16;
const UNSEEN_SYNCS: &str = "sync(2) and syncfs(2) cannot be observed, because this machine refuses a seccomp \
    listener: a power loss discards data that the server made durable only with them";

/// A mounted disk.
pub struct MountedDisk {
    data: PathBuf,
    tree: Arc<Tree>,
    /// Counts its file operations.
    pub observer: Arc<Observer>,
    /// Must start the programs that use the disk, so that it sees their calls of sync(2) and syncfs(2).
    pub spawner: Spawner,
    /// Whether this machine lets it see those calls.
    pub sees_syncs: bool,
    /// `None` once it is unmounted.
    session: Option<BackgroundSession>,
}

impl MountedDisk {
    /// Mounts a disk at `data`, with the files that are there, and with the faults ordered in
    /// `orders`.
    pub fn mount(
        data: &Path,
        orders: &Path,
        recorder: Option<Recorder>,
    ) -> io::Result<MountedDisk> {
        let mut tree = Tree::adopt(data, data.with_extension("contents"), orders)?;
        recorder.map_or(Ok(()), |it| tree.record_to(it))?;
        let tree = Arc::new(tree);
        let mut config = Config::default();
        config.acl = SessionACL::All;
        config.n_threads = Some(THREADS);
        config.mount_options = vec![
            MountOption::FSName("schism".to_owned()),
            MountOption::DefaultPermissions,
            MountOption::NoDev,
            MountOption::NoSuid,
        ];
        let observer = Arc::default();
        let service = Service::new(
            Arc::clone(&tree),
            Arc::clone(&observer),
            &data.with_extension("contents"),
        );
        let (spawner, session) = (Spawner::start()?, fuser::spawn_mount(service, data, &config)?);
        let (synced, notifier) = (Arc::clone(&tree), session.notifier());
        let on_sync = Box::new(move || {
            drop_pages(&synced, &notifier);
            // It fails only during a power loss, which also kills the caller.
            let _ = synced.settle();
        });
        let sees_syncs = spawner.run(|| sync_calls::intercept(on_sync)).is_ok();
        Ok(MountedDisk {
            data: data.to_owned(),
            tree,
            observer,
            spawner,
            sees_syncs,
            session: Some(session),
        })
    }

    /// Writes out the recording, and returns its current crash point.
    ///
    /// *Errors*: `FileTooLarge` if the recording has exceeded its limit.
    pub fn mark(&self) -> io::Result<usize> {
        self.drop_pages();
        self.recorder()?.mark()
    }

    pub(super) fn recorder(&self) -> io::Result<&Recorder> {
        self.tree.recorder.as_ref().ok_or_else(|| io::Error::other("the disk is not recorded"))
    }

    /// Whether a program has written through a memory map. The disk sees that only at writeback.
    pub fn has_mapped_writes(&self) -> bool {
        self.tree.has_mapped_writes()
    }

    /// Begins a power loss: no fsync completes until the result is dropped.
    pub fn stall(&self) -> Outage<'_> {
        self.tree.stall()
    }

    /// Returns the limits of the simulation that bear on a power loss which discarded `lost`.
    pub fn limits(&self, lost: Lost) -> Vec<&'static str> {
        let mut limits = self.tree.limits();
        limits.extend((!self.sees_syncs && lost != Lost::default()).then_some(UNSEEN_SYNCS));
        limits
    }

    /// Discards what was not synced, except for a part drawn from `rng`. *Requires* that the server
    /// was killed.
    pub fn lose_power(&self, remains: Remains, rng: &mut impl Rng) -> io::Result<Lost> {
        self.discard_unsynced(remains, rng).map(|report| report.total)
    }

    /// Carries out [`MountedDisk::lose_power`], and also returns which files changed.
    pub(super) fn discard_unsynced(
        &self,
        remains: Remains,
        rng: &mut impl Rng,
    ) -> io::Result<LossReport> {
        // Brings what was written through memory maps.
        self.drop_caches();
        let lost = self.tree.lose_power(remains, rng);
        self.drop_caches();
        lost
    }

    /// Makes everything written so far durable. The server may be running.
    pub fn settle(&self) -> io::Result<()> {
        self.drop_pages();
        self.tree.settle()
    }

    fn drop_pages(&self) {
        if let Some(session) = &self.session {
            drop_pages(&self.tree, &session.notifier());
        }
    }

    /// Makes the kernel drop its cached pages and names.
    fn drop_caches(&self) {
        let Some(session) = &self.session else { return };
        self.drop_pages();
        for name in self.tree.known().1 {
            let _ = session.notifier().inval_entry(INodeNo(ROOT), &name);
        }
    }

    /// Ends the disk, and leaves its files in the data directory. *Requires* that all servers of the
    /// cluster have ended, because each keeps the disks of the others mounted, too.
    pub fn unmount(&mut self) -> io::Result<()> {
        let Some(session) = self.session.take() else { return Ok(()) };
        session.umount_and_join()?;
        self.tree.give_back(&self.data)
    }
}

/// Makes the kernel write back and drop its cached pages.
fn drop_pages(tree: &Tree, notifier: &Notifier) {
    for id in tree.known().0 {
        // An error means that the kernel has not cached the inode.
        let _ = notifier.inval_inode(INodeNo(id), 0, 0);
    }
}

/// Gives the files back after a run that failed, when they are needed most.
impl Drop for MountedDisk {
    fn drop(&mut self) {
        let _ = self.unmount();
    }
}
