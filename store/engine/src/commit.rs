//! Group commit: all queued batches become durable with one write and one fsync.
//!
//! The thread that holds the log writer is the *leader*. It takes every queued batch, including its own,
//! appends them to the log in one write, syncs the log if each commit must be synced, applies the batches to
//! the memtable and calls their callbacks. A thread that commits its own batch therefore needs no other
//! thread. Threads that arrive meanwhile sleep until their batch is committed or they are woken to lead the
//! next group. (Group commit: DeWitt et al., SIGMOD 1984, §5.2; leaders and followers as in LevelDB's
//! writers.)
//!
//! Batches queued with [`Engine::leave`](crate::interface::Engine::leave) are committed by a thread of the
//! engine or by a *guest*: a thread that queued some of them but must not block, because it serves other
//! clients too. A guest leads only if no other thread does, backpressure does not hold writers back, and no
//! fsync is needed. It never starts a new segment; the engine's thread does that and then leads until the
//! queue is empty. In a cluster of one node, clients would wait for the fsync anyway, so there a guest syncs
//! too (`Options::guests_sync`). That saves a thread switch per group, and all writes that arrive meanwhile
//! form the next group.
//!
//! If each commit is synced, threads that were just answered are likely to write again. A leader that finds
//! fewer batches than the last group had therefore yields for a moment: an fsync for eight batches costs as
//! much as an fsync for one. (PostgreSQL's `commit_siblings` waits for the same reason.)
//!
//! With `sync: never` or an interval, writers wait for an fsync only when a segment header is written. The
//! log is synced beside the writers: a thread of the engine calls [`Tree::sync_log`] when a sync is due. That
//! needs the log files but not the writer, and covers what was appended before the sync began
//! ([`SyncTracker`](super::log::SyncTracker)). A full segment ends without an fsync, and the next sync covers
//! it first, because `synced` may not include a record while an earlier one is not synced. Waiting for a sync
//! in progress would block every writer for a guarantee that none of them was given. Only an orderly close
//! waits, because it marks the whole log as synced.
//!
//! ```text
//! always    append | sync | apply, answer       the leader syncs while it holds the writer
//! every     append | apply, answer              synced in the background, at most an interval later
//! never     append | apply, answer              synced at an orderly close
//! ```
//!
//! After a failed fsync the engine accepts no more writes; a leader that is appending then gets the error.
//!
//! Order of steps: `hold back -> take -> append -> [sync] -> apply -> done* -> [rotate]`. A batch becomes
//! visible once it is as durable as promised, and before its callback is called.

use std::mem;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use settings::Sync;

use super::completions::Completions;
use super::log::Segment;
use super::log_writer::Writer;
use super::memtable::Memtable;
use super::pressure::Flow;
use super::queue::Waiting;
use super::state::{Frozen, State};
use super::tree::Tree;
use crate::interface::{Batch, EngineError};
use crate::shield::catch_panic;

/// Which kind of thread leads a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Leader {
    /// A thread that may wait for the disk.
    Thread,
    /// A thread that must not block, unless `guests_sync` allows it to wait for an fsync.
    Guest,
}

/// Receives the result of a batch whose thread waits for it.
type Answer = Arc<Mutex<Option<Result<(), EngineError>>>>;

/// How often a leader yields to let other threads queue batches. Each yield takes a few microseconds if
/// another thread is ready to run, and almost nothing if none is.
const GATHER_YIELDS: usize = 32;

/// Number of batches for which room is kept between groups.
const GROUP_KEPT: usize = 4096;

/// A log segment ends when it is this many times larger than a full memtable.
const LOG_TO_MEMTABLE: u64 = 4;

/// How long a stopped writer waits before it checks whether the engine has failed meanwhile.
const PATIENCE: Duration = Duration::from_millis(100);

impl Tree {
    /// Makes `batch` durable as promised, and visible. Blocks until then.
    pub fn commit(&self, batch: Batch) -> Result<(), EngineError> {
        match self.try_writer() {
            Some(mut writer) => self.commit_waiting(&mut writer, Some(batch)),
            None => self.enqueue_and_wait(batch),
        }
    }

