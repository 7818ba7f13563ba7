//! Plans faults whose nodes depend on which node is the leader.
//!
//! A plan is made before any node runs. So such a fault is drawn with one node as a placeholder for the leader. At
//! the injection, the placeholder and the real leader change places, which leaves all other nodes as followers.

use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom;

use super::links::most_affected;
use super::selector::{Bindings, NodeState, Selector, leader_role, require_leader};
use super::{Act, CommonOptions, FaultSpec};
use crate::schedule::PlannedFault;
use crate::suite::{PathSegment, Suite, ValidationError, bail_at};

/// An entry of a suite with names of nodes in place of its selectors.
pub struct ResolvedSpec {
    /// The entry after binding.
    pub spec: FaultSpec,
    /// Whether its nodes depend on which node is the leader.
    pub follows_leader: bool,
    /// The placeholder, unless the fault is drawn around the leader.
    pub(crate) leader: Option<String>,
    /// The role whose leader is meant.
    pub role: Option<String>,
}

impl ResolvedSpec {
    /// Binds `entry`, whose keys have the path `at`. Without `rng`, the first member is the placeholder.
    pub fn new(
        entry: &FaultSpec,
        suite: &Suite,
        rng: Option<&mut ChaCha8Rng>,
        at: &[PathSegment],
    ) -> Result<ResolvedSpec, ValidationError> {
        let selectors = entry.selector_words();
        let mut bindings = Bindings::new(suite.node_names(), &selectors, suite);
        if selectors.iter().all(|it| Selector::parse(it).state().is_none()) {
            let spec = bindings.bind(entry, suite, at)?;
            return Ok(ResolvedSpec { spec, follows_leader: false, leader: None, role: None });
        }
        let (mut spec, role) = (entry.clone(), leader_role(&selectors).map(str::to_owned));
        for (key, list) in spec.selectors() {
            let at = &[at, &[key.into()]].concat();
            role.iter().try_for_each(|role| suite.nodes_of_role(role, at).map(drop))?;
            list.iter()
                .try_for_each(|selector| validate_selector(selector, key, &bindings, suite, at))?;
        }
        if entry.adds_nodes_to_leader() {
            let (_, nodes) = spec.selectors().swap_remove(0);
            *nodes = bindings.order;
            return Ok(ResolvedSpec { spec, follows_leader: true, leader: None, role });
        }
        bindings.order.retain(|it| suite.member_names().contains(it));
        if let Some(rng) = rng {
            bindings.order.shuffle(rng);
        }
        let (spec, leader) = (bindings.bind(entry, suite, at)?, bindings.order.first().cloned());
        Ok(ResolvedSpec { spec, follows_leader: true, leader, role })
    }
}

/// Refuses a selector that would not keep its meaning when the leader takes the place of its placeholder.
fn validate_selector(
    selector: &String,
    key: &str,
    bindings: &Bindings,
    suite: &Suite,
    at: &[PathSegment],
) -> Result<(), ValidationError> {
    let spans_roles = bindings.order == bindings.all && suite.roles().len() > 1;
    let why = match Selector::parse(selector) {
        Selector::State(NodeState::First | NodeState::Second | NodeState::NewLeader, _) => {
            "has a meaning only in the steps of a scenario".to_owned()
        }
        Selector::State(state, _) if spans_roles && state != NodeState::Leader => {
            format!("is ambiguous, because each role has its own leader; write `{selector}:ROLE`")
        }
        Selector::State(..) => return require_leader(suite, at),
        Selector::All if key != "groups" => return Ok(()),
        Selector::All | Selector::Node(_) | Selector::Role(_) => {
            let nodes = bindings.select(std::slice::from_ref(selector), suite, at)?;
            if !nodes.iter().any(|it| bindings.order.contains(it)) {
                return Ok(());
            }
            "may include the leader; use `follower`, `followers` or `others`".to_owned()
        }
    };
    Err(ValidationError::at(at, format!("`{selector}` {why}")))
}

impl FaultSpec {
    /// Whether its only selector is the leader, and further nodes may join that.
    pub fn adds_nodes_to_leader(&self) -> bool {
        let CommonOptions { nodes, at_once, .. } = self.common();
        let [selector] = &nodes[..] else { return false };
        let Selector::State(NodeState::Leader, role) = Selector::parse(selector) else {
            return false;
        };
        (role.is_none() || !at_once.is_one())
            && self.selector_words() == nodes
            && self.may_add_nodes_to_leader()
    }
}

impl Act {
    /// Returns the node that this fault affects most, to stand for the leader.
    pub(crate) fn most_affected_node(&self) -> Option<String> {
        let Some(grudge) = &self.links else { return self.nodes.first().cloned() };
        most_affected(grudge).map(str::to_owned)
    }
}

impl PlannedFault {
    /// Returns the nodes among which its leader is looked for.
    pub fn leader_candidates(
        &self,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<Vec<String>, ValidationError> {
        self.role
            .as_ref()
            .map_or_else(|| Ok(suite.node_names()), |role| suite.nodes_of_role(role, at))
    }

    pub(crate) fn validate_leader(
        &self,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<(), ValidationError> {
        let Some(placeholder) = &self.leader else { return Ok(()) };
        if !self.leader_candidates(suite, at)?.contains(placeholder) {
            bail_at!(at, "its `leader` {placeholder} is not in the cluster, or not in its `role`");
        }
        require_leader(suite, at)
    }

    /// Returns this fault with the current `leader` in place of its placeholder.
    #[must_use]
    pub fn with_leader(&self, leader: &str) -> PlannedFault {
        let act = match &self.leader {
            Some(placeholder) => self.act.swapped(placeholder, leader),
            None => self.act.clone(),
        };
        PlannedFault { act, leader: Some(leader.to_owned()), ..self.clone() }
    }

    /// Returns whether this fault holds the process of `node`, or may do so because that node may
    /// lead by then.
    pub fn may_reserve(&self, node: &String) -> bool {
        let held = self.act.reserved_nodes();
        held.contains(node) || self.leader.is_some() && !held.is_empty()
    }
}
