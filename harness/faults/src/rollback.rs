//! Copies a node's data directory, and later restarts the node on that old copy.
//!
//! The node is paused during the copy, which is therefore a state that a kill could have left. A
//! server that notices the rollback may exit instead of catching up. That is safe and no crash: it
//! then gets an empty directory, as after a wipe.

use std::slice::from_ref;

use super::prelude::*;

/// The `rollback` fault: restarts one node on an old copy of its data.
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
        selects: NodeSelection::ONE_DISK,
        tags: &[FaultTag::ReservesNodes, FaultTag::LosesDisk, FaultTag::RestoresOldData],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &CommonOptions, suite: &Suite, at: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, at)
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_each(cx, rng)
    }

    fn nemesis(node: String) -> Rollback {
        Rollback { node, stage: Stage::Idle }
    }
}

const OUTCOME: &str = "on the old copy";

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
        let copied = cx.cluster.disk(&self.node)?.save_copy();
        cx.cluster.resume(&self.node).await?;
        let copied = copied?;
        cx.evidence.note("files copied", copied.files);
        cx.evidence.note("bytes copied", copied.bytes);
        self.stage = Stage::Copied;
        Ok(())
    }

    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        if self.stage != Stage::Copied {
            return Ok(Healed::Over);
        }
        if !kill_node(&mut cx, &self.node).await? {
            return Ok(Healed::Over);
        }
        let changed = cx.cluster.disk(&self.node)?.roll_back()?;
        cx.evidence.set_effective(changed > 0);
        cx.evidence.note("files rolled back", changed);
        self.stage = Stage::Restored;
        Healed::restart(from_ref(&self.node), cx.cluster).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if self.stage == Stage::Restored
            && let Some(exit) = cx.cluster.disk(&self.node)?.exit_on_old_copy()?
        {
            self.stage = Stage::Idle;
            cx.evidence.note(OUTCOME, format!("{exit}; restarted with an empty directory"));
            cx.cluster.disk(&self.node)?.erase()?;
            cx.cluster.restart(from_ref(&self.node)).await?;
        }
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.stage != Stage::Restored
    }

    async fn measure(&mut self, cx: FaultContext<'_>) -> Result<()> {
        // An exit that was excused since the last poll must still lead to a restart.
        self.poll(FaultContext { fault: cx.fault, cluster: cx.cluster, evidence: cx.evidence })
            .await?;
        if self.stage == Stage::Restored {
            cx.evidence.note(OUTCOME, "it kept running");
        }
        cx.cluster.disk(&self.node)?.end_rollback();
        Ok(())
    }
}
