//! Prints a batch to standard output: its result as text, or each event as a line of JSON.

use std::path::Path;

use clap::ValueEnum;
use results::batch::{Conclusion, Report, Run, Totals};
use serde::Serialize;

use crate::cli::{Failure, HARNESS_FAILED, exit_code, github, say, style};
use crate::trials::batch::{Batch, Event, FORMAT, Selection};

/// Format of standard output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(super) enum Output {
    /// Human-readable text
    #[default]
    Text,
    /// A line of JSON for each event, and nothing else
    Ndjson,
}

/// A line of `--output ndjson`.
#[derive(Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
enum Line<'l> {
    BatchStarted {
        format: u64,
        #[serde(flatten)]
        selection: &'l Selection,
        runs: usize,
        directory: &'l Path,
    },
    RunStarted {
        suite: &'l str,
        seed: u64,
    },
    RunEnded(&'l Run),
    BatchEnded {
        verdict: Conclusion,
        exit_code: u8,
        totals: Totals,
        problems: &'l [String],
        directory: &'l Path,
    },
}

impl Output {
    /// Prints an event of `batch`, if this form has a line for it.
    pub(super) fn event(self, batch: &Batch, event: &Event<'_>) {
        let Batch { selection, directory, .. } = batch;
        match *event {
            Event::Started(runs) => {
                self.line(&Line::BatchStarted { format: FORMAT, selection, runs, directory });
            }
            Event::RunStarted(run) => {
                self.line(&Line::RunStarted { suite: &run.suite, seed: run.seed });
            }
            Event::RunEnded(run) => self.run_ended(run),
        }
    }

    pub(super) fn run_ended(self, run: &Run) {
        self.line(&Line::RunEnded(run));
    }

    /// Prints the result, also for GitHub. Returns the exit code.
    pub(super) fn conclude(self, report: &Report, directory: &Path) -> Result<u8, Failure> {
        github::publish_batch(report);
        let (verdict, exit_code) = (report.conclusion, code(report.conclusion));
        say(&match self {
            Output::Text => format!(
                "{}\nReport  {}",
                report.text(style()),
                directory.join(Report::MARKDOWN).display()
            ),
            Output::Ndjson => {
                let (totals, problems) = (report.totals(), &report.problems);
                let line = Line::BatchEnded { verdict, exit_code, totals, problems, directory };
                serde_json::to_string(&line).map_err(Failure::harness)?
            }
        })?;
        Ok(exit_code)
    }

    fn line(self, line: &Line<'_>) {
        if self == Output::Ndjson
            && let Ok(text) = serde_json::to_string(line)
        {
            // The runs go on, because the record keeps their results. The last line reports the error.
            let _ = say(&text);
        }
    }
}

fn code(conclusion: Conclusion) -> u8 {
    match conclusion {
        Conclusion::Valid => exit_code(checker::Verdict::Valid),
        Conclusion::Invalid => exit_code(checker::Verdict::Invalid),
        Conclusion::Unknown => exit_code(checker::Verdict::Unknown),
        Conclusion::Incomplete => HARNESS_FAILED,
    }
}
