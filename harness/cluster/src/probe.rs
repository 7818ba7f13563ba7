//! A [`NodeProbe`] sends the harness's own requests to a node: for readiness, replication state, leadership and
//! membership. The *target* (the adapter for the system under test) implements them, and the probe adds timeouts.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use plan::suite::{NodesByLocation, Timeouts};
use plan::targets::membership::{Change, ChangeError, MembershipApi, MembershipView};
use plan::targets::{Leader, NodeContext, NodeGroup, ReplicaState, ResolvedTarget, Status, Target};
use results::events::Journal;
use workloads::{BoxFuture, Leadership};

use crate::life_cycle::AfterStart;
use crate::machine::Machine;

/// A handle for querying one node. Background tasks use clones of it.
#[derive(Clone)]
pub struct NodeProbe {
    /// The adapter that implements the requests.
    pub target: Arc<ResolvedTarget>,
    /// The node's name, addresses and directories.
    pub node: Arc<NodeContext>,
    pub(super) journal: Journal,
    /// Whether the node is shutting down for a restart, so that its replies do not count as a sign of recovery.
    pub(super) is_stopping: Arc<AtomicBool>,
    pub(super) after_start: AfterStart, // The outcome of the command that the target runs after each start.
    /// How long the health check of its container may take, if it has one.
    pub(super) health_timeout: Duration,
}

impl NodeProbe {
    pub(crate) fn new(target: Arc<ResolvedTarget>, node: NodeContext) -> NodeProbe {
        let (journal, is_stopping, after_start, health_timeout) = Default::default();
        NodeProbe {
            target,
            node: Arc::new(node),
            journal,
            is_stopping,
            after_start,
            health_timeout,
        }
    }

    /// Fails unless the node is ready. If the target has an `after-start` command, that must have succeeded too.
    pub async fn check_ready(&self, timeout: Duration) -> Result<()> {
        self.after_start.ensure_succeeded()?;
        self.run_ready_check(timeout).await
    }

    pub(super) async fn run_ready_check(&self, timeout: Duration) -> Result<()> {
        self.with_timeout(timeout, self.target.ready(&self.node, timeout)).await
    }

    /// Returns the node's peer count and pending replica syncs. Fails while it shuts down or does not answer.
    /// If the target cannot report on replication, this only checks readiness and returns an empty status.
    pub async fn status(&self, timeout: Duration) -> Result<Status> {
        ensure!(!self.is_stopping.load(Ordering::Relaxed), "it is shutting down");
        self.after_start.ensure_succeeded()?;
        let Some(replicas) = self.target.replicas() else {
            return self.run_ready_check(timeout).await.map(|()| Status::default());
        };
        self.with_timeout(timeout, replicas.status(&self.node, timeout)).await
    }

    /// Returns hashes of the node's data and its pending background work, which show whether replicas have converged.
    pub async fn replica_state(&self, timeout: Duration) -> Result<ReplicaState> {
        self.after_start.ensure_succeeded()?;
        let Some(replicas) = self.target.replicas() else {
            return self.run_ready_check(timeout).await.map(|()| ReplicaState::default());
        };
        self.with_timeout(timeout, replicas.state(&self.node, timeout)).await
    }

    fn leader(&self) -> Result<&dyn Leader> {
        self.target.leader().with_context(|| format!("{} has no leader", self.target.info.name))
    }

    /// Asks whether the node is the leader, and records the reply in the run's event journal.
    pub async fn role(&self, timeout: Duration) -> Result<Leadership> {
        let sent_at = std::time::Instant::now();
        let role =
            self.with_timeout(timeout, self.leader()?.leadership(&self.node, timeout)).await?;
        self.journal.record_role(&self.node.name, sent_at, role.leads);
        Ok(role)
    }

    /// Makes the node the primary, for a failover.
    pub async fn promote(&self, timeout: Duration) -> Result<()> {
        self.with_timeout(timeout, self.leader()?.promote(&self.node, timeout)).await
    }

    /// *Panics* if the target has no membership API. Validation rejects suites that would need one on such a target.
    pub(crate) fn membership(&self) -> &dyn MembershipApi {
        self.target.membership().expect("the suite was checked for the target's capabilities")
    }

    pub(crate) async fn membership_view(&self, timeout: Duration) -> Result<MembershipView> {
        let mut view =
            self.with_timeout(timeout, self.membership().view(&self.node, timeout)).await?;
        // Each node group, such as a shard, has its own membership. Drop the other groups if the server lists them too.
        for other in self.node.groups.iter().filter(|group| !group.contains(&self.node.name)) {
            view.members.retain(|name, _| !other.contains(name));
        }
        Ok(view)
    }

    /// Requests a membership change through this node. After a timeout, the change may or may not happen.
    pub async fn request_change(
        &self,
        change: &Change,
        timeout: Duration,
    ) -> Result<(), ChangeError> {
        let query = async { Ok(self.membership().request(&self.node, change, timeout).await) };
        let result = self.with_timeout(timeout, Box::pin(query)).await;
        result.map_err(|error| ChangeError::Indeterminate(error.to_string()))?
    }

    /// Fails with the reason unless the node has synced with all replicas, and is connected to `peer_count` peers.
    pub async fn check_health(&self, peer_count: usize, timeout: Duration) -> Result<()> {
        let Status { catching_up, peers, degraded, .. } = self.status(timeout).await?;
        let peers = peers.unwrap_or(peer_count);
        ensure!(peers == peer_count, "it is connected to {peers} of {peer_count} nodes");
        if let Some(reason) = degraded {
            bail!("it {reason}");
        }
        ensure!(catching_up == 0, "it has yet to sync with {catching_up} replicas");
        Ok(())
    }

    /// Returns the default timeout for these requests: `timeouts.connect`, or one second.
    pub fn request_timeout(&self) -> Duration {
        self.node.timeouts.connect.unwrap_or(Duration::from_secs(1))
    }

    /// Cancels `query` if the target ignores `timeout`. A query may take one subprocess and four requests at most.
    async fn with_timeout<T>(
        &self,
        timeout: Duration,
        query: BoxFuture<'_, Result<T>>,
    ) -> Result<T> {
        let command_timeout = self.node.timeouts.command().max(self.health_timeout);
        let limit = command_timeout + timeout.max(self.request_timeout()) * 4;
        let result = tokio::time::timeout(limit, query).await;
        result.with_context(|| format!("no answer within {limit:?} (`timeouts.command`)"))?
    }

    /// For tests: returns the probe of a local node of which only the address is known.
    pub fn for_address(target: Arc<dyn Target>, address: SocketAddr) -> NodeProbe {
        let target = Arc::new(ResolvedTarget::new(target, &[address.to_string()]));
        let [home, local_home, data, schism] = <[PathBuf; 4]>::default();
        let (name, nodes) = (address.to_string(), Vec::new());
        let (timeouts, machine) = (Timeouts::default(), Arc::new(Machine::Local));
        let groups = [NodeGroup::new("", std::slice::from_ref(&name))].into();
        let node = NodeContext {
            name,
            address,
            directory: home,
            data,
            nodes,
            support_nodes: Vec::new(),
            program: None,
            local_directory: local_home,
            schism_program: schism,
            groups,
            datacentres: NodesByLocation::new(),
            timeouts,
            shell: machine,
        };
        NodeProbe::new(target, node)
    }
}
