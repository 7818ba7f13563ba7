//! Node selectors, such as `n1`, `role:router` and `leader`, for every fault and scenario step.
//!
//! Selectors other than names and roles stand for positions in an order of the members that begins with the leader.

use itertools::Itertools as _;
use serde::{Deserialize, Deserializer};

use super::FaultSpec;
use crate::suite::{PathSegment, Suite, ValidationError, bail_at, missing_capability_message};
use crate::targets::Capability;

/// One word in a list of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Selector<'a> {
    /// A node by its name.
    Node(&'a str),
    /// `role:NAME`: all nodes of a role.
    Role(&'a str),
    /// `all`: every node.
    All,
    /// `leader`, or with a role, `leader:shard1`.
    State(NodeState, Option<&'a str>),
}

/// Nodes that are known only during the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NodeState {
    /// The current leader.
    Leader,
    /// One node that does not lead.
    Follower,
    /// All nodes that do not lead.
    Followers,
    /// All but `leader` and `follower`, or all but `first` and `second`.
    Others,
    /// The first node in a scenario's order, whether or not it leads.
    First,
    /// The second node in that order.
    Second,
    /// The node that won the last `await: new-leader`.
    NewLeader,
}

impl<'a> Selector<'a> {
    /// Parses `word`. Any word that is not a keyword is a node's name.
    pub fn parse(word: &'a str) -> Selector<'a> {
        let (head, role) =
            word.split_once(':').map_or((word, None), |(head, role)| (head, Some(role)));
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
            _ => return Selector::Node(word),
        };
        Selector::State(state, role)
    }

    pub(crate) fn state(self) -> Option<NodeState> {
        if let Selector::State(state, _) = self { Some(state) } else { None }
    }
}

/// Whether the nodes of `word` depend on who leads.
pub(crate) fn refers_to_leader(word: &str) -> bool {
    matches!(
        Selector::parse(word).state(),
        Some(NodeState::Leader | NodeState::Follower | NodeState::Followers)
    )
}

/// Returns the first role that `words` name as in `leader:ROLE`.
pub(crate) fn leader_role(words: &[String]) -> Option<&str> {
    words.iter().find_map(|word| match Selector::parse(word) {
        Selector::State(_, role) => role,
        _ => None,
    })
}

/// Checks that the servers of `suite` have a leader.
pub fn require_leader(suite: &Suite, at: &[PathSegment]) -> Result<(), ValidationError> {
    if suite.cluster.supports(Capability::Leader) {
        return Ok(());
    }
    Err(ValidationError::at(at, missing_capability_message(suite, Capability::Leader))
        .help("a target of your own needs `leader: { command: [PROGRAM, …] }`, or http, or tcp"))
}

/// The nodes that selectors stand for.
#[derive(Clone, Debug, Default)]
pub struct Bindings {
    /// The nodes that `all` selects.
    pub all: Vec<String>,
    /// The nodes that states select from. If any selector refers to the leader, that is the first.
    pub order: Vec<String>,
    /// How many nodes at the end of `order` are in roles that have another leader.
    pub led_by_others: usize,
    /// The node that `new-leader` selects, once there is one.
    pub new_leader: Option<String>,
    /// All nodes that led at the last `await: leader`. A sharded cluster has several.
    pub leaders: Vec<String>,
}

impl Bindings {
    /// Returns the bindings for `words` among `all` nodes, with the first node as the leader.
    pub fn new(all: Vec<String>, words: &[String], suite: &Suite) -> Bindings {
        // An unknown role is reported when its selector is resolved.
        let role = leader_role(words).and_then(|it| suite.nodes_of_role(it, &[]).ok());
        let order = all.iter().filter(|node| role.as_ref().is_none_or(|it| it.contains(node)));
        Bindings { order: order.cloned().collect(), all, ..Bindings::default() }
    }

    pub(crate) fn followers(&self) -> &[String] {
        self.order.get(1..self.order.len() - self.led_by_others).unwrap_or_default()
    }

    /// Returns the nodes that can become the new leader.
    pub(crate) fn successors(&self) -> Vec<String> {
        self.followers().iter().filter(|it| !self.leaders.contains(it)).cloned().collect()
    }

    /// Returns the nodes that `words` select, each once.
    pub(crate) fn select(
        &self,
        words: &[String],
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<Vec<String>, ValidationError> {
        let mut nodes = Vec::new();
        for (index, word) in words.iter().enumerate() {
            let at = &[at, &[index.into()]].concat();
            if words[..index].contains(word) {
                bail_at!(at, "node `{word}` is named twice");
            }
            nodes.extend(self.resolve(word, suite, at)?);
        }
        Ok(nodes.into_iter().unique().collect())
    }

    /// Returns `spec` with names of nodes in place of all selectors. `at` is the path of its keys.
    pub fn bind(
        &self,
        spec: &FaultSpec,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<FaultSpec, ValidationError> {
        let mut bound = spec.clone();
        for (index, (key, words)) in bound.selectors().into_iter().enumerate() {
            let mut at = [at, &[key.into()]].concat();
            at.extend((key == "groups").then(|| PathSegment::from(index - 1)));
            *words = self.select(words, suite, &at)?;
        }
        Ok(bound)
    }

    fn resolve(
        &self,
        word: &str,
        suite: &Suite,
        at: &[PathSegment],
    ) -> Result<Vec<String>, ValidationError> {
        let (state, role) = match Selector::parse(word) {
            Selector::Node(name) if suite.node_names().iter().any(|it| it == name) => {
                return Ok(vec![name.to_owned()]);
            }
            Selector::Node(name) => {
                let nodes = suite.node_names().join(", ");
                let help =
                    format!("use {nodes}, role:NAME, leader, follower, followers, others or all");
                return Err(
                    ValidationError::at(at, format!("there is no node `{name}`")).help(help)
                );
            }
            Selector::Role(role) => return suite.nodes_of_role(role, at),
            Selector::All => return Ok(self.all.clone()),
            Selector::State(state, role) => (state, role),
        };
        if let Some(nodes) = role.map(|it| suite.nodes_of_role(it, at)).transpose()?
            && !self.order.iter().all(|it| nodes.contains(it))
        {
            let message = format!("`{word}` is in another role than the entry's other selectors");
            return Err(ValidationError::at(at, message).help("use one entry for each role"));
        }
        let nodes = match state {
            NodeState::Leader | NodeState::First => self.order.get(..1),
            NodeState::Follower | NodeState::Second => self.order.get(1..2),
            NodeState::Followers => Some(self.followers()),
            NodeState::Others => self.order.get(2..),
            NodeState::NewLeader if self.new_leader.is_some() => Some(self.new_leader.as_slice()),
            NodeState::NewLeader => {
                bail_at!(at, "`new-leader` needs an earlier `await: new-leader`");
            }
        };
        let too_few = || {
            ValidationError::at(at, format!("`{word}` needs more than {} nodes", self.order.len()))
        };
        nodes.filter(|it| !it.is_empty()).map(<[_]>::to_vec).ok_or_else(too_few)
    }
}

impl FaultSpec {
    /// Returns the selectors in all its keys.
    pub fn selector_words(&self) -> Vec<String> {
        self.clone().selectors().into_iter().flat_map(|(_, words)| std::mem::take(words)).collect()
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
            OneOrMany::One(word) => vec![word],
            OneOrMany::Many(words) => words,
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
