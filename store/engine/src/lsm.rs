//! `Lsm`, the engine: a tree and the threads that drive it.
//!
//! ```text
//! engine-commit  commits queued batches, unless the thread that queued them can
//! engine-flush   writes full memtables as tables
//! engine-merge   merges tables; after a start, first loads guides into their cache
//! engine-sync    syncs the log when a sync is due; only where `sync` is an interval
//! engine-scrub   verifies the files; only with a `scrub_period`
//! ```
//!
//! `engine-sync` is a separate thread so that `engine-commit` can go on while an fsync runs.
//!
//! Dropping the engine closes it; its directory stays locked until then.

use std::path::Path;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{JoinHandle, ThreadId};
use std::time::Duration;

use bytes::Bytes;
use settings::Sync;
use vfs::{SystemDisk, Vfs};

use super::completions::CompletionHandler;
use super::options::Options;
use super::queue::Woken;
use super::snapshot::Snapshot;
use super::statistics::Statistics;
use super::tree::Tree;
use crate::interface::{Batch, Done, Engine, EngineError, Load, RangePage, Refused};
use crate::time_slice::take_turns;

/// A log-structured merge tree with its own directory and threads.
pub struct Lsm {
    tree: Arc<Tree>,
    /// Empty once the threads were joined. Locked while joining, so that a second `close` waits too.
    threads: Mutex<Vec<JoinHandle<()>>>,
    /// Identifiers of these threads, so that `close` can tell whether a callback on one of them called it.
    ids: Vec<ThreadId>,
}

impl Lsm {
    /// Opens the engine at `path` with its stored data. Creates the directory if it is absent.
    pub fn open(path: &Path, options: Options) -> Result<Lsm, EngineError> {
        Lsm::open_on(Arc::new(SystemDisk), path, options)
    }

    /// Opens the engine at `path` on the file system `vfs`.
    pub fn open_on(vfs: Arc<dyn Vfs>, path: &Path, options: Options) -> Result<Lsm, EngineError> {
        let tree = Arc::new(Tree::open(vfs, path, options)?);
        // Built before its threads start: if the system cannot start one of them, dropping `engine` ends the
        // others.
        let mut engine = Lsm { tree, threads: Mutex::default(), ids: Vec::new() };
        let mut threads: Vec<(_, Run)> =
            vec![("engine-commit", commit), ("engine-flush", flush), ("engine-merge", merge)];
        if matches!(engine.tree.options.sync, Sync::Every(_)) {
            threads.push(("engine-sync", sync));
        }
        if engine.tree.options.scrub_period.is_some() {
            threads.push(("engine-scrub", scrub));
        }
        for (name, run) in threads {
            let thread = spawn(name, path, &engine.tree, run)?;
            engine.ids.push(thread.thread().id());
            engine.threads.get_mut().unwrap_or_else(PoisonError::into_inner).push(thread);
        }
        Ok(engine)
    }

    /// Makes `batch` durable as promised, and visible. Blocks the calling thread; concurrent calls share one
    /// write and one fsync.
    pub fn commit(&self, batch: Batch) -> Result<(), EngineError> {
        self.tree.commit(batch)
    }

    /// Writes all data committed so far as tables, and waits for that. The next start then has none of it to
    /// replay, and its memory is free.
    pub fn flush(&self) -> Result<(), EngineError> {
        self.tree.freeze()?;
        // Waits only for memtables that are frozen now: writers may fill new ones as fast as they are
        // flushed.
        let Some(last) = self.tree.view.current().frozen.first().map(|full| full.next_log) else {
            return Ok(());
        };
        loop {
            let seen = self.tree.view.generation();
            if self.tree.view.current().frozen.iter().all(|full| full.next_log > last) {
                return Ok(());
            }
            if let Some(reason) = self.tree.queue.ended() {
                return Err(EngineError::Closed(reason));
            }
            self.tree.view.wait(seen, PATIENCE);
        }
    }

    /// Sets the handler that receives the callbacks of writes which a thread of the engine committed.
    /// *Panics* if called twice.
    pub fn set_completion_handler(&self, handler: CompletionHandler) {
        assert!(self.tree.handler.set(handler).is_ok(), "the handler is set only once");
    }

    /// Returns a consistent view of the current data.
    pub fn snapshot(&self) -> Snapshot {
        self.tree.snapshot()
    }

    /// Returns counters since the engine was opened, and current sizes.
    pub fn statistics(&self) -> Statistics {
        self.tree.statistics()
    }

    /// The tree, for operations that only it has.
    #[inline]
    pub fn tree(&self) -> &Tree {
        &self.tree
    }
}