    /// Queues `batch` while another thread leads, and waits until it is committed or this thread is woken to
    /// lead.
    fn enqueue_and_wait(&self, batch: Batch) -> Result<(), EngineError> {
        let answer = Answer::default();
        let (told, owner) = (answer.clone(), thread::current());
        let asleep = owner.clone();
        let done = move |result| {
            *told.lock().unwrap_or_else(PoisonError::into_inner) = Some(result);
            asleep.unpark();
        };
        let added = self.queue.add(Waiting { batch, done: Box::new(done), owner: Some(owner) });
        added.map_err(|(why, _)| why)?;
        loop {
            let answered = answer.lock().unwrap_or_else(PoisonError::into_inner).take();
            if let Some(result) = answered {
                return result;
            }
            match self.try_writer() {
                Some(mut writer) => self.lead(&mut writer),
                None => thread::park(),
            }
        }
    }

    /// Freezes the active memtable so that it will be flushed. Does nothing if the memtable is empty.
    pub fn freeze(&self) -> Result<(), EngineError> {
        let mut writer = self.writer();
        if self.view.current().active.is_empty() {
            return Ok(());
        }
        let rotated = self.rotate(&mut writer);
        rotated.inspect_err(|error| self.stop_after_error(error))
    }

    /// Commits all queued batches. An error stops the engine and is passed to every waiting callback.
    pub(super) fn lead(&self, writer: &mut Writer) {
        // The result of this thread's own batch, if it has one, arrives through its callback.
        let _told = self.commit_waiting(writer, None);
    }

    /// Commits the queued batches if that needs no waiting, except for an fsync if `guests_sync` is set.
    /// Releasing the writer wakes a thread for the batches that are left. If another thread holds the writer,
    /// that thread wakes one.
    pub(super) fn lead_as_guest(&self) {
        if self.options.sync == Sync::Always && !self.options.guests_sync {
            return self.queue.hand_over();
        }
        let Some(mut writer) = self.try_writer() else { return };
        let is_free = self.options.bounds.flow(self.view.load()) == Flow::Free;
        if is_free && !writer.is_full {
            self.queue.take(&mut writer.group);
            let _told = self.commit_taken(&mut writer, Leader::Guest);
        }
    }

    /// Commits all queued batches and then the leader's `own`, and returns the result of the latter.
    fn commit_waiting(&self, writer: &mut Writer, own: Option<Batch>) -> Result<(), EngineError> {
        self.apply_backpressure();
        // Writers behind a completion handler wait for the network, so yielding would only burn CPU time.
        if self.options.sync == Sync::Always && self.handler.get().is_none() {
            self.gather(writer.last_group.saturating_sub(usize::from(own.is_some())));
        }
        if mem::take(&mut writer.is_full)
            && let Err(error) = self.rotate(writer)
        {
            self.stop_after_error(&error);
        }
        let ended = self.queue.take(&mut writer.group);
        let own = own.filter(|_| ended.is_none());
        // The result of `own` is the return value, so its callback does nothing.
        let own = own.map(|batch| Waiting { batch, done: Box::new(drop), owner: None });
        writer.group.extend(own);
        let told = ended.map_or(Ok(()), |reason| Err(EngineError::Closed(reason)));
        self.commit_taken(writer, Leader::Thread).and(told)
    }

    /// Commits the batches in `writer.group`.
    fn commit_taken(&self, writer: &mut Writer, leader: Leader) -> Result<(), EngineError> {
        writer.last_group = writer.group.len();
        if writer.group.is_empty() {
            return Ok(());
        }
        self.announce_change();
        let mut group = mem::take(&mut writer.group);
        let committed = self.commit_group(writer, &mut group, leader);
        group.shrink_to(GROUP_KEPT);
        writer.group = group;
        committed.inspect_err(|error| self.stop_after_error(error))
    }

    /// Yields so that writers woken by the last commit can join this group, until `expected` batches are
    /// queued.
    fn gather(&self, expected: usize) {
        for _ in 0..GATHER_YIELDS {
            if self.queue.len() >= expected {
                break;
            }
            thread::yield_now();
        }
    }

