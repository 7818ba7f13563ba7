//! The `wipe` fault: kills a node, deletes its data, and restarts it with an empty directory when the fault ends.
//!
//! A wiped node must *catch up*: copy its data back from other replicas. A second wipe before then could destroy the
//! last copy of a write. So the scheduler delays a wipe until the previous one is over and no node reports that it is
//! still catching up. If the wipe's planned end passes meanwhile, the wipe is cancelled.
//!
//! A killed, paused or partitioned node does not delay a wipe, because its acknowledged writes are still on its disk.

use super::prelude::*;

/// Carries out one wipe. The plan stores only the node's name for it, as the `Act` type below.
pub struct Wipe {
    node: String,
    /// Whether this fault killed the node, and must start it again.
    has_killed_node: bool,
}

impl Fault for Wipe {
    type Options = CommonOptions;
    type Act = String;
    type Nemesis = Wipe;

    const INFO: FaultInfo = FaultInfo {
        name: "wipe",
        about: "A node is killed, loses its data permanently, and is restarted with an empty \
            directory. No second node is wiped before the first has caught up with the other \
            replicas.",
        evidence: "wait status, files and bytes removed, files found at the restart, time to catch \
            up",
        example: "wipe: { every: 4s, lasting: 500ms }",
        node_selection: NodeSelection::ONE_DISK,
        tags: &[FaultTag::ReservesNodes, FaultTag::LosesDisk],
        // `schism explore`, the random search for failures, picks from these: (label, weight, options in YAML).
        explore_presets: &[("lost disk", 6, "every: 1200ms, lasting: 300ms")],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &CommonOptions, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, path)
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> Wipe {
        Wipe { node, has_killed_node: false }
    }
}

#[async_trait]
impl Nemesis for Wipe {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.has_killed_node = kill_node(&mut cx, &self.node).await?;
        if self.has_killed_node {
            let erased = cx.cluster.disk(&self.node)?.erase()?;
            cx.evidence.set_effective(erased.files > 0);
            cx.evidence.note("files removed", erased.files);
            cx.evidence.note("bytes removed", erased.bytes);
        }
        Ok(())
    }

    /// Starts the node again. The fault counts as effective only if it removed files and the directory is still empty.
    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.has_killed_node {
            return Ok(Healed::Done);
        }
        let entries = cx.cluster.disk(&self.node)?.count_entries()?;
        let was_erased = cx.evidence.shows_effect();
        cx.evidence.set_effective(was_erased && entries == 0);
        cx.evidence.note("entries on disk at the restart", entries);
        Healed::restart(std::slice::from_ref(&self.node), cx.cluster).await
    }
}
