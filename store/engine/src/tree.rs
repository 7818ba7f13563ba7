//! `Tree`: the shared state of the engine, and every step that changes it, without threads.
//!
//! Commits, syncs, flushes and merges are steps that a caller runs. The engine has threads for them. Tests
//! call them one by one on a modelled disk, so that the same disk operations follow in the same order each
//! time.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, TryLockError};
use std::time::Instant;

use bytes::Bytes;
use instrumentation::mark::Mark;
use settings::Sync;
use tokio::sync::SetOnce;
use vfs::Vfs;

use super::completions::CompletionHandler;
use super::compression::Compression;
use super::directory::Directory;
use super::led::WriterGuard;
use super::levels::LEVELS;
use super::log::SyncTracker;
use super::log_writer::Writer;
use super::losses::Losses;
use super::manifest::Manifest;
use super::options::Options;
use super::pace::Pace;
use super::quarantine::DamagedRange;
use super::queue::{Queue, Waiting};
use super::restore::{Restored, restore};
use super::snapshot::Snapshot;
use super::statistics::{Counters, Statistics};
use super::table::{Pieces, Shared, Table, TableShape, TableWriter};
use super::view::View;
use crate::interface::{Batch, Done, EngineError, Refused};

pub(super) type ChangeHook = Box<dyn Fn(&Tree) + Send + std::marker::Sync>;

/// A log-structured merge tree without threads of its own.
pub struct Tree {
    pub(super) options: Options,
    pub(super) directory: Directory,
    pub(super) queue: Queue,
    pub(super) view: View,
    pub(super) counters: Counters,
    /// Block caches and quarantined blocks, shared by all tables.
    pub(super) shared: Arc<Shared>,
    pub(super) opened: Instant,
    /// Tracks how far the log is durable. It is separate from `writer` because syncs must not block writers,
    /// and because a flush updates it while a stopped writer may be waiting for that flush.
    pub(super) sync_tracker: SyncTracker,
    /// Receives the callbacks of writes that a thread of the engine committed. If not set, that thread calls
    /// them itself.
    pub(super) handler: OnceLock<CompletionHandler>,
    pub(super) change_hook: OnceLock<ChangeHook>,
    pub(super) flush_hook: OnceLock<ChangeHook>,
    /// See [`Engine::flush_soon`](crate::interface::Engine::flush_soon).
    pub(super) is_flush_requested: AtomicBool,
    /// The number of keys that were removed in bulk, until their space is freed.
    pub(super) bulk_removals: AtomicU64,
    /// The end of the log. The thread that holds this lock leads the group commit, and under
    /// [`Sync::Always`](settings::Sync::Always) syncs the log too.
    writer: Mutex<Writer>,
    /// The stored manifest, except that `next_table` may be ahead. Locked while a new version is stored, so
    /// that flushes and merges are serialized.
    manifest: Mutex<Manifest>,
    /// Set after storing the manifest failed: the directory may then hold the old or the new version, so no
    /// further version is stored. Written while `manifest` is locked.
    pub(super) is_manifest_uncertain: AtomicBool,
    /// Only the merge thread uses this; the mutex is there because the tree is shared.
    pace: Mutex<Pace>,
    /// Held from the choice of a compaction task to its end. Meanwhile nobody else adds tables below level 0.
    pub(super) merging: Mutex<()>,
    /// The numbers of the tables that are being [loaded](super::load).
    pub(super) loads: Mutex<BTreeSet<u64>>,
    /// Tells merges to stop because the engine is closing.
    is_ending: AtomicBool,
    failure: SetOnce<String>,
}

