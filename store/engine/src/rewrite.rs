//! Replaces a damaged table by its intact entries, and records the key ranges of the rest as lost.
//!
//! ```text
//! newer tables    .  c' .  .  .        kept: the lost entries were older
//! damaged table   a [c  d  .] f   ->   a  †  †  .  f      lost: after a, before f
//! older tables    .  c" d" e" .        c" and d" get tombstones; the filter proves that e was not lost
//! ```
//!
//! A lost entry may have been a deletion, so no older entry of its key may be read again. The new table and the
//! lost ranges are one change of the manifest. The entries that the tombstones hide are copied to the directory
//! `discarded`, where a salvage finds them if no other replica has their keys.
//!
//! Damage to an index or to the end of a table loses nothing, because its blocks are found without them.

use std::ops::Range;
use std::sync::{Arc, PoisonError};

use bytes::Bytes;

use super::compaction::sources;
use super::cursor::Cursor;
use super::directory::Directory;
use super::filter;
use super::losses::{KeyRanges, key_after};
use super::table::{Access, Pieces, Table, TableSalvage, TableWriter};
use super::tree::Tree;
use crate::interface::EngineError;

/// The directory with the entries that rewrites have hidden.
const DISCARDED: &str = "discarded";

/// The replacement of a damaged table, which is written but not yet in use.
pub struct Rewrite<'a> {
    tree: &'a Tree,
    level: usize,
    damaged: Arc<Table>,
    /// The number of the new table, until the manifest may name it.
    number: Option<u64>,
    /// `None` if no entry is left.
    rest: Option<Arc<Table>>,
    lost: KeyRanges,
    errors: Vec<EngineError>,
}

impl Tree {
    /// Prepares the rewrite of the oldest table that is known to be damaged, if there is one. Blocks
    /// meanwhile. *Requires* that no other rewrite exists.
    pub fn begin_rewrite(&self) -> Result<Option<Rewrite<'_>>, EngineError> {
        loop {
            let held = self.shared.quarantine.held();
            if held.is_empty() {
                return Ok(None);
            }
            // A compaction that began before the damage was known may still move or replace the table.
            drop(self.merging.lock().unwrap_or_else(PoisonError::into_inner));
            let (levels, since_load) = self.levels_to_merge();
            let tables: Vec<_> = levels.iter().map(|(level, it)| (level, it.clone())).collect();
            let is_held = |(_, table): &(usize, Arc<Table>)| held.contains(&table.facts().number);
            let Some(at) = tables.iter().rposition(is_held) else { return Ok(None) };
            let (level, damaged) = tables[at].clone();
            if since_load.contains(&damaged.facts().number) {
                // The load may add older entries of the lost keys.
                return Err(EngineError::Closed("a load must end before the rewrite".to_owned()));
            }
            let (lost, errors) = (KeyRanges::new(), Vec::new());
            let mut rewrite =
                Rewrite { tree: self, level, damaged, number: None, rest: None, lost, errors };
            let older = tables[at + 1..].iter().filter(|(its, _)| level == 0 || *its > level);
            match rewrite.write(&older.cloned().collect::<Vec<_>>()) {
                // An older table is damaged too, and goes first.
                Err(_) if !self.shared.quarantine.held().is_subset(&held) => {}
                written => return written.map(|()| Some(rewrite)),
            }
        }
    }
}

