//! `schism merge`: combines the `--results` directories of several commands or shards (parallel CI jobs) into one set
//! of reports. Each has a *record*, `batch.json`, and may have an *exploration*: the state of `schism explore`.
//!
//! An unreadable record does not stop the merge, because the other records may hold a violation.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use batch::runs::{BatchRecord, find_record_files, lock_results_dir};
use batch::timestamped_dir;
use clap::Args;
use run::pipeline::format_error_chain;
use search::explore::ExplorationShards;
use store_cli::{Failure, bail_usage};

use crate::output::result::conclusion_exit_code;
use crate::output::{
    ResultOptions, default_runs_dir, github, print_error, program_name, withhold_secrets,
};

const EXAMPLES: &str = "\
If a suite and seed were run more than once, the worst verdict counts. Run directories stay where they are.
Explorations of the same suites are united in explore/, from which `schism explore --resume` continues.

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

pub(crate) fn merge(arguments: &MergeArguments) -> Result<u8, Failure> {
    let mut merged = BatchRecord { merged: true, ..BatchRecord::default() };
    let mut explorations = ExplorationShards::default();
    for found in arguments.directories.iter().flat_map(|directory| record_files(directory)) {
        // `found` is the path of a record, or an error. Read the record and the exploration beside it. Each error
        // becomes a note in `merged.unread`, the report's list of what could not be merged.
        let record_dir = found.iter().filter_map(|file| file.parent());
        let shard_errors = record_dir.flat_map(|dir| explorations.add(&Path::new(".").join(dir)));
        let errors: Vec<_> = shard_errors.map(Err).collect();
        for record in errors.into_iter().chain([found.and_then(|file| read_record(&file))]) {
            merged.merge_from(record.unwrap_or_else(|error| {
                let note = format!("Not merged: {}.", format_error_chain(&error));
                BatchRecord { unread: vec![note], ..BatchRecord::default() }
            }));
        }
    }
    let merged_commands = &merged.calls;
    if merged_commands.is_empty() {
        bail_usage!("there is nothing to merge\n{}", merged.unread.join("\n"));
    }
    let options = &arguments.result;
    let default_directory = || timestamped_dir(&default_runs_dir().join("batch"));
    let directory = options.results.clone().unwrap_or_else(default_directory);
    let _lock = lock_results_dir(&directory).map_err(Failure::usage)?;
    match explorations.merge_into(&directory, &program_name()) {
        Ok(all) => all.into_iter().for_each(|exploration| merged.add_exploration(exploration)),
        Err(error) => merged.unread.push(format!("Not united: {}.", format_error_chain(&error))),
    }
    for exploration in &merged.explorations {
        // Mask or move away the secrets in the exploration's directory (`home`), because CI may upload it.
        withhold_secrets(&exploration.home, &default_runs_dir(), options.include_secrets)?;
    }
    merged.save(&directory, |_report_file| true).map_err(Failure::harness)?;
    if options.results.is_none() {
        results::mark_as_latest(&directory).map_err(Failure::harness)?;
    }
    let report = merged.report();
    let code = conclusion_exit_code(report.conclusion);
    for exploration in &merged.explorations {
        print_error(&format!("Exploration  {}", exploration.home.join("report.html").display()));
    }
    github::publish_result(&report);
    report.runs.iter().for_each(|run| options.output().print_run_ended(run));
    options.output().print_result(&merged, &report, Some(&directory), code).map(|()| code)
}

/// Returns the record files in and below `directory`, or a single error if there are none.
fn record_files(directory: &Path) -> Vec<Result<PathBuf>> {
    let (shown, name) = (directory.display(), BatchRecord::FILE);
    match find_record_files(directory) {
        Ok(files) if files.is_empty() => {
            vec![Err(anyhow!("{shown} has no {name}, which the option `--results DIR` writes"))]
        }
        Ok(files) => files.into_iter().map(Ok).collect(),
        Err(error) => vec![Err(error)],
    }
}

fn read_record(file: &Path) -> Result<BatchRecord> {
    let directory = file.parent().unwrap_or(file);
    let parsed = || BatchRecord::parse(&String::from_utf8(decoding::read(file)?)?, directory);
    parsed().with_context(|| format!("failed to read {}", file.display()))
}
