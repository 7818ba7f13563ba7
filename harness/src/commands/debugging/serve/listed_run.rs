//! Builds one row of the run list of `schism serve` from a run directory, tolerating missing and corrupted files.

use std::collections::BTreeMap;
use std::fs::DirEntry;
use std::path::Path;
use std::time::SystemTime;

use batch::anomaly_kinds;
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

/// The result files in a run directory, with their size and mtime. The server rereads a run when this value changes.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct RunFiles(BTreeMap<&'static str, Option<(u64, SystemTime)>>);

impl RunFiles {
    /// Adds `entry` if it is a result file. Size and mtime are kept only for the files that we parse for the row.
    pub(super) fn add(&mut self, entry: &DirEntry) {
        let name = entry.file_name();
        if let Some(parsed) = [PLAN, FINDINGS, SUMMARY].into_iter().find(|file| name == *file) {
            let size_and_mtime =
                entry.metadata().and_then(|stat| Ok((stat.len(), stat.modified()?)));
            self.0.insert(parsed, size_and_mtime.ok());
        }
        let other = [HISTORY, REPORT, TIMELINE].into_iter().find(|file| name == *file);
        self.0.extend(other.map(|file| (file, None)));
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.0.contains_key(name)
    }
}

/// Reads the run in `directory`, which the list shows as `name`. Returns `None` if there is no run.
pub(super) fn read(directory: &Path, name: &str, files: &RunFiles) -> Option<ListedRun> {
    let summary = files.has(SUMMARY).then(|| read_json::<Summary>(directory, SUMMARY));
    let mut run = match summary {
        Some(Ok(summary)) => {
            with_findings(directory, ListedRun::from_summary(name, &summary), files)
        }
        // Without any of these files this is no run, even if another program has left a `summary.json` here.
        _ if ![PLAN, HISTORY, FINDINGS].iter().any(|file| files.has(file)) => return None,
        Some(Err(problem)) => {
            let mut run = read_unfinished(directory, name, files);
            (run.state, run.notes) = (State::Corrupted, vec![problem]);
            run
        }
        None => read_unfinished(directory, name, files),
    };
    (run.has_report, run.has_history) = (files.has(REPORT), files.has(HISTORY));
    Some(run)
}

/// Adds the anomalies from `findings.json` (the checkers' results) to `run`, and a remark for each missing file.
fn with_findings(directory: &Path, mut run: ListedRun, files: &RunFiles) -> ListedRun {
    // Most runs are valid, and their findings have nothing to show, so they are not parsed.
    if run.state != State::Checked(Verdict::Valid) && files.has(FINDINGS) {
        match read_json::<Vec<Finding>>(directory, FINDINGS) {
            Ok(findings) => add_findings(&mut run, &findings),
            Err(problem) => run.notes.push(problem),
        }
    }
    let missing = [HISTORY, FINDINGS].into_iter().filter(|file| !files.has(file));
    run.notes.extend(missing.map(|file| format!("{file} is missing")));
    if files.has(HISTORY) && !files.has(TIMELINE) {
        run.notes.push("older format".to_owned()); // Earlier releases wrote no timeline.
    }
    run
}

fn add_findings(run: &mut ListedRun, findings: &[Finding]) {
    run.anomalies =
        anomaly_kinds(findings).into_iter().map(|kind| kind.anomaly).sorted().dedup().collect();
    if run.state == State::Checked(Verdict::Unknown) {
        let undecided = findings.iter().filter(|finding| finding.verdict() == Verdict::Unknown);
        let undecided = undecided.map(|finding| &finding.checker).unique().join(", ");
        run.notes.extend((!undecided.is_empty()).then(|| format!("undecided: {undecided}")));
    }
}

/// Builds the row of a run without a usable summary from its plan. The plan's mtime tells when the run started.
fn read_unfinished(directory: &Path, name: &str, files: &RunFiles) -> ListedRun {
    let plan = if files.has(PLAN) { read_plan_untyped(&directory.join(PLAN)) } else { None };
    let plan = plan.unwrap_or_default();
    let size_and_mtime = files.0.get(PLAN).copied().flatten();
    let mut run = ListedRun::unfinished(name);
    let suite_name = plan["suite"]["suite"].as_str();
    suite_name.unwrap_or_default().clone_into(&mut run.suite);
    run.seed = plan["seed"].as_u64();
    run.started = size_and_mtime.and_then(|(_, time)| time.try_into().ok());
    run.notes.push("still running, or it failed or was killed".to_owned());
    run
}

/// Reads a plan as untyped values, so that plans of other releases can be read too.
pub(super) fn read_plan_untyped(path: &Path) -> Option<Value> {
    yaml::parse_within(decoding::read_text(path).ok()?.as_bytes(), plan::Plan::BYTES_MAX).ok()
}

fn read_json<T: DeserializeOwned>(directory: &Path, file: &str) -> Result<T, String> {
    let bytes = decoding::read(directory.join(file)).map_err(|error| format!("{file}: {error}"))?;
    serde_json::from_slice(&bytes).map_err(|error| {
        let problem = if error.is_data() { "has an unknown format" } else { "is corrupted" };
        format!("{file} {problem}: {error}")
    })
}