impl Rewrite<'_> {
    /// The ranges in which the damaged table may have had keys that the new one lacks.
    pub fn lost(&self) -> &KeyRanges {
        &self.lost
    }

    /// Returns the errors of the table's corrupt blocks and indexes.
    pub fn errors(&self) -> &[EngineError] {
        &self.errors
    }

    /// Whether the newest entry of `key` may be among the lost ones.
    pub fn loses(&self, key: &Bytes) -> bool {
        let state = self.tree.view.current();
        let tables = state.levels.iter().map(|(_, table)| table);
        let mut newer = tables.take_while(|table| !Arc::ptr_eq(table, &self.damaged));
        let is_replaced = state.memtables().any(|memtable| memtable.get(key).is_some())
            || newer.any(|table| matches!(table.get(key, filter::hash(key)), Ok(Some(_))));
        self.lost.contains(key) && self.may_have_had(key) && !is_replaced
    }

    /// Uses the new table, and records the lost ranges.
    pub fn finish(mut self) -> Result<(), EngineError> {
        // Newer entries that hide a lost one must outlast a power loss.
        self.tree.sync_log()?;
        self.number.take_if(|_| self.rest.is_some());
        let damaged = (self.level, self.damaged.facts().number);
        let published = self.tree.publish_rewrite(damaged, self.rest.take(), &self.lost);
        published.inspect_err(|error| self.tree.stop_after_error(error))?;
        self.tree.retire(&self.damaged);
        Ok(())
    }

    /// Writes the new table. `older` are the tables that are read after the damaged one.
    fn write(&mut self, older: &[(usize, Arc<Table>)]) -> Result<(), EngineError> {
        let (tree, facts) = (self.tree, self.damaged.facts().clone());
        let (number, writer) =
            tree.create_table(tree.options.compression, facts.bytes, Pieces::LARGE)?;
        self.number = Some(number);
        let mut output = Output { tree, number, writer, discarded: None };
        let mut salvage = TableSalvage::of(&self.damaged, b"");
        let (mut last_key, mut entries) = (None::<Bytes>, 0);
        loop {
            let entry = salvage.next_entry();
            if salvage.is_in_gap() {
                let start = last_key.map_or(facts.smallest.clone(), |key| key_after(&key));
                let end = entry.as_ref().map_or(key_after(&facts.largest), |(key, _)| key.clone());
                self.lose(start..end, older, &mut output)?;
            }
            let Some((key, value)) = entry else { break };
            output.writer.add(&key, value.as_deref())?;
            (last_key, entries) = (Some(key), entries + 1);
        }
        self.errors = salvage.errors().to_vec();
        // The data may still be there.
        if let Some(error) = self.errors.iter().find(|it| matches!(it, EngineError::Io { .. })) {
            return Err(error.clone());
        }
        if entries != facts.entries && self.lost.is_empty() {
            let problem = "entries are missing, and their place is unknown";
            return Err(EngineError::damaged(self.damaged.path(), 0, problem));
        }
        self.rest = output.finish()?;
        Ok(())
    }

    /// Records `gap` as lost, and hides the older entries of keys that it may have held.
    fn lose(
        &mut self,
        gap: Range<Bytes>,
        older: &[(usize, Arc<Table>)],
        output: &mut Output<'_>,
    ) -> Result<(), EngineError> {
        if gap.is_empty() {
            return Ok(());
        }
        let mut entries = sources(older, Access::Merge);
        entries.seek(&gap.start)?;
        while let Some((key, value)) = entries.entry().filter(|(key, _)| *key < gap.end) {
            if let Some(value) = value.filter(|_| self.may_have_had(key)) {
                output.discard(key, value)?;
            }
            entries.advance()?;
        }
        self.lost.insert(gap);
        Ok(())
    }

    /// False only if the filter or the index proves that the damaged table has no entry for `key`.
    fn may_have_had(&self, key: &[u8]) -> bool {
        !matches!(self.damaged.get(key, filter::hash(key)), Ok(None))
    }
}

impl Drop for Rewrite<'_> {
    fn drop(&mut self) {
        if let Some(number) = self.number {
            self.tree.discard(&self.tree.directory.table(number));
        }
    }
}

/// The files that a rewrite writes.
struct Output<'a> {
    tree: &'a Tree,
    number: u64,
    writer: TableWriter,
    discarded: Option<(Directory, TableWriter)>,
}

impl Output<'_> {
    /// Hides an older entry, and keeps a copy.
    fn discard(&mut self, key: &[u8], value: &[u8]) -> Result<(), EngineError> {
        let (_, copy) = if let Some(discarded) = &mut self.discarded {
            discarded
        } else {
            let directory = self.tree.directory.create_child(DISCARDED)?;
            let (path, shape) = (directory.table(self.number), self.tree.options.table);
            let copy = TableWriter::create(&**directory.vfs(), path, self.number, shape)?;
            self.discarded.insert((directory, copy))
        };
        copy.add(key, Some(value))?;
        self.writer.add(key, None)
    }

    fn finish(self) -> Result<Option<Arc<Table>>, EngineError> {
        if let Some((directory, copy)) = self.discarded {
            copy.finish()?;
            directory.sync()?;
        }
        (!self.writer.is_empty()).then(|| self.tree.finish_table(self.writer)).transpose()
    }
}
