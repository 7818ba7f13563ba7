//! The record of a batch, `batch.json`: what each call was asked for, and what became of the runs that it started.
//!
//! ```text
//! { "format": 1, "verdict": "invalid", "totals": { "invalid": 1, … },     derived, for programs; never read back
//!   "merged": false, "unread": [],
//!   "calls": [ { "started": …, "suites": […], "seeds": "1..20", "shard": "2/4", "ending": "complete", "runs": […] } ] }
//! ```
//!
//! A merged record holds the calls of its parts unchanged, so merging loses nothing and can be repeated in any order.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use jiff::Timestamp;
use results::batch::{Conclusion, Report, Run, Totals};
use serde::{Deserialize, Serialize};

use super::selection::Selection;
use super::{run_directory, standing};

pub(crate) const FORMAT: u64 = 1;

/// The content of `batch.json`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Record {
    /// Whether this is meant to be the whole batch, so that every shard must be among the calls.
    #[serde(default)]
    pub(crate) merged: bool,
    /// For each part that could not be merged, why.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) unread: Vec<String>,
    pub(crate) calls: Vec<Call>,
}

/// One call of `schism run`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(super) started: Timestamp,
    #[serde(flatten)]
    pub(super) selection: Selection,
    pub(super) ending: Ending,
    /// The runs that were started. One that is under way stands here as cut short, which is true if the call is killed.
    pub(super) runs: Vec<Run>,
}

/// How a call has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Ending {
    /// It is under way, or it was killed.
    Unfinished,
    /// It has started every run, and waited for it.
    Complete,
    TimeLimit,
    FailFast,
    /// SIGINT or SIGTERM arrived.
    Interrupted,
}

impl Record {
    pub(crate) const FILE: &str = "batch.json";

    /// Parses the record that lies in `directory`. The directories of its runs are looked for beside it, because it may
    /// come from another machine.
    pub(crate) fn parse(text: &str, directory: &Path) -> Result<Record> {
        #[derive(Deserialize)]
        struct Version {
            format: u64,
        }
        let Version { format } = serde_json::from_str(text).context("it is corrupted")?;
        ensure!(
            format == FORMAT,
            "it has format {format}, and this schism reads format {FORMAT}: upgrade it"
        );
        let mut record: Record = serde_json::from_str(text).context("it is corrupted")?;
        ensure!(!record.calls.is_empty() || !record.unread.is_empty(), "it records no invocation");
        for call in &mut record.calls {
            call.selection.validate()?;
            for run in &mut call.runs {
                let beside = run_directory(directory, &run.suite, run.seed);
                run.directory = beside.is_dir().then_some(beside);
            }
        }
        Ok(record)
    }

    /// Adds the calls of `part`. A call that is there already counts once.
    pub(crate) fn join(&mut self, part: Record) {
        for call in part.calls {
            match self.calls.iter_mut().find(|known| known.is_copy_of(&call)) {
                Some(known) if known.kept() < call.kept() => *known = call,
                Some(_) => {}
                None => self.calls.push(call),
            }
        }
        self.calls.sort_by_key(|call| call.started);
        self.unread.extend(part.unread);
        self.unread.sort();
        self.unread.dedup();
    }

    /// Writes the record and its reports to `directory`, each file atomically. Returns what they show.
    pub(crate) fn save(&self, directory: &Path) -> Result<Report> {
        #[derive(Serialize)]
        struct File<'r> {
            format: u64,
            verdict: Conclusion,
            totals: Totals,
            #[serde(flatten)]
            record: &'r Record,
        }
        let report = standing::report(self);
        let file = File {
            format: FORMAT,
            verdict: report.conclusion,
            totals: report.totals(),
            record: self,
        };
        let text =
            serde_json::to_string_pretty(&file).context("failed to encode the record")? + "\n";
        results::write_atomically(&directory.join(Record::FILE), text.as_bytes())
            .context("failed to save the record")?;
        report.write(directory).context("failed to save the reports")?;
        Ok(report)
    }
}

impl Call {
    fn is_copy_of(&self, other: &Call) -> bool {
        let results = |call: &Call| call.runs.iter().map(|run| run.status).collect::<Vec<_>>();
        (self.started, &self.selection, self.ending)
            == (other.started, &other.selection, other.ending)
            && results(self) == results(other)
    }

    /// Returns the number of runs whose directories are at hand.
    fn kept(&self) -> usize {
        self.runs.iter().filter(|run| run.directory.is_some()).count()
    }
}
