//! The clients of a run: what they do, and how they reach the nodes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use anyhow::{Context, Result, bail, ensure};
use checker::History;
use tokio::time::{Instant, sleep, timeout};
use workloads::{BrokenClient, Client, Completion, Connector, Speaks, Workload};

use super::{ASK_PATIENCE, GLANCE, JOIN_PATIENCE, owned};
use crate::plan::Plan;

/// The workloads of a run, and the nodes they use.
pub(super) struct Clients {
    /// Address of each node.
    pub(super) nodes: BTreeMap<String, SocketAddr>,
    pub(super) workloads: Vec<Arc<dyn Workload>>,
    /// The protocol of the nodes.
    speaks: Speaks,
}

impl Clients {
    pub(super) fn new(plan: &Plan, nodes: BTreeMap<String, SocketAddr>) -> Clients {
        let speaks = plan.suite.cluster.definition().map_or(Speaks::Schism, |it| it.client);
        let workloads = plan.suite.workloads.iter().map(|load| load.workload.build()).collect();
        Clients { nodes, workloads, speaks }
    }

    /// Whether clients are programs of the user.
    pub(super) fn are_programs(&self) -> bool {
        matches!(self.speaks, Speaks::Command(_))
    }

    /// Returns the connector for the clients of a workload.
    pub(super) fn connector(&self, workload: &dyn Workload) -> Arc<dyn Connector> {
        let nodes: Vec<SocketAddr> = self.nodes.values().copied().collect();
        let connector = workload.connector_to(&self.speaks, &nodes);
        connector.expect("the suite was checked for what its target cannot do")
    }

    /// Returns the connector for the final reads of a workload.
    pub(super) fn final_connector(&self, workload: &dyn Workload) -> Arc<dyn Connector> {
        let nodes: Vec<SocketAddr> = self.nodes.values().copied().collect();
        let connector = workload.final_connector_to(&self.speaks, &nodes);
        connector.expect("the suite was checked for what its target cannot do")
    }

    /// Prepares the servers for clients, once they can be.
    pub(super) async fn prepare_servers(&self) -> Result<()> {
        let deadline = Instant::now() + JOIN_PATIENCE;
        for (name, &address) in self.nodes.iter().cycle() {
            let prepared = self.speaks.prepare(address, self.nodes.len());
            match timeout(ASK_PATIENCE, prepared).await {
                Ok(Ok(())) => break,
                Ok(Err(error)) if Instant::now() > deadline => {
                    return Err(error).with_context(|| format!("{name} takes no clients"));
                }
                Err(_) if Instant::now() > deadline => bail!("{name} does not answer clients"),
                _ => sleep(GLANCE).await,
            }
        }
        Ok(())
    }

    /// Waits until a client of each workload can connect, so that a client that never can is an
    /// error and no run without operations.
    pub(super) async fn can_connect(&self) -> Result<()> {
        if self.speaks == Speaks::Schism {
            return Ok(());
        }
        let deadline = Instant::now() + JOIN_PATIENCE;
        for workload in &self.workloads {
            let connector = self.connector(&**workload);
            for (node, &address) in self.nodes.iter().cycle() {
                let Err(error) = connector.connect(address, ASK_PATIENCE).await else { break };
                ensure!(
                    Instant::now() < deadline && BrokenClient::of(&error).is_none(),
                    "no client of `{}` could connect to {node} at {address}: {error}",
                    workload.name()
                );
                sleep(GLANCE).await;
            }
        }
        Ok(())
    }

    /// Waits until the copies of all nodes are equal, where only clients can tell. Returns what
    /// differs if they are not by the deadline. These reads are not recorded.
    pub(super) async fn differing_copies(
        &self,
        history: &History,
        deadline: Instant,
    ) -> Option<String> {
        for workload in &self.workloads {
            let connector = self.connector(&**workload);
            let mut clients = Vec::new();
            for &address in self.nodes.values() {
                clients.extend(connector.connect(address, ASK_PATIENCE).await.ok());
            }
            for read in workload.final_reads(&owned(&history.keys(workload.keyspace()))) {
                while !are_equal(&mut clients, &read).await {
                    if Instant::now() > deadline {
                        return Some(format!("the copies of {} differ", read.key));
                    }
                    sleep(GLANCE).await;
                }
            }
        }
        None
    }
}

/// Returns whether all clients that answer return the same.
async fn are_equal(clients: &mut Vec<Box<dyn Client>>, read: &workloads::Invocation) -> bool {
    let mut copies = Vec::new();
    for client in clients.iter_mut() {
        if let Completion::Ok(value, _) = client.invoke(read).await {
            copies.push(value);
        }
    }
    // The final reads ask the node of a failed client again, and report it.
    clients.retain(|client| client.is_usable());
    copies.windows(2).all(|pair| pair[0] == pair[1])
}
