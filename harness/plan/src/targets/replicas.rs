//! The optional ability of a target to report on its replicas, and to repair them.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

use super::inspection::Inspector;
use super::keyspaces::Keyspaces;
use super::{NodeContext, Target};
use crate::suite::Suite;

/// A target that knows more of its replicas than that they answer.
#[async_trait]
pub trait Replicas: Target {
    /// Returns what the node's replicas hold. Final reads begin when all nodes agree.
    async fn state(&self, node: &NodeContext, timeout: Duration) -> Result<ReplicaState>;

    /// Returns the node's health. The harness polls it after a restart, so it should be cheap.
    async fn status(&self, node: &NodeContext, timeout: Duration) -> Result<Status> {
        self.ready(node, timeout).await.map(|()| Status::default())
    }

    /// Returns how many nodes hold each key of `keyspace`, or 0 if only the nodes know.
    fn count(&self, suite: &Suite, _keyspace: &str) -> usize {
        suite.cluster.nodes
    }

    /// Returns the command that makes the replicas converge, if they need one.
    fn repairer(&self) -> Option<&dyn Repairer> {
        None
    }

    /// Returns the means to show a key's copies, for `schism ctl show`.
    fn inspector(&self) -> Option<&dyn Inspector> {
        None
    }

    /// Returns the placement of keys, if the suite's `keyspaces` and `weights` decide it.
    fn keyspaces(&self) -> Option<&dyn Keyspaces> {
        None
    }
}

/// The command that makes replicas converge before the final reads.
#[async_trait]
pub trait Repairer: Send + Sync {
    /// Repairs the node's replicas, or starts that. It is repeated after an error.
    async fn repair(&self, node: &NodeContext, timeout: Duration) -> Result<()>;
}

/// The health of a node that serves clients. The default is a healthy node.
#[derive(Clone, Debug, Default)]
pub struct Status {
    /// The number of replicas with which the node must still synchronize before it answers reads.
    pub catching_up: u64,
    /// The number of other nodes to which it is connected, if it reports that.
    pub peers: Option<usize>,
    /// Why it has not recovered from a fault, to follow its name: `has 3 hints to hand over`.
    pub degraded: Option<String>,
    /// The number of tombstones that it has removed since its start, if it reports that.
    pub tombstones_reaped: Option<u64>,
}

/// The data of a node, summarized for comparison with other nodes.
#[derive(Clone, Debug, Default)]
pub struct ReplicaState {
    /// Why the data may still change, to follow the node's name: `waits for 2 late answers`.
    pub busy: Option<String>,
    /// A hash or a log position for each shard, by name. It is equal on converged replicas.
    pub digests: Vec<(String, String)>,
    /// The position of the node's own data in the replicated log, if there is one.
    pub position: Option<u64>,
}
