//! Matches the operations that a workload needs with those that a database's clients support.

use std::net::SocketAddr;
use std::sync::Arc;

use checker::Function;
use settings::Level;

use crate::client::Connector;
use crate::property::Datatype;
use crate::set::Adds;
use crate::transactions::{Accounts, SqlIsolation};
use crate::workload::{Workload, WorkloadInfo};

/// The clients of one database.
///
/// ```
/// use std::sync::Arc;
/// use checker::Function;
/// use workloads::{Connector, Datatype, Driver, Operations};
///
/// struct Registers(Arc<dyn Connector>);
///
/// impl Driver for Registers {
///     fn supports(&self, datatype: Datatype, f: &Function) -> bool {
///         datatype == Datatype::Register && ["read", "write", "read-replica"].contains(&f.name())
///     }
///     fn connector(&self, _: &Operations) -> Arc<dyn Connector> {
///         self.0.clone()
///     }
/// }
/// ```
pub trait Driver: Send + Sync {
    /// Whether its clients can run the operation `f` on keys that hold `datatype`.
    fn supports(&self, datatype: Datatype, f: &Function) -> bool;
    /// Returns the connector for `operations`, all of which it supports. This is also called to
    /// validate a suite, so it must do no I/O.
    fn connector(&self, operations: &Operations) -> Arc<dyn Connector>;
    /// Whether its clients connect quickly, and their final transactions read the latest data. Otherwise
    /// they connect before the run begins, and final transactions are repeated while writes are missing.
    fn is_direct(&self) -> bool {
        false
    }
}

/// The operations that the clients of one connector will run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Operations {
    /// What the keys hold.
    pub datatype: Datatype,
    /// The names of the operations.
    pub functions: Vec<Function>,
    /// How to run them.
    pub options: ClientOptions,
    /// Whether a client of a replica stays there and reads from it, as in the final reads.
    pub replica_reads: bool,
    /// The addresses of all nodes. Empty before the cluster has started.
    pub nodes: Vec<SocketAddr>,
}

/// How clients run operations. A driver ignores the options that its database lacks.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "the options are independent")]
pub struct ClientOptions {
    /// Whether values are padded to some kilobytes.
    pub long_values: bool,
    /// Whether values have an expiry time, and deletes make them expire.
    pub expiry: bool,
    /// Where an add takes its causal context from.
    pub adds: Adds,
    /// Whether a read of several siblings records their number.
    pub count_siblings: bool,
    /// The isolation level of transactions. `None`: the strongest.
    pub isolation: Option<SqlIsolation>,
    /// Whether the keys of transactions hold lists, and not single values.
    pub has_lists: bool,
    /// Whether transactions select registers by value.
    pub has_predicates: bool,
    /// Whether a read-only transaction of SQL is a single statement.
    pub batches_reads: bool,
    /// The read quorum of each request. `None`: the client's own.
    pub r: Option<Level>,
    /// The write quorum of each request. `None`: the client's own.
    pub w: Option<Level>,
    /// The accounts of transfers.
    pub(crate) accounts: Option<Accounts>,
}

impl Operations {
    pub(crate) fn new(datatype: Datatype, functions: Vec<Function>) -> Operations {
        let (options, replica_reads, nodes) = Default::default();
        Operations { datatype, functions, options, replica_reads, nodes }
    }
}

/// A driver lacks operations that a workload needs.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub struct Unsupported {
    /// The name of the workload.
    pub workload: &'static str,
    /// What its keys hold.
    pub datatype: Datatype,
    /// The operations that the driver lacks. Empty if the workload names none.
    pub missing: Vec<Function>,
}

impl std::fmt::Display for Unsupported {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Unsupported { workload, datatype, missing } = self;
        if missing.is_empty() {
            return write!(f, "`{workload}` names no operations");
        }
        let names = missing.iter().map(Function::name).collect::<Vec<_>>().join("`, `");
        let data = datatype.phrase();
        write!(f, "`{workload}` needs `{names}` {data}, which the client does not support")
    }
}

/// Returns the connector with which `driver` runs `workload` on `nodes`.
pub fn connector(
    workload: &dyn Workload,
    driver: &dyn Driver,
    nodes: &[SocketAddr],
) -> Result<Arc<dyn Connector>, Unsupported> {
    select(workload, driver, nodes, workload.describe().reads_from_replicas)
}

/// Returns the connector for final reads, whose clients read from whichever node they connect to.
pub fn final_connector(
    workload: &dyn Workload,
    driver: &dyn Driver,
    nodes: &[SocketAddr],
) -> Result<Arc<dyn Connector>, Unsupported> {
    select(workload, driver, nodes, true)
}

fn select(
    workload: &dyn Workload,
    driver: &dyn Driver,
    nodes: &[SocketAddr],
    replica_reads: bool,
) -> Result<Arc<dyn Connector>, Unsupported> {
    if let Some(connector) = workload.own_operations().and_then(|it| it.connector(nodes)) {
        return Ok(connector);
    }
    let WorkloadInfo { name, datatype, operations: functions, client_options: options, .. } =
        workload.describe();
    let missing: Vec<_> =
        functions.iter().filter(|f| !driver.supports(datatype, f)).cloned().collect();
    if functions.is_empty() || !missing.is_empty() {
        return Err(Unsupported { workload: name, datatype, missing });
    }
    let nodes = nodes.to_vec();
    Ok(driver.connector(&Operations { datatype, functions, options, replica_reads, nodes }))
}
