//! The fault `swap-disks`: restarts two nodes on each other's data directories.
//!
//! In production this happens when an operator mounts the wrong volume, or a container gets another's volume claim. A
//! store that notices refuses to start, its operator swaps the disks back, and nothing is lost. A store that starts
//! anyway answers for keys that its disk never held. The disks then stay swapped, and the checkers look for lost data.
//!
//! The fault first waits up to 3 s for both nodes to answer, which shows that each has written its name to its disk.
//! The fault scheduler is blocked meanwhile, so another fault planned for that time may start too late to take effect.

use std::collections::BTreeMap;

use cluster::StartOutcome;
use faults::prelude::*;

use crate::target::REJECTS_FOREIGN_DISK;

fault_options! {
    /// Parameters of swapped disks.
    pub struct SwapSpec {}
}

/// Swaps the data directories of two nodes. In a plan, an injection of this fault (its `Act`) is just the two names.
pub struct SwapDisks {
    nodes: Vec<String>,
    /// Whether a node refused to start, so that an operator would notice the mistake.
    has_refused: bool,
}

impl Fault for SwapDisks {
    type Options = SwapSpec;
    type Act = Vec<String>;
    type Nemesis = SwapDisks;

    const INFO: FaultInfo = FaultInfo {
        name: "swap-disks",
        about: "Two nodes are shut down, and started on each other's data. If one refuses to start, \
            both get their own data back at the end. If both start, the data stays swapped. \
            Nothing is swapped if one of them does not run, or does not answer within 3 s.",
        evidence: "whether each node started on the other's data, or the error with which it \
            refused",
        example: "swap-disks: { nodes: [n1, n4], at: 5s, lasting: 2s }",
        requires: &[REJECTS_FOREIGN_DISK], // The target's data directories must name the node that owns them.
        node_selection: NodeSelection::FaultDecides(
            "has no effect, because exactly two nodes swap their disks",
        ),
        nodes_help: "Two of these, or a single one and any other; default: any two.",
        tags: &[FaultTag::ReservesNodes, FaultTag::NeedsOneMachine, FaultTag::AssumesFixedMembers],
        explore_presets: &[("swapped disks", /* weight */ 1, "at: 1s, lasting: 500ms")],
    };

    fn validate(_: &SwapSpec, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if suite.cluster.nodes < 2 {
            return Err(ValidationError::at(path, "needs a cluster of at least two nodes"));
        }
        Ok(())
    }

    fn draw(spec: &SwapSpec, cx: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> TimedActs<Self> {
        // Each `choose_nodes` picks one node. The second is any other node, unless the suite names several candidates.
        let mut pair = spec.common().choose_nodes(cx, rng);
        let mut nodes =
            if spec.nodes.len() < 2 { cx.suite.node_names() } else { spec.nodes.clone() };
        nodes.retain(|node| !pair.contains(node));
        pair.extend(CommonOptions { nodes, ..spec.common() }.choose_nodes(cx, rng));
        pair.sort_unstable();
        // The *window* is the period that the suite schedules for this fault. The swap lasts for all of it.
        if pair.len() == 2 { vec![cx.for_whole_window(pair)] } else { Vec::new() }
    }

    fn nemesis(nodes: Vec<String>) -> SwapDisks {
        SwapDisks { nodes, has_refused: false }
    }
}

impl SwapDisks {
    fn swap(&self, cx: &mut FaultContext<'_>) -> Result<()> {
        let [one, other] = &self.nodes[..] else { return Ok(()) };
        cx.cluster.swap_disks(one, other)
    }
}

#[async_trait]
impl Nemesis for SwapDisks {
    async fn inject(&mut self, mut cx: FaultContext<'_>) -> Result<()> {
        // A node that is still starting may not have written its name to its disk yet. After a swap, the other node
        // would write its own name there, and the rightful owner could never start on that disk again.
        if let Some(slow_node) = cx.cluster.wait_for_starts(&self.nodes).await? {
            cx.evidence.note("not swapped", format!("{slow_node} did not answer"));
            return Ok(());
        }
        let exits = cx.cluster.stop_gracefully(&self.nodes).await?;
        if exits.values().any(Option::is_none) {
            // One node was already down, for example after a kill. Restart the other one on its own disk.
            let stopped = exits.into_iter().filter_map(|(node, exit)| exit.map(|_| node));
            cx.cluster.restart(&stopped.collect::<Vec<_>>()).await?;
            cx.evidence.note("not swapped", format!("one of them was {NOT_RUNNING}"));
            return Ok(());
        }
        self.swap(&mut cx)?;
        cx.evidence.set_effective(true);
        let starts = cx.cluster.start_and_watch(&self.nodes).await?;
        self.has_refused = starts.values().any(|start| matches!(start, StartOutcome::Refused(_)));
        let outcome: BTreeMap<String, String> =
            starts.into_iter().map(|(node, start)| (node, describe_start(start))).collect();
        cx.evidence.note_each("with the other's disk", &outcome);
        Ok(())
    }

    /// Swaps the disks back only if a node refused to start. If both nodes run, an operator would not notice.
    async fn heal(&mut self, mut cx: FaultContext<'_>) -> Result<Healed> {
        if !self.has_refused {
            return Ok(Healed::Done); // The fault has ended, and there is no restart to wait for.
        }
        cx.cluster.stop_gracefully(&self.nodes).await?;
        self.swap(&mut cx)?;
        cx.evidence.note("at the end", "each was started on its own disk");
        Healed::restart(&self.nodes, cx.cluster).await
    }
}

fn describe_start(start: StartOutcome) -> String {
    match start {
        StartOutcome::Running => "it started, and answers".to_owned(),
        StartOutcome::Refused(why) => {
            format!("refused to start on another node's disk: {why}")
        }
        StartOutcome::Unknown => "neither answered nor refused".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use plan::Plan;
    use plan::suite::smoke_suite_with;

    use super::*;

    fn read(swap: &str) -> Result<Suite, String> {
        smoke_suite_with("", &[&format!("swap-disks: {{ {swap} lasting: 1s }}")])
    }

    #[test]
    fn it_takes_two_different_nodes() {
        for (nodes, expected) in [
            ("[n1, n2], at-once: all", "at-once: has no effect"),
            ("[n1, n1]", "nodes[1]: node `n1` is named twice"),
            ("[n1, n9]", "nodes[1]: there is no node `n9`"),
        ] {
            let refused = read(&format!("nodes: {nodes}, at: 1s,")).expect_err("a mistake");
            assert!(refused.contains(&format!("faults[0].swap-disks.{expected}")), "{refused}");
        }
    }

    #[test]
    fn where_no_nodes_are_named_any_two_are_drawn() {
        let suite = read("every: 1s,").unwrap_or_else(|error| panic!("{error}"));
        let faults = (0..20).flat_map(|seed| Plan::resolve(suite.clone(), seed).faults);
        let pairs: std::collections::BTreeSet<Vec<String>> =
            faults.map(|fault| fault.act.subjects.clone()).collect();
        assert!(pairs.iter().all(|pair| pair.len() == 2 && pair[0] < pair[1]), "{pairs:?}");
        assert_eq!(pairs.len(), 10, "all pairs of five nodes: {pairs:?}");
    }
}
