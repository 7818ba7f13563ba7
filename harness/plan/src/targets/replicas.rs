//! The optional interface with which the harness checks that a database's replicas have converged, and repairs them.

use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

use super::inspection::Inspector;
use super::keyspaces::Keyspaces;
use super::{NodeContext, Target};
use crate::suite::Suite;

/// A target (database under test) whose nodes can report the state of their replicas.
#[async_trait]
pub trait Replicas: Target {
    /// Returns digests of the node's data. The harness waits until they agree before it reads back all data.
    async fn state(&self, node: &NodeContext, timeout: Duration) -> Result<ReplicaState>;

    /// Returns the node's health. The harness polls it after a restart, so it should be cheap.
    async fn status(&self, node: &NodeContext, timeout: Duration) -> Result<Status> {
        self.ready(node, timeout).await.map(|()| Status::default())
    }

    /// Returns the replication factor of `keyspace`, or 0 if the harness cannot know it.
    fn replication_factor(&self, suite: &Suite, _keyspace: &str) -> usize {
        suite.cluster.nodes
    }

    /// Returns the repair command, if the replicas need one to converge.
    fn repairer(&self) -> Option<&dyn Repairer> {
        None
    }

    /// Returns the interface that shows each replica's copy of a key, for `schism ctl show`.
    fn inspector(&self) -> Option<&dyn Inspector> {
        None
    }

    /// Returns the interface that tells which nodes store a key. `None` unless the suite configures that placement.
    fn keyspaces(&self) -> Option<&dyn Keyspaces> {
        None
    }
}

/// A command, such as an anti-entropy repair, that makes replicas converge after the faults.
#[async_trait]
pub trait Repairer: Send + Sync {
    /// Runs or starts a repair of the node's replicas. The harness retries it after an error.
    async fn repair(&self, node: &NodeContext, timeout: Duration) -> Result<()>;
}

/// The health of a node that serves clients. The default is a healthy node.
#[derive(Clone, Debug, Default)]
pub struct Status {
    /// The number of replicas with which the node must still synchronize before it answers reads.
    pub catching_up: u64,
    /// The number of other nodes to which it is connected, if it reports that.
    pub peers: Option<usize>,
    /// Why the node has not recovered from a fault, as text to follow its name: `has 3 hints to hand over`.
    pub degraded: Option<String>,
    /// The number of tombstones that it has removed since its start, if it reports that.
    pub tombstones_reaped: Option<u64>,
}

/// The data of a node, summarized for comparison with other nodes.
#[derive(Clone, Debug, Default)]
pub struct ReplicaState {
    /// Why the data may still change. It is printed after the node's name: `waits for 2 late answers`.
    pub busy: Option<String>,
    /// Pairs of a shard's name and its hash or log position. They are equal on converged replicas.
    pub digests: Vec<(String, String)>,
    /// How far the node has applied the replicated log, if the database has one.
    pub position: Option<u64>,
}
