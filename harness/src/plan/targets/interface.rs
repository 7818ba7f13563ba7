//! The interface between the harness and a database under test, like Jepsen's `DB`.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use results::marks::Marks;
use sandbox::network::fabric::Interface;
use tokio::net::TcpStream;
use workloads::{BoxFuture, Driver, Leadership, Protocol};

use super::inspection::Inspector;
use super::keyspaces::KeyspaceApi;
use super::membership::MembershipApi;
use super::{
    Capability, DEFAULT_PORT, IsolatedRead, Launch, MarkSource, NodeContext, NodeGroup, Quorums,
};
use crate::plan::Plan;
use crate::plan::suite::{Suite, ValidationError};

/// A database under test: how its nodes start, how they report their state, and its clients.
///
/// Three methods are required; [`register`](crate::targets::register) has an example. A method with a
/// `timeout` should return within it, because the node may be paused or partitioned.
pub trait Target: Send + Sync {
    /// Returns the name in suites and reports.
    fn name(&self) -> &str;

    /// Returns the command and the files of a node. Every restart uses the same command.
    fn launch(&self, plan: &Plan, node: &NodeContext) -> Result<Launch>;

    /// Returns the driver that opens clients.
    fn driver(&self) -> Arc<dyn Driver>;

    /// Returns the ports on which a node listens, the client port first.
    fn ports(&self) -> Vec<u16> {
        vec![DEFAULT_PORT]
    }

    /// Divides all `nodes` into roles, in the order in which these start. By default they are one unnamed group.
    fn groups(&self, nodes: &[String]) -> Vec<NodeGroup> {
        vec![NodeGroup::new("", nodes)]
    }

    /// Returns admin commands by name, for the fault `command`. Each must be safe on any node at any time. Their
    /// words are templates, with variables such as `{{ip}}` and `{{port}}`.
    fn actions(&self) -> BTreeMap<String, Vec<String>> {
        BTreeMap::new()
    }

    /// Returns connection strings for stock drivers, by the name of their environment variable. The commands of
    /// `schism up` and `schism exec` get them. The known leaders come first in `node.nodes`.
    fn connection(&self, _node: &NodeContext) -> Result<BTreeMap<String, String>> {
        Ok(BTreeMap::new())
    }

    /// Returns the driver for a run in which `node` is the first node, for clients that need its files.
    fn driver_with(&self, _node: &NodeContext) -> Arc<dyn Driver> {
        self.driver()
    }

    /// Whether the server runs in its own namespaces, where clock and disk faults reach it from outside.
    #[doc(hidden)]
    fn is_sandboxed(&self) -> bool {
        !self.capabilities().contains(&Capability::Instrumented)
    }

    /// Parses the coverage marks that the nodes have recorded in their files `marks`.
    #[doc(hidden)]
    fn recorded_marks(&self, text: &str) -> Marks {
        if self.is_sandboxed() { Marks::new() } else { crate::targets::bundled::parse_marks(text) }
    }

    /// Returns what concerns the nodes as a whole.
    #[doc(hidden)]
    fn deployment(&self) -> Deployment {
        Deployment::default()
    }

    /// Returns an error if this machine lacks something that the clients need.
    fn check_prerequisites(&self) -> Result<()> {
        Ok(())
    }

    /// Returns why `restart` cannot give `nodes` another program. For [`Capability::Upgrade`].
    fn validate_upgrade(&self, _nodes: &[String]) -> Result<(), String> {
        Ok(())
    }

    /// Returns the launch of a node that restarts with another `program`, or else with its first one. By default,
    /// `None`, only the first word of its command changes.
    fn relaunch(&self, _node: &NodeContext, _program: Option<&str>) -> Result<Option<Launch>> {
        Ok(None)
    }

    /// Returns the optional abilities. Each [`Capability`] says what it requires.
    fn capabilities(&self) -> Vec<Capability> {
        vec![Capability::ReplicaReads]
    }

    /// Returns the commands that change the members of a running cluster, if there are any. The nodes
    /// that the suite counts as `spares` are started only when they join.
    fn membership(&self) -> Option<&dyn MembershipApi> {
        None
    }

    /// Returns the means to look into nodes, which give the target [`Capability::Inspection`].
    #[doc(hidden)]
    fn inspector(&self) -> Option<&dyn Inspector> {
        None
    }

    /// Refuses a suite whose cluster cannot work.
    fn validate(&self, _suite: &Suite) -> Result<(), ValidationError> {
        Ok(())
    }

    /// Returns how many nodes hold each key of `keyspace`, or 0 if only the nodes know.
    fn replicas(&self, suite: &Suite, _keyspace: &str) -> usize {
        suite.cluster.nodes
    }

    /// Returns the settings that a report shows.
    fn settings(&self, plan: &Plan) -> BTreeMap<String, String> {
        /// A target may be named after the first word of its command, and these say nothing about it.
        const LAUNCHERS: [&str; 9] =
            ["sh", "bash", "env", "python", "python3", "perl", "ruby", "node", "java"];
        let mut settings = BTreeMap::new();
        if !LAUNCHERS.contains(&self.name().rsplit('/').next().unwrap_or_default()) {
            settings.insert("target".to_owned(), self.name().to_owned());
        }
        let roles: Vec<_> = plan.suite.roles().into_iter().map(|it| it.name).collect();
        if !roles.is_empty() && plan.suite.cluster.project().is_none() {
            settings.insert("roles".to_owned(), roles.join(", "));
        }
        settings
    }

