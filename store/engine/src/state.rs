//! The searchable state of the tree at one moment: memtables and tables, newest first.
//!
//! ```text
//! active | frozen, newest first | level 0, newest first | level 1 | … | level 6
//! ```
//!
//! A state is immutable and is replaced as a whole. Readers keep the state they started with: tables removed
//! from the directory since then stay readable while a state refers to them.

use std::sync::Arc;

use bytes::Bytes;
use instrumentation::bug::Bug;

use super::Found;
use super::cursor::Cursor;
use super::filter;
use super::levels::{LEVELS, Levels};
use super::losses::Losses;
use super::memtable::Memtable;
use super::merge::Merge;
use super::run::RunCursor;
use super::table::{Access, Table};
use crate::interface::EngineError;

/// The memtables and tables that make up the data at one moment.
#[derive(Clone)]
pub(super) struct State {
    /// Receives new writes.
    pub(super) active: Arc<Memtable>,
    /// Full memtables that wait to be flushed, newest first.
    pub(super) frozen: Vec<Frozen>,
    pub(super) levels: Arc<Levels<Arc<Table>>>,
    pub(super) losses: Arc<Losses>,
}

/// A full memtable, with the number of the first log segment that holds only later writes.
#[derive(Clone)]
pub(super) struct Frozen {
    pub(super) memtable: Arc<Memtable>,
    pub(super) next_log: u64,
}

impl State {
    /// Returns the newest value of `key`.
    pub(super) fn get(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        if let Some(found) = self.memtables().find_map(|memtable| memtable.get(key)) {
            return Ok(found.value());
        }
        Ok(self.search_tables(key)?.and_then(Found::value))
    }

    /// [`Self::get`] without the active memtable.
    pub(super) fn get_before_active(&self, key: &[u8]) -> Result<Option<Bytes>, EngineError> {
        if let Some(found) = self.memtables().skip(1).find_map(|memtable| memtable.get(key)) {
            return Ok(found.value());
        }
        Ok(self.search_tables(key)?.and_then(Found::value))
    }

    /// Whether there is an entry for `key`, be it a value or a tombstone.
    pub(super) fn has_entry(&self, key: &[u8]) -> Result<bool, EngineError> {
        let is_recent = self.memtables().any(|memtable| memtable.get(key).is_some());
        Ok(is_recent || self.search_tables(key)?.is_some())
    }

    /// Returns the value that `key` had at `sequence`, which must be pinned in the active memtable.
    pub(super) fn get_at(&self, key: &[u8], sequence: u64) -> Result<Option<Bytes>, EngineError> {
        let mut memtables = self.memtables();
        if let Some(found) = memtables.find_map(|memtable| memtable.get_at(key, sequence)) {
            return Ok(found.value());
        }
        Ok(self.search_tables(key)?.and_then(Found::value))
    }

    /// Creates a cursor over all entries as of `sequence`, including tombstones.
    pub(super) fn cursor(&self, sequence: u64, access: Access) -> Merge<'static> {
        let memtables = self.memtables();
        let memtables = memtables.map(|it| Box::new(it.cursor(sequence)) as Box<dyn Cursor + Send>);
        Merge::new(memtables.chain(table_cursors(&self.levels, access)).collect())
    }

    /// Memory that the memtables take, in bytes.
    pub(super) fn memtable_bytes(&self) -> usize {
        self.memtables().map(|memtable| memtable.bytes()).sum()
    }

    pub(super) fn memtables(&self) -> impl Iterator<Item = &Arc<Memtable>> {
        let mut frozen = self.frozen.iter().map(|frozen| &frozen.memtable);
        let frozen = std::iter::from_fn(move || {
            if Bug::FrozenOldestFirst.is_planted() { frozen.next_back() } else { frozen.next() }
        });
        std::iter::once(&self.active).chain(frozen)
    }

    fn search_tables(&self, key: &[u8]) -> Result<Option<Found>, EngineError> {
        let hash = filter::hash(key);
        for table in self.levels.level(0) {
            let facts = table.facts();
            if facts.smallest <= key
                && key <= facts.largest
                && let Some(found) = table.get(key, hash)?
            {
                return Ok(Some(found));
            }
        }
        for level in 1..LEVELS {
            if let Some(table) = self.levels.find(level, key)
                && let Some(found) = table.get(key, hash)?
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }
}

/// Creates a cursor for each table of level 0 and one for each deeper level, newest first.
fn table_cursors(
    levels: &Levels<Arc<Table>>,
    access: Access,
) -> impl Iterator<Item = Box<dyn Cursor + Send>> + '_ {
    let above = levels.level(0).iter().map(move |table| vec![table.clone()]);
    let below = (1..LEVELS).map(|level| levels.level(level).to_vec());
    let runs = above.chain(below.filter(|tables| !tables.is_empty()));
    runs.map(move |tables| Box::new(RunCursor::new(tables, access)) as Box<dyn Cursor + Send>)
}
