//! Completes the requests of FUSE with what the program's system calls asked for.
//!
//! FUSE shows every sync as an fsync of a whole file, under a lock that keeps other threads from writing. So a sync
//! is intercepted at its entry, and later matched with its FUSE request by the thread's ID:
//!
//! ```text
//! seccomp   write mapped pages back ── fix the SyncScope ── hold, while other threads write ── continue
//! FUSE                                                                      fsync with that SyncScope
//! ```
//!
//! A signal can make an intercepted call fail, and only a recording can be repeated then. So a live run reads the
//! range of a sync from `/proc`, and holds the call at its return: see `writers.rs`.

mod hold;
mod mount;
mod open;
mod time_slice;
mod writers;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use nix::libc;

use self::hold::Hold;
use self::mount::Mount;
use self::open::OpenCall;
pub(super) use self::time_slice::ShortSlice;
use self::writers::Writers;
use super::limits;
use super::names::Id;
use super::tree::{SyncScope, Tree};
use crate::disk::recording::{Caller, Recorder};
use crate::disk::survival::PAGE_BYTES;
use crate::isolation::sync_calls::{self, BlockedCall, Rule};
use crate::mutex::locked;
use crate::process::thread::Thread;

/// The calls that FUSE never sees.
pub(super) const GLOBAL_SYNCS: [Rule; 2] = [Rule::all(libc::SYS_sync), Rule::all(libc::SYS_syncfs)];
const FILE_CALLS: &[Rule] = &[
    Rule::all(libc::SYS_fsync),
    Rule::all(libc::SYS_fdatasync),
    Rule::with_flags(libc::SYS_msync, 2, libc::MS_SYNC),
    Rule::with_flags(libc::SYS_mmap, 3, libc::MAP_SHARED),
];
const FILE_SYNCS: [libc::c_long; 3] = [libc::SYS_fsync, libc::SYS_fdatasync, libc::SYS_msync];
const OUTSIDE_FILES_MAX: usize = 10_000;

pub(super) struct SystemCalls {
    tree: Arc<Tree>,
    mount: OnceLock<Mount>,
    hold: Hold,
    writers: Writers,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The FUSE fsyncs that each thread's current call will send.
    expected: BTreeMap<u32, Vec<ExpectedSync>>,
    /// Files with a shared mapping. A read-only one counts, because mprotect(2) can make it writable.
    mapped: BTreeSet<Id>,
    /// Files of which the kernel has sent a mapped page.
    written_back: BTreeSet<Id>,
    /// Paths outside the disk that were opened for writing.
    outside: BTreeSet<PathBuf>,
}

struct ExpectedSync {
    inode: Id,
    scope: SyncScope,
}

impl SystemCalls {
    pub(super) fn new(tree: Arc<Tree>) -> SystemCalls {
        SystemCalls {
            tree,
            mount: OnceLock::new(),
            hold: Hold::new(),
            writers: Writers::default(),
            state: Mutex::default(),
        }
    }

    /// Starts to use the mount at `data`, and returns the calls to intercept besides [`GLOBAL_SYNCS`].
    pub(super) fn attach(&self, data: &Path) -> io::Result<Vec<Rule>> {
        if !self.tree.observes_system_calls() {
            let _ = self.mount.set(Mount::at(data)?);
            return Ok(Vec::new());
        }
        // A kernel that can do this also lets an intercepted call continue.
        sync_calls::without_descriptors(&mut || Ok(()))?;
        let _ = self.mount.set(Mount::at(data)?);
        if self.tree.recorder.as_ref().is_some_and(|it| !it.options.intercepts_file_calls) {
            return Ok(open::rules(libc::O_TMPFILE));
        }
        let watches_outside =
            self.tree.recorder.as_ref().is_some_and(|it| it.options.watches_outside);
        let flags: &[i32] =
            if watches_outside { &[libc::O_WRONLY, libc::O_RDWR] } else { &[libc::O_TMPFILE] };
        Ok(flags.iter().copied().flat_map(open::rules).chain(FILE_CALLS.iter().copied()).collect())
    }

    pub(super) fn opened_outside(&self) -> BTreeSet<PathBuf> {
        locked(&self.state).outside.clone()
    }

    /// Stops using the mount, so that it is not busy.
    pub(super) fn detach(&self) {
        if let Some(mount) = self.mount.get() {
            mount.close();
        }
    }

