//! `schism store recover`: lets a stopped node go on after the majority of its cluster was lost.

use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;
use itertools::Itertools;
use store::node::{Recovery, recover_directory};

use crate::backup::count_keys;
use crate::node_config::NodeIdentity;
use crate::{Failure, members};

/// Arguments of `schism store recover`
#[derive(Debug, Args)]
#[command(after_help = STEPS)]
pub(crate) struct RecoverArguments {
    /// Configuration of the stopped node
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    #[command(flatten)]
    identity: NodeIdentity,
    /// Apply the recovery; without this, only print what would happen
    #[arg(long)]
    accept_loss: bool,
}

const STEPS: &str = "\
1. Stop all surviving nodes.
2. Give their files the same `members:`, which list only them, and an `n` that they can hold.
3. Run this command for each of them, and start them.

It also lets a node start whose directory the others refuse as an old copy, or that
has records which do not match its keyspaces. Such records are converted, or moved to
a file if they would lose siblings or an expiry time.";

pub(crate) fn recover(arguments: &RecoverArguments) -> Result<u8, Failure> {
    let config = arguments.identity.read_config(&arguments.config)?;
    members::run(async {
        let effect = describe(&recover_directory(&config, arguments.accept_loss).await?);
        let node = &config.node;
        ensure!(arguments.accept_loss, "nothing was changed. With --accept-loss, {node} {effect}");
        Ok(format!("At its next start, {node} {effect}.\n"))
    })
}

fn describe(recovery: &Recovery) -> String {
    let Recovery { dropped, converted, set_aside, copied, keyspace_difference, .. } = recovery;
    let mut effects = vec![if dropped.is_empty() {
        "keeps all members; if its records are from an old copy, deleted keys come back".to_owned()
    } else {
        let nodes = dropped.iter().join(", ");
        format!("continues without {nodes}; writes that only they hold are lost")
    }];
    if *converted > 0 {
        effects.push(format!("converts {} to the new keyspaces", count_keys(*converted)));
    }
    if *set_aside > 0 {
        effects.push(format!(
            "moves {} to a set-aside file, where clients cannot read them, because their siblings or \
             expiry times do not fit the new policy",
            count_keys(*set_aside)
        ));
    }
    if *copied > 0 {
        effects.push(format!(
            "copies the values of {} to a set-aside file, because the new policy keeps only one of the \
             concurrent writes that different replicas may hold",
            count_keys(*copied)
        ));
    }
    if !keyspace_difference.is_empty() {
        effects.push(format!("keeps the keyspaces of the cluster: {keyspace_difference}"));
    }
    effects.join(". It ")
}
