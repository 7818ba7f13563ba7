//! `schism withhold`: masks secrets in a results directory, and moves out (*withholds*) files that cannot be masked.
//! Other commands do this when they end, but not if they are killed, so CI also runs this command before an upload.

use std::path::PathBuf;

use clap::Args;
use store_cli::Failure;

use crate::output::withhold_secrets;

/// Arguments of `schism withhold`
#[derive(Debug, Args)]
pub(crate) struct WithholdArguments {
    /// Directory that is about to be uploaded
    results: PathBuf,
    /// Local directory for runs, to which withheld files are moved
    #[arg(long, value_name = "DIR", default_value = "runs")]
    runs: PathBuf,
    /// Mask secrets but move no file
    #[arg(long)]
    include_secrets: bool,
}

pub(crate) fn withhold(arguments: &WithholdArguments) -> Result<u8, Failure> {
    withhold_secrets(&arguments.results, &arguments.runs, arguments.include_secrets).map(|()| 0)
}