    /// Returns the coverage marks to look for in logs and metrics, by name.
    fn marks(&self) -> BTreeMap<String, MarkSource> {
        BTreeMap::new()
    }

    /// Returns the built-in client behind [`Target::driver`], if any. Benchmarks need one.
    fn protocol(&self) -> Option<Protocol> {
        None
    }

    /// Whether the suite's `program` selects the server's build, as `bisect` and `compare` need. It
    /// replaces the first word of the command, unless [`Launch::program`] is set.
    fn uses_program(&self) -> bool {
        true
    }

    /// Sets up the members of one group, when they are ready and before the groups that depend on them start.
    fn setup_group<'a>(
        &'a self,
        _suite: &'a Suite,
        _nodes: &'a [NodeContext],
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Forms one cluster of `nodes`. Called once, when all of them are ready.
    fn setup<'a>(
        &'a self,
        _suite: &'a Suite,
        _nodes: &'a [NodeContext],
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { Ok(()) })
    }

    /// Returns an error unless the node serves clients. By default it must accept a connection.
    fn ready<'a>(&'a self, node: &'a NodeContext, timeout: Duration) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let stream = tokio::time::timeout(timeout, TcpStream::connect(node.address)).await?;
            stream.map(drop).with_context(|| format!("failed to connect to {}", node.address))
        })
    }

    /// Returns the node's health. The harness polls it after a restart, so it should be cheap.
    fn status<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<Status>> {
        Box::pin(async move { self.ready(node, timeout).await.map(|()| Status::default()) })
    }

    /// Returns what the node's replicas hold. Final reads begin when all nodes agree.
    fn replica_state<'a>(
        &'a self,
        node: &'a NodeContext,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<ReplicaState>> {
        Box::pin(async move { self.ready(node, timeout).await.map(|()| ReplicaState::default()) })
    }

    /// Returns whether the node leads, and its position in the replicated log. For [`Capability::Leader`].
    fn role<'a>(
        &'a self,
        _node: &'a NodeContext,
        _timeout: Duration,
    ) -> BoxFuture<'a, Result<Leadership>> {
        Box::pin(async { bail!("{} has no leader", self.name()) })
    }

    /// Makes the node the primary. For [`Capability::Failover`].
    fn promote<'a>(
        &'a self,
        _node: &'a NodeContext,
        _timeout: Duration,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { bail!("{} cannot promote a node", self.name()) })
    }

    /// Repairs the node's replicas, or starts that. It is repeated after an error. For [`Capability::Repair`].
    fn repair<'a>(
        &'a self,
        _node: &'a NodeContext,
        _timeout: Duration,
    ) -> BoxFuture<'a, Result<()>> {
        Box::pin(async { bail!("{} has no repair command", self.name()) })
    }
}

/// The settings of a target that belong to no single node.
#[derive(Default)]
pub struct Deployment {
    /// `None`: the nodes get consecutive addresses.
    pub(crate) interfaces: Option<Vec<Interface>>,
    /// What no run of this target checks.
    pub(crate) not_checked: Vec<String>,
    /// If the test begins only after a node has reported `setup_complete`: how to turn that off.
    pub(crate) await_setup_hint: Option<&'static str>,
    /// How to declare a job.
    pub(crate) job_hint: &'static str,
    /// Whether [`Status::catching_up`] is always 0.
    pub(crate) is_always_caught_up: bool,
    /// Whether a ready-made target in a role has `promote`.
    pub(crate) has_role_with_failover: bool,
    /// How many nodes hold each key, if the user has said so.
    pub(crate) replicas: Option<usize>,
    /// `None`: local reads need no partition.
    pub(crate) isolated_reads: Option<IsolatedRead>,
    pub(crate) quorums: Quorums,
}

/// Finds the target that a cluster names. The registry of targets implements this.
pub(crate) trait TargetLookup {
    fn resolve_target(&self) -> Result<Arc<dyn Target>, ValidationError>;

    /// `None` unless the target has [`Capability::Keyspaces`].
    fn keyspace_api(&self) -> Option<&'static dyn KeyspaceApi>;

    /// Returns all names that `target` may have.
    fn target_names() -> Vec<String>;
}

impl dyn Target {
    /// Whether the target has `capability`.
    pub(crate) fn supports(&self, capability: Capability) -> bool {
        match capability {
            Capability::Membership => self.membership().is_some(),
            Capability::Inspection => self.inspector().is_some(),
            Capability::FileOperations => self.is_sandboxed(),
            Capability::PlantedBugs => !self.is_sandboxed(),
            other => self.capabilities().contains(&other),
        }
    }
}

/// The health of a node that serves clients. The default is a healthy node.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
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
#[non_exhaustive]
pub struct ReplicaState {
    /// Why the data may still change, to follow the node's name: `waits for 2 late answers`.
    pub busy: Option<String>,
    /// A hash or a log position for each shard, by name. It is equal on converged replicas.
    pub digests: Vec<(String, String)>,
    /// The position of the node's own data in the replicated log, if there is one.
    pub position: Option<u64>,
}
