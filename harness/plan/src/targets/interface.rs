//! The interface between the harness and a database under test, like Jepsen's `DB`.
//!
//! Static metadata is in a [`TargetInfo`]. Optional features are separate traits, which a target may return.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use async_trait::async_trait;
use tokio::net::TcpStream;
use workloads::Leadership;

use super::membership::MembershipApi;
use super::{Launch, NodeContext, Replicas, TargetInfo};
use crate::Plan;
use crate::suite::{Suite, ValidationError};

/// A database under test: how its nodes start, how they report their state, and its clients.
///
/// Only `describe` and `launch` are required; `register_target` has an example. An implementation with an `async fn`
/// needs `#[async_trait]`. A method with a `timeout` should return within it, as the node may be paused or partitioned.
#[async_trait]
pub trait Target: Send + Sync {
    /// Returns the metadata for a cluster of these `nodes`, of which there is at least one.
    fn describe(&self, nodes: &[String]) -> TargetInfo;

    /// Returns the command that starts a node, and the files to write for it. Every restart uses the same command.
    fn launch(&self, plan: &Plan, node: &NodeContext) -> Result<Launch>;

    /// Refuses a suite whose cluster cannot work.
    fn validate(&self, _suite: &Suite) -> Result<(), ValidationError> {
        Ok(())
    }

    /// Initializes `nodes` once they are ready. Called for each *group* (such as the routers), and then for all nodes.
    async fn setup(&self, _: &Suite, _: SetupScope, _nodes: &[NodeContext]) -> Result<()> {
        Ok(())
    }

    /// Returns an error unless the node serves clients. By default it must accept a connection.
    async fn ready(&self, node: &NodeContext, timeout: Duration) -> Result<()> {
        let stream = tokio::time::timeout(timeout, TcpStream::connect(node.address)).await?;
        stream.map(drop).with_context(|| format!("failed to connect to {}", node.address))
    }

    /// Returns the interface for finding the leader, if the nodes have one.
    fn leader(&self) -> Option<&dyn Leader> {
        None
    }

    /// Returns the interface for comparing replicas. Without it, the harness assumes that every node holds every key.
    fn replicas(&self) -> Option<&dyn Replicas> {
        None
    }

    /// Returns the interface for membership changes, if any. Nodes that are not members yet start only on joining.
    fn membership(&self) -> Option<&dyn MembershipApi> {
        None
    }
}

/// Which nodes [`Target::setup`] gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetupScope {
    /// The members of one group, before the groups that depend on them start.
    Group,
    /// All members. The target should join them into one cluster.
    Cluster,
}

/// Leader detection and promotion, for a target that has a leader.
#[async_trait]
pub trait Leader: Send + Sync {
    /// Returns whether the node leads, and its position in the replicated log.
    async fn leadership(&self, node: &NodeContext, timeout: Duration) -> Result<Leadership>;

    /// Makes the node the leader. Called only if the target's `TargetInfo` lists `Capability::Failover`.
    async fn promote(&self, node: &NodeContext, _timeout: Duration) -> Result<()> {
        bail!("the target cannot promote {}", node.name)
    }
}