    /// Handles an intercepted call. `sync_all` makes the whole disk durable.
    pub(super) fn handle(&self, call: &mut BlockedCall, sync_all: &dyn Fn()) {
        locked(&self.state).expected.remove(&call.thread);
        let is_global = matches!(call.number, libc::SYS_sync | libc::SYS_syncfs);
        // These never reach the machine's own disks.
        call.result = is_global.then_some(0);
        if !self.tree.observes_system_calls() {
            return sync_all();
        }
        let Some((mount, thread)) = self.mount.get().zip(Thread::find(call.thread)) else {
            self.tree.note_limit(limits::UNSEEN_CALLS);
            if is_global {
                sync_all();
            }
            return;
        };
        let [first, second, _, _, fifth, _] = call.arguments;
        let inode_of = |descriptor| mount.inode(&thread.descriptor(descriptor));
        match call.number {
            libc::SYS_sync | libc::SYS_syncfs => {
                if call.number == libc::SYS_syncfs && matches!(inode_of(first), Ok(None)) {
                    if !mount.is_within_file_system_of(&thread.descriptor(first), &thread) {
                        self.tree.note_limit(limits::FOREIGN_SYNCFS);
                        return;
                    }
                    self.tree.note_limit(limits::ENCLOSING_SYNCFS);
                }
                self.attribute(call.thread);
                sync_all();
                self.hold.wait(&thread, self.delay(), &self.tree);
            }
            libc::SYS_fsync | libc::SYS_fdatasync => {
                if let Ok(Some(inode)) = inode_of(first) {
                    self.begin_sync(
                        call,
                        &thread,
                        vec![ExpectedSync { inode, scope: SyncScope::default() }],
                    );
                }
            }
            libc::SYS_msync => {
                let parts = mount.mapped_parts(&thread, [first, second]).into_iter();
                self.begin_sync(
                    call,
                    &thread,
                    parts.map(|(inode, bytes)| ExpectedSync::of_pages(inode, &bytes)).collect(),
                );
            }
            libc::SYS_mmap => {
                if let Ok(Some(inode)) = inode_of(fifth) {
                    locked(&self.state).mapped.insert(inode);
                }
            }
            _ => self.open(call, &thread, mount),
        }
    }

    fn open(&self, call: &mut BlockedCall, thread: &Thread, mount: &Mount) {
        let Some(open) = OpenCall::read(call, thread) else { return };
        if open.is_tmpfile() {
            if open.create_tmpfile(call, thread, mount).is_none() {
                self.tree.note_limit(limits::REFUSED_TMPFILE);
            }
        } else if let Some(path) = open.absolute_path().filter(|it| !mount.contains(it)) {
            let outside = &mut locked(&self.state).outside;
            if outside.len() < OUTSIDE_FILES_MAX {
                outside.insert(path);
            }
        }
    }

    fn begin_sync(&self, call: &BlockedCall, thread: &Thread, mut syncs: Vec<ExpectedSync>) {
        let Some(mount) = self.mount.get().filter(|_| !syncs.is_empty()) else { return };
        let start = |inode| self.tree.sync_start(inode, call.number != libc::SYS_fsync).ok();
        // Under load, other threads may already write during the writeback.
        for sync in &mut syncs {
            sync.scope.start = start(sync.inode);
        }
        // A sync must cover its own dirty pages, even if their mapping went unnoticed.
        let files: Vec<Id> = syncs.iter().map(|it| it.inode).chain(self.mapped_files()).collect();
        let clean = mount.write_back(&self.tree, &files);
        for sync in &mut syncs {
            if !clean.contains(&sync.inode) && self.tree.is_open(sync.inode) {
                sync.scope.start = None;
            } else if locked(&self.state).written_back.contains(&sync.inode) {
                sync.scope.start = start(sync.inode);
            }
        }
        locked(&self.state).expected.insert(call.thread, syncs);
        self.hold.wait(thread, self.delay(), &self.tree);
    }

    fn mapped_files(&self) -> Vec<Id> {
        let mut state = locked(&self.state);
        state.mapped.retain(|it| self.tree.is_open(*it));
        state.mapped.iter().copied().collect()
    }

    fn delay(&self) -> Duration {
        self.tree.recorder.as_ref().map_or(Duration::ZERO, Recorder::next_fsync_delay)
    }

    /// Attributes the current request to `thread`, or to the kernel's writeback if that is 0.
    pub(super) fn attribute(&self, thread: u32) {
        if !self.tree.observes_system_calls() {
            return;
        }
        let caller = Caller::identify(thread);
        if caller.is_asynchronous() {
            self.tree.note_limit(limits::ASYNCHRONOUS_IO);
        }
        caller.make_current();
    }

