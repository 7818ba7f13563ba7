//! Prints a command's result to standard output: as text, as one JSON document, or as a stream of JSON lines (NDJSON).

use std::path::Path;

use batch::runs::{Batch, BatchEvent, BatchRecord, Selection};
use clap::ValueEnum;
use results::batch::{Conclusion, Report, Run, Totals};
use serde::Serialize;
use store_cli::{Failure, HARNESS_FAILED};

use crate::output::{exit_code, print_stdout, print_text, style};

const NDJSON_VERSION: u64 = 1;

/// Format of standard output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum ResultFormat {
    #[default]
    Text,
    Json,
    Ndjson,
}

/// A line of `--output ndjson`.
#[derive(Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
enum NdjsonEvent<'l> {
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
        directory: Option<&'l Path>,
    },
}

impl ResultFormat {
    /// Prints a progress event of a batch of runs. Only NDJSON shows these events.
    pub(crate) fn print_event(self, batch: &Batch, event: &BatchEvent<'_>) {
        let Batch { selection, directory, .. } = batch;
        self.print_json_line(&match *event {
            BatchEvent::Started(runs) => {
                NdjsonEvent::BatchStarted { format: NDJSON_VERSION, selection, runs, directory }
            }
            BatchEvent::RunStarted(run) => {
                NdjsonEvent::RunStarted { suite: &run.suite, seed: run.seed }
            }
            BatchEvent::RunEnded(run) => NdjsonEvent::RunEnded(run),
        });
    }

    pub(crate) fn print_run_ended(self, run: &Run) {
        self.print_json_line(&NdjsonEvent::RunEnded(run));
    }

    /// Prints the result of a batch. JSON lists every run, from `record`. The other formats print only the summary.
    pub(crate) fn print_result(
        self,
        record: &BatchRecord,
        report: &Report,
        directory: Option<&Path>,
        exit_code: u8,
    ) -> Result<(), Failure> {
        match self {
            ResultFormat::Text => {
                let report_line = directory
                    .map(|dir| format!("\nReport  {}", dir.join(Report::MARKDOWN).display()));
                print_text(&(report.text(style()) + &report_line.unwrap_or_default()))
            }
            ResultFormat::Json => print_stdout(&record.to_json(report).map_err(Failure::harness)?),
            ResultFormat::Ndjson => {
                let line = NdjsonEvent::BatchEnded {
                    verdict: report.conclusion,
                    exit_code,
                    totals: report.totals(),
                    problems: &report.problems,
                    directory,
                };
                print_stdout(&serde_json::to_string(&line).map_err(Failure::harness)?)
            }
        }
    }

    fn print_json_line(self, line: &NdjsonEvent<'_>) {
        if self == ResultFormat::Ndjson
            && let Ok(text) = serde_json::to_string(line)
        {
            // Ignore a print error, so that the runs continue. If it persists, `print_result` reports it at the end.
            let _ = print_stdout(&text);
        }
    }
}

pub(crate) fn conclusion_exit_code(conclusion: Conclusion) -> u8 {
    match conclusion {
        Conclusion::Valid | Conclusion::Passed => exit_code(checker::Verdict::Valid),
        Conclusion::Invalid => exit_code(checker::Verdict::Invalid),
        Conclusion::Unknown => exit_code(checker::Verdict::Unknown),
        Conclusion::Incomplete => HARNESS_FAILED,
    }
}
