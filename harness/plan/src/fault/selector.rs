//! Resolves node selectors, such as `n1`, `role:router` and `leader`, to node names. A *role* is a named node group.
//!
//! A *state selector* such as `leader` depends on the running cluster. It picks positions in a list of nodes that has
//! the leader first ([`NodeBindings::ranked_nodes`]): `leader` is the first node, and `follower` the second.

use itertools::Itertools as _;
use serde::{Deserialize, Deserializer};

use super::FaultSpec;
use crate::suite::{
    PathSegment, Suite, ValidationError, ValidationResult, bail_at, missing_capability_message,
};
use crate::targets::Capability;

/// One entry in a fault's list of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Selector<'a> {
    /// A node by its name.
    Node(&'a str),
    /// `role:NAME`: all nodes of a role.
    Role(&'a str),
    /// `all`: every node.
    All,
    /// A state selector such as `leader`, and the role to which it is limited, if any: `leader:shard1`.
    State(NodeState, Option<&'a str>),
}

/// A selector whose nodes are known only at run time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The current leader.
    Leader,
    /// One node that does not lead.
    Follower,
    /// All nodes that do not lead.
    Followers,
    /// All nodes except the first two of the list, so that `leader,follower` and `others` split the cluster.
    Others,
    /// The first node of the list. Unlike `leader`, it also works on servers that have no leader.
    First,
    /// The second node of the list.
    Second,
    /// The node elected during the last `await: new-leader` step of a *scenario*, a scripted sequence of faults.
    NewLeader,
}

impl<'a> Selector<'a> {
    /// Parses `text`. Anything that is not a keyword is a node's name.
    pub fn parse(text: &'a str) -> Selector<'a> {
        let (head, role) =
            text.split_once(':').map_or((text, None), |(head, role)| (head, Some(role)));
        let state = match (head, role) {
            ("role", Some(role)) => return Selector::Role(role),
            ("all", None) => return Selector::All,
            ("leader", _) => NodeState::Leader,
            ("follower", _) => NodeState::Follower,
            ("followers", _) => NodeState::Followers,
            ("others", _) => NodeState::Others,
            ("first", None) => NodeState::First,
            ("second", None) => NodeState::Second,
            ("new-leader", None) => NodeState::NewLeader,
            _ => return Selector::Node(text),
        };
        Selector::State(state, role)
    }

    pub(crate) fn state(self) -> Option<NodeState> {
        if let Selector::State(state, _) = self { Some(state) } else { None }
    }
}

/// Whether the nodes of `selector` depend on which node is the leader.
pub(crate) fn refers_to_leader(selector: &str) -> bool {
    matches!(
        Selector::parse(selector).state(),
        Some(NodeState::Leader | NodeState::Follower | NodeState::Followers)
    )
}

/// Whether all `selectors` mean the same nodes at any time, unlike `leader` or `first`.
pub(crate) fn are_fixed_selectors(selectors: &[String]) -> bool {
    selectors.iter().all(|text| Selector::parse(text).state().is_none())
}

/// Returns the role of the first selector that has the form `leader:ROLE`, `follower:ROLE` and so on.
pub(crate) fn state_selector_role(selectors: &[String]) -> Option<&str> {
    selectors.iter().find_map(|selector| match Selector::parse(selector) {
        Selector::State(_, role) => role,
        _ => None,
    })
}

/// Checks that the servers of `suite` have a leader. `path` is the YAML location that an error points to.
pub fn require_leader(suite: &Suite, path: &[PathSegment]) -> ValidationResult {
    if suite.cluster.supports(Capability::Leader) {
        return Ok(());
    }
    Err(ValidationError::at(path, missing_capability_message(suite, Capability::Leader))
        .help("a target of your own needs `leader: { command: [PROGRAM, …] }`, or http, or tcp"))
}

/// The nodes that selectors stand for.
#[derive(Clone, Debug, Default)]
pub struct NodeBindings {
    /// The nodes that `all` selects.
    pub all_nodes: Vec<String>,
    /// The list from which state selectors pick. If any selector refers to the leader, the leader is first.
    pub ranked_nodes: Vec<String>,
    /// How many nodes at the end of `ranked_nodes` have another leader (in another shard), so are not `followers`.
    pub other_shard_node_count: usize,
    /// The node that `new-leader` selects, once there is one.
    pub new_leader: Option<String>,
    /// All nodes that were leaders at a scenario's last `await: leader` step. A sharded cluster has several.
    pub leaders: Vec<String>,
}

impl NodeBindings {
    /// Returns bindings in which the first node leads. With `leader:ROLE`, `ranked_nodes` has only that role's nodes.
    pub fn new(all: Vec<String>, selectors: &[String], suite: &Suite) -> NodeBindings {
        // An unknown role is reported when its selector is resolved.
        let role =
            state_selector_role(selectors).and_then(|name| suite.nodes_of_role(name, &[]).ok());
        let order =
            all.iter().filter(|node| role.as_ref().is_none_or(|nodes| nodes.contains(node)));
        NodeBindings {
            ranked_nodes: order.cloned().collect(),
            all_nodes: all,
            ..NodeBindings::default()
        }
    }

    pub(crate) fn followers(&self) -> &[String] {
        self.ranked_nodes
            .get(1..self.ranked_nodes.len() - self.other_shard_node_count)
            .unwrap_or_default()
    }

    /// Returns the nodes that can become the new leader.
    pub(crate) fn leader_candidates(&self) -> Vec<String> {
        self.followers().iter().filter(|node| !self.leaders.contains(node)).cloned().collect()
    }

    /// Returns the nodes that `selectors` select, without duplicates.
    pub(crate) fn select(
        &self,
        selectors: &[String],
        suite: &Suite,
        path: &[PathSegment],
    ) -> ValidationResult<Vec<String>> {
        let mut nodes = Vec::new();
        for (index, selector) in selectors.iter().enumerate() {
            let path = &[path, &[index.into()]].concat();
            if selectors[..index].contains(selector) {
                bail_at!(path, "node `{selector}` is named twice");
            }
            nodes.extend(self.resolve(selector, suite, path)?);
        }
        Ok(nodes.into_iter().unique().collect())
    }

    /// Returns `spec` with node names in place of all selectors.
    pub fn bind(
        &self,
        spec: &FaultSpec,
        suite: &Suite,
        path: &[PathSegment],
    ) -> ValidationResult<FaultSpec> {
        let mut bound = spec.clone();
        for (index, (key, selectors)) in bound.selectors_mut().into_iter().enumerate() {
            let mut path = [path, &[key.into()]].concat();
            path.extend((key == "groups").then(|| PathSegment::from(index - 1)));
            *selectors = self.select(selectors, suite, &path)?;
        }
        Ok(bound)
    }

    fn resolve(
        &self,
        selector: &str,
        suite: &Suite,
        path: &[PathSegment],
    ) -> ValidationResult<Vec<String>> {
        let (state, role) = match Selector::parse(selector) {
            Selector::Node(name) if suite.node_names().iter().any(|node| node == name) => {
                return Ok(vec![name.to_owned()]);
            }
            Selector::Node(name) => {
                let nodes = suite.node_names().join(", ");
                let help =
                    format!("use {nodes}, role:NAME, leader, follower, followers, others or all");
                let message = format!("there is no node `{name}`");
                return Err(ValidationError::at(path, message).help(help));
            }
            Selector::Role(role) => return suite.nodes_of_role(role, path),
            Selector::All => return Ok(self.all_nodes.clone()),
            Selector::State(state, role) => (state, role),
        };
        if let Some(nodes) = role.map(|role| suite.nodes_of_role(role, path)).transpose()?
            && !self.ranked_nodes.iter().all(|node| nodes.contains(node))
        {
            let message =
                format!("`{selector}` is in another role than the entry's other selectors");
            return Err(ValidationError::at(path, message).help("use one entry for each role"));
        }
        let nodes = match state {
            NodeState::Leader | NodeState::First => self.ranked_nodes.get(..1),
            NodeState::Follower | NodeState::Second => self.ranked_nodes.get(1..2),
            NodeState::Followers => Some(self.followers()),
            NodeState::Others => self.ranked_nodes.get(2..),
            NodeState::NewLeader if self.new_leader.is_some() => Some(self.new_leader.as_slice()),
            NodeState::NewLeader => {
                bail_at!(path, "`new-leader` needs an earlier `await: new-leader`")
            }
        };
        match nodes {
            Some(nodes) if !nodes.is_empty() => Ok(nodes.to_vec()),
            _ => bail_at!(path, "`{selector}` needs more than {} nodes", self.ranked_nodes.len()),
        }
    }
}

impl FaultSpec {
    /// Returns the selectors of all options that select nodes, such as `nodes` and `groups`.
    pub fn all_selectors(&self) -> Vec<String> {
        let mut spec = self.clone();
        spec.selectors_mut().into_iter().flat_map(|(_, list)| std::mem::take(list)).collect()
    }
}

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a list of nodes, or `leader` or another selector")]
enum OneOrMany {
    One(String),
    Many(Vec<String>),
}

impl OneOrMany {
    fn into_list(self) -> Vec<String> {
        match self {
            OneOrMany::One(selector) => vec![selector],
            OneOrMany::Many(selectors) => selectors,
        }
    }
}

/// Parses one selector, or a list of them.
pub fn list<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    OneOrMany::deserialize(deserializer).map(OneOrMany::into_list)
}

/// Parses groups, each as in [`list`].
pub fn lists<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Vec<String>>, D::Error> {
    Ok(Vec::deserialize(deserializer)?.into_iter().map(OneOrMany::into_list).collect())
}
