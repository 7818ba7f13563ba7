//! The directory of a batch.
//!
//! ```text
//! batch.json  junit.xml  report.md
//! <suite>/seed-<seed>/                 a run directory, if it is kept
//! ```
//!
//! It has no links and no names that depend on the time, so it can be packed, moved, and named in advance.

use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};
use results::batch::Report;

use super::record::Record;

/// Returns the directory of a run in the directory of its batch.
pub(super) fn run_directory(batch: &Path, suite: &str, seed: u64) -> PathBuf {
    batch.join(suite).join(format!("seed-{seed}"))
}

/// Creates `directory` for a batch of these suites, and keeps others out until the result is dropped.
///
/// # Errors
///
/// If the batch would replace a file. Earlier results may hold a violation that no retry shows again.
pub(crate) fn claim<'s>(directory: &Path, suites: impl Iterator<Item = &'s str>) -> Result<File> {
    let shown = directory.display();
    let opened = fs::create_dir_all(directory).and_then(|()| File::open(directory));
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
    Ok(lock)
}

/// Returns the files of all records in and below `path`, in the order of their names. Links below it are not followed.
pub(crate) fn records(path: &Path) -> Result<Vec<PathBuf>> {
    if path.is_file() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let mut found = Vec::new();
    for entry in entries.with_context(|| format!("failed to read {}", path.display()))? {
        // The files of nodes may be many, and belong to other users.
        let is_run = entry.path().join("plan.yaml").exists();
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) && !is_run {
            found.extend(records(&entry.path())?);
        } else if entry.file_name() == Record::FILE {
            found.push(entry.path());
        }
    }
    found.sort();
    Ok(found)
}
