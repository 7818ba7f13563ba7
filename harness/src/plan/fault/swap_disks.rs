//! Faults that start two nodes on each other's data.
//!
//! In production this happens when an operator mounts the wrong volume, or a container gets the
//! volume claim of another. A store that notices refuses to start, its operator swaps the disks
//! back, and nothing is lost. A store that starts anyway answers for keys that its disk never held.
//! Then the disks stay swapped, as they would in production, and the checkers judge the result.

use rand::rngs::ChaCha8Rng;

use super::pace::timed;
use super::{Act, AtOnce, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::suite::{Mistake, Step, Suite, different_nodes};

timed! {
    /// Parameters of swapped disks.
    pub struct SwapSpec {
        /// The two nodes. Empty: any two, drawn from the seed.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
    }
}

/// Draws swapped disks as a suite asks for them.
pub(super) struct Swaps<'a>(pub &'a SwapSpec);

impl Swaps<'_> {
    /// Returns the parameters of an equivalent fault of one process, which is one of `nodes`.
    fn process(&self, nodes: Vec<String>) -> ProcessSpec {
        ProcessSpec::at(self.0.pace(), nodes, AtOnce::One)
    }
}

impl Family for Swaps<'_> {
    fn pace(&self) -> Pace {
        self.process(Vec::new()).pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let nodes = &self.0.nodes;
        if suite.cluster.nodes < 2 {
            return Err(Mistake::at(at, "needs a cluster of at least two nodes"));
        }
        let at_nodes = [at, &["nodes".into()]].concat();
        different_nodes(suite, nodes, &at_nodes)?;
        if !matches!(nodes.len(), 0 | 2) {
            return Err(Mistake::at(&at_nodes, format!("names two nodes, not {}", nodes.len())));
        }
        self.process(Vec::new()).validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let all = scene.suite.node_names();
        let mut left = if self.0.nodes.is_empty() { all } else { self.0.nodes.clone() };
        let mut pair = self.process(left.clone()).victims(scene, rng);
        left.retain(|node| !pair.contains(node));
        pair.extend(self.process(left).victims(scene, rng));
        pair.sort_unstable();
        if pair.len() == 2 { vec![scene.whole(Act::SwapDisks(pair))] } else { Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use crate::plan::suite::smoke_with;

    fn read(swap: &str) -> Result<Suite, String> {
        smoke_with("", &[&format!("swap-disks: {{ {swap} lasting: 1s }}")])
    }

    #[test]
    fn it_takes_two_different_nodes() {
        for (nodes, told) in [
            ("[n1]", "nodes: names two nodes, not 1"),
            ("[n1, n2, n3]", "nodes: names two nodes, not 3"),
            ("[n1, n1]", "nodes[1]: node `n1` is named twice"),
            ("[n1, n9]", "nodes[1]: there is no node `n9`"),
        ] {
            let refused = read(&format!("nodes: {nodes}, at: 1s,")).expect_err("a mistake");
            assert!(refused.contains(&format!("faults[0].swap-disks.{told}")), "{refused}");
        }
    }

    #[test]
    fn where_no_nodes_are_named_any_two_are_drawn() {
        let suite = read("every: 1s,").unwrap_or_else(|error| panic!("{error}"));
        let faults = (0..20).flat_map(|seed| Plan::resolve(suite.clone(), seed).faults);
        let pairs: std::collections::BTreeSet<Vec<String>> = faults
            .map(|fault| match fault.act {
                Act::SwapDisks(pair) => pair,
                other => panic!("{other:?}"),
            })
            .collect();
        assert!(pairs.iter().all(|pair| pair.len() == 2 && pair[0] < pair[1]), "{pairs:?}");
        assert_eq!(pairs.len(), 10, "all pairs of five nodes: {pairs:?}");
    }
}
