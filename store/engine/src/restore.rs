//! Opening a data directory: read the manifest, open its tables, replay the log, remove files that the
//! manifest does not name, then make the log durable.
//!
//! A damaged table makes only its own keys unreadable; a missing table fails the start. A directory without a
//! manifest is new, or its first start was interrupted. If it contains more than an interrupted first start
//! can leave, the manifest was lost, and the start fails.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use instrumentation::mark::Mark;

use super::directory::{Directory, Listing};
use super::levels::Levels;
use super::log::{self, Recovered, Recovery, Segment};
use super::manifest::Manifest;
use super::memtable::Memtable;
use super::migration::upgrade_manifest;
use super::state::State;
use super::table::{Shared, Table, TableFacts};
use crate::interface::EngineError;

/// Upper limit for the size of a manifest: that of about a million tables.
pub(super) const MANIFEST_BYTES_MAX: u64 = 256 << 20;

/// The restored contents of a directory.
pub(super) struct Restored {
    pub(super) manifest: Manifest,
    pub(super) state: State,
    pub(super) recovered: Recovered,
}

/// Restores the contents of a directory, and removes the files that its manifest does not name.
pub(super) fn restore(
    directory: &Directory,
    shared: &Arc<Shared>,
) -> Result<Restored, EngineError> {
    let listing = directory.list()?;
    let Some(mut manifest) = load_manifest(directory)? else {
        return begin(directory, &listing);
    };
    // A killed process may leave names that are visible but not durable, such as those of the manifest or the
    // last segment. They must become durable before anything is written or removed that depends on them.
    directory.sync()?;
    let levels = open_tables(directory, &manifest, shared)?;
    let logs = segments(directory, &manifest, &listing)?;
    let active = Memtable::default();
    let mut recovery =
        Recovery::read(directory, &logs, |sequence, entry| active.put(sequence, entry))?;
    // Files are removed only after everything that the manifest names was found: with an outdated manifest,
    // the files it does not name may be the only data. The rest of recovery needs their space.
    for path in leftovers(directory, &manifest, &listing) {
        Mark::OrphanRemoved.hit();
        tracing::info!(path = %path.display(), "removing a file that the manifest does not name");
        directory.remove(&path)?;
    }
    if recovery.has_corrupt_tail()? {
        tracing::error!("the last record of the log is corrupt, and may have been acknowledged");
        // Recorded first, because the next step destroys the evidence.
        manifest.losses.has_corrupt_tail = true;
        directory.publish(&directory.manifest(), &manifest.encode())?;
    }
    let recovered = recovery.finish(directory)?;
    let active = Arc::new(active.visible_at(recovered.next_sequence - 1));
    let losses = Arc::new(manifest.losses.clone());
    let state = State { active, frozen: Vec::new(), levels: Arc::new(levels), losses };
    Ok(Restored { manifest, state, recovered })
}

/// Reads the manifest; `None` if there is none.
pub(super) fn load_manifest(directory: &Directory) -> Result<Option<Manifest>, EngineError> {
    let path = directory.manifest();
    let Some(bytes) = directory.read(&path, MANIFEST_BYTES_MAX)? else { return Ok(None) };
    if let Some(version) = Manifest::later_version(&bytes) {
        return Err(EngineError::Newer { path, version });
    }
    let damaged = || EngineError::damaged(&path, 0, "not a complete manifest of this version");
    Manifest::decode(&upgrade_manifest(bytes)).map(Some).ok_or_else(damaged)
}

/// Initializes a new directory, or one in which this function was interrupted. The manifest is written last:
/// once it exists, a missing segment counts as damage.
fn begin(directory: &Directory, listing: &Listing) -> Result<Restored, EngineError> {
    let manifest = Manifest::fresh();
    if !is_unused(directory, listing)? {
        return Err(missing_manifest(directory));
    }
    let segment = Segment::create(directory, manifest.oldest_log, 1, 0)?;
    directory.publish(&directory.manifest(), &manifest.encode())?;
    let active = Arc::new(Memtable::default());
    let levels = Arc::new(Levels::new());
    let state = State { active, frozen: Vec::new(), levels, losses: Arc::default() };
    let recovered = Recovered { segment, next_sequence: 1, is_marked: true };
    Ok(Restored { manifest, state, recovered })
}

/// The error for a directory that has data but no manifest.
pub(super) fn missing_manifest(directory: &Directory) -> EngineError {
    EngineError::damaged(&directory.manifest(), 0, "the manifest is missing")
}

/// Whether a directory without a manifest holds no more than an interrupted first start can leave.
pub(super) fn is_unused(directory: &Directory, listing: &Listing) -> Result<bool, EngineError> {
    let mut unused = listing.tables.is_empty();
    for &number in &listing.logs {
        unused &= number == Manifest::fresh().oldest_log && log::is_unused(directory, number)?;
    }
    Ok(unused)
}

fn open_tables(
    directory: &Directory,
    manifest: &Manifest,
    shared: &Arc<Shared>,
) -> Result<Levels<Arc<Table>>, EngineError> {
    manifest.levels.try_map(|facts| {
        let table = open_table(directory, facts, shared)?;
        if let Some(error) = table.damage() {
            Mark::DamagedTable.hit();
            tracing::error!(%error, "a table is corrupt; its keys need repair");
        }
        Ok(Arc::new(table))
    })
}

/// Opens a table that the manifest names. If its footer, top index or properties are damaged, the table is
/// opened as a single damaged block.
pub(super) fn open_table(
    directory: &Directory,
    facts: &TableFacts,
    shared: &Arc<Shared>,
) -> Result<Table, EngineError> {
    let path = directory.table(facts.number);
    Table::open_named(&**directory.vfs(), path, facts, shared.clone())
}

/// Returns the log segments to replay, which must be numbered without gaps from the manifest's oldest. The
/// check walks the files found and not the range of numbers, so that a file with an absurd number in its name
/// costs no time.
pub(super) fn segments(
    directory: &Directory,
    manifest: &Manifest,
    listing: &Listing,
) -> Result<Vec<u64>, EngineError> {
    let named = listing.logs.iter().copied().filter(|&number| number >= manifest.oldest_log);
    let found: Vec<u64> = named.collect();
    let gap = found.iter().zip(manifest.oldest_log..).find(|(found, due)| *found != due);
    let missing = gap.map(|(_, due)| due).or(found.is_empty().then_some(manifest.oldest_log));
    let damaged = |due| EngineError::damaged(&directory.log(due), 0, "the segment is missing");
    missing.map_or(Ok(found), |due| Err(damaged(due)))
}

/// Returns the engine's files that the manifest does not name.
pub(super) fn leftovers(
    directory: &Directory,
    manifest: &Manifest,
    listing: &Listing,
) -> Vec<PathBuf> {
    let named: BTreeSet<u64> = manifest.levels.iter().map(|(_, table)| table.number).collect();
    let logs = listing.logs.iter().filter(|&&number| number < manifest.oldest_log);
    let tables = listing.tables.iter().filter(|number| !named.contains(number));
    let logs = logs.map(|&number| directory.log(number));
    let tables = tables.map(|&number| directory.table(number));
    logs.chain(tables).chain(listing.temporary.iter().cloned()).collect()
}
