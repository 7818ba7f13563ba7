//! Finds the runs below the directory that `schism serve` shows, and caches their summaries.
//!
//! Every request for the list rescans the directory, but a run is parsed again only if one of its files has changed.
//! Symlinks are not followed: `latest` would list a run twice, and others may leave the directory or form a cycle.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use results::browse::{Catalogue, ListedRun};

use super::listed_run::{self, REPORT, RunFiles};
use super::root::DocumentRoot;

/// The runs of the last scan by directory, each with the file metadata that shows whether it has changed.
#[derive(Debug, Default)]
pub(super) struct RunIndex {
    runs: BTreeMap<PathBuf, (RunFiles, ListedRun)>,
}

impl RunIndex {
    /// Rescans `root`. Returns its runs, and the directories that are not runs but have an HTML report.
    pub(super) fn catalogue(&mut self, root: &DocumentRoot) -> Catalogue {
        let mut catalogue = Catalogue { name: root.name.clone(), ..Catalogue::default() };
        let mut cached = std::mem::take(&mut self.runs);
        let mut pending = vec![root.path.clone()];
        while let Some(directory) = pending.pop() {
            let name = relative_path(root, &directory);
            let (files, mut subdirectories) = list_directory(&directory).unwrap_or_else(|error| {
                // A running `schism explore` constantly deletes runs, so a vanished directory is no problem.
                if error.kind() != io::ErrorKind::NotFound {
                    catalogue.problems.push(format!("Failed to read {name}: {error}"));
                }
                Default::default()
            });
            let reused = cached.remove(&directory).filter(|(old_files, _)| *old_files == files);
            let run =
                reused.map(|(_, run)| run).or_else(|| listed_run::read(&directory, &name, &files));
            if let Some(run) = run {
                // `nodes/` holds the servers' data, which has many directories and no runs.
                subdirectories.retain(|dir| !dir.ends_with("nodes"));
                catalogue.runs.push(run.clone());
                self.runs.insert(directory, (files, run));
            } else if files.has(REPORT) {
                catalogue.reports.push(name);
            }
            pending.append(&mut subdirectories);
        }
        catalogue.reports.sort();
        catalogue
    }
}

fn relative_path(root: &DocumentRoot, directory: &Path) -> String {
    match directory.strip_prefix(&root.path) {
        Ok(path) if !path.as_os_str().is_empty() => path.to_string_lossy().into_owned(),
        _ => ".".to_owned(),
    }
}

fn list_directory(directory: &Path) -> io::Result<(RunFiles, Vec<PathBuf>)> {
    let (mut files, mut subdirectories) = (RunFiles::default(), Vec::new());
    for entry in fs::read_dir(directory)?.flatten() {
        match entry.file_type() {
            Ok(kind) if kind.is_dir() => subdirectories.push(entry.path()),
            Ok(kind) if kind.is_file() => files.add(&entry),
            _ => {}
        }
    }
    Ok((files, subdirectories))
}
