//! The fault `leftover-node`: a node restarts with an empty disk, isolated from its own cluster, while members of an
//! earlier cluster with the same name connect to it. This happens when a cluster is rebuilt and an old member still
//! runs. If the node joins the old cluster, it accepts writes that are lost when the operator wipes it again.

use std::slice::from_ref;

use anyhow::Context as _;
use faults::prelude::*;

use super::foreign_cluster::{self, StopLeftover};
use crate::keyspaces::read_config;
use crate::target::REJECTS_FOREIGN_DISK;

/// Carries out the fault: wipes and isolates `node`, and runs a *leftover* node, a member of the earlier cluster.
pub struct LeftoverNode {
    node: String,
    /// A future that stops the leftover node. It returns whether the leftover node ever connected to `node`.
    stop_leftover: Option<StopLeftover>,
}

impl Fault for LeftoverNode {
    type Options = CommonOptions;
    type Act = String; // The name of the node to wipe.
    type Nemesis = LeftoverNode;

    const INFO: FaultInfo = FaultInfo {
        name: "leftover-node",
        about: "A node loses its disk, and starts while it is isolated. Members of \
            an earlier cluster with the same name dial it. At the end the node is restarted with \
            an empty directory again, and the partition ends.",
        evidence: "wait status, whether its log names a leftover node, time to catch up",
        example: "leftover-node: { every: 4s, lasting: 3s }",
        requires: &[REJECTS_FOREIGN_DISK, Capability::Placement],
        node_selection: NodeSelection::ONE_DISK, // One node at a time: two disks may hold all copies of a write.
        tags: &[
            FaultTag::ReservesNodes, // No other fault may control the node's process meanwhile.
            FaultTag::LosesDisk,
            FaultTag::CutsLinks,
            FaultTag::NeedsOneMachine,
            FaultTag::AssumesFixedMembers, // `explore` does not combine it with membership changes.
        ],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &CommonOptions, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, path)
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> LeftoverNode {
        LeftoverNode { node, stop_leftover: None }
    }
}

#[async_trait]
impl Nemesis for LeftoverNode {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        let nodes = from_ref(&self.node);
        if !kill_node(&mut cx, &self.node).await? {
            return Ok(()); // The node was already down.
        }
        let all_nodes = cx.cluster.plan.suite.node_names();
        // A `Grudge`, as in Jepsen, lists the links to cut. `cx.fault` is the id by which `heal` restores them.
        cx.cluster.links().partition(cx.fault, &Grudge::isolate(&self.node, &all_nodes))?;
        let mut disk = cx.cluster.disk(&self.node)?;
        disk.erase()?;
        let (config, node_dir) = (read_config(disk.node())?, disk.node().local_directory.clone());
        let started = foreign_cluster::start_leftover(config, &node_dir).await;
        self.stop_leftover = Some(started.context("failed to start the leftover node")?);
        cx.cluster.start_and_watch(nodes).await?; // Waits until the node accepts or refuses its disk.
        Ok(())
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let Some(stop_leftover) = self.stop_leftover.take() else { return Ok(Healed::Done) };
        let nodes = from_ref(&self.node);
        cx.cluster.kill(nodes).await?;
        let has_connected = stop_leftover.await?;
        cx.evidence.note("the leftover node reached it", has_connected);
        cx.evidence.set_effective(has_connected);
        cx.cluster.disk(&self.node)?.erase()?;
        cx.cluster.links().heal(cx.fault)?;
        Healed::restart(nodes, cx.cluster).await
    }
}
