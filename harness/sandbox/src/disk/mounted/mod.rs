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

use fuser::{BackgroundSession, Config, INodeNo, MountOption, SessionACL};
use rand::Rng;

use super::power::Outage;
use super::{Lost, Remains};
pub use observer::{Observer, Trace};
use service::Service;
use tree::{ROOT, Tree};

/// How many requests of a server are answered at a time. Slow fsyncs must not stop the others.
const THREADS: usize = 16;

/// A mounted disk.
pub struct MountedDisk {
    data: PathBuf,
    tree: Arc<Tree>,
    /// Counts its file operations.
    pub observer: Arc<Observer>,
    /// `None` once it is unmounted.
    session: Option<BackgroundSession>,
}

impl MountedDisk {
    /// Mounts a disk at `data`, with the files that are there, and with the faults ordered in
    /// `orders`.
    pub fn mount(data: &Path, orders: &Path) -> io::Result<MountedDisk> {
        let tree = Arc::new(Tree::adopt(data, data.with_extension("contents"), orders)?);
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
        let session = Some(fuser::spawn_mount(service, data, &config)?);
        Ok(MountedDisk { data: data.to_owned(), tree, observer, session })
    }

    /// Begins a power loss: no fsync completes until the result is dropped.
    pub fn stall(&self) -> Outage<'_> {
        self.tree.stall()
    }

    /// Returns the limits of the simulation that bear on a power loss which discarded `lost`.
    pub fn limits(&self, lost: Lost) -> Vec<&'static str> {
        self.tree.limits(lost)
    }

    /// Discards what was not synced, except for a part drawn from `rng`. *Requires* that the server
    /// was killed.
    pub fn lose_power(&self, remains: Remains, rng: &mut impl Rng) -> io::Result<Lost> {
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

    /// Makes the kernel write back and drop its cached pages.
    fn drop_pages(&self) {
        let Some(session) = &self.session else { return };
        for id in self.tree.known().0 {
            // An error means that the kernel has not cached the inode.
            let _ = session.notifier().inval_inode(INodeNo(id), 0, 0);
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

/// Gives the files back after a run that failed, when they are needed most.
impl Drop for MountedDisk {
    fn drop(&mut self) {
        let _ = self.unmount();
    }
}
