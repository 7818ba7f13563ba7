//! The `slow-start` fault: kills a node, and slows down its next start by pausing and resuming it in turns.
//!
//! The node accepts connections but hardly answers, so its peers consider it up long before it has recovered.
//! `cx.evidence` records whether the fault took effect, for the run's report.

use std::slice::from_ref;

use super::prelude::*;

/// The state of one active `slow-start` fault. For each injection, the plan stores the node's name (`Fault::Act`).
pub struct SlowStart {
    node: String,
    /// False if the node was already down when the fault began. The fault then does nothing.
    has_killed: bool,
    is_paused: bool,
    pause_count: u64,
}

impl Fault for SlowStart {
    type Options = CommonOptions;
    type Act = String;
    type Nemesis = SlowStart;

    const INFO: FaultInfo = FaultInfo {
        name: "slow-start",
        about: "A node is killed, and its next start is slow: it is repeatedly paused and \
            resumed, so that it listens long before it answers.",
        evidence: "how often it was seen stopped",
        example: "slow-start: { every: 4s, lasting: 1s }",
        tags: &[FaultTag::ReservesNodes], // No other fault that controls processes may use the same node.
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("slow start", 1, "every: 1s, lasting: 800ms")],
        ..FaultInfo::DEFAULT
    };

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> SlowStart {
        SlowStart { node, has_killed: false, is_paused: false, pause_count: 0 }
    }
}

impl SlowStart {
    /// Pauses a running node, or resumes a paused one. The scheduler repeats this through `poll` until `heal`.
    async fn toggle_pause(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if !self.has_killed {
            return Ok(());
        }
        if self.is_paused {
            cx.cluster.resume(&self.node).await?;
        } else if cx.cluster.pause(&self.node).await?.is_some() {
            self.pause_count += 1; // `pause` returns `None` if the process has already exited.
        }
        self.is_paused = !self.is_paused;
        cx.evidence.set_effective(self.pause_count > 0);
        cx.evidence.note("times it was stopped", self.pause_count);
        Ok(())
    }
}

#[async_trait]
impl Nemesis for SlowStart {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let exits = cx.cluster.kill(from_ref(&self.node)).await?;
        self.has_killed = exits.values().any(Option::is_some); // A node that was already down has no exit status.
        if self.has_killed {
            cx.cluster.restart(from_ref(&self.node)).await?;
        }
        self.toggle_pause(cx).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.toggle_pause(cx).await
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.has_killed {
            cx.evidence.note("after its restart", NOT_RUNNING);
            return Ok(Healed::Done); // There is nothing to wait for.
        }
        cx.cluster.resume(&self.node).await?;
        Ok(Healed::Started(vec![self.node.clone()])) // The scheduler now waits until the node answers.
    }
}