    pub(super) fn note_write(&self, thread: u32, inode: Id) {
        self.writers.note(thread, inode);
    }

    pub(super) fn note_writeback(&self, inode: Id) {
        locked(&self.state).written_back.insert(inode);
    }

    /// Notes one request of a synchronous write. The kernel sends an fsync after the last.
    pub(super) fn note_synchronous_write(&self, thread: u32, inode: Id, mut bytes: Range<u64>) {
        let mut state = locked(&self.state);
        let expected = state.expected.entry(thread).or_default();
        let earlier = expected.pop().filter(|it| it.inode == inode && it.scope.start.is_none());
        if let Some(earlier) = earlier.and_then(|it| it.scope.range) {
            bytes = span(&earlier, &bytes);
        }
        *expected = vec![ExpectedSync::of_pages(inode, &bytes)];
    }

    /// Calls `sync` with the scope of a FUSE fsync. One that was not held at its entry is held now.
    pub(super) fn complete_sync(
        &self,
        thread: u32,
        inode: Id,
        is_data_only: bool,
        sync: &dyn Fn(SyncScope) -> io::Result<()>,
    ) -> io::Result<()> {
        let is_live = !self.tree.observes_system_calls();
        let expected = locked(&self.state).expected.get_mut(&thread).and_then(|syncs| {
            let index = syncs.iter().position(|it| it.inode == inode)?;
            Some(syncs.remove(index).scope)
        });
        if expected.is_none() {
            self.tree.note_limit(limits::UNSEEN_CALLS);
        }
        let mut scope = expected.unwrap_or_default();
        if scope.start.is_some() {
            return sync(scope);
        }
        scope.start = self.tree.sync_start(inode, is_data_only).ok();
        let call = Thread::find(thread).and_then(|it| it.registers());
        let call = call.filter(|it| it.program_counter != 0);
        let is_explicit = call.is_some_and(|it| FILE_SYNCS.contains(&it.system_call));
        scope.range = match call {
            Some(call) if call.system_call == libc::SYS_msync => {
                self.msync_range(thread, inode, call.arguments)
            }
            // The range may be left from an asynchronous write, whose sync came from another thread.
            Some(_) if is_explicit => None,
            Some(call) if writers::is_write(call.system_call) => scope.range,
            _ if is_live => {
                self.tree.note_limit(limits::UNKNOWN_RANGES);
                None
            }
            _ => scope.range,
        };
        let mut files = self.mapped_files();
        // The kernel blocks the writeback of a file during its fsync.
        files.retain(|it| *it != inode);
        if let Some(mount) = self.mount.get() {
            mount.try_write_back(&self.tree, &files);
        }
        std::thread::sleep(self.delay());
        sync(scope)?;
        if is_explicit {
            self.let_writers_overtake(thread, inode);
        }
        Ok(())
    }

    /// Returns the pages of `inode` from the first to the last that an msync(2) covers.
    fn msync_range(&self, thread: u32, inode: Id, arguments: [u64; 2]) -> Option<Range<u64>> {
        let parts = self.mount.get()?.mapped_parts(&Thread::find(thread)?, arguments);
        let ranges = parts.iter().filter(|(id, _)| *id == inode).map(|(_, bytes)| pages(bytes));
        ranges.reduce(|all, next| span(&all, &next))
    }

    fn let_writers_overtake(&self, thread: u32, inode: Id) {
        let Some(mount) = self.mount.get() else { return };
        let blocked = self.writers.blocked_by(thread, inode, mount);
        if !blocked.is_empty() && !writers::hold_return(thread, blocked) {
            self.tree.note_limit(limits::REFUSED_PTRACE);
        }
    }
}

impl ExpectedSync {
    fn of_pages(inode: Id, bytes: &Range<u64>) -> ExpectedSync {
        ExpectedSync { inode, scope: SyncScope { start: None, range: Some(pages(bytes)) } }
    }
}

fn pages(bytes: &Range<u64>) -> Range<u64> {
    bytes.start / PAGE_BYTES * PAGE_BYTES..bytes.end.next_multiple_of(PAGE_BYTES)
}

fn span(first: &Range<u64>, second: &Range<u64>) -> Range<u64> {
    first.start.min(second.start)..first.end.max(second.end)
}
