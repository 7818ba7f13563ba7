//! Writes all reports of a run from its history and its findings.
//!
//! ```text
//! history.jsonl + findings + RunInfo ──► findings.json  summary.json  report.html  report.md
//!                                        timeline.html  junit.xml  latency.hlog  latency.hgrm
//! ```
//!
//! `summary.json` contains the [`RunInfo`], so that [`render_again`] needs only the run directory.

use std::path::Path;

use checker::{Finding, History, HistoryError};
use serde::Serialize;

use crate::known::{KnownFailure, KnownOutcome};
use crate::report::html::html;
use crate::report::junit::{JunitError, junit};
use crate::report::latency_log::{LatencyLog, LatencyLogError};
use crate::report::markdown::markdown;
use crate::run::directory::{DirectoryError, RunDirectory, read, write_report};
use crate::run::run_info::RunInfo;
use crate::run::summary::Summary;
use crate::timeline::timeline;

/// An error while reading or writing the files of a run. The message continues "failed to …".
#[derive(Debug, thiserror::Error)]
pub enum RenderError {
    /// An error of the file system.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// The history could not be parsed.
    #[error("read {path}: {source}")]
    History {
        /// The file.
        path: String,
        /// The error of the parser.
        source: HistoryError,
    },
    /// A JSON file could not be parsed.
    #[error("read {path}: {source}")]
    Json {
        /// The file.
        path: String,
        /// The error of the parser.
        source: serde_json::Error,
    },
    /// An HTML page could not be rendered.
    #[error("render a page: {0}")]
    Page(#[from] askama::Error),
    /// The JUnit report could not be encoded.
    #[error(transparent)]
    Junit(#[from] JunitError),
    /// The latency log could not be encoded.
    #[error(transparent)]
    LatencyLog(#[from] LatencyLogError),
}

/// Writes every report of a run to `dir`, and replaces existing ones. Returns the summary.
pub fn render_all(
    dir: &RunDirectory,
    info: &RunInfo,
    history: &History,
    findings: &[Finding],
) -> Result<Summary, RenderError> {
    render_with_known(dir, info, history, findings, &[])
}

/// Writes the reports like [`render_all`], for a suite with `known_failures`.
pub fn render_with_known(
    dir: &RunDirectory,
    info: &RunInfo,
    history: &History,
    findings: &[Finding],
    known_failures: &[KnownFailure],
) -> Result<Summary, RenderError> {
    let mut summary = Summary::new(info, history, findings);
    summary.known = KnownOutcome::of_run(known_failures, findings, info.interrupted);
    summary.not_checked.extend(summary.known.iter().flat_map(|it| it.not_checked(findings)));
    write_report(&dir.findings(), &json(findings))?;
    write_report(&dir.summary(), &json(&summary))?;
    write_report(&dir.report_md(), markdown(&summary, findings).as_bytes())?;
    write_report(&dir.junit(), junit(&summary, &summary.unlisted(findings))?.as_bytes())?;
    let log = LatencyLog::of(history);
    write_report(&dir.latency_log(), &log.encode(info.started)?)?;
    write_report(&dir.latency_distribution(), log.distribution().as_bytes())?;
    write_report(&dir.report_html(), html(dir, &summary, history, findings)?.as_bytes())?;
    let name = format!("{}, seed {}", info.suite, info.seed);
    write_report(&dir.timeline(), timeline(&name, history, findings, None)?.as_bytes())?;
    Ok(summary)
}

/// Renders all reports again from the history, findings and summary in `dir`.
pub fn render_again(dir: &RunDirectory) -> Result<(Summary, Vec<Finding>), RenderError> {
    let Summary { run, known, .. } = load(&dir.summary())?;
    let entries: Vec<_> = known.into_iter().flat_map(|it| it.entries).map(|it| it.entry).collect();
    let findings: Vec<Finding> = load(&dir.findings())?;
    let history = load_history(&dir.history())?;
    Ok((render_with_known(dir, &run, &history, &findings, &entries)?, findings))
}

/// Reads the [`RunInfo`] from the summary in `dir`.
pub fn load_info(dir: &RunDirectory) -> Result<RunInfo, RenderError> {
    Ok(load::<Summary>(&dir.summary())?.run)
}

/// Reads the findings of a finished run.
pub fn load_findings(dir: &RunDirectory) -> Result<Vec<Finding>, RenderError> {
    load(&dir.findings())
}

/// Reads the history at `path`.
pub fn load_history(path: &Path) -> Result<History, RenderError> {
    let bytes = read(path)?;
    History::parse(bytes.as_slice())
        .map_err(|source| RenderError::History { path: path.display().to_string(), source })
}

pub(crate) fn load<T: serde::de::DeserializeOwned>(path: &Path) -> Result<T, RenderError> {
    serde_json::from_slice(&read(path)?)
        .map_err(|source| RenderError::Json { path: path.display().to_string(), source })
}

pub(crate) fn json<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    let mut bytes = serde_json::to_vec_pretty(value).expect("maps have text as keys");
    bytes.push(b'\n');
    bytes
}
