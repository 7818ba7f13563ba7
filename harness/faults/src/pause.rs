//! The `pause` fault: stops nodes with SIGSTOP, and resumes them with SIGCONT.
//!
//! As *evidence* that the pause took effect, it records each thread's state in the kernel, where `T` means stopped.

use std::collections::BTreeMap;

use sandbox::process::StateEvidence;

use super::prelude::*;

/// Pauses the nodes with these names. A plan stores each pause (an `Act`) as this list of names.
pub struct Pause(Vec<String>);

impl Fault for Pause {
    type Options = CommonOptions;
    type Act = Vec<String>;
    type Nemesis = Pause;

    const INFO: FaultInfo = FaultInfo {
        name: "pause",
        about: "Nodes are paused (SIGSTOP), and later resumed (SIGCONT).",
        evidence: "the state of every thread, as the kernel reports it",
        example: "pause: { nodes: [n1, n2], after-operations: 500, lasting: 1s }",
        // `ReservesNodes` keeps other faults off the paused nodes. `SharesNodes` lifts that within a scripted scenario.
        tags: &[FaultTag::ReservesNodes, FaultTag::SharesNodes, FaultTag::CausesTimeouts],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[("pause", 2, "every: 700ms, lasting: 1200ms")],
        ..FaultInfo::DEFAULT
    };

    /// Plans one pause of all chosen nodes together. The option `at_once` says how many nodes are chosen.
    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_group_act(cx, rng, |nodes| nodes)
    }

    fn describe_options(spec: &CommonOptions) -> OptionsInfo {
        // An *outage* makes some nodes miss writes that the others accept, which is not so if all nodes are paused.
        // `schism explore` uses outages to time its next fault while those nodes fetch the missed writes.
        OptionsInfo { is_outage: spec.at_once != AtOnce::All, ..OptionsInfo::default() }
    }

    fn nemesis(nodes: Vec<String>) -> Pause {
        Pause(nodes)
    }
}

#[async_trait]
impl Nemesis for Pause {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let mut states = BTreeMap::new();
        for node in &self.0 {
            states.insert(node.clone(), thread_states(cx.cluster.pause(node).await?));
        }
        let is_stopped = |threads: &String| threads.chars().all(|state| state == 'T');
        cx.evidence.set_effective(states.values().any(is_stopped));
        cx.evidence.note_each("threads while paused", &states);
        Ok(())
    }

    /// Retries the pause if all nodes were still down from another fault when this fault began.
    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if cx.evidence.shows_effect() { Ok(()) } else { self.inject(cx).await }
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        let mut states = BTreeMap::new();
        for node in &self.0 {
            states.insert(node.clone(), thread_states(cx.cluster.resume(node).await?));
        }
        cx.evidence.note_each("threads when resumed", &states);
        Ok(Healed::Done) // The fault has ended, and there is no recovery to wait for.
    }
}

fn thread_states(evidence: Option<StateEvidence>) -> String {
    evidence.map_or_else(|| NOT_RUNNING.to_owned(), |evidence| evidence.states)
}