impl Engine for Lsm {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.tree.get(key)
    }

    fn expect(&self, keys: &[&[u8]]) {
        self.tree.expect(keys);
    }

    fn leave(&self, batch: Batch, done: Done) -> Result<(), Refused> {
        self.tree.leave(batch, done)
    }

    fn lead(&self) {
        self.tree.lead_as_guest();
    }

    fn wake(&self) {
        self.tree.queue.hand_over();
    }

    fn scan(&self, from: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, EngineError> {
        self.tree.scan(from, limit)
    }

    fn scan_range(&self, from: &[u8], end: &[u8], limit: usize) -> Result<RangePage, EngineError> {
        self.snapshot().scan_range(from, end, limit)
    }

    fn begin_load(&self, bytes: u64) -> Result<Option<Box<dyn Load + '_>>, EngineError> {
        // A load may add a table to level 0, and too many there would stop writers.
        if self.tree.is_level0_urgent() { Ok(None) } else { self.tree.begin_load(bytes).map(Some) }
    }

    fn sync(&self) -> Result<(), EngineError> {
        self.tree.sync_log()
    }

    fn flush_soon(&self) {
        self.tree.is_flush_requested.store(true, Relaxed);
    }

    fn reclaim(&self, removed: u64) {
        self.tree.bulk_removals.fetch_add(removed, Relaxed);
    }

    /// If a callback on one of the engine's threads calls this, it cannot wait for that thread: the engine
    /// then ends after the callback returned.
    fn close(&self) -> Result<(), EngineError> {
        self.tree.queue.end(CLOSED);
        self.tree.begin_close();
        if self.ids.contains(&std::thread::current().id()) {
            return Ok(());
        }
        let mut threads = self.threads.lock().unwrap_or_else(PoisonError::into_inner);
        for thread in threads.drain(..) {
            if thread.join().is_err() {
                return Err(EngineError::Closed("a thread of the engine panicked".to_owned()));
            }
        }
        match self.tree.queue.ended() {
            Some(reason) if reason != CLOSED => Err(EngineError::Closed(reason)),
            _ => Ok(()),
        }
    }
}

/// Why writes are refused after an orderly close.
const CLOSED: &str = "it was asked to close";

impl Drop for Lsm {
    fn drop(&mut self) {
        if let Err(error) = self.close() {
            tracing::error!(%error, "failed to close the engine");
        }
    }
}

/// How long an idle thread waits before it checks for work without being woken.
const PATIENCE: Duration = Duration::from_secs(1);
/// How long a merge may keep a processor that requests wait for.
const MERGE_TURN: Duration = Duration::from_millis(1);

/// The loop of a thread, which returns when the engine ends.
type Run = fn(&Tree) -> Result<(), EngineError>;

fn commit(tree: &Tree) -> Result<(), EngineError> {
    while tree.queue.wait() == Woken::Work {
        tree.lead(&mut tree.writer());
    }
    tree.finish()
}

/// Records that are not synced when the engine ends are synced by [`commit`], through `Tree::finish`.
fn sync(tree: &Tree) -> Result<(), EngineError> {
    while tree.sync_tracker.wait_until_due(|| tree.is_ending()) {
        tree.sync_log()?;
    }
    Ok(())
}

/// Memtables that are full when the engine ends are still written, so that the next start has less to replay.
fn flush(tree: &Tree) -> Result<(), EngineError> {
    loop {
        let seen = tree.view.generation();
        if tree.flush_one()? {
            continue;
        }
        if tree.is_ending() {
            return Ok(());
        }
        tree.view.wait(seen, PATIENCE);
        if tree.view.generation() == seen {
            tree.freeze_tombstones()?;
        }
    }
}

fn merge(tree: &Tree) -> Result<(), EngineError> {
    take_turns(MERGE_TURN);
    tree.warm();
    while !tree.is_ending() {
        let seen = tree.view.generation();
        if !tree.compact_one()? {
            tree.view.wait(seen, PATIENCE);
        }
    }
    Ok(())
}

fn scrub(tree: &Tree) -> Result<(), EngineError> {
    tree.options.scrub_period.map_or(Ok(()), |period| tree.scrub_continuously(period))
}

fn spawn(
    name: &str,
    path: &Path,
    tree: &Arc<Tree>,
    run: Run,
) -> Result<JoinHandle<()>, EngineError> {
    let panic_guard = PanicGuard(tree.clone());
    let spawned = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
        if let Err(error) = run(&panic_guard.0) {
            panic_guard.0.stop_after_error(&error);
        }
        drop(panic_guard);
    });
    spawned.map_err(EngineError::io("start a thread for", path))
}

/// Refuses all queued writes if a thread of the engine panics. After an orderly end none are queued.
struct PanicGuard(Arc<Tree>);

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.0.fail("a thread of the engine panicked");
        }
    }
}