    /// Writes, applies and answers `group`, which is empty afterwards.
    fn commit_group(
        &self,
        writer: &mut Writer,
        group: &mut Vec<Waiting>,
        leader: Leader,
    ) -> Result<(), EngineError> {
        let first = writer.next_sequence;
        let written = self.write(writer, group);
        let batches = group.iter().map(|one| &one.batch);
        let bytes = match &written {
            Ok(()) => self.view.current().active.apply((first..).zip(batches)),
            Err(_) => 0,
        };
        self.tell(group, &written, leader);
        written?;
        if self.is_full(bytes, writer) || self.take_flush_request() {
            match leader {
                Leader::Guest => {
                    writer.is_full = true;
                    self.queue.nudge();
                }
                // These batches are committed even if the rotation fails; only later writes are refused.
                Leader::Thread => {
                    let _ = self.rotate(writer).inspect_err(|error| self.stop_after_error(error));
                }
            }
        }
        Ok(())
    }

    /// Calls the callbacks of a group, or hands them to the completion handler. Callbacks that wake a sleeping
    /// writer are always called here. A guest calls all of them itself, because it runs on the thread where the
    /// writers wait.
    fn tell(&self, group: &mut Vec<Waiting>, written: &Result<(), EngineError>, leader: Leader) {
        let handler = self.handler.get().filter(|_| leader == Leader::Thread);
        let mut dones = Vec::with_capacity(if handler.is_some() { group.len() } else { 0 });
        for Waiting { done, owner, .. } in group.drain(..) {
            match owner {
                None if handler.is_some() => dones.push(done),
                _ => catch_panic(|| done(written.clone())),
            }
        }
        if let Some(handler) = handler.filter(|_| !dones.is_empty()) {
            handler(Completions { dones, result: written.clone() });
        }
    }

    /// Also checks the size of the log segment: repeated writes to a few keys fill the log but not the
    /// memtable.
    fn is_full(&self, memtable_bytes: usize, writer: &Writer) -> bool {
        let segment_bytes_max = LOG_TO_MEMTABLE.saturating_mul(self.options.memtable_bytes as u64);
        memtable_bytes >= self.options.memtable_bytes || writer.segment.bytes() >= segment_bytes_max
    }

    /// Makes the batches of `group` as durable as promised.
    fn write(&self, writer: &mut Writer, group: &[Waiting]) -> Result<(), EngineError> {
        let due = match self.options.sync {
            Sync::Every(millis) => Some(Instant::now() + Duration::from_millis(millis)),
            Sync::Always | Sync::Never => None,
        };
        writer.append(group.iter().map(|one| &one.batch), &self.sync_tracker, due)?;
        self.counters.count_group(group, writer.records.len());
        if self.options.sync == Sync::Always { self.sync_log() } else { Ok(()) }
    }

    /// Syncs everything that was appended before, in all segments concerned. Appending goes on meanwhile, and
    /// this does not wait for writers. After an error no further write is acknowledged, because it is unknown
    /// how much of the log is durable: every later append gets the same error.
    pub fn sync_log(&self) -> Result<(), EngineError> {
        let was_needed = self.sync_tracker.sync()?;
        self.counters.syncs.fetch_add(u64::from(was_needed), Relaxed);
        Ok(())
    }

    /// Ends the segment and the memtable together, so that flushing the memtable makes the segment obsolete.
    pub(super) fn rotate(&self, writer: &mut Writer) -> Result<(), EngineError> {
        self.end_segment(writer)?;
        let number = writer.segment.number() + 1;
        let synced = self.sync_tracker.synced()?;
        let next = Segment::create(&self.directory, number, writer.next_sequence, synced);
        writer.segment = next.inspect_err(|_| writer.segment.give_up())?;
        self.sync_tracker.switch_to(writer.segment.file().clone());
        let active = Arc::new(Memtable::after(writer.next_sequence - 1));
        self.view.edit(|state| {
            let full = Frozen { memtable: state.active.clone(), next_log: number };
            let frozen = std::iter::once(full).chain(state.frozen.iter().cloned()).collect();
            State { active, frozen, ..state.clone() }
        });
        Ok(())
    }

