//! Kills a node, and slows down its next start.
//!
//! From its start on, the node is paused and continued in turns. So it listens but hardly answers,
//! and recovers too slowly. Other nodes believe that it is back long before it is.

use super::prelude::*;

pub struct SlowStart {
    node: Vec<String>,
    owns_kill: bool,
    is_stopped: bool,
    stops: u64,
}

impl Fault for SlowStart {
    type Options = ProcessSpec;
    type Act = String;
    type Nemesis = SlowStart;

    const INFO: FaultInfo = FaultInfo {
        name: "slow-start",
        about: "A node is killed, and its next start is slow: it is repeatedly paused and \
            resumed, so that it listens long before it answers.",
        evidence: "how often it was seen stopped",
        example: "slow-start: { every: 4s, lasting: 1s }",
        tags: &[FaultTag::HoldsNodes],
        offers: &[("slow start", 1, "every: 1s, lasting: 800ms")],
        ..FaultInfo::DEFAULT
    };

    fn draw(
        spec: &ProcessSpec,
        scene: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<Self::Act>> {
        spec.draw_each(scene, rng)
    }

    fn nemesis(node: String) -> SlowStart {
        SlowStart { node: vec![node], owns_kill: false, is_stopped: false, stops: 0 }
    }
}

impl SlowStart {
    /// Pauses the node if it is running, or continues it if it is paused.
    async fn turn(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if !self.owns_kill {
            return Ok(());
        }
        if self.is_stopped {
            cx.cluster.resume(&self.node[0]).await?;
        } else if cx.cluster.pause(&self.node[0]).await?.is_some() {
            self.stops += 1;
        }
        self.is_stopped = !self.is_stopped;
        cx.evidence.set_effective(self.stops > 0);
        cx.evidence.note("times it was stopped", self.stops);
        Ok(())
    }
}

#[async_trait]
impl Nemesis for SlowStart {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let exits = cx.cluster.kill(&self.node).await?;
        self.owns_kill = exits.values().any(Option::is_some);
        if self.owns_kill {
            cx.cluster.restart(&self.node).await?;
        }
        self.turn(cx).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.turn(cx).await
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if !self.owns_kill {
            cx.evidence.note("after its restart", NOT_RUNNING);
            return Ok(Healed::Over);
        }
        cx.cluster.resume(&self.node[0]).await?;
        Ok(Healed::Started(self.node.clone()))
    }
}
