//! Reads what the list shows of one run, from whichever of its files are there and intact.

use std::collections::BTreeMap;
use std::fs::DirEntry;
use std::path::Path;
use std::time::SystemTime;

use batch::kinds;
use checker::{Finding, Verdict};
use itertools::Itertools as _;
use results::Summary;
use results::browse::{ListedRun, State};
use serde::de::DeserializeOwned;
use serde_json::Value;

pub(super) const PLAN: &str = "plan.yaml";
pub(super) const REPORT: &str = "report.html";
const HISTORY: &str = "history.jsonl";
const FINDINGS: &str = "findings.json";
const SUMMARY: &str = "summary.json";
const TIMELINE: &str = "timeline.html";

/// The regular files of a run in a directory. Those that are read have their size and time of change.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct RunFiles(BTreeMap<&'static str, Option<(u64, SystemTime)>>);

impl RunFiles {
    /// Adds `entry` if it is a file of a run.
    pub(super) fn add(&mut self, entry: &DirEntry) {
        let name = entry.file_name();
        if let Some(read) = [PLAN, FINDINGS, SUMMARY].into_iter().find(|it| name == *it) {
            let stamp = entry.metadata().and_then(|it| Ok((it.len(), it.modified()?)));
            self.0.insert(read, stamp.ok());
        } else if let Some(other) = [HISTORY, REPORT, TIMELINE].into_iter().find(|it| name == *it) {
            self.0.insert(other, None);
        }
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }
}

/// Reads the run in `directory`, whose path in the list is `name`. Returns `None` if there is no run.
pub(super) fn read(directory: &Path, name: &str, files: &RunFiles) -> Option<ListedRun> {
    let summary = files.has(SUMMARY).then(|| read_json::<Summary>(directory, SUMMARY));
    let mut run = match summary {
        Some(Ok(summary)) => with_findings(directory, ListedRun::judged(name, &summary), files),
        // Other commands and programs write files called `summary.json`, too.
        _ if ![PLAN, HISTORY, FINDINGS].iter().any(|it| files.has(it)) => return None,
        Some(Err(note)) => {
            let mut run = read_unfinished(directory, name, files);
            (run.state, run.notes) = (State::Damaged, vec![note]);
            run
        }
        None => read_unfinished(directory, name, files),
    };
    (run.has_report, run.has_history) = (files.has(REPORT), files.has(HISTORY));
    Some(run)
}

/// Adds what the findings say, and which files are missing.
fn with_findings(directory: &Path, mut run: ListedRun, files: &RunFiles) -> ListedRun {
    // A valid run has neither anomalies nor open questions, and most runs are valid.
    if run.state != State::Judged(Verdict::Valid) && files.has(FINDINGS) {
        match read_json::<Vec<Finding>>(directory, FINDINGS) {
            Ok(findings) => add_findings(&mut run, &findings),
            Err(note) => run.notes.push(note),
        }
    }
    let missing = [HISTORY, FINDINGS].into_iter().filter(|it| !files.has(it));
    run.notes.extend(missing.map(|file| format!("{file} is missing")));
    if files.has(HISTORY) && !files.has(TIMELINE) {
        run.notes.push("older format".to_owned());
    }
    run
}

fn add_findings(run: &mut ListedRun, findings: &[Finding]) {
    run.anomalies = kinds(findings).into_iter().map(|kind| kind.anomaly).sorted().dedup().collect();
    if run.state == State::Judged(Verdict::Unknown) {
        let undecided = findings.iter().filter(|finding| finding.verdict() == Verdict::Unknown);
        let undecided = undecided.map(|finding| &finding.checker).unique().join(", ");
        run.notes.extend((!undecided.is_empty()).then(|| format!("undecided: {undecided}")));
    }
}

/// Returns what the plan says of a run without a summary. The plan is written when the run begins.
fn read_unfinished(directory: &Path, name: &str, files: &RunFiles) -> ListedRun {
    let plan = files.has(PLAN).then(|| plan(&directory.join(PLAN))).flatten().unwrap_or_default();
    let written = files.0.get(PLAN).copied().flatten();
    let mut run = ListedRun::unfinished(name);
    plan["suite"]["suite"].as_str().unwrap_or_default().clone_into(&mut run.suite);
    run.seed = plan["seed"].as_u64();
    run.started = written.and_then(|(_, time)| time.try_into().ok());
    run.notes.push("still running, or it failed or was killed".to_owned());
    run
}

/// Reads a plan as plain values, so that one of any release can be read.
pub(super) fn plan(path: &Path) -> Option<Value> {
    yaml::parse_within(decoding::read_text(path).ok()?.as_bytes(), plan::Plan::BYTES_MAX).ok()
}

/// Reads a JSON file. The error is a note for the list.
fn read_json<T: DeserializeOwned>(directory: &Path, file: &str) -> Result<T, String> {
    let bytes = decoding::read(directory.join(file)).map_err(|error| format!("{file}: {error}"))?;
    serde_json::from_slice(&bytes).map_err(|error| {
        let problem = if error.is_data() { "has an unknown format" } else { "is corrupted" };
        format!("{file} {problem}: {error}")
    })
}
