//! Reads everything that is intact in a damaged directory, without changing it.
//!
//! The log and all tables are merged as for a scan, but each source continues after its damage. A
//! key *may be outdated* if it falls into a gap of a source that is newer than the one it came from.
//!
//! Only the manifest knows which of two tables is newer: a merge gives old entries a high table
//! number. Without a usable manifest, all values of a key are returned, and the caller must order them.
//! An intact log is still newer than all tables, unless the files are from different times.

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use vfs::Vfs;

use super::directory::{Directory, Listing};
use super::log::SalvagedLog;
use super::manifest::Manifest;
use super::restore::{load_manifest, missing_manifest, segments};
use super::table::{TableFacts, TableSalvage};
use crate::interface::EngineError;

/// A key that was not removed.
pub struct Recovered {
    /// The storage key.
    pub key: Bytes,
    /// Its newest readable value, or all of them if their order is unknown.
    pub values: Vec<Bytes>,
    /// Whether a newer value may have been in a corrupt part.
    pub may_be_outdated: bool,
}

/// A directory that is opened for salvage.
pub struct Salvage {
    directory: Directory,
    /// Newest first, if `is_ordered`.
    tables: Vec<(u64, Option<TableFacts>)>,
    is_ordered: bool,
    is_log_newest: bool,
    log: SalvagedLog,
    damage: Vec<String>,
}

impl Salvage {
    /// Reads manifest and log. Fails only if the directory cannot be listed.
    pub fn open(vfs: Arc<dyn Vfs>, path: &Path) -> Result<Salvage, EngineError> {
        let directory = Directory::open_unlocked(vfs, path);
        let listing = directory.list()?;
        let (mut logs, mut damage) = (listing.logs.clone(), Vec::new());
        let loaded =
            load_manifest(&directory).and_then(|it| it.ok_or_else(|| missing_manifest(&directory)));
        let is_manifest_lost = loaded.is_err();
        let manifest = loaded.and_then(|it| usable_manifest(it, &directory, &listing));
        let tables = match &manifest {
            Ok(manifest) => {
                logs.retain(|number| *number >= manifest.oldest_log);
                let missing = segments(&directory, manifest, &listing).err();
                damage.extend(missing.as_ref().map(SalvagedLog::describe_loss));
                damage.extend(manifest.losses.describe());
                manifest.levels.iter().map(|(_, it)| (it.number, Some(it.clone()))).collect()
            }
            Err(error) => {
                damage.push(format!(
                    "{error}\n  all files were read, but missing ones cannot be noticed"
                ));
                listing.tables.iter().map(|number| (*number, None)).collect()
            }
        };
        let log = SalvagedLog::read(&directory, &logs);
        let is_log_newest = is_manifest_lost && log.damage.is_empty();
        Ok(Salvage { directory, tables, is_ordered: manifest.is_ok(), is_log_newest, log, damage })
    }

    /// Calls `each` with the keys at or after `from` in ascending order, and the fraction of the
    /// work that is done. Returns descriptions of the damage, which are exact if `from` is empty.
    pub fn scan<E>(
        &self,
        from: &[u8],
        mut each: impl FnMut(Recovered, f64) -> Result<(), E>,
    ) -> Result<Vec<String>, E> {
        let open = |(number, facts): &(u64, Option<TableFacts>)| {
            TableSalvage::open(&self.directory, *number, facts.clone(), from)
        };
        let tables: Vec<_> = self.tables.iter().map(open).collect();
        let entries = tables.iter().map(TableSalvage::entries).sum::<u64>();
        let entries = (entries + self.log.entries.len() as u64).max(1);
        let (log, heads, in_gap) = (self.log.entries.iter(), BinaryHeap::new(), BTreeSet::new());
        let mut merge = Sources { log, tables, heads, in_gap, read: 0 };
        (0..=self.tables.len()).for_each(|source| merge.advance(source));
        while let Some(found) = merge.next(self.is_ordered, self.is_log_newest) {
            if *found.key >= *from && !found.values.is_empty() {
                each(found, merge.read.min(entries) as f64 / entries as f64)?;
            }
        }
        let tables = merge.tables.iter().filter_map(TableSalvage::damage);
        Ok(self.damage.iter().chain(&self.log.damage).cloned().chain(tables).collect())
    }
}

/// Refuses a manifest that names missing files while there are tables that it does not name. It is
/// from another time than they are, as in a copy of a running node, and they may hold the data.
fn usable_manifest(
    manifest: Manifest,
    directory: &Directory,
    listing: &Listing,
) -> Result<Manifest, EngineError> {
    let named: BTreeSet<u64> = manifest.levels.iter().map(|(_, table)| table.number).collect();
    let found: BTreeSet<u64> = listing.tables.iter().copied().collect();
    let lacks_files = !named.is_subset(&found) || segments(directory, &manifest, listing).is_err();
    let has_old_log = listing.logs.iter().any(|number| *number < manifest.oldest_log);
    if lacks_files && (has_old_log || !found.is_subset(&named)) {
        let problem = "it names files that are missing, and omits files that exist";
        return Err(EngineError::damaged(&directory.manifest(), 0, problem));
    }
    Ok(manifest)
}

/// The state of a merge. Source 0 is the log, source `n + 1` is table `n`.
struct Sources<'a> {
    log: std::collections::btree_map::Iter<'a, Bytes, Option<Bytes>>,
    tables: Vec<TableSalvage>,
    /// The next key of each source, the source, and the value.
    heads: BinaryHeap<Reverse<(Bytes, usize, Option<Bytes>)>>,
    /// The tables that have lost entries directly before their next key.
    in_gap: BTreeSet<usize>,
    read: u64,
}

impl Sources<'_> {
    fn advance(&mut self, source: usize) {
        let head = match source.checked_sub(1) {
            None => self.log.next().map(|(key, value)| (key.clone(), value.clone())),
            Some(table) => {
                let head = self.tables[table].next_entry();
                if self.tables[table].is_in_gap() {
                    self.in_gap.insert(table);
                } else {
                    self.in_gap.remove(&table);
                }
                head
            }
        };
        self.heads.extend(head.map(|(key, value)| Reverse((key, source, value))));
    }

    fn next(&mut self, is_ordered: bool, is_log_newest: bool) -> Option<Recovered> {
        let Reverse((key, newest, value)) = self.heads.peek()?.clone();
        // Values are still joined by their versions, in case a later segment is missing.
        let is_ordered = is_ordered || (is_log_newest && newest == 0 && value.is_none());
        let mut newer = self.in_gap.iter().filter(|table| !is_ordered || **table + 1 < newest);
        let mut may_be_outdated = newer.any(|table| self.tables[*table].may_hold(&key));
        let mut values = Vec::new();
        while self.heads.peek().is_some_and(|Reverse((next, ..))| *next == key) {
            let Reverse((_, source, value)) = self.heads.pop()?;
            if source == newest || !is_ordered {
                may_be_outdated |= value.is_none();
                values.extend(value);
            }
            self.read += 1;
            self.advance(source);
        }
        Some(Recovered { key, values, may_be_outdated })
    }
}
