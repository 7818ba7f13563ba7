//! Faults that delete the data of a node for good, one node at a time.
//!
//! With W = 2, an acknowledged write is on two replicas, so it survives the loss of any one disk.
//! It cannot survive the loss of the second disk before the first node has fetched its data back.
//! No store could keep it, so such a run would prove nothing. Therefore a wipe waits while another
//! one is unfinished, or while any node reports that it has yet to catch up (which may have other
//! reasons). It waits at most until its planned end. Then it is cancelled, and the history records
//! the reason.
//!
//! A node that does not answer, but whose data was not deleted (it is killed, paused or partitioned),
//! does not delay a wipe: what it acknowledged is still on its disk.
//!
//! ```text
//! requested ── free ──► killed, erased ── planned end ──► started ── caught up ──► ended
//!     └─ held back ── free in time ──┘
//!             └─ planned end ──► cancelled
//! ```

use super::prelude::*;

/// The `wipe` fault: restarts one node with an empty data directory.
pub struct Wipe {
    node: Vec<String>,
    /// Whether this fault killed the node, and must start it again.
    has_killed: bool,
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
        selects: NodeSelection::ONE_DISK,
        tags: &[FaultTag::ReservesNodes, FaultTag::LosesDisk],
        explore_presets: &[("lost disk", 6, "every: 1200ms, lasting: 300ms")],
        ..FaultInfo::DEFAULT
    };

    fn validate(_: &CommonOptions, suite: &Suite, at: &[PathSegment]) -> ValidationResult {
        CommonOptions::validate_disk_loss(suite, at)
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_each(cx, rng)
    }

    fn nemesis(node: String) -> Wipe {
        Wipe { node: vec![node], has_killed: false }
    }
}

#[async_trait]
impl Nemesis for Wipe {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        self.has_killed = kill_node(&mut cx, &self.node[0]).await?;
        if self.has_killed {
            let erased = cx.cluster.disk(&self.node[0])?.erase()?;
            cx.evidence.set_effective(erased.files > 0);
            cx.evidence.note("files removed", erased.files);
            cx.evidence.note("bytes removed", erased.bytes);
        }
        Ok(())
    }

    /// Starts the node again. Before that, checks that its directory is still empty.
    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.has_killed {
            return Ok(Healed::Over);
        }
        let entries = cx.cluster.disk(&self.node[0])?.count_entries()?;
        let was_erased = cx.evidence.shows_effect();
        cx.evidence.set_effective(was_erased && entries == 0);
        cx.evidence.note("entries on disk at the restart", entries);
        Healed::restart(&self.node, cx.cluster).await
    }
}
