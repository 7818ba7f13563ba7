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
use store_cli::Failure;
use walkdir::{DirEntry, WalkDir};

use crate::options::{RecordedRun, UnpackLocation};

/// How many levels below a directory to search for runs. Jepsen's are in `store/NAME/TIME`.
const SEARCH_DEPTH: usize = 3;

pub(super) struct HistorySource {
    /// The files to concatenate into one history.
    pub(super) files: Vec<PathBuf>,
    /// If schism recorded the history, its run: a directory, or a *bundle* (an archive of one).
    pub(super) run: Option<RecordedRun>,
    /// Unknown, empty or unselected files of an etcd *report*: a test's output, with a directory for each client.
    pub(super) ignored_files: Vec<PathBuf>,
}

impl HistorySource {
    pub(super) fn find(path: &Path) -> Result<HistorySource> {
        if !path.is_dir() && !RecordedRun::exists_at(path) {
            let ignored_files = other_client_files(path)?; // Empty unless `path` is part of an etcd report.
            return Ok(HistorySource { ignored_files, ..HistorySource::file(path.to_owned()) });
        }
        // The directory of a suite holds many runs, and a link to the newest.
        let latest = path.join("latest");
        let source = match HistorySource::in_directory(path)? {
            None if latest.is_dir() => HistorySource::in_directory(&latest)?,
            source => source,
        };
        source.map_or_else(|| fail_without_history(path), Ok)
    }

    /// Whether `path` is one history (a file or a run directory), as opposed to a directory of several histories. A
    /// file named `history.edn` is not enough to make its directory a run.
    pub(super) fn is_single_history(path: &Path) -> bool {
        let jepsen_files = ["test.jepsen", "test.fressian", "results.edn", "jepsen.log"];
        !path.is_dir()
            || RecordedRun::exists_at(path)
            || jepsen_files.iter().any(|name| path.join(name).exists())
            || client_files(path).iter().any(|file| is_operations_file(file))
            || path.join("latest").is_symlink()
    }

    /// Whether `file` is an etcd client's `operations.json` or `watch.json`, compressed or not.
    pub(super) fn is_etcd_event_file(file: &Path) -> bool {
        is_event_file(file) || is_event_file(&file.with_extension(""))
    }

    fn file(path: PathBuf) -> HistorySource {
        HistorySource { files: vec![path], run: None, ignored_files: Vec::new() }
    }

    fn from_schism_run(path: &Path) -> Result<HistorySource, Failure> {
        let run = RecordedRun::open(path, UnpackLocation::TemporaryDirectory)?;
        run.register_secrets()?; // From now on, output masks the run's secrets.
        let history = run.directory()?.history();
        Ok(HistorySource { run: Some(run), ..HistorySource::file(history) })
    }

    fn in_directory(path: &Path) -> Result<Option<HistorySource>> {
        if RecordedRun::exists_at(path) || RunDirectory::open(path)?.history().exists() {
            let source = HistorySource::from_schism_run(path).map_err(|failure| failure.error)?;
            // If `history.jsonl` is missing, it may have been compressed. `jepsen_history` also finds such files.
            if source.files[0].exists() || jepsen_history(path).is_none() {
                return Ok(Some(source));
            }
        }
        if let Some(history) = jepsen_history(path) {
            return Ok(Some(HistorySource::file(history)));
        }
        let binary_files = ["test.jepsen", "test.fressian"];
        if let Some(binary) = binary_files.iter().find(|name| path.join(name).exists()) {
            let path = path.display();
            bail!(
                "{path} holds a Jepsen run only as {binary}, which is binary. In a REPL \
                    of that test, (jepsen.store/write-history! (jepsen.store/test \
                    \"{path}\")) writes history.edn beside it"
            );
        }
        let (mut files, mut unread): (Vec<_>, _) =
            client_files(path).into_iter().partition(|file| is_event_file(file));
        // etcd writes `watch.json` only for a client that has watched, so an empty one is damaged. List it as unread.
        let is_empty = |file: &Path| file.metadata().is_ok_and(|metadata| metadata.len() == 0);
        unread.extend(files.extract_if(.., |file| is_watch_file(file) && is_empty(file)));
        // Compressed client files are not read. If a client's writes were left out, others' reads would look wrong.
        if let Some(file) = unread.iter().find(|file| is_operations_file(&file.with_extension("")))
        {
            ensure!(
                files.contains(&file.with_extension("")),
                "{} has the operations of a client, and is not read: unpack it first",
                file.display()
            );
        }
        // Operations come first, because the format is detected from the first JSON object.
        files.sort_by_key(|file| is_watch_file(file));
        let has_operations = files.iter().any(|file| is_operations_file(file));
        Ok(has_operations.then_some(HistorySource { files, run: None, ignored_files: unread }))
    }
}

/// Returns the history of a Jepsen run in `path`, compressed or not. A run that was killed has only its log.
fn jepsen_history(path: &Path) -> Option<PathBuf> {
    let names = ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log"];
    let with_suffixes =
        |name: &str| ["", ".gz", ".zst"].map(|suffix| path.join(format!("{name}{suffix}")));
    names.into_iter().flat_map(with_suffixes).find(|file| file.exists())
}

fn fail_without_history(path: &Path) -> Result<HistorySource> {
    let runs = runs_inside(path);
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

fn runs_inside(path: &Path) -> Vec<PathBuf> {
    let walk = WalkDir::new(path).min_depth(1).max_depth(SEARCH_DEPTH).sort_by_file_name();
    // Links, such as `latest`, lead to runs that are found anyway.
    let mut walk = walk.into_iter().filter_entry(|entry| entry.file_type().is_dir());
    let mut runs = Vec::new();
    while let Some(entry) = walk.next() {
        if let Ok(directory) = entry.map(DirEntry::into_path)
            && matches!(HistorySource::in_directory(&directory), Ok(Some(_)))
        {
            runs.push(directory);
            walk.skip_current_dir();
        }
    }
    runs
}

fn client_files(report: &Path) -> Vec<PathBuf> {
    let list = |path: PathBuf| {
        std::fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path())
    };
    let mut files: Vec<_> =
        list(report.to_owned()).filter(|path| is_client(path)).flat_map(list).collect();
    files.sort();
    files
}

fn is_operations_file(file: &Path) -> bool {
    file.ends_with("operations.json")
}

fn is_event_file(file: &Path) -> bool {
    is_operations_file(file) || is_watch_file(file)
}

fn is_watch_file(file: &Path) -> bool {
    file.ends_with("watch.json")
}

fn is_client(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("client-"))
}

/// If `path` is one client's file in an etcd report, returns the report's other client files. Fails if they have
/// operations, because reads of their writes would look like anomalies.
fn other_client_files(path: &Path) -> Result<Vec<PathBuf>> {
    let absolute = std::path::absolute(path)?;
    let client = absolute.parent().filter(|client| is_client(client));
    let report = client.and_then(Path::parent).filter(|_| is_event_file(path));
    let Some(report) = report else { return Ok(Vec::new()) };
    let mut rest = client_files(report);
    rest.retain(|file| *file != absolute);
    ensure!(
        !rest.iter().any(|file| is_operations_file(file)),
        "{} has the operations of only one client: check the whole report, {}",
        path.display(),
        path.ancestors().nth(2).filter(|given| given.is_dir()).unwrap_or(report).display()
    );
    Ok(rest)
}
