//! Plans faults whose nodes depend on which node is the leader.
//!
//! The leader is unknown when a plan is made, so the fault is planned with an arbitrary node as a *placeholder* for it.
//! At injection time, the placeholder and the real leader trade places in the planned injection (the `Act`).

use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::links::most_affected_node;
use super::selector::{
    NodeBindings, NodeState, Selector, are_fixed_selectors, require_leader, state_selector_role,
};
use super::{Act, CommonOptions, FaultSpec};
use crate::schedule::PlannedFault;
use crate::suite::{PathSegment, Suite, ValidationError, ValidationResult, bail_at};

/// A suite's fault entry whose selectors, such as `leader` or `role:router`, are replaced by node names.
pub struct ResolvedSpec {
    /// The entry with node names.
    pub spec: FaultSpec,
    /// Whether its nodes depend on which node is the leader.
    pub follows_leader: bool,
    /// The placeholder, if one is chosen yet. Otherwise `Act::most_affected_node` chooses it once the fault is planned.
    pub(crate) leader_placeholder: Option<String>,
    /// The role (node group) in a selector such as `leader:shard1`.
    pub role: Option<String>,
}

impl ResolvedSpec {
    /// Resolves the selectors of `entry`, at the YAML `path`. Without `rng`, the first candidate is the placeholder.
    pub fn new(
        entry: &FaultSpec,
        suite: &Suite,
        rng: Option<&mut ChaCha8Rng>,
        path: &[PathSegment],
    ) -> ValidationResult<ResolvedSpec> {
        let selectors = entry.all_selectors();
        // `bindings.bind` replaces selectors with node names. `bindings.ranked_nodes` lists the nodes that could lead,
        // and `bind` treats the first of them as the leader.
        let mut bindings = NodeBindings::new(suite.node_names(), &selectors, suite);
        if are_fixed_selectors(&selectors) {
            let spec = bindings.bind(entry, suite, path)?;
            let (leader_placeholder, role) = (None, None);
            return Ok(ResolvedSpec { spec, follows_leader: false, leader_placeholder, role });
        }
        let (mut spec, role) = (entry.clone(), state_selector_role(&selectors).map(str::to_owned));
        for (key, list) in spec.selectors_mut() {
            let path = &[path, &[key.into()]].concat();
            role.iter().try_for_each(|role| suite.nodes_of_role(role, path).map(drop))?;
            list.iter()
                .try_for_each(|text| validate_selector(text, key, &bindings, suite, path))?;
        }
        if entry.targets_leader_and_others() {
            // Plan the fault as if any candidate could be hit. The node that it affects most will be the placeholder.
            let (_, nodes) = spec.selectors_mut().swap_remove(0); // The first list is the key `nodes`.
            *nodes = bindings.ranked_nodes;
            return Ok(ResolvedSpec { spec, follows_leader: true, leader_placeholder: None, role });
        }
        bindings.ranked_nodes.retain(|node| suite.member_names().contains(node));
        if let Some(rng) = rng {
            bindings.ranked_nodes.shuffle(rng);
        }
        let (spec, leader) =
            (bindings.bind(entry, suite, path)?, bindings.ranked_nodes.first().cloned());
        Ok(ResolvedSpec { spec, follows_leader: true, leader_placeholder: leader, role })
    }
}

/// Rejects a selector whose meaning would change when the real leader is swapped with its placeholder.
fn validate_selector(
    selector: &String,
    key: &str,
    bindings: &NodeBindings,
    suite: &Suite,
    path: &[PathSegment],
) -> ValidationResult {
    let spans_roles = bindings.ranked_nodes == bindings.all_nodes && suite.roles().len() > 1;
    let why = match Selector::parse(selector) {
        Selector::State(NodeState::First | NodeState::Second | NodeState::NewLeader, _) => {
            "has a meaning only in the steps of a scenario".to_owned()
        }
        Selector::State(state, _) if spans_roles && state != NodeState::Leader => {
            format!("is ambiguous, because each role has its own leader; write `{selector}:ROLE`")
        }
        Selector::State(..) => return require_leader(suite, path),
        // `all` means the same after the swap, except as one side of a partition, which the key `groups` lists.
        Selector::All if key != "groups" => return Ok(()),
        Selector::All | Selector::Node(_) | Selector::Role(_) => {
            let nodes = bindings.select(std::slice::from_ref(selector), suite, path)?;
            if !nodes.iter().any(|node| bindings.ranked_nodes.contains(node)) {
                return Ok(());
            }
            "may include the leader; use `follower`, `followers` or `others`".to_owned()
        }
    };
    Err(ValidationError::at(path, format!("`{selector}` {why}")))
}

impl FaultSpec {
    /// Whether the fault selects only `leader`, but may affect other nodes too, as a partition around the leader does.
    pub fn targets_leader_and_others(&self) -> bool {
        let CommonOptions { nodes, at_once, .. } = self.common();
        let [selector] = &nodes[..] else { return false };
        let Selector::State(NodeState::Leader, role) = Selector::parse(selector) else {
            return false;
        };
        (role.is_none() || !at_once.is_one())
            && self.all_selectors() == nodes
            && !self.changes_members()
            && !self.describe().leader_is_sole_target
    }
}

impl Act {
    /// Returns the node with the most affected links, or else the first node, as a placeholder for the leader.
    pub(crate) fn most_affected_node(&self) -> Option<String> {
        let Some(links) = &self.links else { return self.nodes.first().cloned() };
        most_affected_node(links).map(str::to_owned)
    }
}

impl PlannedFault {
    /// Returns the nodes among which this fault looks for the leader: those of its `role`, or all nodes if it has none.
    pub fn leader_candidates(
        &self,
        suite: &Suite,
        path: &[PathSegment],
    ) -> ValidationResult<Vec<String>> {
        let Some(role) = &self.role else { return Ok(suite.node_names()) };
        suite.nodes_of_role(role, path)
    }

    pub(crate) fn validate_leader(&self, suite: &Suite, path: &[PathSegment]) -> ValidationResult {
        let Some(placeholder) = &self.leader else { return Ok(()) };
        if !self.leader_candidates(suite, path)?.contains(placeholder) {
            bail_at!(
                path,
                "its `leader` {placeholder} is not in the cluster, or not in its `role`"
            );
        }
        require_leader(suite, path)
    }

    /// Returns this fault with the current `leader` in place of its placeholder.
    #[must_use]
    pub fn with_leader(&self, leader: &str) -> PlannedFault {
        let act = match &self.leader {
            Some(placeholder) => self.act.with_nodes_swapped(placeholder, leader),
            None => self.act.clone(),
        };
        PlannedFault { act, leader: Some(leader.to_owned()), ..self.clone() }
    }

    /// Whether this fault may need exclusive control of the process of `node`. A fault of the leader may hit any node.
    pub fn may_reserve(&self, node: &String) -> bool {
        let reserved = self.act.reserved_nodes();
        reserved.contains(node) || self.leader.is_some() && !reserved.is_empty()
    }
}