    /// Ends the current segment, and syncs it if every commit is synced.
    fn end_segment(&self, writer: &mut Writer) -> Result<(), EngineError> {
        if self.options.sync != Sync::Always {
            return writer.segment.trim();
        }
        self.sync_log()?;
        writer.segment.finish()
    }

    /// Appends an empty record that states that all records before it are synced, so that damage to the last
    /// batch cannot pass for a torn tail. Waits for a sync in progress while holding the writer. Does nothing
    /// if the log ends with such a record, so that starts without writes do not change it.
    pub(super) fn mark_synced(&self, writer: &mut Writer) -> Result<(), EngineError> {
        if writer.is_marked {
            return Ok(());
        }
        self.sync_log()?;
        writer.append([&Batch::default()].into_iter(), &self.sync_tracker, None)?;
        self.sync_log()?;
        writer.segment.finish()?;
        writer.is_marked = true;
        Ok(())
    }

    /// Applies backpressure: waits while too many memtables are frozen or level 0 has too many tables.
    fn apply_backpressure(&self) {
        let flow = || self.options.bounds.flow(self.view.load());
        if flow() == Flow::Free {
            return;
        }
        let begun = Instant::now();
        loop {
            let seen = self.view.generation();
            match flow() {
                Flow::Free => break,
                Flow::Slow(delay) => {
                    // Delayed once per commit, not until the backlog is gone.
                    thread::sleep(delay);
                    break;
                }
                Flow::Stop if self.queue.ended().is_some() => break,
                Flow::Stop => self.view.wait(seen, PATIENCE),
            }
        }
        self.counters.count_stall(begun.elapsed());
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;
    use std::sync::atomic::AtomicBool;

    use super::super::options::Options;
    use super::super::pressure::{Bound, Bounds};
    use super::*;
    use vfs::ModelDisk;

    /// Longer than any write takes; a test reaches it only if a write never starts.
    const DEADLINE: Duration = Duration::from_secs(20);

    fn put(tree: &Tree, key: &'static str) {
        let entries = vec![(key.into(), Some("value".into()))];
        tree.commit(Batch { entries }).unwrap();
    }

    #[test]
    fn a_guest_syncs_only_if_it_may() {
        for guests_sync in [false, true] {
            let options = Options { sync: Sync::Always, guests_sync, ..Options::default() };
            let tree = Tree::open(Arc::new(ModelDisk::new()), Path::new("d"), options).unwrap();
            let told = Arc::new(AtomicBool::new(false));
            let hears = told.clone();
            let done = move |result: Result<(), EngineError>| hears.store(result.is_ok(), Relaxed);
            let entries = vec![("a".into(), Some("value".into()))];
            assert!(tree.leave(Batch { entries }, Box::new(done)).is_ok());
            tree.lead_as_guest();
            let synced = tree.sync_tracker.synced().unwrap();
            assert_eq!((told.load(Relaxed), synced), (guests_sync, u64::from(guests_sync)));
        }
    }

    #[test]
    fn writers_that_wait_for_a_flush_do_not_keep_what_was_answered_before_from_being_synced() {
        let bounds = Bounds { frozen: Bound { slow: 0, stop: 1 }, ..Bounds::default() };
        let options = Options { sync: Sync::Every(0), bounds, ..Options::default() };
        let tree = Tree::open(Arc::new(ModelDisk::new()), Path::new("d"), options).unwrap();
        put(&tree, "a");
        tree.freeze().unwrap();
        thread::scope(|scope| {
            // The full memtable stops this write, which holds the writer while it waits.
            scope.spawn(|| put(&tree, "b"));
            let deadline = Instant::now() + DEADLINE;
            while tree.try_writer().is_some() {
                assert!(Instant::now() < deadline, "no thread took the writer in {DEADLINE:?}");
                thread::yield_now();
            }
            tree.sync_log().unwrap();
            assert_eq!((tree.statistics().writes, tree.sync_tracker.synced().unwrap()), (1, 1));
            assert!(tree.flush_one().unwrap());
        });
        assert_eq!((tree.statistics().writes, tree.sync_tracker.synced().unwrap()), (2, 1));
    }
}
