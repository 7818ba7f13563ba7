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
use instrumentation::bug::Bug;
use instrumentation::mark::Mark;
use tokio::sync::SetOnce;
use vfs::Vfs;

use super::completions::CompletionHandler;
use super::compression::Compression;
use super::directory::Directory;
use super::led::WriterGuard;
use super::levels::{Edit, LEVELS};
use super::load;
use super::log::SyncTracker;
use super::log_writer::Writer;
use super::manifest::Manifest;
use super::options::Options;
use super::pace::Pace;
use super::quarantine::DamagedRange;
use super::queue::{Queue, Waiting};
use super::restore::{Restored, restore};
use super::snapshot::Snapshot;
use super::state::{Frozen, State};
use super::statistics::{Counters, Statistics};
use super::table::{Pieces, Shared, Table, TableShape, TableWriter};
use super::view::View;
use crate::Sync;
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
    /// [`Sync::Always`](crate::Sync::Always) syncs the log too.
    writer: Mutex<Writer>,
    /// The stored manifest, except that `next_table` may be ahead. Locked while a new version is stored, so
    /// that flushes and merges are serialized.
    manifest: Mutex<Manifest>,
    /// Set after storing the manifest failed: the directory may then hold the old or the new version, so no
    /// further version is stored. Written while `manifest` is locked.
    is_manifest_uncertain: AtomicBool,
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

    /// Returns the key ranges known to be damaged, for repair from other replicas. Damage in tables that were
    /// merged since is left out: only old snapshots can still read them.
    pub fn damaged(&self) -> Vec<DamagedRange> {
        let levels = self.view.current().levels.clone();
        let counts = |number| levels.iter().any(|(_, table)| table.facts().number == number);
        let mut ranges = self.shared.quarantine.list();
        ranges.retain(|range| counts(range.table));
        ranges
    }

    /// Declares that the keys of `range` were written again or are not needed. The next merge of the table
    /// then leaves the damaged block out, and the table is removed.
    pub fn release(&self, range: &DamagedRange) {
        self.shared.quarantine.release(range.table, range.offset);
        self.view.nudge();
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
            damaged_blocks: self.damaged().iter().filter(|range| !range.released).count(),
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

    fn manifest(&self) -> MutexGuard<'_, Manifest> {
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

    /// Replaces a flushed memtable by its table. Returns the log segments that are no longer needed.
    pub(super) fn publish_flush(
        &self,
        edit: &Edit<Arc<Table>>,
        flushed: &Frozen,
    ) -> Result<std::ops::Range<u64>, EngineError> {
        let mut manifest = self.manifest();
        let oldest_log = if Bug::FlushFreesLaterLogs.is_planted() {
            self.view.current().frozen.first().unwrap_or(flushed).next_log
        } else {
            flushed.next_log
        };
        let freed = manifest.oldest_log..oldest_log;
        self.store(&mut manifest, edit, oldest_log)?;
        self.view.edit(|state| {
            let is_left = |it: &&Frozen| !Arc::ptr_eq(&it.memtable, &flushed.memtable);
            let frozen = state.frozen.iter().filter(is_left).cloned().collect();
            State {
                active: state.active.clone(),
                frozen,
                levels: Arc::new(state.levels.apply(edit)),
            }
        });
        Ok(freed)
    }

    /// Adds a table of keys that no other table has. If a merge is under way, the table is added to level 0.
    pub(super) fn publish_load(&self, table: Arc<Table>, is_idle: bool) -> Result<(), EngineError> {
        let mut manifest = self.manifest();
        if self.is_ending() {
            return Err(EngineError::Closed("it was asked to close".to_owned()));
        }
        let place = load::place(&manifest.levels, table.facts(), is_idle);
        self.store_tables(&mut manifest, &Edit { removed: Vec::new(), added: vec![(place, table)] })
    }

    /// Replaces the inputs of a merge by its outputs.
    pub(super) fn publish_merge(&self, edit: &Edit<Arc<Table>>) -> Result<(), EngineError> {
        self.store_tables(&mut self.manifest(), edit)
    }

    fn store_tables(
        &self,
        manifest: &mut Manifest,
        edit: &Edit<Arc<Table>>,
    ) -> Result<(), EngineError> {
        let oldest_log = manifest.oldest_log;
        self.store(manifest, edit, oldest_log)?;
        self.view
            .edit(|state| State { levels: Arc::new(state.levels.apply(edit)), ..state.clone() });
        Ok(())
    }

    /// Stores the manifest that `edit` leads to. Names of new tables are made durable first, because POSIX
    /// does not order two changes of a directory.
    fn store(
        &self,
        manifest: &mut Manifest,
        edit: &Edit<Arc<Table>>,
        oldest_log: u64,
    ) -> Result<(), EngineError> {
        let added = edit.added.iter().map(|(place, table)| (*place, table.facts().clone()));
        let facts = Edit { removed: edit.removed.clone(), added: added.collect() };
        let next = Manifest {
            next_table: manifest.next_table,
            oldest_log,
            levels: manifest.levels.apply(&facts),
        };
        let path = self.directory.manifest();
        if self.is_manifest_uncertain.load(Ordering::Relaxed) {
            return Err(EngineError::Closed(format!("{} could not be stored", path.display())));
        }
        let named = if edit.added.is_empty() { Ok(()) } else { self.directory.sync() };
        let stored = named.and_then(|()| self.directory.publish(&path, &next.encode()));
        self.is_manifest_uncertain.store(stored.is_err(), Ordering::Relaxed);
        stored?;
        *manifest = next;
        Ok(())
    }
}
