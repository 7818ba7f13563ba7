//! `--snapshot DIR/`: compares each history or run with its own snapshot, a golden file of its expected findings.
//!
//! ```text
//! DIR/<path of a history>.snap      DIR/<suite>/seed-<seed>.snap
//! ```
//!
//! If the command checks a whole directory or seed range, a snapshot that matches no history or seed is a *leftover*.
//! A leftover fails the command, but is never deleted, because another command may still use it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use batch::executor::{read_results, signal_count};
use checker::Verdict;
use itertools::Itertools as _;
use results::batch::{Run, Status};
use store_cli::{Failure, WRONG_USAGE, bail_usage};
use walkdir::WalkDir;

use super::file::SnapshotFile;
use super::{FindingsOrigin, SnapshotOptions};
use crate::output::result::CollectedFindings;
use crate::output::{Reporter, command_line, exit_code, print_error};

const EXTENSION: &str = "snap";

#[derive(Clone, Copy)]
pub(crate) struct SnapshotDirectory<'o> {
    options: &'o SnapshotOptions,
    path: &'o Path, // Called `DIR` in the comments.
}

impl SnapshotOptions {
    /// Returns the snapshot directory, if the path given to `--snapshot` is an existing directory or ends with a slash.
    pub(crate) fn directory(&self) -> Option<SnapshotDirectory<'_>> {
        let is_directory =
            |path: &&Path| path.is_dir() || path.as_os_str().as_encoded_bytes().ends_with(b"/");
        Some(SnapshotDirectory { options: self, path: self.file.as_deref().filter(is_directory)? })
    }
}

