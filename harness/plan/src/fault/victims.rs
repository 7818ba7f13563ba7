//! Selects the nodes that a process fault, such as kill or pause, affects. An *act* is one planned injection of a
//! fault, and its *window* is the period for which it is planned. A process fault *reserves* its nodes during that
//! window, because, for example, a killed node cannot also be paused. Network faults ignore reservations.

use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{DrawContext, FaultTiming, TimedAct};
use crate::suite::{PathSegment, Suite, ValidationResult, bail_at};
use crate::{fault_options, shuffled};

fault_options! {
    /// Parameters of faults that kill or stop processes.
    pub struct CommonOptions {}
}

/// How many nodes a fault affects at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case", expecting = "one, minority, majority or all")]
pub enum AtOnce {
    /// One node.
    #[default]
    One,
    /// The largest minority.
    Minority,
    /// The smallest majority.
    Majority,
    /// All nodes.
    All,
}

impl AtOnce {
    /// Whether this is the default, which files omit.
    pub fn is_one(&self) -> bool {
        *self == AtOnce::One
    }

    /// Returns the number of affected nodes among this many candidates.
    pub fn count_among(self, nodes: usize) -> usize {
        match self {
            AtOnce::One => 1,
            AtOnce::Minority => (nodes.saturating_sub(1) / 2).max(1),
            AtOnce::Majority => nodes / 2 + 1,
            AtOnce::All => nodes,
        }
    }
}

impl CommonOptions {
    /// Returns the options of a fault with this timing. If `nodes` is empty, any node may be chosen.
    pub fn new(timing: FaultTiming, nodes: Vec<String>, at_once: AtOnce) -> CommonOptions {
        let FaultTiming { every, at, after_operations, lasting } = timing;
        CommonOptions { nodes, at_once, every, at, after_operations, lasting }
    }

    /// Validates a fault that destroys a disk. The cluster needs a second node from which the data can be recovered.
    pub fn validate_disk_loss(suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        if suite.cluster.nodes < 2 {
            bail_at!(path, "a single node has no replica from which to recover its data");
        }
        Ok(())
    }

    /// Chooses nodes, and returns one act that affects all of them, or no act if too few nodes are free.
    pub fn draw_group_act<A>(
        &self,
        context: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
        act: impl FnOnce(Vec<String>) -> A,
    ) -> Vec<TimedAct<A>> {
        let victims = self.choose_nodes(context, rng);
        if victims.is_empty() { Vec::new() } else { vec![context.for_whole_window(act(victims))] }
    }

    /// Chooses nodes, and returns a separate act for each. The content of each act is the node's name.
    pub fn draw_act_per_node(
        &self,
        context: &DrawContext<'_>,
        rng: &mut ChaCha8Rng,
    ) -> Vec<TimedAct<String>> {
        let victims = self.choose_nodes(context, rng).into_iter();
        victims.map(|node| context.for_whole_window(node)).collect()
    }

    /// Returns as many random nodes as `at-once` asks for, or none if too few are free (not reserved) in the window.
    pub fn choose_nodes(&self, context: &DrawContext<'_>, rng: &mut ChaCha8Rng) -> Vec<String> {
        let all = context.suite.node_names();
        let candidates = if self.nodes.is_empty() { &all } else { &self.nodes };
        let wanted = self.at_once.count_among(candidates.len());
        if context.follows_leader && all.iter().any(|node| context.is_reserved(node)) {
            // This fault targets the leader, which is known only at run time and may be one of the reserved nodes.
            return Vec::new();
        }
        let free = shuffled(candidates, rng).into_iter().filter(|node| !context.is_reserved(node));
        let mut victims: Vec<String> = free.take(wanted).collect();
        victims.sort_unstable();
        if victims.len() < wanted { Vec::new() } else { victims }
    }
}

impl DrawContext<'_> {
    /// Returns a copy of this context that hides the faults planned so far, so that no node counts as reserved.
    pub fn without_reservations(&self) -> DrawContext<'_> {
        DrawContext { overlapping: &[], ..*self }
    }

    /// Schedules `act` to last from the beginning of the window to its end.
    pub fn for_whole_window<A>(&self, act: A) -> TimedAct<A> {
        TimedAct { after: Duration::ZERO, lasting: self.window.lasting, act }
    }

    /// Whether a planned fault may reserve `node` during this window.
    pub fn is_reserved(&self, node: &String) -> bool {
        self.overlapping.iter().any(|other| other.may_reserve(node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_and_a_minority_are_of_the_nodes_there_are() {
        let of = |nodes| {
            [AtOnce::One, AtOnce::Minority, AtOnce::Majority, AtOnce::All]
                .map(|it| it.count_among(nodes))
        };
        assert_eq!(of(5), [1, 2, 3, 5]);
        assert_eq!(of(4), [1, 1, 3, 4]);
        assert_eq!(of(1), [1, 1, 1, 1]);
    }
}
