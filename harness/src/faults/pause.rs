//! Pauses nodes (SIGSTOP), and continues them (SIGCONT).
//!
//! The evidence is the state of every thread, as the kernel reports it.

use std::collections::BTreeMap;

use sandbox::process::StateEvidence;

use super::prelude::*;

pub(super) struct Pause(Vec<String>);

impl Fault for Pause {
    type Options = ProcessSpec;
    type Act = Vec<String>;

    const MANUAL: Manual = Manual {
        kind: "pause",
        what: "Nodes are paused (SIGSTOP), and later resumed (SIGCONT).",
        evidence: "the state of every thread, as the kernel reports it",
        example: "pause: { nodes: [n1, n2], after-operations: 500, lasting: 1s }",
    };
    const TAGS: &[Tag] = &[Tag::HoldsNodes, Tag::SharesNodes, Tag::CausesTimeouts];
    const OFFERS: &[Offer] = &[("pause", 2, "every: 700ms, lasting: 1200ms")];

    fn draw(spec: &ProcessSpec, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<TimedAct> {
        spec.draw_group(scene, rng, Act::Pause)
    }

    fn is_outage(spec: &ProcessSpec) -> bool {
        spec.at_once != AtOnce::All
    }

    fn action(nodes: Vec<String>) -> impl Executable {
        Pause(nodes)
    }
}

#[async_trait]
impl FaultAction for Pause {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let mut states = BTreeMap::new();
        for node in &self.0 {
            states.insert(node.clone(), describe(cx.cluster.pause(node).await?));
        }
        let is_stopped = |states: &String| states.chars().all(|state| state == 'T');
        cx.evidence.set_effective(states.values().any(is_stopped));
        cx.evidence.note_each("threads while paused", &states);
        Ok(())
    }

    /// Pauses the nodes now, if another fault still held them when this one began.
    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if cx.evidence.shows_effect() { Ok(()) } else { self.inject(cx).await }
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let mut states = BTreeMap::new();
        for node in &self.0 {
            states.insert(node.clone(), describe(cx.cluster.resume(node).await?));
        }
        cx.evidence.note_each("threads when resumed", &states);
        Ok(Healed::Over)
    }
}

fn describe(seen: Option<StateEvidence>) -> String {
    seen.map_or_else(|| NOT_RUNNING.to_owned(), |seen| seen.states)
}
