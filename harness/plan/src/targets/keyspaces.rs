//! The interface of a Dynamo-style database, such as the bundled store, in which the suite decides where keys are
//! stored. A *keyspace* is a key prefix with its own replica count (N) and read and write quorums (R, W). A node's
//! *weight* is its share of the hash ring.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::Result;
use workloads::BoxFuture;

use super::NodeContext;
use super::membership::MembershipView;
use crate::Plan;
use crate::configuration::Configuration;
use crate::scale::LoadSurvey;
use crate::suite::Suite;

/// The name of the configuration file in each node's directory, for a target that implements [`Keyspaces`].
pub const CONFIG_FILE: &str = "node.yaml";

/// Queries and edits the placement configuration of a target's nodes.
pub trait Keyspaces: Sync {
    /// Returns the settings of each keyspace, for a report's header.
    fn describe_settings(&self, plan: &Plan) -> BTreeMap<String, String>;

    /// Returns the N nodes that own `key`, in ring order. Nodes that stand in for a failed owner are not included.
    fn primaries(&self, configuration: &Configuration, key: &str) -> Vec<String>;

    /// Reads the quorums and weights that `node` will use at its next start.
    fn configuration(&self, node: &NodeContext) -> Result<Configuration>;

    /// Returns the text of the node's [`CONFIG_FILE`] after `edit`.
    fn edit_config(&self, node: &NodeContext, edit: ConfigEdit<'_>) -> Result<String>;

    /// Asks `nodes` for their load, for the autoscaler. The result is empty if no node answers.
    fn survey_load(&self, nodes: Vec<SocketAddr>) -> BoxFuture<'static, LoadSurvey>;
}

/// A change of a node's configuration file.
#[derive(Clone, Copy)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum ConfigEdit<'a> {
    /// Sets quorums and weights.
    Apply(&'a Configuration),
    /// Makes the node join a running cluster. `replaces` names a dead member whose place it takes.
    Join { replaces: Option<&'a str> },
    /// Writes the current members into the file, so that the node can find its cluster after it has lost its disk.
    Members(&'a MembershipView, &'a Suite),
}
