//! The interface of a target whose keys are placed by the suite's `keyspaces` and `weights`.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use anyhow::Result;
use workloads::BoxFuture;

use super::NodeContext;
use super::membership::View;
use crate::plan::Plan;
use crate::plan::configuration::Configuration;
use crate::plan::scale::Survey;
use crate::plan::suite::Suite;

/// The configuration file of such a node, in its directory.
pub(crate) const CONFIG_FILE: &str = "node.yaml";

/// The ability of a target whose keys are placed by the suite's `keyspaces` and `weights`.
pub trait Keyspaces: Sync {
    /// Returns the settings of each keyspace for the head of a report.
    fn describe_settings(&self, plan: &Plan) -> BTreeMap<String, String>;

    /// Whether all copies of an acknowledged write to `keyspace` may be on these `nodes`.
    fn may_hold_all_copies(
        &self,
        configuration: &Configuration,
        keyspace: &str,
        nodes: &[String],
    ) -> bool;

    /// Returns the replicas of `key` in the order of the preference list.
    fn primaries(&self, configuration: &Configuration, key: &str) -> Vec<String>;

    /// Asks `node` whether its replica sets are those of `configuration`.
    fn has_adopted<'a>(
        &'a self,
        configuration: &'a Configuration,
        node: &'a str,
        address: SocketAddr,
    ) -> BoxFuture<'a, Result<bool>>;

    /// Reads the configuration with which `node` starts next.
    fn configuration(&self, node: &NodeContext) -> Result<Configuration>;

    /// Returns the text of the node's [`CONFIG_FILE`] after `edit`.
    fn edit_config(&self, node: &NodeContext, edit: ConfigEdit<'_>) -> Result<String>;

    /// Returns some of the keys in the data directory of a stopped node on this machine.
    fn sample_keys(&self, node: &NodeContext) -> Vec<String>;

    /// Fills the empty data directory of such a node as another cluster does that deletes `keys`.
    fn create_foreign_directory<'a>(
        &'a self,
        node: &'a NodeContext,
        keys: &'a [String],
    ) -> BoxFuture<'a, Result<()>>;

    /// Starts a member of another cluster, which such a stopped node has once joined.
    fn start_leftover<'a>(&'a self, node: &'a NodeContext) -> BoxFuture<'a, Result<StopLeftover>>;

    /// Asks the nodes at these addresses for their load. The result is empty if none answers.
    fn survey_load(&self, nodes: Vec<SocketAddr>) -> BoxFuture<'static, Survey>;
}

/// Stops a leftover node when it is awaited or dropped. Returns whether it has reached its former member.
pub(crate) type StopLeftover = BoxFuture<'static, Result<bool>>;

/// A change of a node's configuration file.
#[derive(Clone, Copy)]
pub(crate) enum ConfigEdit<'a> {
    /// Sets quorums and weights.
    Apply(&'a Configuration),
    /// Makes the node join, possibly in place of a dead member.
    Join { replaces: Option<&'a str> },
    /// Lists the current members, by which the node finds its cluster after a lost disk.
    Members(&'a View, &'a Suite),
}
