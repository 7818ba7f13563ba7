//! `schism merge`: joins the records of shards, and writes the reports of the whole batch.
//!
//! A part that cannot be read does not stop the others from being reported, because they may hold a violation.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;

use super::output::Output;
use crate::cli::{Failure, default_runs, text_file, without_repeated_causes};
use crate::trials::batch::{Record, claim, records};

const EXAMPLES: &str = "\
If a suite and seed were run more than once, the worst verdict counts. Run directories stay where they are.

Example:
  schism run smoke --seeds 20 --shard 1/2 --results shards/1
  schism run smoke --seeds 20 --shard 2/2 --results shards/2
  schism merge shards --results merged

Exit codes: 0 every run is valid, 1 a run is invalid, 2 a run is unknown or a time limit skipped it,
254 no record was found, 255 a shard is missing, corrupted or interrupted, or the harness failed in a run.";

/// Arguments of `schism merge`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MergeArguments {
    /// Directories with the results of shards, at any depth
    #[arg(required = true, value_name = "DIR")]
    directories: Vec<PathBuf>,
    /// Directory for batch.json, junit.xml and report.md [default: a new one, linked as runs/batch/latest]
    #[arg(long, value_name = "DIR")]
    results: Option<PathBuf>,
    /// What to print to standard output
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t)]
    output: Output,
}

/// Joins all records in the directories, and prints the result.
pub(crate) fn merge(arguments: &MergeArguments) -> Result<u8, Failure> {
    let mut whole = Record { merged: true, ..Record::default() };
    for part in arguments.directories.iter().flat_map(|directory| parts(directory)) {
        whole.join(part.unwrap_or_else(|error| {
            let why = format!("Not merged: {}.", without_repeated_causes(&error));
            Record { unread: vec![why], ..Record::default() }
        }));
    }
    if whole.calls.is_empty() {
        return Err(Failure::usage(anyhow!(
            "there is nothing to merge\n{}",
            whole.unread.join("\n")
        )));
    }
    let (directory, _lock) = claim(arguments.results.as_deref(), &default_runs(), [].into_iter())
        .map_err(Failure::usage)?;
    let report = whole.save(&directory).map_err(Failure::harness)?;
    report.runs.iter().for_each(|run| arguments.output.run_ended(run));
    arguments.output.conclude(&report, &directory)
}

/// Reads each record in and below `directory`. If there is none, that is the one error.
fn parts(directory: &Path) -> Vec<Result<Record>> {
    let found = records(directory).and_then(|files| {
        let (shown, name) = (directory.display(), Record::FILE);
        ensure!(
            !files.is_empty(),
            "{shown} has no {name}, which `schism run --results DIR` writes"
        );
        Ok(files)
    });
    found.map_or_else(
        |error| vec![Err(error)],
        |files| files.iter().map(|file| read(file)).collect(),
    )
}

fn read(file: &Path) -> Result<Record> {
    let parsed =
        || Record::parse(&text_file::decode(std::fs::read(file)?)?, file.parent().unwrap_or(file));
    parsed().with_context(|| format!("failed to read {}", file.display()))
}
