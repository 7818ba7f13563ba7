//! Starts two nodes on each other's data.

use std::collections::BTreeMap;

use anyhow::Result;
use futures_util::future::BoxFuture;

use super::evidence::NOT_RUNNING;
use super::{FaultAction, Healed, Target};
use crate::cluster::FirstSteps;

/// Two nodes with swapped disks.
pub(super) struct SwapDisks {
    /// The names of the two nodes.
    nodes: Vec<String>,
    /// Whether a node refused to start, so that an operator would notice the mistake.
    is_noticed: bool,
}

impl SwapDisks {
    pub(super) fn new(nodes: Vec<String>) -> SwapDisks {
        SwapDisks { nodes, is_noticed: false }
    }

    fn swap(&self, to: &mut Target<'_>) -> Result<()> {
        let [one, other] = &self.nodes[..] else { return Ok(()) };
        to.cluster.swap_disks(one, other)
    }
}

impl FaultAction for SwapDisks {
    fn inject<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            // A node that is still starting may not have written its name to an empty disk. The other
            // node would claim that disk, and the first could never start on it again.
            if let Some(node) = to.cluster.wait_for_starts(&self.nodes).await? {
                to.evidence.note("not swapped", format!("{node} did not answer"));
                return Ok(());
            }
            let exits = to.cluster.stop_in_order(&self.nodes).await?;
            if exits.values().any(Option::is_none) {
                // Another fault holds one of the nodes, so the other one continues with its own
                // disk.
                let stopped = exits.into_iter().filter_map(|(node, exit)| exit.map(|_| node));
                to.cluster.start_again(&stopped.collect::<Vec<_>>()).await?;
                to.evidence.note("not swapped", format!("one of them was {NOT_RUNNING}"));
                return Ok(());
            }
            self.swap(&mut to)?;
            to.evidence.has_bitten(true);
            let steps = to.cluster.start_and_watch(&self.nodes).await?;
            self.is_noticed = steps.values().any(|it| matches!(it, FirstSteps::Refused(_)));
            let told: BTreeMap<String, String> =
                steps.into_iter().map(|(node, steps)| (node, told(steps))).collect();
            to.evidence.note_each("with the other's disk", &told);
            Ok(())
        })
    }

    /// Swaps the disks back if a node refused to start. If both nodes run, an operator would not
    /// notice, so the disks stay swapped.
    fn heal<'a>(&'a mut self, mut to: Target<'a>) -> BoxFuture<'a, Result<Healed>> {
        Box::pin(async move {
            if !self.is_noticed {
                return Ok(Healed::Over);
            }
            to.cluster.stop_in_order(&self.nodes).await?;
            self.swap(&mut to)?;
            to.evidence.note("at the end", "each was started on its own disk");
            Healed::start_again(&self.nodes, to.cluster).await
        })
    }
}

fn told(steps: FirstSteps) -> String {
    match steps {
        FirstSteps::Runs => "it started, and answers".to_owned(),
        FirstSteps::Refused(why) => format!("refused to start on another node's disk: {why}"),
        FirstSteps::Unknown => "neither answered nor refused".to_owned(),
    }
}
