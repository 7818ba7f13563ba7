//! The hidden command with which a batch starts each of its runs.

use std::path::PathBuf;

use clap::Args;
use results::RunDirectory;

use crate::cli::Failure;
use crate::cli::check::JudgeArguments;
use crate::cli::run::{carry_out, read_plan};
use crate::cluster::tier::Tier;

/// Arguments of `schism batch-run`
#[derive(Debug, Args)]
pub(crate) struct ChildArguments {
    /// Run directory with a plan, and without a history
    directory: PathBuf,
    /// The command that repeats the run, for its reports
    #[arg(long, value_name = "COMMAND")]
    repeat: String,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_enum, default_value_t)]
    tier: Tier,
    #[command(flatten)]
    judge: JudgeArguments,
}

/// Runs the plan in the directory, and judges it.
pub(crate) fn child(arguments: &ChildArguments) -> Result<u8, Failure> {
    let ChildArguments { directory, repeat, tier, judge } = arguments;
    let directory = RunDirectory::open(directory).map_err(Failure::usage)?;
    if directory.history().exists() {
        let shown = directory.path().display();
        return Err(Failure::usage(anyhow::anyhow!(
            "{shown} has a history: `schism replay {shown}`"
        )));
    }
    let plan = read_plan(&directory.plan())?;
    carry_out(&plan, &directory, jiff::Timestamp::now(), *tier, repeat, *judge)
}
