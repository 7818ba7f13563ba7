//! Rolling restarts: nodes are shut down and started again, one after the other, as in an upgrade.

use std::fmt;

use rand::rngs::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::pace::timed;
use super::{Act, AtOnce, Family, Pace, ProcessSpec, Scene, Stroke};
use crate::plan::shuffled;
use crate::plan::suite::{Mistake, Step, Suite};

timed! {
    /// Parameters of a rolling restart.
    pub struct RestartSpec {
        /// Affected nodes. Empty: all.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub nodes: Vec<String>,
        /// The `schism` of another release, which the nodes run from then on. `None`: that of the run.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub program: Option<String>,
    }
}

/// Nodes that are restarted one after the other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Restart {
    /// The nodes, in the order of their restarts.
    pub nodes: Vec<String>,
    /// The program that they run from then on. `None`: the `schism` of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub program: Option<String>,
}

/// Shows the nodes in their order: `n2, n1, n3`.
impl fmt::Display for Restart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.nodes.join(", "))?;
        self.program.as_ref().map_or(Ok(()), |program| write!(f, " with {program}"))
    }
}

/// Draws rolling restarts as a suite asks for them.
pub(super) struct Restarts<'a>(pub &'a RestartSpec);

impl Restarts<'_> {
    /// Returns the parameters that this fault shares with other faults of processes.
    fn process(&self) -> ProcessSpec {
        ProcessSpec::at(self.0.pace(), self.0.nodes.clone(), AtOnce::All)
    }
}

impl Family for Restarts<'_> {
    fn pace(&self) -> Pace {
        self.0.pace()
    }

    fn validate(&self, suite: &Suite, at: &[Step]) -> Result<(), Mistake> {
        if self.0.program.is_some() && suite.cluster.definition().is_some() {
            let at = [at, &["program".into()]].concat();
            return Err(Mistake::at(&at, "is only for nodes of the bundled store"));
        }
        self.process().validate(suite, at)
    }

    fn draw(&self, scene: &Scene<'_>, rng: &mut ChaCha8Rng) -> Vec<Stroke> {
        let nodes = shuffled(&self.process().victims(scene, rng), rng);
        if nodes.is_empty() {
            return Vec::new();
        }
        vec![scene.whole(Act::Restart(Restart { nodes, program: self.0.program.clone() }))]
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use crate::plan::Plan;
    use crate::plan::suite::smoke_with;

    #[test]
    fn all_nodes_are_restarted_in_an_order_that_the_seed_chooses() {
        let suite = smoke_with("", &["restart: { at: 1s, lasting: 5s }"]).expect("valid");
        let orders = (0..20).flat_map(|seed| Plan::resolve(suite.clone(), seed).faults);
        let orders: BTreeSet<String> = orders.map(|fault| fault.act.to_string()).collect();
        assert!(orders.len() > 10, "{orders:?}");
        assert!(orders.iter().all(|order| order.split(", ").count() == 5), "{orders:?}");
    }
}
