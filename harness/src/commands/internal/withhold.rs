//! `schism withhold`: masks secrets in a results directory, and moves files that cannot be masked out of it. Commands
//! normally do this when they end. CI calls this one before an upload, in case the command was killed first.

use std::path::PathBuf;

use clap::Args;
use store_cli::Failure;

use crate::output::withhold_secrets;

/// Arguments of `schism withhold`
#[derive(Debug, Args)]
pub(crate) struct WithholdArguments {
    /// Directory that is about to be uploaded
    results: PathBuf,
    /// Directory for runs, below which withheld files are kept
    #[arg(long, value_name = "DIR", default_value = "runs")]
    runs: PathBuf,
    /// Only mask logs and reports
    #[arg(long)]
    include_secrets: bool,
}

pub(crate) fn withhold(arguments: &WithholdArguments) -> Result<u8, Failure> {
    withhold_secrets(&arguments.results, &arguments.runs, arguments.include_secrets).map(|()| 0)
}
