//! The directory of a batch.
//!
//! ```text
//! batch.json  junit.xml  report.md
//! <suite>/seed-<seed>/                 a run directory, if it is kept
//! ```
//!
//! It has no links and no names that depend on the time, so it can be packed, moved, and named in advance.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use itertools::Itertools as _;
use results::batch::Report;

use super::record::Record;

/// Returns the directory of a run in the directory of its batch.
pub(super) fn run_directory(batch: &Path, suite: &str, seed: u64) -> PathBuf {
    batch.join(suite).join(format!("seed-{seed}"))
}

/// Creates the directory that was `requested`, or a new one below `runs`, for a batch of these suites. Returns it with a
/// lock that keeps other batches out.
///
/// # Errors
///
/// If the batch would replace a file. Earlier results may hold a violation that no retry shows again.
pub(crate) fn claim<'s>(
    requested: Option<&Path>,
    runs: &Path,
    suites: impl Iterator<Item = &'s str>,
) -> Result<(PathBuf, File)> {
    let directory =
        requested.map_or_else(|| crate::trials::home(&runs.join("batch")), Path::to_owned);
    let shown = directory.display();
    let opened = fs::create_dir_all(&directory).and_then(|()| File::open(&directory));
    let lock = opened.with_context(|| format!("failed to create {shown}"))?;
    // Some network file systems have no locks, which is no reason to refuse them.
    if let Err(TryLockError::WouldBlock) = lock.try_lock() {
        bail!(
            "another schism writes its results to {shown}: name another directory with --results"
        );
    }
    let mut names = suites.chain([Record::FILE, Report::JUNIT, Report::MARKDOWN]);
    if let Some(name) = names.find(|name| directory.join(name).exists()) {
        bail!(
            "{shown} has a `{name}` already, and results never replace others: \
             remove it, or name another directory with --results"
        );
    }
    if requested.is_none() {
        results::mark_as_latest(&directory)?;
    }
    Ok((directory, lock))
}

/// Returns the files of all records in and below `path`, in the order of their names. A record that has gone from
/// beside its reports is returned too, so that it is missed.
pub(crate) fn records(path: &Path) -> Result<Vec<PathBuf>> {
    if path.is_file() {
        return Ok(vec![path.to_owned()]);
    }
    let mut found = Vec::new();
    search(path, &mut BTreeSet::new(), &mut found)?;
    Ok(found)
}

/// Adds the records in and below `directory` to `found`, unless another link has led to it before.
fn search(directory: &Path, seen: &mut BTreeSet<PathBuf>, found: &mut Vec<PathBuf>) -> Result<()> {
    let failed = || format!("failed to read {}", directory.display());
    let has = |name: &str| directory.join(name).exists();
    // The files of a run's nodes may be many, and belong to other users.
    let is_run = has("plan.yaml") && !has(Record::FILE);
    if is_run || !seen.insert(directory.canonicalize().with_context(failed)?) {
        return Ok(());
    }
    if has(Record::FILE) || has(Report::JUNIT) && has(Report::MARKDOWN) {
        found.push(directory.join(Record::FILE));
    }
    let entries = fs::read_dir(directory).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let paths = entries.with_context(failed)?.into_iter().map(|entry| entry.path());
    paths.filter(|path| path.is_dir()).sorted().try_for_each(|below| search(&below, seen, found))
}