impl Tree {
    /// Opens the tree at `path` with its stored data. Creates the directory if it is absent.
    pub fn open(vfs: Arc<dyn Vfs>, path: &Path, options: Options) -> Result<Tree, EngineError> {
        let directory = Directory::open(vfs, path)?;
        let shared = Arc::new(Shared::new(options.cache_bytes, options.guide_bytes));
        let Restored { manifest, state, recovered } = restore(&directory, &shared)?;
        let writer = Writer::new(recovered, options.sync);
        Ok(Tree {
            directory,
            queue: Queue::new(options.queue_bytes),
            view: View::new(state),
            counters: Counters::default(),
            shared,
            opened: Instant::now(),
            sync_tracker: writer.sync_tracker(),
            handler: OnceLock::new(),
            change_hook: OnceLock::new(),
            flush_hook: OnceLock::new(),
            is_flush_requested: AtomicBool::new(false),
            bulk_removals: AtomicU64::new(0),
            writer: Mutex::new(writer),
            manifest: Mutex::new(manifest),
            is_manifest_uncertain: AtomicBool::new(false),
            pace: Mutex::new(Pace::new(options.merge_bytes_per_second)),
            merging: Mutex::default(),
            loads: Mutex::default(),
            is_ending: AtomicBool::new(false),
            failure: SetOnce::new(),
            options,
        })
    }

