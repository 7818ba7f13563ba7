//! The nodes that names such as `leader` stand for during one round of a scenario.

use itertools::Itertools as _;

use super::{ScenarioStep, Selection, Trigger};
use crate::plan::suite::Suite;

const NAMES: &str = "leader, follower, new-leader, first, second, others, all";

/// *Invariant*: if the steps refer to a leader, it is the first of `order`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bindings {
    pub(crate) order: Vec<String>,
    pub(crate) new_leader: Option<String>,
}

impl Bindings {
    /// Returns the selected nodes, or why a name stands for none.
    pub(crate) fn select(
        &self,
        selection: &Selection,
        suite: &Suite,
    ) -> Result<Vec<String>, String> {
        let nodes: Vec<_> = selection.0.iter().map(|it| self.resolve(it, suite)).try_collect()?;
        if nodes.is_empty() {
            return Err("names no node".to_owned());
        }
        Ok(nodes.into_iter().flatten().unique().collect())
    }

    fn resolve(&self, name: &str, suite: &Suite) -> Result<Vec<String>, String> {
        let nodes = match name {
            "leader" | "first" => self.order.get(..1),
            "follower" | "second" => self.order.get(1..2),
            "others" => self.order.get(2..).filter(|it| !it.is_empty()),
            "all" => Some(&self.order[..]),
            "new-leader" => {
                let node = self.new_leader.clone();
                return Ok(vec![node.ok_or("`new-leader` needs an earlier `await: new-leader`")?]);
            }
            _ if suite.node_names().iter().any(|it| it == name) => {
                return Ok(vec![name.to_owned()]);
            }
            _ => {
                let role = suite
                    .roles()
                    .into_iter()
                    .find(|it| name.strip_prefix("role:") == Some(&it.name));
                return role
                    .map(|it| it.nodes)
                    .ok_or_else(|| format!("`{name}` is not a node, a role or one of {NAMES}"));
            }
        };
        nodes
            .map(<[_]>::to_vec)
            .ok_or_else(|| format!("`{name}` needs more than {} nodes", self.order.len()))
    }
}

/// Whether a round can only begin once the leader is known.
pub(crate) fn needs_leader(steps: &[ScenarioStep]) -> bool {
    steps.iter().any(|step| {
        let of_fault = step.fault().map(super::FaultStep::selections).unwrap_or_default();
        let mut names = of_fault.iter().chain(step.selection()).flat_map(|it| &it.0);
        *step == ScenarioStep::Await(Trigger::NewLeader)
            || names.any(|it| it == "leader" || it == "follower")
    })
}
