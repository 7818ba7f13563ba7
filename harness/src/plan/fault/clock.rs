//! Faults that make the wall clock of a node wrong.
//!
//! The node keeps running. If it is killed and restarted during the fault, its clock stays wrong.
//! The harness asks the node for its time repeatedly until the fault ends, because one reading can
//! miss the effect: a drift is small at first, a strobe may show the right time at that moment, and
//! the node may be killed or paused most of the time. Nothing else waits for these readings.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::pace::timed;
use super::{Act, Family, Pace, Scene, Stroke};
use crate::plan::shuffled;
use crate::plan::skew::Skew;
use crate::plan::suite::{Mistake, Step, Suite, different_nodes};

timed! {
    /// Parameters of clock faults.
    pub struct ClockSpec {
        /// Affected nodes. Empty: any.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
        /// The possible errors of the clock. One is drawn each time.
        pub skews: Vec<Skew>,
    }
}

/// A node with a wrong clock.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct WrongClock {
    /// Name of the node.
    pub node: String,
    /// The error of its clock.
    pub skew: Skew,
}

/// Draws clock faults as a suite asks for them.
pub(super) struct Clocks<'a>(pub &'a ClockSpec);

impl Family for Clocks<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        let below = |name: &str| [at, &[name.into()]].concat();
        different_nodes(suite, &self.0.nodes, &below("nodes"))?;
        if self.0.skews.is_empty() {
            return Err(Mistake::at(&below("skews"), "does not say how the clock is wrong")
                .help("skews: [{ offset: { by: -2s } }, { drift: { ppm: 100000 } }]"));
        }
        for (number, skew) in self.0.skews.iter().enumerate() {
            let late = matches!(skew, Skew::Jump { after, .. } if *after >= self.0.lasting);
            if late || skew.is_none() {
                let at = [&below("skews")[..], &[number.into()]].concat();
                return Err(Mistake::at(&at, "leaves the clock right while the fault lasts"));
            }
        }
        self.pace().validate(suite, at)
    }

    /// Skips nodes whose clock is already wrong.
    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let all = scene.suite.node_names();
        let candidates = if self.0.nodes.is_empty() { &all } else { &self.0.nodes };
        let is_wrong = |node: &String| {
            let of_it = |act: &Act| matches!(act, Act::Clock(wrong) if wrong.node == *node);
            scene.planned.iter().any(|other| of_it(&other.act) && scene.meets(other))
        };
        let skew = self.0.skews[rng.random_range(0..self.0.skews.len())].clone();
        let free = shuffled(candidates, rng).into_iter().find(|node| !is_wrong(node));
        let struck = free.map(|node| scene.whole(Act::Clock(WrongClock { node, skew })));
        struck.into_iter().collect()
    }
}