    /// Returns the newest value of `key`.
    pub fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        self.view.current().get(key)
    }

    /// Prefetches the entries of keys that will be read next; see
    /// [`Engine::expect`](crate::interface::Engine::expect).
    pub fn expect(&self, keys: &[&[u8]]) {
        self.view.current().active.expect(keys);
    }

    /// Returns a consistent view of the current data.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot::take(&self.view)
    }

    /// Returns up to `limit` pairs with keys at or after `from`, in ascending order, from one snapshot.
    pub fn scan(&self, from: &[u8], limit: usize) -> Result<Vec<(Bytes, Bytes)>, EngineError> {
        self.snapshot().scan(from, limit)
    }

    /// Queues `batch` for the leader of the next commit.
    pub(super) fn leave(&self, batch: Batch, done: Done) -> Result<(), Refused> {
        let left = self.queue.add(Waiting { batch, done, owner: None });
        left.map_err(|(why, Waiting { done, .. })| Refused { why, done })
    }

    /// Returns the key ranges known to be damaged. Damage in tables that were replaced
    /// since is left out: only old snapshots can still read them.
    pub fn damaged(&self) -> Vec<DamagedRange> {
        let levels = self.view.current().levels.clone();
        let counts = |number| levels.iter().any(|(_, table)| table.facts().number == number);
        let mut ranges = self.shared.quarantine.list();
        ranges.retain(|range| counts(range.table));
        ranges
    }

    /// Waits until another damaged block is found, or has been since the last call.
    pub async fn damage_found(&self) {
        self.shared.quarantine.news.notified().await;
    }

    /// The losses that the manifest records.
    pub fn losses(&self) -> Arc<Losses> {
        self.view.current().losses.clone()
    }

    /// Returns counters since the tree was opened, and current sizes.
    pub fn statistics(&self) -> Statistics {
        let state = self.view.current();
        let Shared { blocks, guides, .. } = &*self.shared;
        let levels = || 0..LEVELS;
        Statistics {
            cache_hits: blocks.hits() + guides.hits(),
            cache_misses: blocks.misses() + guides.misses(),
            cache_bytes: blocks.bytes() + guides.bytes(),
            memtable_bytes: state.memtable_bytes() as u64,
            tables: levels().map(|level| state.levels.level(level).len()).collect(),
            table_bytes: levels().map(|level| state.levels.bytes(level)).collect(),
            damaged_blocks: self.damaged().len(),
            corruptions_found: self.shared.quarantine.found.load(Ordering::Relaxed),
            is_busy: !self.is_settled(),
            has_failed: self.failure.initialized(),
            ..self.counters.read()
        }
    }

    /// Marks the log as synced up to its end, so that later damage cannot pass for a torn tail.
    pub fn finish(&self) -> Result<(), EngineError> {
        self.mark_synced(&mut self.writer())
    }

    /// Stops accepting writes after an error.
    pub(super) fn stop_after_error(&self, error: &EngineError) {
        Mark::EngineFailed.hit();
        tracing::error!(%error, "the engine takes no more writes");
        self.fail(&format!("it stopped after an error: failed to {error}"));
    }

    /// Refuses all writes from now on. The first reason is kept.
    pub(super) fn fail(&self, reason: &str) {
        let _ = self.failure.set(reason.to_owned());
        self.queue.refuse_all(reason);
        self.view.nudge();
    }

    /// Set to the reason when an error or a panic stops the engine.
    #[doc(hidden)]
    #[inline]
    pub fn failure(&self) -> &SetOnce<String> {
        &self.failure
    }

    pub(super) fn begin_close(&self) {
        self.is_ending.store(true, Ordering::Relaxed);
        self.view.nudge();
        self.sync_tracker.nudge();
    }

    pub(super) fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::Relaxed)
    }

    pub(super) fn writer(&self) -> WriterGuard<'_> {
        WriterGuard::new(self.writer.lock().unwrap_or_else(PoisonError::into_inner), &self.queue)
    }

    /// Locks the end of the log, unless another thread leads a commit.
    pub(super) fn try_writer(&self) -> Option<WriterGuard<'_>> {
        match self.writer.try_lock() {
            Ok(writer) => Some(WriterGuard::new(writer, &self.queue)),
            Err(TryLockError::Poisoned(poisoned)) => {
                Some(WriterGuard::new(poisoned.into_inner(), &self.queue))
            }
            Err(TryLockError::WouldBlock) => None,
        }
    }

    pub(super) fn pace(&self) -> MutexGuard<'_, Pace> {
        self.pace.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn manifest(&self) -> MutexGuard<'_, Manifest> {
        self.manifest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn compression_of(&self, level: usize, is_bottom: bool) -> Compression {
        let stays = is_bottom && level > 1;
        if stays { self.options.bottom_compression } else { self.options.compression }
    }

    /// Starts a new table of about this many bytes. Returns its number and writer.
    pub(super) fn create_table(
        &self,
        compression: Compression,
        expected_bytes: u64,
        pieces: Pieces,
    ) -> Result<(u64, TableWriter), EngineError> {
        let number = {
            let mut manifest = self.manifest();
            manifest.next_table += 1;
            manifest.next_table - 1
        };
        let shape = TableShape { compression, ..self.options.table };
        let path = self.directory.table(number);
        let mut writer = TableWriter::create(&**self.directory.vfs(), path, number, shape)?;
        // Nobody waits for a table, but writes of clients wait for their fsync, and without this for all that
        // was written to other files before.
        if self.options.sync == Sync::Always {
            writer.sync_often(pieces, expected_bytes);
        }
        Ok((number, writer))
    }

    /// Completes a table and opens it. Its name becomes durable before a manifest refers to it.
    pub(super) fn finish_table(&self, writer: TableWriter) -> Result<Arc<Table>, EngineError> {
        let number = writer.finish()?.number;
        let path = self.directory.table(number);
        let table = Table::open(&**self.directory.vfs(), path, number, self.shared.clone())?;
        table.warm(|| !self.is_ending());
        Ok(Arc::new(table))
    }

    /// Loads the guides of tables into the cache while there is room, newest tables first. Called after a
    /// start, when the cache is empty.
    pub fn warm(&self) {
        let levels = self.view.current().levels.clone();
        let mut tables = levels.iter().map(|(_, table)| table);
        while tables.next().is_some_and(|table| table.warm(|| !self.is_ending())) {}
    }

    /// Removes a file that is no longer needed. If that fails, the next start removes it.
    pub(super) fn discard(&self, path: &Path) {
        if let Err(error) = self.directory.remove(path) {
            tracing::warn!(%error, "failed to remove an unused file");
        }
    }

    /// Removes a table that the manifest no longer names.
    pub(super) fn retire(&self, table: &Table) {
        table.cool();
        self.discard(table.path());
    }
}
