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

mod buffers;
mod call;
mod handles;
mod inode;
mod limits;
mod names;
mod observer;
mod reply;
mod service;
mod system_calls;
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
use crate::isolation::sync_calls::{self, BlockedCall};
use crate::isolation::users::emulation;
use crate::process::spawner::Spawner;
pub(super) use call::{Call, Counter, shape};
pub(super) use names::{Change, Id, Place, apply};
pub use observer::{Observer, Trace};
use service::Service;
use system_calls::{GLOBAL_SYNCS, ShortSlice, SystemCalls};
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
    calls: Arc<SystemCalls>,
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
        buffers::map_lazily();
        let mut config = Config::default();
        config.acl = SessionACL::All;
        config.n_threads = Some(if tree.records_only_contents() { 1 } else { THREADS });
        config.mount_options = vec![
            MountOption::FSName("schism".to_owned()),
            MountOption::DefaultPermissions,
            MountOption::NoDev,
            MountOption::NoSuid,
        ];
        let observer = Arc::default();
        let calls = Arc::new(SystemCalls::new(Arc::clone(&tree)));
        let service = Service::new(
            Arc::clone(&tree),
            Arc::clone(&observer),
            Arc::clone(&calls),
            &data.with_extension("contents"),
        );
        let spawner = Spawner::start()?;
        let is_observed = tree.observes_system_calls();
        let _slice = is_observed.then(ShortSlice::request);
        let session = fuser::spawn_mount(service, data, &config)?;
        let file_calls = calls.attach(data).ok();
        let rules = [&GLOBAL_SYNCS[..], file_calls.as_deref().unwrap_or_default()].concat();
        let handler = call_handler(Arc::clone(&tree), Arc::clone(&calls), session.notifier());
        let intercept = move || {
            let _slice = is_observed.then(ShortSlice::request);
            emulation::intercept(&rules, handler).map(|()| sync_calls::probe())
        };
        let sees_syncs = spawner.run(intercept).is_ok();
        if !sees_syncs || file_calls.is_none() {
            tree.note_limit(limits::UNSEEN_CALLS);
        }
        Ok(MountedDisk {
            data: data.to_owned(),
            tree,
            calls,
            observer,
            spawner,
            sees_syncs,
            session: Some(session),
        })
    }

    /// Writes out the recording, and returns its current crash point.
    ///
    /// *Errors*: `FileTooLarge` if the recording has exceeded its limit.
    pub fn current_crash_point(&self) -> io::Result<usize> {
        self.drop_pages();
        if self.tree.observes_system_calls() {
            self.spawner.run(|| {
                sync_calls::probe();
                Ok(())
            })?;
        }
        self.recorder()?.mark()
    }

    /// Returns a count for all disks of this process. If a signal interrupts a call because a recording
    /// intercepts it, the count grows by the next [`MountedDisk::current_crash_point`].
    pub fn interruptions() -> u64 {
        sync_calls::interruptions()
    }

    pub(super) fn recorder(&self) -> io::Result<&Recorder> {
        self.tree.recorder.as_ref().ok_or_else(|| io::Error::other("the disk is not recorded"))
    }

    /// Whether a program has written through a memory map. The disk sees that only at writeback.
    pub fn has_mapped_writes(&self) -> bool {
        self.tree.has_mapped_writes()
    }

    /// Returns the existing regular files outside the disk that programs have opened for writing.
    /// *Requires* [`watches_outside`](super::recording::RecorderOptions::watches_outside).
    pub fn written_outside(&self) -> Vec<PathBuf> {
        let opened = self.calls.opened_outside().into_iter();
        opened
            .filter_map(|it| it.canonicalize().ok())
            .filter(|it| !it.starts_with(&self.data) && it.is_file())
            .collect()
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

    /// Discards what was not synced, except for a part drawn from `rng`, and returns which files
    /// changed. *Requires* that the server was killed.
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
    pub fn make_all_durable(&self) -> io::Result<()> {
        self.drop_pages();
        self.tree.settle()
    }

    fn drop_pages(&self) {
        if let Some(session) = &self.session {
            drop_pages(&self.tree, &session.notifier());
        }
    }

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
        self.calls.detach();
        match session.umount_and_join() {
            // The kernel reports this for a release of a closed file that the unmount overtakes.
            Err(error) if error.kind() == io::ErrorKind::ConnectionAborted => {}
            result => result?,
        }
        self.tree.give_back(&self.data)
    }
}

fn call_handler(
    tree: Arc<Tree>,
    calls: Arc<SystemCalls>,
    notifier: Notifier,
) -> sync_calls::Handler {
    let sync_all = move || {
        drop_pages(&tree, &notifier);
        // It fails only during a power loss, which also kills the caller.
        let _ = tree.settle();
    };
    Arc::new(move |mut call: BlockedCall| calls.handle(&mut call, &sync_all))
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
