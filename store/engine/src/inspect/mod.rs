//! Offline inspection of a data directory, for a node that does not start.
//!
//! ```text
//! inspect   manifest, end of every table, all of the log         -> Inspection: contents of the directory
//! verify    the same, and every block of every table             -> Verification: problems found
//! ```
//!
//! Each file is examined separately: if one cannot be read, the file, offset and reason are reported, and the
//! inspection continues. The prediction whether a start would succeed uses the same functions as a start
//! ([`restore`](super::restore), [`log`](super::log)), so both agree.
//!
//! Nothing is changed, and no lock is held. An engine may be running meanwhile: files appear and disappear,
//! and the log grows. A problem is therefore reported only if a second inspection still finds it.
//!
//! Source: `fsck` and its separation of checking and repairing, McKusick and Kowalski, "Fsck: The UNIX File
//! System Check Program", 1986. Repair is left to the replicas.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use vfs::Vfs;

use super::directory::{Directory, Listing};
use super::manifest::Manifest;
use super::restore::{self, load_manifest};
use crate::interface::EngineError;

mod columns;
mod segments;
mod tables;
#[cfg(test)]
mod tests;
mod text;
mod verify;

pub use segments::{SegmentFacts, SegmentSummary};
pub use tables::{Facts, TableSummary};
pub use verify::{Keys, Problem, Progress, Tally, Verification, verify};

/// Maximum number of passes over a directory in use. They end when a pass finds no problem that the one
/// before did not find.
const LOOKS_MAX: usize = 5;

/// Contents of a data directory.
#[derive(Clone, Debug)]
pub struct Inspection {
    /// The directory.
    pub path: PathBuf,
    /// Number of engine files in it, including the lock file.
    pub files: usize,
    /// Whether an engine is running in it.
    pub owner: Owner,
    /// The manifest; `None` if the directory is new, so that none is missing.
    pub manifest: Result<Option<ManifestSummary>, EngineError>,
    /// The live tables, in read order. If the manifest cannot be read, all tables in the directory.
    pub tables: Vec<TableSummary>,
    /// The log segments that a start would replay, in that order. Includes the first missing one.
    pub segments: Vec<SegmentSummary>,
    /// Files that the manifest does not name. The next start removes them.
    pub leftovers: Vec<Leftover>,
    /// Names of files that do not belong to an engine. They are never changed.
    pub strangers: Vec<String>,
    /// The predicted result of a start.
    pub start: Start,
}

/// Whether an engine is running in a directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Owner {
    /// No engine is running.
    Nobody,
    /// Another process holds the lock.
    Another,
    /// The lock could not be tried.
    Unknown,
}

/// Fields of the manifest, except its tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ManifestSummary {
    /// Size of the file in bytes.
    pub bytes: u64,
    /// Number of the next table.
    pub next_table: u64,
    /// The oldest log segment with writes that are not in a table yet.
    pub oldest_log: u64,
}

/// A file that is no longer needed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leftover {
    /// Name of the file in the directory.
    pub name: String,
    /// Size of the file in bytes; `None` if it could not be determined.
    pub bytes: Option<u64>,
}

/// The predicted result of a start.
#[derive(Clone, Debug)]
pub enum Start {
    /// Success with an empty engine: the directory is new.
    Fresh,
    /// Success with all data that was promised to be durable. Reads of damaged tables fail.
    Succeeds,
    /// Failure until the process that holds the lock ends.
    InUse,
    /// Failure with this error.
    Fails(EngineError),
}

/// Inspects the directory `path`. Fails only if it is not a directory or cannot be listed.
pub fn inspect(vfs: Arc<dyn Vfs>, path: &Path) -> Result<Inspection, EngineError> {
    let directory = Directory::open_unlocked(vfs, path);
    let mut seen = look(&directory)?;
    let mut before = seen.told();
    for _ in 1..LOOKS_MAX {
        if seen.owner != Owner::Another || before.is_empty() {
            break;
        }
        seen = look(&directory)?;
        let now = seen.told();
        seen.forget_all_but(&before);
        if now.is_subset(&before) {
            break;
        }
        before = now;
    }
    Ok(seen)
}

impl Inspection {
    /// Whether the directory contains any file of an engine.
    pub fn is_engine(&self) -> bool {
        self.files > 0
    }

    /// Returns the damage to manifest, tables and log, in the order in which a start finds it.
    pub fn damage(&self) -> impl Iterator<Item = &EngineError> {
        self.wrong(|_| true)
    }

    fn told(&self) -> BTreeSet<String> {
        self.damage().map(ToString::to_string).collect()
    }

    /// Removes damage that is not in `before`: it may be an intermediate state of a running engine.
    fn forget_all_but(&mut self, before: &BTreeSet<String>) {
        let is_new = |damage: &mut EngineError| !before.contains(&damage.to_string());
        self.segments.retain_mut(|it| !(it.is_missing && it.damage.as_mut().is_some_and(is_new)));
        let segments = self.segments.iter_mut().map(|segment| &mut segment.damage);
        let tables = self.tables.iter_mut().map(|table| &mut table.damage);
        for damage in segments.chain(tables) {
            damage.take_if(is_new);
        }
        self.start = self.judge();
    }

