//! Simulates a power loss: kills nodes, and discards what they had not synced.
//!
//! A kill alone loses nothing that was written, because the page cache outlives the process. Only a
//! power loss tests whether acknowledged writes are durable. A random part of what no fsync had
//! covered survives, and writes may be torn. A store that syncs all it
//! acknowledges loses nothing that matters, and little is discarded. The evidence shows how much.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::cluster::disk::Lost;

pub(super) struct PowerLoss {
    nodes: Vec<String>,
    /// The nodes that were running, and must be started again.
    dark: Vec<String>,
}

impl PowerLoss {
    pub(super) fn new(nodes: Vec<String>) -> PowerLoss {
        PowerLoss { nodes, dark: Vec::new() }
    }
}

/// Discards what the killed `node` had not synced, and describes that.
pub(super) fn discard_unsynced(to: &mut Target<'_>, node: &str) -> Result<String> {
    let (Lost { bytes, files, names }, limits) = to.cluster.lose_power(to.fault, node)?;
    for limit in limits {
        to.evidence.note_unchecked(&limit);
    }
    Ok(format!("un-synced and gone: {bytes} bytes in {files} files, and {names} changes of names"))
}

impl FaultAction for PowerLoss {
    fn inject<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let exits = to.cluster.power_off(&self.nodes).await?;
            let mut told = BTreeMap::new();
            for (node, exit) in exits {
                let Some(exit) = exit else {
                    told.insert(node, NOT_RUNNING.to_owned());
                    continue;
                };
                let lost = discard_unsynced(&mut to, &node)?;
                told.insert(node.clone(), format!("{exit}; {lost}"));
                self.dark.push(node);
            }
            to.evidence.has_bitten(!self.dark.is_empty());
            to.evidence.note_each("without power", &told);
            Ok(())
        })
    }

    fn heal<'a>(&'a mut self, to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(Healed::start_again(&self.dark, to.cluster))
    }
}
