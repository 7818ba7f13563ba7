//! Lays out, locks and finds results directories (`--results`). Each has a *record*, `batch.json`, that lists its runs.
//!
//! ```text
//! batch.json  junit.xml  report.md
//! <suite>/seed-<seed>/                 the files of one run, if the batch keeps them
//! <suite>/seed-<seed>.attempt-<n>/     an earlier attempt with an unknown verdict, which was retried
//! <command>/                           the files of a command that runs no batch of suites and seeds
//! ```
//!
//! The layout has no links and no timestamps in names, so it can be archived and moved, and CI knows each path.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use results::batch::Report;
use results::bench::Bench;
use walkdir::{DirEntry, WalkDir};

use super::invocation::{Invocation, InvocationEnd};
use super::record::BatchRecord;

pub(super) fn run_directory(batch: &Path, suite: &str, seed: u64) -> PathBuf {
    batch.join(suite).join(format!("seed-{seed}"))
}

/// Returns where attempt `number` is moved when a retry reuses the directory `run`.
pub(super) fn attempt_directory(run: &Path, number: usize) -> PathBuf {
    run.with_extension(format!("attempt-{number}"))
}

/// Creates a results directory, and returns a lock that keeps other commands out. Fails if the directory already holds
/// results, because overwriting them could erase a violation that the new run does not reproduce.
pub fn lock_results_dir(directory: &Path) -> Result<File> {
    let shown = directory.display();
    let opened = fs::create_dir_all(directory).and_then(|()| File::open(directory));
    let lock = opened.with_context(|| format!("failed to create {shown}"))?;
    // Some network file systems do not support locks. So ignore all errors except that another process holds the lock.
    if let Err(TryLockError::WouldBlock) = lock.try_lock() {
        bail!(
            "another schism writes its results to {shown}: name another directory with --results"
        );
    }
    if !has_only_usage_error(directory) {
        BatchRecord::RECORD_AND_REPORT_FILES
            .into_iter()
            .try_for_each(|name| ensure_no_results_named(directory, name))?;
    }
    Ok(lock)
}

/// Fails if the results directory already has an entry with this `name`.
pub fn ensure_no_results_named(directory: &Path, name: &str) -> Result<()> {
    ensure!(
        !directory.join(name).exists(),
        "{} has a `{name}` already, and results never replace others: \
         remove it, or name another directory with --results",
        directory.display()
    );
    Ok(())
}

/// Whether every schism invocation in the record ended with a usage error. Then nothing was tested, so the record may
/// be replaced. A record that `schism merge` wrote is never replaced.
fn has_only_usage_error(directory: &Path) -> bool {
    let text = decoding::read(directory.join(BatchRecord::FILE)).unwrap_or_default();
    let record = BatchRecord::parse(&String::from_utf8_lossy(&text), directory);
    let is_rejected =
        |call: &Invocation| call.ending == InvocationEnd::WrongUsage && call.runs.is_empty();
    record.is_ok_and(|record| !record.merged && record.calls.iter().all(is_rejected))
}

/// Returns the path of each `batch.json` in and below `root`, sorted and without duplicates from links. If a directory
/// has reports but lost its `batch.json`, that path is included too, so that the caller reports it as unreadable.
pub fn find_record_files(root: &Path) -> Result<Vec<PathBuf>> {
    if root.is_file() {
        return Ok(vec![root.to_owned()]);
    }
    let has = |directory: &Path, name: &str| directory.join(name).exists();
    let mut seen = BTreeSet::new();
    let is_searched = |entry: &DirEntry| {
        let path = entry.path();
        let is_single_run = || {
            (has(path, "plan.yaml") || crash::SavedState::is_in(path))
                && !has(path, BatchRecord::FILE)
        };
        // The nodes' directories are skipped: they may be large, and belong to other users.
        let is_node_files = path.ends_with("nodes")
            && path.parent().is_some_and(|dir| has(dir, "plan.yaml") || has(dir, Bench::FILE));
        path.is_dir()
            && !is_single_run()
            && !is_node_files
            && path.canonicalize().is_ok_and(|real| seen.insert(real))
    };
    let is_cycle_or_dangling_link = |error: &walkdir::Error| {
        error.loop_ancestor().is_some()
            || error.path().is_some_and(|path| path != root && !path.is_dir())
    };
    let mut found = Vec::new();
    let walk = WalkDir::new(root).follow_links(true).sort_by_file_name();
    for entry in walk.into_iter().filter_entry(is_searched) {
        let path = match entry {
            Ok(entry) => entry.into_path(),
            Err(error) if is_cycle_or_dangling_link(&error) => continue,
            Err(error) => {
                return Err(error).with_context(|| format!("failed to read {}", root.display()));
            }
        };
        let has_reports = has(&path, Report::JUNIT) && has(&path, Report::MARKDOWN);
        if has(&path, BatchRecord::FILE) || has_reports {
            found.push(path.join(BatchRecord::FILE));
        }
    }
    Ok(found)
}
