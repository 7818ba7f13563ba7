//! The client side of a run. [`Clients`] holds the workloads, and gives each a *connector*, which opens its
//! connections. The submodules run the *workers*, the tasks that send operations.

pub(crate) mod abandon;
pub mod arrivals;
mod bounded_client;
#[cfg(test)]
pub(crate) mod fakes;
pub(crate) mod local_reads;
pub(crate) mod open_loops;
pub mod pacing;
pub mod precise_timer;
pub mod slot;
pub mod worker;
pub mod workers;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use anyhow::{Result, ensure};
use checker::{Budget, Function, History, ReplicaReads};
use itertools::Itertools as _;
use plan::Plan;
use tokio::time::{Instant, sleep};
use workloads::{BrokenClient, Connector, Datatype, Driver, Invocation, Unsupported, Workload};

use crate::POLL_INTERVAL;
use crate::clients::bounded_client::BoundedConnector;

/// The workloads of a run, and the nodes they use.
pub struct Clients {
    /// Address of each node that serves clients.
    pub nodes: BTreeMap<String, SocketAddr>,
    /// The workloads, in the order of the suite.
    pub workloads: Vec<Arc<dyn Workload>>,
    /// Creates the connectors for the database under test.
    pub(crate) driver: Arc<dyn Driver>,
    /// Whether the clients are schism's own. A user's client may ignore its timeout, so the harness enforces it.
    pub(crate) are_built_in: bool,
    /// The timeout of the connections that the harness opens for its own availability tests and reads.
    pub timeout: Duration,
    /// The longest time that any workload's first client took to start and connect.
    connect_time: OnceLock<Duration>,
    startup_timeout: Duration,
}

impl Clients {
    /// Builds the workloads of `plan`, and keeps those of `nodes` that serve clients.
    pub fn new(
        plan: &Plan,
        mut nodes: BTreeMap<String, SocketAddr>,
        driver: Arc<dyn Driver>,
    ) -> Clients {
        let serving = plan.suite.client_nodes();
        nodes.retain(|name, _| serving.contains(name));
        Clients {
            nodes,
            workloads: plan.suite.workloads.iter().map(|config| config.workload.build()).collect(),
            driver,
            // A target names its wire protocol only if it uses one of schism's clients.
            are_built_in: plan.suite.cluster.target().info.protocol.is_some(),
            timeout: plan.suite.connect_timeout(),
            connect_time: OnceLock::new(),
            startup_timeout: plan.suite.timeouts.startup(),
        }
    }

    /// Returns the addresses in the order of node numbers. Sorting by name length puts n10 after n2.
    fn addresses(&self) -> Vec<SocketAddr> {
        self.nodes.iter().sorted_by_key(|(name, _)| name.len()).map(|(_, it)| *it).collect()
    }

    /// Returns the connector for the clients of a workload.
    pub fn connector(&self, workload: &dyn Workload) -> Arc<dyn Connector> {
        self.with_hard_timeout(workloads::connector(workload, &*self.driver, &self.addresses()))
    }

    /// Returns a connector that keeps the process of an *adapter* (a user's client program) alive while it is held,
    /// if the adapter's clients share one process. Returns `None` unless all workloads are registers or sets. The
    /// clients of other workloads may hold locks or messages, so their process must be able to end.
    pub(crate) fn keep_process_alive(&self) -> Option<Arc<dyn Connector>> {
        let mut datatypes = self.workloads.iter().map(|workload| workload.describe().datatype);
        let is_stateless = datatypes.all(|it| matches!(it, Datatype::Register | Datatype::Set));
        self.workloads.first().filter(|_| is_stateless).map(|workload| self.connector(&**workload))
    }

    /// Returns the connector for the *final reads* of a workload, which read all its data after the faults.
    pub(crate) fn final_connector(&self, workload: &dyn Workload) -> Arc<dyn Connector> {
        let connector = workloads::final_connector(workload, &*self.driver, &self.addresses());
        self.with_hard_timeout(connector)
    }

    fn with_hard_timeout(
        &self,
        connector: Result<Arc<dyn Connector>, Unsupported>,
    ) -> Arc<dyn Connector> {
        let connector = connector.expect("the suite was checked for what its target cannot do");
        if self.are_built_in { connector } else { Arc::new(BoundedConnector(connector)) }
    }

    /// Waits until a client of each workload can connect. Fails once `startup_timeout` has passed.
    pub(crate) async fn await_connectable(&self) -> Result<()> {
        let mut longest = Duration::ZERO;
        let deadline = Instant::now() + self.startup_timeout;
        for workload in &self.workloads {
            let connector = self.connector(&**workload);
            for (node, &address) in self.nodes.iter().cycle() {
                let start = Instant::now();
                let Err(error) = connector.connect(address, self.timeout).await else {
                    longest = longest.max(start.elapsed());
                    break;
                };
                // Retrying cannot help if the client program itself is broken.
                BrokenClient::from_connect_error(&error).cloned().map_or(Ok(()), Err)?;
                ensure!(
                    Instant::now() < deadline,
                    "no client of `{}` could connect to {node} at {address}: {error} (`timeouts.connect` \
                     limits each attempt, and `timeouts.startup` all of them)",
                    workload.describe().name
                );
                sleep(POLL_INTERVAL).await;
            }
        }
        self.connect_time.get_or_init(|| longest);
        Ok(())
    }

    /// Returns how long a client takes to start and connect, once `await_connectable` has measured it.
    pub(crate) fn connect_time(&self) -> Duration {
        self.connect_time.get().copied().unwrap_or_default()
    }
}

/// Whether the verdict on `workload` is unknown unless every replica answers its final reads.
pub(crate) fn needs_all_replicas(workload: &dyn Workload) -> bool {
    let checkers = workload.checkers(/* replicas */ 1, &Budget::default());
    workload.describe().operations.contains(&Function::ReadReplica)
        && checkers.iter().any(|checker| checker.needs().replicas != ReplicaReads::Optional)
}

/// Returns the transactions that read the data of `workload` at the end of a run, as an ordinary client would.
pub(crate) fn final_transactions(workload: &dyn Workload, history: &History) -> Vec<Invocation> {
    workload.final_reads().map_or_default(|reads| reads.transactions(history))
}

/// Returns the first operations of the *drain*, which empties the queues or logs of `workload` at the end of a run.
pub(crate) fn first_drain_operations(
    workload: &dyn Workload,
    history: &History,
) -> Vec<Invocation> {
    workload.final_reads().map_or_default(|reads| reads.start_drain(history))
}
