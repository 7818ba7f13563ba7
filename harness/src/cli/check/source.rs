//! Finds the history that a path names: a file, or the directory of a run of schism, Jepsen or etcd.
//!
//! ```text
//! runs/smoke/latest/              history.jsonl, plan.yaml        schism run
//! store/NAME/TIME/                history.edn, test.jepsen        Jepsen
//! REPORT/                         client-1/operations.json, …     the robustness tests of etcd
//! ```

use std::path::{Path, PathBuf};

use anyhow::{Result, bail, ensure};
use results::RunDirectory;

/// How deep runs are searched for in a directory that is none: Jepsen's are in `store/NAME/TIME`.
const DEPTH: usize = 3;

/// The files of a history.
#[derive(Debug)]
pub(super) struct Source {
    /// The files, whose events belong to one history.
    pub(super) files: Vec<PathBuf>,
    /// The run directory, if the history was recorded by schism.
    pub(super) run: Option<RunDirectory>,
}

impl Source {
    /// Finds the history that `path` names.
    pub(super) fn at(path: &Path) -> Result<Source> {
        if !path.is_dir() {
            ensure_is_whole(path)?;
            return Ok(Source::file(path.to_owned()));
        }
        // The directory of a suite holds many runs, and a link to the newest.
        let latest = path.join("latest");
        match Source::in_directory(path)? {
            Some(source) => Ok(source),
            None if latest.is_dir() => {
                Source::in_directory(&latest)?.map_or_else(|| none(path), Ok)
            }
            None => none(path),
        }
    }

    fn file(path: PathBuf) -> Source {
        Source { files: vec![path], run: None }
    }

    fn in_directory(path: &Path) -> Result<Option<Source>> {
        let run = RunDirectory::open(path)?;
        let own = run.history();
        if own.exists() {
            return Ok(Some(Source { files: vec![own], run: Some(run) }));
        }
        if let Some(history) = of_jepsen(path) {
            return Ok(Some(Source::file(history)));
        }
        if let Some(binary) =
            ["test.jepsen", "test.fressian"].iter().find(|name| path.join(name).exists())
        {
            let path = path.display();
            bail!(
                "{path} holds a Jepsen run only as {binary}, which is binary. In a REPL \
                    of that test, (jepsen.store/write-history! (jepsen.store/test \
                    \"{path}\")) writes history.edn beside it"
            );
        }
        let files = operations(path);
        Ok((!files.is_empty()).then_some(Source { files, run: None }))
    }
}

/// Returns the history of a Jepsen run in `path`, compressed or not. A run that was killed has only its log.
fn of_jepsen(path: &Path) -> Option<PathBuf> {
    let names = ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];
    let packed =
        |name: &str| ["", ".gz", ".zst"].map(|packing| path.join(format!("{name}{packing}")));
    names.into_iter().flat_map(packed).find(|file| file.exists())
}

fn none(path: &Path) -> Result<Source> {
    let runs = runs_inside(path, DEPTH);
    let name = path.display();
    match &runs[..] {
        [] => bail!("{name} is not a run directory: it has no history"),
        [run] => bail!("{name} has no history, but holds a run that has one: {}", run.display()),
        [first, .., last] => bail!(
            "{name} has no history, but holds {} runs; name the ones to check, from {} to {}",
            runs.len(),
            first.display(),
            last.display()
        ),
    }
}

/// Returns the run directories inside `path`, sorted, down to this depth.
fn runs_inside(path: &Path, depth: usize) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(path).into_iter().flatten().flatten();
    // Links, such as `latest`, lead to runs that are found anyway.
    let is_directory =
        |entry: &std::fs::DirEntry| entry.file_type().is_ok_and(|kind| kind.is_dir());
    let mut directories: Vec<PathBuf> =
        entries.filter(is_directory).map(|entry| entry.path()).collect();
    directories.sort();
    let mut runs = Vec::new();
    for directory in directories {
        match Source::in_directory(&directory) {
            Ok(Some(_)) => runs.push(directory),
            _ if depth > 1 => runs.extend(runs_inside(&directory, depth - 1)),
            _ => {}
        }
    }
    runs
}

/// Returns the files with the operations of each client in a report of etcd's robustness tests.
fn operations(report: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(report).into_iter().flatten().flatten();
    let clients = entries.filter(|entry| is_client(&entry.path()));
    let mut files: Vec<PathBuf> = clients
        .map(|entry| entry.path().join("operations.json"))
        .filter(|it| it.exists())
        .collect();
    files.sort();
    files
}

fn is_client(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("client-"))
}

/// Returns an error if `path` has the operations of only one of several clients of etcd's tests. That client also read
/// what the others wrote, so the values would seem to come from nowhere.
fn ensure_is_whole(path: &Path) -> Result<()> {
    let client = path.parent().filter(|client| is_client(client));
    let Some(report) = client.and_then(Path::parent) else { return Ok(()) };
    ensure!(
        !path.ends_with("operations.json") || operations(report).len() < 2,
        "{} has the operations of only one client: check the whole report, {}",
        path.display(),
        report.display()
    );
    Ok(())
}
