//! Publishes changes of the tree: first in the manifest, and then to readers.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use instrumentation::bug::Bug;

use super::levels::{Edit, Place};
use super::load;
use super::losses::{KeyRanges, Losses};
use super::manifest::Manifest;
use super::state::{Frozen, State};
use super::table::Table;
use super::tree::Tree;
use crate::interface::EngineError;

type TableEdit = Edit<Arc<Table>>;

impl Tree {
    /// Replaces a flushed memtable by its table. Returns the log segments that are no longer needed.
    pub(super) fn publish_flush(
        &self,
        edit: &TableEdit,
        flushed: &Frozen,
    ) -> Result<std::ops::Range<u64>, EngineError> {
        let mut manifest = self.manifest();
        let oldest_log = if Bug::FlushFreesLaterLogs.is_planted() {
            self.view.current().frozen.first().unwrap_or(flushed).next_log
        } else {
            flushed.next_log
        };
        let freed = manifest.oldest_log..oldest_log;
        self.store(&mut manifest, edit, |next| next.oldest_log = oldest_log)?;
        self.view.edit(|state| {
            let is_left = |it: &&Frozen| !Arc::ptr_eq(&it.memtable, &flushed.memtable);
            let frozen = state.frozen.iter().filter(is_left).cloned().collect();
            State { frozen, levels: Arc::new(state.levels.apply(edit)), ..state.clone() }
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
        let edit = Edit { removed: Vec::new(), added: vec![(place, table)] };
        self.publish(&mut manifest, &edit, |_| {})
    }

    /// Replaces the inputs of a merge by its outputs.
    pub(super) fn publish_merge(&self, edit: &TableEdit) -> Result<(), EngineError> {
        self.publish(&mut self.manifest(), edit, |_| {})
    }

    /// Replaces the table `damaged` of `level` by what is left of it, and records the ranges that are `lost`.
    pub(super) fn publish_rewrite(
        &self,
        (level, damaged): (usize, u64),
        rest: Option<Arc<Table>>,
        lost: &KeyRanges,
    ) -> Result<(), EngineError> {
        let place = if level == 0 { Place::Gap } else { Place::Level(level) };
        let added = rest.into_iter().map(|table| (place, table)).collect();
        let record = |next: &mut Manifest| next.losses.ranges.extend(lost.iter().cloned());
        self.publish(&mut self.manifest(), &Edit { removed: vec![damaged], added }, record)
    }

    pub(super) fn publish_losses(&self, losses: Losses) -> Result<(), EngineError> {
        self.publish(&mut self.manifest(), &Edit::NOTHING, |next| next.losses = losses)
    }

    /// Applies `edit` and `change` to the manifest, and shows the result to readers.
    pub(super) fn publish(
        &self,
        manifest: &mut Manifest,
        edit: &TableEdit,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<(), EngineError> {
        self.store(manifest, edit, change)?;
        let losses = Arc::new(manifest.losses.clone());
        self.view.edit(|state| State {
            levels: Arc::new(state.levels.apply(edit)),
            losses,
            ..state.clone()
        });
        Ok(())
    }

    /// Stores the manifest that `edit` and `change` lead to. Names of new tables are made durable first,
    /// because POSIX does not order two changes of a directory.
    fn store(
        &self,
        manifest: &mut Manifest,
        edit: &TableEdit,
        change: impl FnOnce(&mut Manifest),
    ) -> Result<(), EngineError> {
        let added = edit.added.iter().map(|(place, table)| (*place, table.facts().clone()));
        let facts = Edit { removed: edit.removed.clone(), added: added.collect() };
        let levels = manifest.levels.apply(&facts);
        let mut next = Manifest { levels, losses: manifest.losses.clone(), ..*manifest };
        change(&mut next);
        let path = self.directory.manifest();
        if self.is_manifest_uncertain.load(Relaxed) {
            return Err(EngineError::Closed(format!("{} could not be stored", path.display())));
        }
        let named = if edit.added.is_empty() { Ok(()) } else { self.directory.sync() };
        let stored = named.and_then(|()| self.directory.publish(&path, &next.encode()));
        self.is_manifest_uncertain.store(stored.is_err(), Relaxed);
        stored?;
        *manifest = next;
        Ok(())
    }
}
