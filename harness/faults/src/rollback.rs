//! The `rollback` fault: copies a node's data directory, and restarts the node on that old copy when the fault ends.
//!
//! The node is paused during the copy, so a kill could have left the same state. The restarted server may fetch the
//! missing writes (*catch up*). If it exits instead, we do not report a crash, and restart it with an empty directory.

use std::slice::from_ref;

use super::prelude::*;

/// The state of one active `rollback` fault. The plan stores only the node's name for it (`Fault::Act`).
pub struct Rollback {
    node: String,
    stage: Stage,
}

impl Fault for Rollback {
    type Options = CommonOptions;
    type Act = String;
    type Nemesis = Rollback;

    const INFO: FaultInfo = FaultInfo {
        name: "rollback",
        about: "A node is restored from an old copy of its data. The copy is made at the beginning, \
            during a short pause. At the end the node is killed and started on the copy. If it \
            exits before it has caught up, it gets an empty directory. This counts as a lost disk: \
            a write needs a second replica to survive, and no other disk is lost meanwhile.",
        evidence: "files and bytes copied, wait status, files that had changed since the copy, \
            whether the node kept running, time to catch up",
        example: "rollback: { every: 4s, lasting: 2s }",
        node_selection: NodeSelection::ONE_DISK,
        tags: &[FaultTag::ReservesNodes, FaultTag::LosesDisk, FaultTag::RestoresOldData],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &CommonOptions, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, path)
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> Rollback {
        Rollback { node, stage: Stage::Idle }
    }
}

const OUTCOME_EVIDENCE_KEY: &str = "on the old copy";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Idle,
    Copied,
    /// The node was started on the copy, and has neither caught up nor exited.
    Restored,
}

#[async_trait]
impl Nemesis for Rollback {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if cx.cluster.pause(&self.node).await?.is_none() {
            cx.evidence.note("files copied", NOT_RUNNING);
            return Ok(());
        }
        let copy_result = cx.cluster.disk(&self.node)?.save_copy();
        cx.cluster.resume(&self.node).await?;
        let copied = copy_result?;
        cx.evidence.note("files copied", copied.files);
        cx.evidence.note("bytes copied", copied.bytes);
        self.stage = Stage::Copied;
        Ok(())
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        if self.stage != Stage::Copied || !kill_node(&mut cx, &self.node).await? {
            return Ok(Healed::Done);
        }
        let changed_files = cx.cluster.disk(&self.node)?.roll_back()?;
        cx.evidence.set_effective(changed_files > 0);
        cx.evidence.note("files rolled back", changed_files);
        self.stage = Stage::Restored;
        Healed::restart(from_ref(&self.node), cx.cluster).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if self.stage == Stage::Restored
            && let Some(exit) = cx.cluster.disk(&self.node)?.poll_exit_on_bad_data()?
        {
            self.stage = Stage::Idle;
            cx.evidence
                .note(OUTCOME_EVIDENCE_KEY, format!("{exit}; restarted with an empty directory"));
            cx.cluster.disk(&self.node)?.erase()?;
            cx.cluster.restart(from_ref(&self.node)).await?;
        }
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.stage != Stage::Restored
    }

    /// Runs after `heal`, once the restarted node answers again.
    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        // The node may have exited on the old copy since the last poll, and must then still be restarted.
        self.poll(FaultContext { fault: cx.fault, cluster: cx.cluster, evidence: cx.evidence })
            .await?;
        if self.stage == Stage::Restored {
            cx.evidence.note(OUTCOME_EVIDENCE_KEY, "it kept running");
        }
        cx.cluster.disk(&self.node)?.end_rollback();
        Ok(())
    }
}
