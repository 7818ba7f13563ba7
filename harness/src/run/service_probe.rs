//! Checks that every node serves clients again, once the cluster is at rest.
//!
//! These reads come after the final ones, because they may repair replicas. They are not operations of the history:
//! only a node that fails them for as long as the cluster may take to recover is recorded.

use std::net::SocketAddr;
use std::time::Duration;

use anyhow::Result;
use checker::{Function, Operation};
use itertools::Itertools as _;
use tokio::time::{Instant, sleep};
use workloads::{Completion, Connector, Invocation};

use super::{Conductor, GLANCE};
use crate::plan::targets::Capability;

/// Keys of each workload that are read through each node, so that several sets of replicas take part.
const KEYS: usize = 8;

impl Conductor<'_> {
    /// Reads some keys through each node, and records the first node that keeps refusing.
    pub(super) async fn probe_service(&self) -> Result<()> {
        if !self.plan.suite.cluster.supports(Capability::ReplicaReads) {
            return self
                .nemesis
                .not_checked("whether every node serves clients again: only the primary does");
        }
        let history = super::judge::read_history(&self.directory.history())?;
        for workload in &self.clients.workloads {
            let prefix = format!("{}:", workload.keyspace());
            let reads = history.operations().iter().filter_map(repeatable);
            let reads =
                reads.filter(|it| it.key.starts_with(&prefix)).unique_by(|it| it.key.clone());
            let connector = self.clients.connector(&**workload);
            for (asked, (node, address)) in reads.take(KEYS).cartesian_product(self.members()) {
                let asked = workload.restore(asked);
                let deadline = Instant::now() + self.plan.suite.phases.quiesce;
                while let Err(error) =
                    read(&*connector, address, &asked, self.clients.timeout).await
                {
                    if Instant::now() > deadline {
                        return self.nemesis.unserved(&node, &asked.key, &error);
                    }
                    sleep(GLANCE).await;
                }
            }
        }
        Ok(())
    }
}

/// Returns the invocation of `operation` if that is a read, or a transaction of reads.
fn repeatable(operation: &Operation) -> Option<Invocation> {
    let (f, key, value) = (operation.f.clone(), operation.key.clone()?, operation.argument.clone());
    Some(Invocation { f, key, value })
        .filter(|it| it.is_read_only() && it.f != Function::ReadReplica)
}

async fn read(
    connector: &dyn Connector,
    node: SocketAddr,
    read: &Invocation,
    timeout: Duration,
) -> Result<(), String> {
    let mut client = connector.connect(node, timeout).await.map_err(|it| it.to_string())?;
    match client.invoke(read).await {
        Completion::Ok(..) => Ok(()),
        Completion::Fail(error) | Completion::Info(error) => Err(error),
    }
}
