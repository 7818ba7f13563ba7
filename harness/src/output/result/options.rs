//! The options `--results` and `--output`, and the setup of the `Reporter` that saves and prints a command's result.

use std::path::{Path, PathBuf};

use batch::executor::is_child;
use clap::Args;
use store_cli::{Failure, bail_usage};

use super::{Reporter, ResultFormat};
use crate::output::invocation::register_secrets;
use crate::output::{default_runs_dir, github, withhold_secrets};

const HEADING: &str = "Result";

#[derive(Clone, Debug, Default, PartialEq, Args)]
pub(crate) struct ResultOptions {
    /// Directory for batch.json, junit.xml, report.md and the command's files
    #[arg(long, value_name = "DIR", help_heading = HEADING)]
    pub(crate) results: Option<PathBuf>,
    /// What to print: text (default), json or ndjson
    #[arg(long, value_enum, value_name = "FORMAT", hide_possible_values = true, help_heading = HEADING)]
    output: Option<ResultFormat>,
    /// Short for --output json
    #[arg(long, conflicts_with = "output", help_heading = HEADING)]
    pub(crate) json: bool,
    /// Leave histories and data that hold a secret in --results
    #[arg(long, requires = "results", help_heading = HEADING)]
    pub(crate) include_secrets: bool,
}

impl ResultOptions {
    pub(crate) fn output(&self) -> ResultFormat {
        if self.json { ResultFormat::Json } else { self.output.unwrap_or_default() }
    }

    /// Returns these options with `--json` cleared, for `schism check`, which prints its own JSON format.
    pub(crate) fn without_json_flag(&self) -> ResultOptions {
        ResultOptions { json: false, ..self.clone() }
    }

    /// Runs `work`, the body of `command`, then saves and prints the result even after an error. Returns the exit code.
    pub(crate) fn with_reporter(
        &self,
        command: &str,
        work: impl FnOnce(&mut Reporter) -> Result<u8, Failure>,
    ) -> Result<u8, Failure> {
        self.with_reporter_in(command, &default_runs_dir(), work)
    }

    /// Like `with_reporter`. Files with secrets are moved from `--results` to `runs`, which CI does not upload.
    pub(crate) fn with_reporter_in(
        &self,
        command: &str,
        runs: &Path,
        work: impl FnOnce(&mut Reporter) -> Result<u8, Failure>,
    ) -> Result<u8, Failure> {
        let report = || {
            // A batch starts a child process for each run. The parent reports the result, so the child is silent.
            let is_silent = is_child() && *self == ResultOptions::default();
            let mut reporter = Reporter::start(command, self, is_silent)?;
            // Resolve the path now, because `work` may change the working directory.
            let runs = std::path::absolute(runs).unwrap_or_else(|_| runs.to_owned());
            let result = work(&mut reporter);
            if is_silent {
                return result;
            }
            let results = reporter.recorder.results_dir();
            let secret_removal =
                results.map_or(Ok(()), |dir| withhold_secrets(dir, &runs, self.include_secrets));
            reporter.finish(result.and_then(|code| secret_removal.map(|()| code)))
        };
        report().inspect_err(github::publish_failure)
    }
}

/// Saves a command-line parse error in the `--results` directory, so that `schism merge` can report it later.
pub(crate) fn record_wrong_usage(message: &str) {
    let args = std::env::args_os().map(|arg| arg.to_string_lossy().into_owned());
    let mut args =
        args.take_while(|arg| arg != "--").skip_while(|arg| !arg.starts_with("--results"));
    let directory = match args.next().as_deref() {
        Some("--results") => args.next().filter(|arg| !arg.starts_with('-')),
        arg => arg.and_then(|arg| arg.strip_prefix("--results=")).map(str::to_owned),
    };
    if let Some(directory) = directory.filter(|dir| !dir.is_empty()) {
        register_secrets();
        let options = ResultOptions { results: Some(directory.into()), ..ResultOptions::default() };
        let reason = message.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
        let _ = options.with_reporter("schism", |_| bail_usage!("{reason}"));
    }
}
