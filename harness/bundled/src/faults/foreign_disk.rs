//! The fault `foreign-disk`: starts a node on a data directory of another cluster, which it should refuse.
//!
//! This simulates mounting the volume of a staging cluster by mistake. The other cluster has the same name, and holds
//! tombstones for some of the node's keys. If the node accepts and replicates them, the checkers report lost writes.

use std::slice::from_ref;

use anyhow::Context as _;
use cluster::{Disk, StartOutcome};
use faults::prelude::*;

use super::foreign_cluster;
use crate::keyspaces::read_config;
use crate::target::REJECTS_FOREIGN_DISK;

/// The `foreign-disk` fault, and the state of one injection. Its `Act`, the injection as planned, is the node's name.
pub struct ForeignDisk {
    node: String,
    is_injected: bool,
}

impl Fault for ForeignDisk {
    type Options = CommonOptions;
    type Act = String;
    type Nemesis = ForeignDisk;

    const INFO: FaultInfo = FaultInfo {
        name: "foreign-disk",
        about: "A node is killed, and started on a data directory of another cluster with the same \
            name, in which some of its keys were deleted. It may refuse to run. At the end it is \
            restarted with an empty directory, so this counts as a lost disk.",
        evidence: "wait status, keys deleted in the other cluster, whether the node started or the \
            error with which it refused, time to catch up",
        example: "foreign-disk: { every: 4s, lasting: 2s }",
        requires: &[REJECTS_FOREIGN_DISK, Capability::Placement], // Disks name their node; we know where keys are stored.
        node_selection: NodeSelection::ONE_DISK, // One node at a time, so that other copies of the data survive.
        tags: &[
            FaultTag::ReservesNodes,
            FaultTag::LosesDisk,
            FaultTag::NeedsOneMachine,
            FaultTag::AssumesFixedMembers,
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &CommonOptions, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, path)
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> ForeignDisk {
        ForeignDisk { node, is_injected: false }
    }
}

#[async_trait]
impl Nemesis for ForeignDisk {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        let node = from_ref(&self.node);
        if !kill_node(&mut cx, &self.node).await? {
            return Ok(()); // The node was not running.
        }
        self.is_injected = true;
        let deleted_keys = replace_with_foreign(cx.cluster.disk(&self.node)?).await?;
        cx.evidence.note("keys deleted in the other cluster", deleted_keys);
        let start_outcome = cx.cluster.start_and_watch(node).await?.remove(&self.node);
        // The fault has taken effect only if it could have lost keys, and we saw how the node reacted.
        cx.evidence.set_effective(deleted_keys > 0 && start_outcome != Some(StartOutcome::Unknown));
        let description = match start_outcome {
            Some(StartOutcome::Refused(reason)) => format!("refused: {reason}"),
            Some(StartOutcome::Running) => "it started, and answers".to_owned(),
            _ => "neither answered nor refused".to_owned(),
        };
        cx.evidence.note("on the foreign directory", description);
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.is_injected {
            return Ok(Healed::Done); // There is nothing to undo or to wait for.
        }
        let node = from_ref(&self.node);
        cx.cluster.kill(node).await?;
        if let Some(exit) = cx.cluster.disk(&self.node)?.poll_exit_on_bad_data()? {
            cx.evidence.note("after its start", exit.to_string());
        }
        cx.cluster.disk(&self.node)?.erase()?;
        Healed::restart(node, cx.cluster).await
    }
}

/// Replaces the data of a killed node with that of another cluster. Returns how many of its keys are deleted there.
async fn replace_with_foreign(mut disk: Disk<'_>) -> Result<usize> {
    let keys = foreign_cluster::sample_keys(&disk.node().data);
    disk.erase()?;
    let config = read_config(disk.node())?;
    let result = foreign_cluster::populate_data_dir(config, &keys).await;
    result.context("failed to create the data directory of another cluster")?;
    disk.allow_exit_on_bad_data(); // If the node now rejects its data and exits, that does not count as a crash.
    Ok(keys.len())
}
