//! Reads and writes `batch.json`, the *record* of a batch. Its key `calls` lists each invocation of `schism`, with the
//! suites, seeds and results. Summary keys such as `verdict` and `totals` are recomputed on each write.
//!
//! ```text
//! { "format": 5, "verdict": "invalid", "totals": { "invalid": 1, … }, …
//!   "merged": false, "unread": [],
//!   "calls": [ { "started": …, "suites": […], "seeds": "1..20", "shard": "2/4", "ending": "complete", "runs": […] },
//!              { "started": …, "arguments": "sweep --seeds 1", "ending": "failed", "error": …, "runs": […] } ] }
//! ```
//!
//! `schism merge` joins the records of several CI jobs (shards). It keeps their invocations unchanged, so merging loses
//! nothing and can be repeated in any order.

use std::collections::BTreeMap;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use results::batch::{Conclusion, Report, Scope, Totals};
use serde::{Deserialize, Serialize};

use super::exploration::MergedExploration;
use super::invocation::Invocation;

/// The version of the file format. Older files still parse: new fields have defaults and old names are accepted.
const FORMAT: u64 = 5;

/// The content of `batch.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BatchRecord {
    /// Whether `schism merge` wrote this record. If so, a missing shard is reported as a problem.
    #[serde(default)]
    pub merged: bool,
    /// An error message for each record that the merge could not read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unread: Vec<String>,
    /// The invocations, in the order in which they started.
    pub calls: Vec<Invocation>,
    /// The merged results of `schism explore`. Each merge rebuilds them from the shards' `explore.json` files.
    #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")]
    pub explorations: Vec<MergedExploration>,
}

impl BatchRecord {
    /// The name of the record's file.
    pub const FILE: &str = "batch.json";
    pub(crate) const RECORD_AND_REPORT_FILES: [&str; 3] =
        [BatchRecord::FILE, Report::JUNIT, Report::MARKDOWN];

    /// Parses a record that was read from `directory`. The record may come from another machine, so its runs'
    /// directories are looked up below `directory`. The runs of a merged record get no directories.
    pub fn parse(text: &str, directory: &Path) -> Result<BatchRecord> {
        #[derive(Deserialize)]
        struct Version {
            format: u64,
        }
        let Version { format } = serde_json::from_str(text).context("it is corrupted")?;
        ensure!(
            (1..=FORMAT).contains(&format),
            "it has format {format}, and this schism reads formats up to {FORMAT}: upgrade it"
        );
        let mut record: BatchRecord = serde_json::from_str(text).context("it is corrupted")?;
        ensure!(!record.calls.is_empty() || !record.unread.is_empty(), "it records no invocation");
        for invocation in &mut record.calls {
            invocation.validate()?;
            invocation.locate_runs((!record.merged).then_some(directory));
        }
        Ok(record)
    }

    /// Adds the invocations of `part` in order of start time. If both records contain the same invocation, the copy
    /// with more run directories on disk is kept.
    pub fn merge_from(&mut self, part: BatchRecord) {
        for invocation in part.calls {
            let first = self.calls.partition_point(|known| known.started < invocation.started);
            let end = self.calls.partition_point(|known| known.started <= invocation.started);
            match self.calls[first..end].iter_mut().find(|known| known.is_copy_of(&invocation)) {
                Some(known) if known.kept_run_count() < invocation.kept_run_count() => {
                    *known = invocation;
                }
                Some(_) => {}
                None => self.calls.insert(end, invocation),
            }
        }
        self.unread.extend(part.unread);
        self.unread.sort();
        self.unread.dedup();
    }

    /// Adds the merged results of `schism explore`, and labels their entries in the reports with that command.
    pub fn add_exploration(&mut self, mut exploration: MergedExploration) {
        for case in &mut exploration.cases {
            case.command = Some("explore".to_owned());
        }
        self.explorations.push(exploration);
    }

    /// Encodes the record as JSON, preceded by the verdict and the totals of its `report`.
    pub fn to_json(&self, report: &Report) -> Result<String> {
        #[derive(Serialize)]
        struct File<'r, F> {
            format: u64,
            verdict: Conclusion,
            totals: Totals,
            problems: &'r [String],
            failures: F,
            scope: BTreeMap<String, Scope>,
            #[serde(flatten)]
            record: &'r BatchRecord,
        }
        let file = File {
            format: FORMAT,
            verdict: report.conclusion,
            totals: report.totals(),
            problems: &report.problems,
            failures: report.failures(),
            scope: report.scopes(),
            record: self,
        };
        serde_json::to_string_pretty(&file).context("failed to encode the record")
    }

    /// Atomically writes the record and its JUnit and Markdown reports to `directory`. Skips unwanted file names.
    pub fn save(&self, directory: &Path, is_wanted: impl Fn(&str) -> bool) -> Result<()> {
        let report = self.report();
        let junit = report.junit().context("failed to save the reports")?;
        let texts = [self.to_json(&report)? + "\n", junit, report.markdown()];
        let files = BatchRecord::RECORD_AND_REPORT_FILES.into_iter().zip(texts);
        for (name, text) in files.filter(|(name, _)| is_wanted(name)) {
            results::write_report(&directory.join(name), text.as_bytes())
                .context("failed to save the result")?;
        }
        Ok(())
    }
}
