//! Summaries of the tables in a directory, from the manifest and the end of each file.

use std::sync::Arc;

use bytes::Bytes;

use super::super::directory::{Directory, Listing};
use super::super::manifest::Manifest;
use super::super::restore::open_table;
use super::super::table::{Shared, Table, TableFacts};
use super::owned;
use crate::interface::EngineError;

/// Summary of a table.
#[derive(Clone, Debug)]
pub struct TableSummary {
    /// Number of the table.
    pub number: u64,
    /// Level of the table; `None` if there is no readable manifest.
    pub level: Option<usize>,
    /// Description from the manifest or, without a manifest, from the table itself.
    pub facts: Option<Facts>,
    /// Damage found in the table's footer, top index or properties.
    pub damage: Option<EngineError>,
    /// Whether a start would fail because of this damage. Otherwise it succeeds, with the table's keys in
    /// quarantine.
    pub is_refused: bool,
}

/// Size, entry counts and key range of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Facts {
    /// Size of the file in bytes.
    pub bytes: u64,
    /// Number of entries, including tombstones.
    pub entries: u64,
    /// Number of tombstones.
    pub tombstones: u64,
    /// The smallest key.
    pub smallest: Bytes,
    /// The largest key.
    pub largest: Bytes,
}

impl From<&TableFacts> for Facts {
    fn from(facts: &TableFacts) -> Facts {
        Facts {
            bytes: facts.bytes,
            entries: facts.entries,
            tombstones: facts.tombstones,
            smallest: owned(&facts.smallest),
            largest: owned(&facts.largest),
        }
    }
}

/// Returns the tables that the manifest names, in read order.
pub(super) fn named(directory: &Directory, manifest: &Manifest) -> Vec<TableSummary> {
    let look = |(level, facts): (usize, &TableFacts)| {
        let opened = open_table(directory, facts, &alone());
        let is_refused = opened.is_err();
        let damage = opened.map_or_else(Some, |table| table.damage().cloned());
        let (number, level, facts) = (facts.number, Some(level), Some(facts.into()));
        TableSummary { number, level, facts, damage, is_refused }
    };
    manifest.levels.iter().map(look).collect()
}

/// Returns all tables in the directory, newest first. Used if the manifest cannot be read.
pub(super) fn found(directory: &Directory, listing: &Listing) -> Vec<TableSummary> {
    let look = |&number: &u64| {
        let opened = open(directory, number, alone());
        let facts = opened.as_ref().ok().map(|table| Facts::from(table.facts()));
        let is_refused = opened.is_err();
        TableSummary { number, level: None, facts, damage: opened.err(), is_refused }
    };
    listing.tables.iter().rev().map(look).collect()
}

/// Opens a table without the description from the manifest.
pub(super) fn open(
    directory: &Directory,
    number: u64,
    shared: Arc<Shared>,
) -> Result<Table, EngineError> {
    Table::open(&**directory.vfs(), directory.table(number), number, shared)
}

/// Returns resources for a single table: caches without capacity, and a separate quarantine.
pub(super) fn alone() -> Arc<Shared> {
    Arc::new(Shared::new(0, 0))
}
