//! The interface of a target whose keys are placed by the suite's `keyspaces` and `weights`.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::Result;
use workloads::BoxFuture;

use super::NodeContext;
use super::membership::View;
use crate::Plan;
use crate::configuration::Configuration;
use crate::scale::LoadSurvey;
use crate::suite::Suite;

/// The configuration file of such a node, in its directory.
pub const CONFIG_FILE: &str = "node.yaml";

/// The ability of a target whose keys are placed by the suite's `keyspaces` and `weights`.
pub trait Keyspaces: Sync {
    /// Returns the settings of each keyspace for the head of a report.
    fn describe_settings(&self, plan: &Plan) -> BTreeMap<String, String>;

    /// Returns the replicas of `key` in the order of the preference list.
    fn primaries(&self, configuration: &Configuration, key: &str) -> Vec<String>;

    /// Reads the configuration with which `node` starts next.
    fn configuration(&self, node: &NodeContext) -> Result<Configuration>;

    /// Returns the text of the node's [`CONFIG_FILE`] after `edit`.
    fn edit_config(&self, node: &NodeContext, edit: ConfigEdit<'_>) -> Result<String>;

    /// Asks the nodes at these addresses for their load. The result is empty if none answers.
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
    /// Lists the current members, by which the node finds its cluster after a lost disk.
    Members(&'a View, &'a Suite),
}
