//! The `crash-loop` fault: kills a node repeatedly, at different stages of its start-up.
//!
//! A starting node has unfinished work on disk, such as a half-replayed log or a new manifest. In production, a
//! supervisor that restarts unresponsive processes kills it at exactly that time.

use std::slice::from_ref;

use super::prelude::*;

/// The minimum of the option `lasting`. Each injection gets a random duration, which may be only half of `lasting`.
/// That must still be enough for the second kill, which comes 50 ms after the first.
const LASTING_MIN: Duration = Duration::from_millis(200);

/// One active `crash-loop` fault. The plan stores only the node's name for it (`Fault::Act`).
pub struct CrashLoop {
    node: String,
    kills: u64,
    /// How often `poll` was called since the last kill. The calls are about 50 ms apart.
    polls_since_kill: u64,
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
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("kills while starting", 1, "every: 1s, lasting: 600ms")],
        ..FaultInfo::DEFAULT
    };

    fn validate(spec: &CommonOptions, _: &Suite, path: &[PathSegment]) -> ValidationResult {
        if spec.lasting < LASTING_MIN {
            let message = format!("is too short to kill twice: at least {LASTING_MIN:?}");
            return Err(invalid_key(path, "lasting", message));
        }
        Ok(())
    }

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_act_per_node(cx, rng)
    }

    fn nemesis(node: String) -> CrashLoop {
        CrashLoop { node, kills: 0, polls_since_kill: 0 }
    }
}

impl CrashLoop {
    /// Kills the node and restarts it, without waiting until it is ready. Does nothing if the node is already down.
    async fn kill_and_start(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let exit_statuses = cx.cluster.kill(from_ref(&self.node)).await?;
        if exit_statuses.values().any(Option::is_some) {
            self.kills += 1;
            cx.cluster.restart(from_ref(&self.node)).await?;
        }
        // The fault has an effect only from the second kill on, which is the first that hits a starting node.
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
        self.polls_since_kill += 1;
        // Uptimes are 1, 2, 1, 4, 1, 2, 1, 8, … polls, so that even a slow server sometimes reaches its recovery.
        let uptime_in_polls: u64 = 1 << self.kills.max(1).trailing_zeros();
        if self.polls_since_kill < uptime_in_polls {
            return Ok(());
        }
        self.polls_since_kill = 0;
        self.kill_and_start(cx).await
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        if self.kills == 0 {
            cx.evidence.note("after the last start", NOT_RUNNING);
            return Ok(Healed::Done);
        }
        Ok(Healed::Started(vec![self.node.clone()]))
    }
}
