//! `schism store recover`: lets a stopped node go on after the majority of its cluster was lost.

use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;
use itertools::Itertools;

use super::{Failure, members, node};

/// Arguments of `schism store recover`
#[derive(Debug, Args)]
#[command(after_help = STEPS)]
pub(super) struct RecoverArguments {
    /// Configuration of the stopped node
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Apply the recovery; without this, only print what would happen
    #[arg(long)]
    accept_loss: bool,
}

const STEPS: &str = "\
1. Stop all surviving nodes.
2. Give their files the same `members:`, which list only them, and an `n` that they can hold.
3. Run this command for each of them, and start them.

It also lets a node start whose directory the others refuse as an old copy, or that
has records which do not match its keyspaces. Such records are moved to a file.";

/// Runs the command.
pub(super) fn recover(arguments: &RecoverArguments) -> Result<u8, Failure> {
    let config = node::read_config(&arguments.config)?;
    members::run(async {
        let dropped = store::node::recover(&config, arguments.accept_loss).await?;
        let effect = if dropped.is_empty() {
            "keeps all members and its records; if these are from an old copy, deleted keys come back".to_owned()
        } else {
            format!(
                "continues without {}; writes that only they hold are lost",
                dropped.iter().join(", ")
            )
        };
        let node = &config.node;
        ensure!(arguments.accept_loss, "nothing was changed. With --accept-loss, {node} {effect}");
        Ok(format!("At its next start, {node} {effect}.\n"))
    })
}