    /// Returns the damage that makes a start fail.
    fn refusals(&self) -> impl Iterator<Item = &EngineError> {
        self.wrong(|table| table.is_refused)
    }

    /// Returns all damage, but for tables only that of tables for which `counts` holds.
    fn wrong(&self, counts: fn(&TableSummary) -> bool) -> impl Iterator<Item = &EngineError> {
        let tables = self.tables.iter().filter(move |table| counts(table));
        let tables = tables.filter_map(|table| table.damage.as_ref());
        let missing = self.segments.iter().filter(|segment| segment.is_missing);
        let others = self.segments.iter().filter(|segment| !segment.is_missing);
        let segments = missing.chain(others).filter_map(|segment| segment.damage.as_ref());
        self.manifest.as_ref().err().into_iter().chain(tables).chain(segments)
    }
}

fn look(directory: &Directory) -> Result<Inspection, EngineError> {
    let names = directory.vfs().list(directory.path());
    let names = names.map_err(EngineError::io("list", directory.path()))?;
    let listing = directory.list()?;
    let owner = owner(directory, &names);
    let count = names.len();
    let strangers = strangers(directory, names, &listing);
    let mut seen = Inspection {
        path: directory.path().to_owned(),
        files: count - strangers.len(),
        owner,
        manifest: Ok(None),
        tables: Vec::new(),
        segments: Vec::new(),
        leftovers: Vec::new(),
        strangers,
        start: Start::Fresh,
    };
    match load_manifest(directory) {
        Ok(Some(manifest)) => seen.follow(directory, &listing, &manifest),
        Ok(None) => match restore::is_unused(directory, &listing) {
            Ok(true) => {}
            Ok(false) => seen.guess(directory, &listing, restore::missing_manifest(directory)),
            Err(error) => seen.guess(directory, &listing, error),
        },
        Err(error) => seen.guess(directory, &listing, error),
    }
    seen.start = seen.judge();
    Ok(seen)
}

impl Inspection {
    /// Adds the tables and segments that the manifest names.
    fn follow(&mut self, directory: &Directory, listing: &Listing, manifest: &Manifest) {
        self.tables = tables::named(directory, manifest);
        self.segments = segments::named(directory, manifest, listing);
        let leftovers = restore::leftovers(directory, manifest, listing);
        self.leftovers = leftovers.iter().map(|path| leftover(directory, path)).collect();
        self.manifest = Ok(Some(ManifestSummary {
            bytes: manifest.encode().len() as u64,
            next_table: manifest.next_table,
            oldest_log: manifest.oldest_log,
        }));
    }

    /// Adds all tables and segments in the directory, because the manifest cannot be read. Leftovers are then
    /// unknown.
    fn guess(&mut self, directory: &Directory, listing: &Listing, why: EngineError) {
        self.tables = tables::found(directory, listing);
        self.segments = segments::found(directory, &listing.logs);
        self.manifest = Err(why);
    }

    /// Predicts the result of a start from what was found.
    fn judge(&self) -> Start {
        match (self.owner, &self.manifest, self.refusals().next()) {
            (Owner::Another, ..) => Start::InUse,
            (_, _, Some(first)) => Start::Fails(first.clone()),
            (_, Ok(None), None) => Start::Fresh,
            (_, _, None) => Start::Succeeds,
        }
    }
}

/// Tries the lock, if there is a lock file, and releases it immediately.
fn owner(directory: &Directory, names: &[String]) -> Owner {
    let path = directory.lock();
    if !names.iter().any(|name| path.ends_with(name)) {
        return Owner::Nobody;
    }
    match directory.vfs().lock(&path) {
        Ok(Some(_given_back)) => Owner::Nobody,
        Ok(None) => Owner::Another,
        Err(_) => Owner::Unknown,
    }
}

fn strangers(directory: &Directory, names: Vec<String>, listing: &Listing) -> Vec<String> {
    let logs = listing.logs.iter().map(|&number| directory.log(number));
    let tables = listing.tables.iter().map(|&number| directory.table(number));
    let ours = logs.chain(tables).chain(listing.temporary.iter().cloned());
    let ours: std::collections::BTreeSet<PathBuf> =
        ours.chain([directory.lock(), directory.manifest(), directory.scrub_position()]).collect();
    names.into_iter().filter(|name| !ours.contains(&directory.path().join(name))).collect()
}

fn leftover(directory: &Directory, path: &Path) -> Leftover {
    Leftover { name: name_of(path), bytes: length(directory, path) }
}

/// Size of a file, or `None` if it cannot be determined.
fn length(directory: &Directory, path: &Path) -> Option<u64> {
    directory.vfs().open(path).and_then(|file| file.len()).ok()
}

/// Returns the name of a file without its directory.
fn name_of(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Copies a key, so that it does not keep a larger buffer alive.
fn owned(key: &Bytes) -> Bytes {
    Bytes::copy_from_slice(key)
}
