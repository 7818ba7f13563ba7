//! Flush: writes a full memtable as a table of level 0.
//!
//! ```text
//! write and sync the table -> name it in the manifest -> show it to readers -> remove its log segments
//! ```
//!
//! A crash before the second step leaves a table that the manifest does not name; a crash after it leaves log
//! segments that are no longer needed. The next start removes both.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use instrumentation::mark::Mark;

use super::levels::{Edit, Place};
use super::picker::Census;
use super::state::Frozen;
use super::table::Pieces;
use super::tree::Tree;
use crate::interface::EngineError;

impl Tree {
    /// Writes the oldest frozen memtable as a table. Returns whether there was one. *Requires* that only one
    /// thread calls this at a time.
    pub fn flush_one(&self) -> Result<bool, EngineError> {
        let Some(oldest) = self.view.current().frozen.last().cloned() else { return Ok(false) };
        self.flush_hook.get().inspect(|hook| hook(self));
        let added = self.write_memtable(&oldest)?;
        let freed = self.publish_flush(&added, &oldest)?;
        self.sync_tracker.forget_below(freed.end);
        for number in freed {
            self.discard(&self.directory.log(number));
        }
        Ok(true)
    }

    /// Freezes the active memtable early if its tombstones slow scans down, so that a merge can drop them.
    pub(super) fn freeze_tombstones(&self) -> Result<(), EngineError> {
        let state = self.view.current();
        let recent = state.active.census();
        let bulk_removals = self.bulk_removals.load(Relaxed);
        let all = recent.with_tables(&state.levels);
        let is_due = recent.tombstones > 0 && all.needs_cleanup(bulk_removals);
        // If the tables alone need it, a merge is due or impossible.
        if !is_due || Census::default().with_tables(&state.levels).needs_cleanup(bulk_removals) {
            return Ok(());
        }
        // The holder of the lock may be waiting for this thread.
        match self.try_writer() {
            Some(mut writer) if self.queue.ended().is_none() => self.rotate(&mut writer),
            _ => {
                self.is_flush_requested.store(true, Relaxed);
                Ok(())
            }
        }
    }

    /// Whether the memtable must end before it is full.
    pub(super) fn take_flush_request(&self) -> bool {
        self.is_flush_requested.load(Relaxed) && self.is_flush_requested.swap(false, Relaxed)
    }

    /// Returns an edit that adds the new table, or an empty edit for an empty memtable.
    fn write_memtable(
        &self,
        frozen: &Frozen,
    ) -> Result<Edit<Arc<super::table::Table>>, EngineError> {
        let mut edit = Edit::NOTHING;
        if frozen.memtable.is_empty() {
            return Ok(edit);
        }
        let bytes = frozen.memtable.bytes() as u64;
        let (_, mut writer) = self.create_table(self.options.compression, bytes, Pieces::LARGE)?;
        frozen.memtable.visit(|(key, value)| writer.add(key, value))?;
        let table = self.finish_table(writer)?;
        Mark::Flush.hit();
        self.counters.flushes.fetch_add(1, Relaxed);
        self.counters.flushed_bytes.fetch_add(table.facts().bytes, Relaxed);
        edit.added.push((Place::Newest, table));
        Ok(edit)
    }
}
