//! Verifies a data directory: everything that `inspect` checks, and the checksums of all blocks.

use std::ops::Bound;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use vfs::Vfs;

use super::super::directory::Directory;
use super::super::quarantine::DamagedRange;
use super::super::restore::load_manifest;
use super::super::table::Table;
use super::tables::{alone, open};
use super::{Facts, Inspection, Owner, TableSummary, inspect};
use crate::interface::EngineError;

/// Result of verifying a directory.
#[derive(Clone, Debug)]
pub struct Verification {
    /// Contents of the directory.
    pub inspection: Inspection,
    /// The problems found: in the manifest, then in the tables in read order, then in the log.
    pub problems: Vec<Problem>,
    /// Amount of data that was read and is intact.
    pub tally: Tally,
}

/// A problem found while verifying a directory.
#[derive(Clone, Debug)]
pub struct Problem {
    /// File, offset and description.
    pub error: EngineError,
    /// The keys that may be missing or outdated because of the problem; `None` if unknown.
    pub keys: Option<Keys>,
}

/// A range of keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Keys {
    /// Lower bound of the range.
    pub from: Bound<Bytes>,
    /// The last key.
    pub to: Bytes,
}

/// Amount of data that was read and is intact.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Tables without a problem.
    pub tables: u64,
    /// Intact data blocks, including those of damaged tables.
    pub blocks: u64,
    /// Entries in these blocks, including tombstones.
    pub entries: u64,
    /// Complete records of the log.
    pub records: u64,
}

/// Progress of a verification.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Number of tables read so far.
    pub tables_done: u64,
    /// Number of tables to read.
    pub tables: u64,
    /// Bytes of tables read so far.
    pub bytes_done: u64,
    /// Bytes of tables to read.
    pub bytes: u64,
}

impl Verification {
    /// Whether no problem was found.
    pub fn is_sound(&self) -> bool {
        self.problems.is_empty()
    }

    /// Whether data is damaged. I/O errors do not count, because they may be temporary.
    pub fn is_damaged(&self) -> bool {
        let damaged = |problem: &Problem| matches!(problem.error, EngineError::Damaged { .. });
        self.problems.iter().any(damaged)
    }
}

/// Verifies everything in the directory `path` and reports `progress` regularly. Fails only if [`inspect`]
/// does.
///
/// Levels need no separate check for overlaps. The manifest is rejected if its tables overlap, each table
/// must agree with the manifest, and none of its keys may lie outside its key range.
pub fn verify(
    vfs: Arc<dyn Vfs>,
    path: &Path,
    progress: &mut dyn FnMut(Progress),
) -> Result<Verification, EngineError> {
    let inspection = inspect(vfs.clone(), path)?;
    let directory = Directory::open_unlocked(vfs, path);
    let replayed = inspection.segments.iter().filter(|segment| !segment.is_dropped);
    let records = replayed.filter_map(|segment| segment.facts);
    let records = records.map(|facts| facts.records()).sum();
    let tally = Tally { records, ..Tally::default() };
    let losses = load_manifest(&directory).ok().flatten().and_then(|it| it.losses.describe());
    let losses = losses.map(|message| EngineError::damaged(&directory.manifest(), 0, &message));
    let manifest = inspection.manifest.as_ref().err().cloned().or(losses);
    let mut verifier = Verifier {
        directory: &directory,
        is_alive: inspection.owner == Owner::Another,
        problems: manifest.map(|error| Problem { error, keys: None }).into_iter().collect(),
        tally,
        told: to_read(&inspection.tables),
        progress,
    };
    verifier.tables(&inspection.tables);
    let Verifier { mut problems, tally, .. } = verifier;
    let log = inspection.segments.iter().filter_map(|segment| segment.damage.clone());
    problems.extend(log.map(|error| Problem { error, keys: None }));
    Ok(Verification { inspection, problems, tally })
}

fn to_read(tables: &[TableSummary]) -> Progress {
    let readable = tables.iter().filter(|table| table.damage.is_none());
    let bytes = readable.clone().filter_map(|table| table.facts.as_ref()).map(|facts| facts.bytes);
    Progress { tables_done: 0, tables: readable.count() as u64, bytes_done: 0, bytes: bytes.sum() }
}

struct Verifier<'a> {
    directory: &'a Directory,
    /// An engine is running, so tables may disappear after a merge.
    is_alive: bool,
    problems: Vec<Problem>,
    tally: Tally,
    told: Progress,
    progress: &'a mut dyn FnMut(Progress),
}

impl Verifier<'_> {
    fn tables(&mut self, tables: &[TableSummary]) {
        for table in tables {
            if let Some(error) = &table.damage {
                let keys = table.facts.as_ref().map(all_keys);
                self.problems.push(Problem { error: error.clone(), keys });
                continue;
            }
            match open(self.directory, table.number, alone()) {
                Ok(table) => self.table(&table),
                Err(_) if self.is_alive && self.is_gone(table.number) => {}
                Err(error) => {
                    let keys = table.facts.as_ref().map(all_keys);
                    self.problems.push(Problem { error, keys });
                }
            }
            self.told.tables_done += 1;
            (self.progress)(self.told);
        }
    }

    fn table(&mut self, table: &Table) {
        let (told, progress) = (&mut self.told, &mut *self.progress);
        let audit = table.audit(|bytes| {
            told.bytes_done += bytes;
            progress(*told);
        });
        self.tally.tables += u64::from(audit.wrong.is_empty());
        self.tally.blocks += audit.blocks;
        self.tally.entries += audit.entries;
        let ranges = table.quarantine().list();
        let facts = Facts::from(table.facts());
        let wrong = audit.wrong.into_iter();
        self.problems.extend(wrong.map(|error| problem(error, &ranges, &facts)));
    }

    /// Whether a merge has removed a table since the directory was inspected.
    fn is_gone(&self, number: u64) -> bool {
        let manifest = load_manifest(self.directory);
        let named = |manifest: &super::super::manifest::Manifest| {
            manifest.levels.iter().any(|(_, facts)| facts.number == number)
        };
        matches!(manifest, Ok(Some(manifest)) if !named(&manifest))
    }
}

/// Combines an error of a table with the keys of the block or guide that it concerns.
fn problem(error: EngineError, ranges: &[DamagedRange], facts: &Facts) -> Problem {
    let EngineError::Damaged { offset, .. } = &error else {
        return Problem { error, keys: Some(all_keys(facts)) };
    };
    let range = ranges.iter().find(|range| range.offset == *offset);
    let keys = range.map(|range| Keys {
        from: range.after.clone().map_or(Bound::Included(facts.smallest.clone()), Bound::Excluded),
        to: range.to.clone(),
    });
    Problem { error, keys: keys.or_else(|| Some(all_keys(facts))) }
}

fn all_keys(facts: &Facts) -> Keys {
    Keys { from: Bound::Included(facts.smallest.clone()), to: facts.largest.clone() }
}
