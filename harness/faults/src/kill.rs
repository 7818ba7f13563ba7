//! The `kill` fault: kills nodes with SIGKILL, and restarts them with their data when the fault ends (is *healed*).
//!
//! All signals are sent before any exit is awaited, so that no node can react to the death of another.

use super::prelude::*;

/// The state of one active `kill` fault. For each injection, the plan stores the nodes to kill (`Fault::Act`).
pub struct Kill {
    nodes: Vec<String>,
    /// The nodes that this fault has killed and must restart. It leaves out nodes that were already down.
    killed: Vec<String>,
}

impl Fault for Kill {
    type Options = CommonOptions;
    type Act = Vec<String>;
    type Nemesis = Kill;

    const INFO: FaultInfo = FaultInfo {
        name: "kill",
        about: "Nodes are killed (SIGKILL), and restarted with their data. Writes without an \
            fsync survive, because the page cache outlives the process.",
        evidence: "the wait status of each process",
        example: "kill: { at-once: all, every: 3s, lasting: 500ms }",
        tags: &[FaultTag::ReservesNodes, FaultTag::SharesNodes],
        // The variants that `schism explore` draws: (label, relative frequency, options in YAML).
        explore_presets: &[
            ("kill one", 4, "every: 800ms, lasting: 500ms"),
            ("kill one node again and again", 2, "nodes: [n1], every: 600ms, lasting: 100ms"),
            ("kill most", 1, "at-once: majority, every: 900ms, lasting: 1s"),
            ("kill all", 2, "at-once: all, every: 1200ms, lasting: 100ms"),
        ],
        ..FaultInfo::DEFAULT
    };

    fn draw(spec: &CommonOptions, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        spec.draw_group_act(cx, rng, |nodes| nodes)
    }

    fn describe_options(spec: &CommonOptions) -> OptionsInfo {
        // It is an outage if some nodes keep running, because the killed ones then miss writes. `targeting` tells
        // `schism explore` how to aim the fault at a node: kill it alone, or kill a majority that includes it.
        let is_majority = spec.at_once == AtOnce::Majority;
        let targeting = if is_majority { Targeting::Majority } else { Targeting::Node };
        OptionsInfo { is_outage: spec.at_once != AtOnce::All, targeting, ..OptionsInfo::default() }
    }

    fn nemesis(nodes: Vec<String>) -> Kill {
        Kill { nodes, killed: Vec::new() }
    }
}

#[async_trait]
impl Nemesis for Kill {
    async fn inject(&mut self, cx: FaultContext<'_>) -> Result<()> {
        let exits = cx.cluster.kill(&self.nodes).await?;
        let killed = exits.iter().filter(|(_, exit)| exit.is_some());
        self.killed = killed.map(|(node, _)| node.clone()).collect();
        cx.evidence.set_effective(!self.killed.is_empty());
        let describe_exit =
            |exit: Option<_>| exit.map_or(NOT_RUNNING.to_owned(), |status| format!("{status}"));
        let outcome = exits.into_iter().map(|(node, exit)| (node, describe_exit(exit))).collect();
        cx.evidence.note_each("exit", &outcome);
        Ok(())
    }

    /// Retries the kill if all nodes were still down from another fault when this fault began.
    async fn poll(&mut self, cx: FaultContext<'_>) -> Result<()> {
        if self.killed.is_empty() { self.inject(cx).await } else { Ok(()) }
    }

    async fn heal(&mut self, cx: FaultContext<'_>) -> Result<Healed> {
        Healed::restart(&self.killed, cx.cluster).await
    }
}
