//! Selects the nodes that a fault of processes affects, and how many at once.
//!
//! Two faults of processes never hold the same node at the same time, because their effects would
//! conflict: a killed node cannot be paused or continued. Partitions may affect any node.

use std::time::Duration;

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::leader::{has_leader, is_leader, nodes};
use super::pace::Window;
use super::pace::timed;
use super::{Act, Family, FaultSpec, Pace, Scene, Stroke};
use crate::plan::schedule::PlannedFault;
use crate::plan::shuffled;
use crate::plan::suite::{Mistake, Step, Suite, different_nodes};

timed! {
    /// Parameters of faults that kill or stop processes.
    pub struct ProcessSpec {
        /// Affected nodes, or `leader`. Empty: any.
        #[serde(default, deserialize_with = "nodes", skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
        /// How many nodes are affected at once.
        #[serde(default, skip_serializing_if = "AtOnce::is_one")]
        pub at_once: AtOnce,
    }
}

/// How many nodes a fault affects at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AtOnce {
    /// One node.
    #[default]
    One,
    /// As many nodes as leave a majority unaffected.
    Minority,
    /// The smallest majority.
    Majority,
    /// All nodes.
    All,
}

impl AtOnce {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks with a reference")]
    fn is_one(&self) -> bool {
        *self == AtOnce::One
    }

    /// Returns how many of `nodes` nodes that are.
    fn of(self, nodes: usize) -> usize {
        match self {
            AtOnce::One => 1,
            AtOnce::Minority => (nodes.saturating_sub(1) / 2).max(1),
            AtOnce::Majority => nodes / 2 + 1,
            AtOnce::All => nodes,
        }
    }
}

impl FaultSpec {
    /// Returns the nodes that the suite names for this fault, or `leader`; empty if it names none.
    pub(super) fn named_nodes(&self) -> &[String] {
        match self {
            FaultSpec::Partition(spec) => &spec.nodes,
            FaultSpec::Clock(spec) => &spec.nodes,
            FaultSpec::Kill(spec)
            | FaultSpec::Pause(spec)
            | FaultSpec::Storm(spec)
            | FaultSpec::SlowStart(spec)
            | FaultSpec::OutOfFiles(spec)
            | FaultSpec::PowerLoss(spec)
            | FaultSpec::Rollback(spec)
            | FaultSpec::Wipe(spec) => &spec.nodes,
            FaultSpec::Restart(spec) => &spec.nodes,
            FaultSpec::CrashAt(spec) => &spec.nodes,
            FaultSpec::Disk(spec) => &spec.nodes,
            FaultSpec::Damage(spec) => &spec.nodes,
            FaultSpec::SwapDisks(spec) => &spec.nodes,
            FaultSpec::Join(spec)
            | FaultSpec::Leave(spec)
            | FaultSpec::Remove(spec)
            | FaultSpec::Replace(spec) => &spec.nodes,
            FaultSpec::Reweigh(spec) => &spec.nodes,
            FaultSpec::Impair(_) | FaultSpec::LoseDatacentre(_) | FaultSpec::Reconfigure(_) => &[],
        }
    }
}

impl ProcessSpec {
    /// The fault of `nodes`, or of any if none is named, that comes at this pace.
    pub(super) fn at(pace: Pace, nodes: Vec<String>, at_once: AtOnce) -> ProcessSpec {
        let Pace { every, at, after_operations, lasting } = pace;
        ProcessSpec { nodes, at_once, every, at, after_operations, lasting }
    }

    pub(super) fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let of_nodes = [at, &["nodes".into()]].concat();
        if is_leader(&self.nodes) {
            has_leader(suite, &of_nodes)?;
        } else {
            different_nodes(suite, &self.nodes, &of_nodes)?;
        }
        self.pace().validate(suite, at)
    }

    /// Validates a fault that can affect only one node at a time.
    pub(super) fn validate_one(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        if !self.at_once.is_one() {
            let at = [at, &["at-once".into()]].concat();
            return Err(Mistake::at(&at, "affects one node at a time")
                .help("list the fault twice to affect two nodes"));
        }
        self.validate(suite, at)
    }

    /// Returns as many random nodes as are asked for that no other fault of processes holds during
    /// the window, or none if fewer are free.
    pub(super) fn victims(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<String> {
        let all = scene.suite.node_names();
        let is_any = self.nodes.is_empty() || is_leader(&self.nodes);
        let candidates = if is_any { &all } else { &self.nodes };
        let wanted = self.at_once.of(candidates.len());
        let is_held = |node: &String| {
            let meets = |other: &PlannedFault| other.may_hold(node) && scene.meets(other);
            scene.planned.iter().any(meets)
        };
        if is_leader(&self.nodes) && all.iter().any(is_held) {
            // The leader may be one of them.
            return Vec::new();
        }
        let free = shuffled(candidates, rng).into_iter().filter(|node| !is_held(node));
        let mut victims: Vec<String> = free.take(wanted).collect();
        victims.sort_unstable();
        if victims.len() < wanted { Vec::new() } else { victims }
    }
}

/// A fault that can affect several nodes at once.
pub(super) struct Several<'a>(pub &'a ProcessSpec, pub fn(Vec<String>) -> Act);

impl Family for Several<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        self.0.validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let victims = self.0.victims(scene, rng);
        if victims.is_empty() { Vec::new() } else { vec![scene.whole(self.1(victims))] }
    }
}

/// A fault that affects one node at a time.
pub(super) struct One<'a>(pub &'a ProcessSpec, pub fn(String) -> Act);

impl Family for One<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        self.0.validate_one(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let victims = self.0.victims(scene, rng).into_iter();
        victims.map(|node| scene.whole(self.1(node))).collect()
    }
}

impl Scene<'_> {
    /// Returns `act` with a duration that fills the window.
    pub(super) fn whole(&self, act: Act) -> Stroke {
        Stroke { after: Duration::ZERO, lasting: self.window.lasting, act }
    }

    /// Returns whether `other` may be in force during this window. Always true if either waits for
    /// operations, because its time is not known in advance.
    pub(super) fn meets(&self, other: &PlannedFault) -> bool {
        let Window { at, lasting, after_operations } = self.window;
        after_operations.is_some() || other.may_overlap(at..at + lasting)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_and_a_minority_are_of_the_nodes_there_are() {
        let of = |nodes| {
            [AtOnce::One, AtOnce::Minority, AtOnce::Majority, AtOnce::All].map(|it| it.of(nodes))
        };
        assert_eq!(of(5), [1, 2, 3, 5]);
        assert_eq!(of(4), [1, 1, 3, 4]);
        assert_eq!(of(1), [1, 1, 1, 1]);
    }
}
