//! Faults that kill a node repeatedly, at different stages of its start.
//!
//! During a start a node does much disk work that is not finished: the log is half replayed, or a
//! manifest was just written. A supervisor that restarts a process which does not answer kills it
//! at exactly that time.

use super::prelude::*;

/// The shortest mean duration. The second kill comes after 50 ms, and a fault may last only half of
/// its mean.
const LASTING_MIN: Duration = Duration::from_millis(200);

/// The `crash-loop` fault: kills and restarts one node repeatedly.
pub struct CrashLoop {
    node: Vec<String>,
    kills: u64,
    /// Polls since the last kill, which come about every 50 ms.
    polls: u64,
}

impl Fault for CrashLoop {
    type Options = CommonOptions;
    type Act = String;
    type Nemesis = CrashLoop;

    const INFO: FaultInfo = FaultInfo {
        name: "crash-loop",
        about: "A node is killed and restarted again and again. It lives for 50, 100, 50, 200, 50, 100, \
            50, 400 ms and so on, so that kills hit the recovery of quick and slow servers alike.",
        evidence: "how often it was killed",
        example: "crash-loop: { every: 4s, lasting: 500ms }",
        tags: &[FaultTag::ReservesNodes],
        explore_presets: &[("kills while starting", 1, "every: 1s, lasting: 600ms")],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &CommonOptions, _: &Suite, at: &[PathSegment]) -> ValidationResult {
        if spec.lasting < LASTING_MIN {
            let message = format!("is too short to kill twice: at least {LASTING_MIN:?}");
            return Err(invalid_key(at, "lasting", message));
        }
        Ok(())
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_each(cx, rng)
    }

    fn nemesis(node: String) -> CrashLoop {
        CrashLoop { node: vec![node], kills: 0, polls: 0 }
    }
}

impl CrashLoop {
    /// Kills the node, and starts it without waiting. Does nothing if another fault has ended the
    /// node.
    async fn kill_and_start(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let exits = cx.cluster.kill(&self.node).await?;
        if exits.values().any(Option::is_some) {
            self.kills += 1;
            cx.cluster.restart(&self.node).await?;
        }
        // The first kill is an ordinary one. The effect of a crash loop is kills during a start.
        cx.evidence.set_effective(self.kills > 1);
        cx.evidence.note("kills", self.kills);
        Ok(())
    }
}

#[async_trait]
impl Nemesis for CrashLoop {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.kill_and_start(cx).await
    }

    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        self.polls += 1;
        // With a fixed lifetime, a server that takes longer to load would never reach its files.
        if self.polls < 1 << self.kills.max(1).trailing_zeros() {
            return Ok(());
        }
        self.polls = 0;
        self.kill_and_start(cx).await
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if self.kills == 0 {
            cx.evidence.note("after the last start", NOT_RUNNING);
            return Ok(Healed::Over);
        }
        Ok(Healed::Started(self.node.clone()))
    }
}
