//! `schism merge`: joins the results of shards and of different commands, and writes the reports of the whole.
//!
//! A part that cannot be read does not stop the others from being reported, because they may hold a violation.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;

use crate::cli::result::{ResultOptions, conclusion_code};
use crate::cli::{Failure, default_runs, github, text_file, without_repeated_causes};
use crate::trials::batch::{Record, claim, fail_if_not_checked, records};
use crate::trials::home;

const EXAMPLES: &str = "\
If a suite and seed were run more than once, the worst verdict counts. Run directories stay where they are.

Example:
  schism run smoke --seeds 20 --shard 1/2 --results shards/1
  schism run smoke --seeds 20 --shard 2/2 --results shards/2
  schism bench --thresholds p99=20ms --results shards/bench
  schism merge shards --results merged

Exit codes: 0 every run is valid, 1 a run is invalid, 2 a run is unknown or a time limit skipped it,
254 no record was found, 255 a shard is missing, corrupted or interrupted, or the harness failed in a run.";

/// Arguments of `schism merge`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct MergeArguments {
    /// Directories with the results, at any depth
    #[arg(required = true, value_name = "DIR")]
    directories: Vec<PathBuf>,
    #[command(flatten)]
    result: ResultOptions,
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
    let options = &arguments.result;
    if options.fail_on_not_checked {
        whole.calls.iter_mut().flat_map(|call| &mut call.runs).for_each(fail_if_not_checked);
    }
    let directory = options.results.clone().unwrap_or_else(|| home(&default_runs().join("batch")));
    let _lock = claim(&directory).map_err(Failure::usage)?;
    whole.save(&directory, |_| true).map_err(Failure::harness)?;
    if options.results.is_none() {
        results::mark_as_latest(&directory).map_err(Failure::harness)?;
    }
    let report = whole.report();
    let code = conclusion_code(report.conclusion);
    github::publish_result(&report);
    report.runs.iter().for_each(|run| options.output().run_ended(run));
    options.output().conclude(&whole, &report, Some(&directory), code).map(|()| code)
}

/// Reads each record in and below `directory`. If there is none, that is the one error.
fn parts(directory: &Path) -> Vec<Result<Record>> {
    let found = records(directory).and_then(|files| {
        let (shown, name) = (directory.display(), Record::FILE);
        ensure!(
            !files.is_empty(),
            "{shown} has no {name}, which the option `--results DIR` writes"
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
