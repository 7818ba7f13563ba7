//! The interface of a Dynamo-style database whose data placement the suite configures: with `keyspaces` (key prefixes
//! with their own N, R and W) and `weights` (each node's share of the hash ring). The bundled store implements it.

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

    /// Returns the N nodes that own `key`, without fallback replicas, in the order of Dynamo's preference list.
    fn primaries(&self, configuration: &Configuration, key: &str) -> Vec<String>;

    /// Reads the quorums and weights that `node` will use at its next start.
    fn configuration(&self, node: &NodeContext) -> Result<Configuration>;

    /// Returns the text of the node's [`CONFIG_FILE`] after `edit`.
    fn edit_config(&self, node: &NodeContext, edit: ConfigEdit<'_>) -> Result<String>;

    /// Asks these nodes for their load, from which the autoscaler decides to add or remove nodes. Empty if none
    /// answers.
    fn survey_load(&self, nodes: Vec<SocketAddr>) -> BoxFuture<'static, LoadSurvey>;
}

/// A change of a node's configuration file.
#[derive(Clone, Copy)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum ConfigEdit<'a> {
    /// Sets quorums and weights.
    Apply(&'a Configuration),
    /// Makes the node join, possibly in place of a dead member.
    Join { replaces: Option<&'a str> },
    /// Writes the current members into the file, so that the node can find its cluster after it has lost its disk.
    Members(&'a MembershipView, &'a Suite),
}
