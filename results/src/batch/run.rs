//! One run of a batch, as its record and its reports show it.

use std::path::PathBuf;

use checker::{Finding, Verdict};
use serde::{Deserialize, Serialize};

use super::{MESSAGE_CHARS, NAME_CHARS};
use crate::report::verdict_text::findings_text;
use crate::run::exercised::Exercised;
use crate::run::summary::Summary;
use crate::text::plain::{Style, shorten};
use crate::text::{quantity, wording};

/// Largest number of characters of the findings and witnesses of a run.
const DETAILS_CHARS: usize = 8_000;

/// What became of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// A promise was broken, also if the run was stopped later.
    Invalid,
    /// The harness failed.
    Error,
    /// No violation was found, but not everything could be judged.
    Unknown,
    /// The run was stopped before its end, and no violation was found.
    CutShort,
    /// The batch stopped before it started the run.
    NotStarted,
    /// The run belongs to a shard of which there is no record.
    Missing,
    /// Every promise was kept.
    Valid,
}

impl Status {
    /// All statuses, in the order of the reports.
    pub const ALL: [Status; 7] = [
        Status::Invalid,
        Status::Error,
        Status::Unknown,
        Status::CutShort,
        Status::NotStarted,
        Status::Missing,
        Status::Valid,
    ];

    /// Returns the name of the status in reports.
    pub fn word(self) -> &'static str {
        match self {
            Status::Invalid => "invalid",
            Status::Error => "error",
            Status::Unknown => "unknown",
            Status::CutShort => "cut short",
            Status::NotStarted => "not started",
            Status::Missing => "missing",
            Status::Valid => "valid",
        }
    }
}

/// A run that was started.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// Name of the suite.
    pub suite: String,
    /// Random seed.
    pub seed: u64,
    /// What became of the run.
    pub status: Status,
    /// Why the run is not valid, in a sentence or two.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// The findings that are not valid, with their first witnesses, as plain text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub details: String,
    /// Time from the start of its process to the end, in milliseconds.
    #[serde(default)]
    pub duration_ms: u64,
    /// The file of the suite, unless it is embedded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The run directory, if it is kept. A relative path starts at the working directory of the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<PathBuf>,
    /// The command that repeats the run.
    pub repeat: String,
    /// What the run has exercised, if it was checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exercised: Option<Exercised>,
}

impl Run {
    /// Name of the file in a run directory with all that its process printed.
    pub const OUTPUT: &str = "output.log";

    /// Returns a run without a message, duration, file or directory.
    pub fn new(suite: &str, seed: u64, status: Status, repeat: &str) -> Run {
        let (suite, repeat) = (suite.to_owned(), repeat.to_owned());
        let (message, details) = (String::new(), String::new());
        Run {
            suite,
            seed,
            status,
            message,
            details,
            duration_ms: 0,
            file: None,
            directory: None,
            repeat,
            exercised: None,
        }
    }

    /// Sets the message and the details from the judgement of the run.
    pub fn explain(&mut self, summary: &Summary, findings: &[Finding]) {
        let mut message = wording::meaning_of_run(summary, findings);
        // Of an interrupted run, many checkers say only that its end is missing.
        if summary.verdict == Verdict::Invalid || !summary.run.interrupted {
            let is_worst = |finding: &&Finding| finding.verdict == summary.verdict;
            let worst: Vec<Finding> = findings.iter().filter(is_worst).cloned().collect();
            if let Some(first) = worst.first().filter(|it| it.verdict == Verdict::Unknown) {
                message = format!("{message} {}: {}", wording::checker(first), first.summary);
            }
            let text = findings_text(&worst, &summary.faults, Style::PLAIN);
            let below_headline = text.split_once("\n\n").map_or("", |(_, rest)| rest);
            self.details = shorten(below_headline.trim_end(), DETAILS_CHARS);
        }
        self.message = shorten(&message, MESSAGE_CHARS);
    }

    /// Names the run: `smoke, seed 7`.
    pub fn title(&self) -> String {
        format!("{}, seed {}", shorten(&self.suite, NAME_CHARS), self.seed)
    }

    /// Returns the result in a line: `valid      smoke, seed 7 (31.0 s)`.
    pub fn line(&self) -> String {
        let took = quantity::duration(self.duration_ms);
        format!("{:<9}  {} ({took})", self.status.word(), self.title())
    }

    /// Returns the message, in a limited length.
    pub(super) fn short_message(&self) -> String {
        shorten(&self.message, MESSAGE_CHARS)
    }

    /// Returns the details, in a limited length.
    pub(super) fn short_details(&self) -> String {
        shorten(&self.details, DETAILS_CHARS)
    }

    /// Returns the file that tells how far the run got, if the run was not completed and is kept.
    pub(super) fn output(&self) -> Option<PathBuf> {
        let is_incomplete = matches!(self.status, Status::Error | Status::CutShort);
        self.directory.as_ref().filter(|_| is_incomplete).map(|path| path.join(Run::OUTPUT))
    }

    /// Returns the message, the details if asked for, the files that are kept, and last the command that repeats the run.
    pub fn account(&self, with_details: bool) -> String {
        let is_detailed = with_details && !self.details.is_empty();
        let details = is_detailed.then(|| format!("\n{}\n", self.short_details()));
        let files = self.directory.as_ref().map(|path| format!("Files   {}", path.display()));
        let output = self.output().map(|path| format!("Output  {}", path.display()));
        let repeat = format!("Repeat  {}", self.repeat);
        let lines = [Some(self.short_message()), details, files, output, Some(repeat)];
        let text = lines.into_iter().flatten().collect::<Vec<_>>().join("\n");
        crate::text::plain::replace_control_characters(&text)
    }
}