impl SnapshotDirectory<'_> {
    /// Calls `check` for each history, compares the results with its snapshot, and returns the exit code. Each of
    /// `histories` is either a history, as `is_history` decides, or a directory to search for histories.
    pub(crate) fn check_all(
        self,
        histories: &[PathBuf],
        is_history: impl Fn(&Path) -> bool,
        reporter: &mut Reporter,
        check: impl Fn(&Path, &mut Reporter) -> Result<u8, Failure>,
    ) -> Result<u8, Failure> {
        let (mut checks, mut snapshot_dirs) = (Vec::new(), BTreeSet::new()); // A check is (snapshot, history).
        for argument in histories {
            let root =
                if is_history(argument) { argument.parent().unwrap_or(argument) } else { argument };
            let mut files = files_below(argument, &is_history)?;
            files.retain(|file| file == argument || !has_extension(file, &[EXTENSION, "md"])); // Skip documentation.
            let to_snapshot = |file: &PathBuf| {
                file.strip_prefix(root).unwrap_or(file).with_added_extension(EXTENSION)
            };
            let snapshots: Vec<_> = files.iter().map(to_snapshot).collect();
            let dir = self.snapshot_directory(root, &snapshots);
            checks.extend(snapshots.iter().map(|name| dir.join(name)).zip(files));
            snapshot_dirs.insert(dir);
        }
        if let Some((snapshot, file)) = checks.iter().duplicates_by(|(path, _)| path).next() {
            let [file, snapshot] = [file, snapshot].map(|path| path.display());
            bail_usage!("{file} would share {snapshot} with another history");
        }
        if checks.is_empty() {
            bail_usage!("there is no history in {}", histories[0].display());
        }
        let mut codes = Vec::new();
        for (snapshot, file) in &checks {
            let origin = FindingsOrigin::SavedHistory;
            let check_file = |reporter: &mut Reporter| check(file, reporter);
            codes.push(self.options.run_and_compare(snapshot, origin, reporter, check_file)?);
        }
        if codes.contains(&WRONG_USAGE) {
            return Ok(WRONG_USAGE);
        }
        // If only directories were given, look for leftovers. Snapshots named after a seed belong to runs instead.
        if !histories.iter().any(|path| is_history(path)) {
            let used: BTreeSet<_> = checks.into_iter().map(|(snapshot, _)| snapshot).collect();
            let is_unused = |file: &Path| seed_of(file).is_none() && !used.contains(file);
            let outermost = snapshot_dirs.iter().filter(|dir| {
                !dir.ancestors().skip(1).any(|parent| snapshot_dirs.contains(parent))
            });
            let leftovers: Vec<_> =
                outermost.map(|dir| self.leftovers(dir, is_unused)).flatten_ok().try_collect()?;
            for (file, message) in leftovers {
                let name = format!("snapshot {}", file.display());
                let case = reporter.new_case("histories", &name, Verdict::Invalid);
                reporter.add(Run { message, ..case });
                codes.push(exit_code(Verdict::Invalid));
            }
        }
        // The lowest non-zero exit code is the worst result: 1 (invalid) outranks 2 (unknown).
        Ok(codes.into_iter().filter(|code| *code != 0).min().unwrap_or(0))
    }

    /// Returns the directory for the `snapshots` of the histories in `root`. Usually that is `DIR`. But if `DIR` was
    /// written for all of `histories/`, and only `histories/etcd` is checked now, it is `DIR/etcd`.
    fn snapshot_directory(self, root: &Path, snapshots: &[PathBuf]) -> PathBuf {
        let absolute = Path::new(".").join(root).canonicalize().unwrap_or_default();
        let parts: Vec<_> = absolute.iter().skip(1).collect();
        // For the root `/a/b`, the candidates are `DIR/a/b` and `DIR/b`. But if `/a/b` has a subdirectory `b`, then
        // `DIR/b` holds that subdirectory's snapshots, so skip it.
        let suffix_starts = (0..parts.len()).filter(|start| !root.join(parts[*start]).exists());
        let mut candidates =
            suffix_starts.map(|start| self.path.join(PathBuf::from_iter(&parts[start..])));
        let existing =
            candidates.clone().find(|dir| snapshots.iter().any(|name| dir.join(name).is_file()));
        // If `root` is new, it has no snapshots yet. Put them beside those of the directories next to `root`.
        let entries = absolute.parent().and_then(|dir| dir.read_dir().ok()).into_iter().flatten();
        let siblings = entries.flatten().filter(|entry| entry.path().is_dir());
        let mut siblings = siblings.map(|entry| entry.file_name()).collect_vec();
        siblings.retain(|name| !root.join(name).exists());
        let is_new = !snapshots.iter().any(|name| self.path.join(name).is_file());
        let has_sibling =
            |dir: &PathBuf| siblings.iter().any(|name| dir.with_file_name(name).is_dir());
        let dir = existing.or_else(|| candidates.find(|dir| is_new && has_sibling(dir)));
        dir.unwrap_or_else(|| self.path.to_owned())
    }

    fn snapshot_path(self, suite: &str, seed: u64) -> PathBuf {
        self.path.join(suite).join(format!("seed-{seed}.{EXTENSION}"))
    }

    /// Sets the status of a batch's `run` by whether it matches its snapshot. Skips unknown and interrupted runs.
    pub(crate) fn compare_run(self, run: &mut Run) -> anyhow::Result<()> {
        let has_verdict = matches!(run.status, Status::Valid | Status::Known | Status::Invalid);
        let results = run.directory.as_deref().filter(|_| has_verdict).and_then(read_results);
        let Some((summary, findings)) = results.filter(|(it, _)| !it.run.interrupted) else {
            return Ok(());
        };
        let mut collected = CollectedFindings::default();
        collected.add(&findings, summary.known.as_ref());
        let file = SnapshotFile::open(&self.snapshot_path(&run.suite, run.seed))?;
        let comparison = self.options.compare(&file, &collected, FindingsOrigin::NewRun);
        let comparison = comparison.map_err(|failure| failure.error)?;
        comparison.apply_to(run);
        run.scope.not_checked.extend(comparison.not_checked);
        if comparison.verdict == Verdict::Invalid {
            run.status = Status::Invalid;
            run.message = comparison.message;
            run.details = comparison.details;
        } else if !comparison.is_match {
            print_error(&comparison.message);
        }
        Ok(())
    }

    /// Returns an invalid run for each snapshot of `suite` that belongs to none of these `seeds`.
    pub(crate) fn unused_snapshot_cases(
        self,
        suite: &str,
        seeds: impl Iterator<Item = u64>,
    ) -> Result<Vec<Run>, Failure> {
        let used: BTreeSet<_> = seeds.map(|seed| self.snapshot_path(suite, seed)).collect();
        let run = |(file, message): (PathBuf, String)| {
            let seed = seed_of(&file).unwrap_or(0);
            let case = Some(format!("snapshot {}", file.display()));
            Run { message, case, ..Run::new(suite, seed, Status::Invalid, &command_line()) }
        };
        let is_unused = |file: &Path| seed_of(file).is_some() && !used.contains(file);
        Ok(self.leftovers(&self.path.join(suite), is_unused)?.into_iter().map(run).collect())
    }

    /// Prints and returns the left-over snapshots below `directory`. With `--update-snapshot`, it only prints them.
    fn leftovers(
        self,
        directory: &Path,
        is_unused: impl Fn(&Path) -> bool,
    ) -> Result<Vec<(PathBuf, String)>, Failure> {
        let mut leftovers = Vec::new();
        if !directory.is_dir() || signal_count() > 0 {
            return Ok(leftovers);
        }
        let is_leaf = |path: &Path| !path.is_dir() || path != directory && path.is_symlink();
        for file in files_below(directory, &is_leaf)? {
            // The crate `insta` also writes `.snap` files, so the content is checked too.
            let is_snapshot = || SnapshotFile::open(&file).is_ok();
            if !is_unused(&file) || !has_extension(&file, &[EXTENSION]) || !is_snapshot() {
                continue;
            }
            let message = format!(
                "The snapshot {} is left over. Delete it if its history or seed is gone.",
                file.display()
            );
            print_error(&message);
            leftovers.extend((!self.options.update_snapshot).then_some((file, message)));
        }
        Ok(leftovers)
    }
}

