//! Tells the logs and reports in a directory of results from its other files.

use std::io;
use std::path::{Path, PathBuf};

use crate::events::{STORE_EVENTS_FILE, STORE_TRACES_FILE};

const LOGS_AND_REPORTS: &[&str] = &[
    "BUG.md",
    "batch.json",
    "bench.json",
    "cause.json",
    "cause.txt",
    "check.log",
    "events.jsonl",
    "findings.json",
    "junit.xml",
    "output.log",
    "report.html",
    "report.md",
    "summary.json",
    "timeline.html",
];

fn components(path: &Path) -> Vec<&str> {
    path.iter().map(|it| it.to_str().unwrap_or_default()).collect()
}

/// Whether the file at this path in a run is a log or a report. A server's own `*.log` may be its data.
pub fn is_masked(path: &Path) -> bool {
    match components(path)[..] {
        [name] => LOGS_AND_REPORTS.contains(&name),
        ["outputs", _]
        | ["nodes", _, "node.log" | "host.log" | STORE_EVENTS_FILE | STORE_TRACES_FILE] => true,
        ["nodes", _, name] => name.starts_with("sdk."),
        _ => false,
    }
}

/// Whether this path in a run is neither a node's own file nor a volume. Only such files are bundled.
pub(super) fn is_evidence(path: &Path) -> bool {
    !path.starts_with("nodes") && !path.starts_with("volumes")
}

/// Whether `directory` is that of a run, a benchmark or a crash state, finished or not.
pub(super) fn is_run(directory: &Path) -> bool {
    let has = |name: &str| directory.join(name).exists();
    let nodes = entries(&directory.join("nodes")).unwrap_or_default();
    // A search that was killed leaves its recordings there.
    let is_scratch = matches!(components(directory)[..], [.., "crash-points", name] if name.starts_with("scratch"));
    is_scratch
        || has("crash-state.json")
        || has(super::inventory::FILE)
        || has("plan.yaml") && (has("output.log") || has("events.jsonl") || has("recording"))
        || nodes.iter().any(|it| it.join("node.log").exists())
}

/// Returns the relative paths of the files and directories of `run` that are each kept or withheld as a whole.
pub(super) fn parts(run: &Path) -> io::Result<Vec<PathBuf>> {
    let mut parts = Vec::new();
    let mut pending = entries(run)?;
    while let Some(path) = pending.pop() {
        let part = path.strip_prefix(run).expect("it was listed there");
        match components(part)[..] {
            ["nodes" | "outputs" | "pcap" | "volumes"] | ["nodes", _] if path.is_dir() => {
                pending.extend(entries(&path)?);
            }
            [super::inventory::FILE] => {}
            _ => parts.push(part.to_owned()),
        }
    }
    parts.sort();
    Ok(parts)
}

/// Returns the regular files and the directories in `directory`, in order.
pub(super) fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in directory.read_dir()? {
        let entry = entry?;
        let kind = entry.file_type()?;
        paths.extend((kind.is_file() || kind.is_dir()).then(|| entry.path()));
    }
    paths.sort();
    Ok(paths)
}