fn seed_of(snapshot: &Path) -> Option<u64> {
    snapshot.file_stem()?.to_str()?.strip_prefix("seed-")?.parse().ok()
}

fn is_symlink_cycle(path: &Path) -> bool {
    let target = path.canonicalize().ok().filter(|_| path.is_symlink());
    let mut ancestors =
        path.ancestors().skip(1).filter_map(|dir| Path::new(".").join(dir).canonicalize().ok());
    target.is_some_and(|target| ancestors.any(|dir| dir.starts_with(&target)))
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension().is_some_and(|own| extensions.iter().any(|wanted| own == *wanted))
}

/// Returns the sorted paths at or below `path` that match `is_leaf`, without entering those. Skips hidden files.
fn files_below(path: &Path, is_leaf: &impl Fn(&Path) -> bool) -> Result<Vec<PathBuf>, Failure> {
    let is_hidden = |path: &Path| {
        path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
    };
    let mut leaves = Vec::new();
    let mut is_searched = |child: &Path| {
        let is_visible = child == path || !is_hidden(child) && !is_symlink_cycle(child);
        leaves.extend((is_visible && is_leaf(child)).then(|| child.to_owned()));
        is_visible && !is_leaf(child)
    };
    let walk = WalkDir::new(path).follow_links(true).into_iter();
    let errors: Vec<_> =
        walk.filter_entry(|entry| is_searched(entry.path())).filter_map(Result::err).collect();
    // Cycles and dangling links arrive as errors.
    match errors.into_iter().find(|error| error.path().is_none_or(&mut is_searched)) {
        Some(error) => Err(Failure::usage(
            anyhow::Error::new(error).context(format!("failed to read {}", path.display())),
        )),
        None => Ok(leaves.into_iter().sorted().collect()),
    }
}
