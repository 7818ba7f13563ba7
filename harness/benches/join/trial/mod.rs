//! Lets a node join a cluster with data, while clients read and write at a fixed rate.
//!
//! ```text
//! 3 nodes ── fill ── clients, measured ──┬─ node 4 joins, clients measured ─┬─ all trees equal? ── engine alone
//!                                        └─ (killed and started again)* ────┘
//! ```
//!
//! Every key has three replicas, so the fourth node takes over three quarters of the keys. For comparison,
//! the engine alone loads the records that this node holds then, with the same sync mode. Nodes, clients and
//! engine share the cores of one machine: the ratios are the result.

mod alone;
mod arguments;
mod clients;
mod filled;
mod joining;
mod nodes;
mod report;

#[path = "../../cluster/comparison/answer.rs"]
mod answer;
#[path = "../../cluster/comparison/ground.rs"]
mod ground;
#[path = "../../cluster/comparison/resp.rs"]
mod resp;
#[path = "../../cluster/comparison/server.rs"]
mod server;

use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Parser as _;
use tokio::runtime::Runtime;

use answer::Ledger;
pub(crate) use arguments::Arguments;
use clients::Clients;
use nodes::Nodes;
pub(crate) use report::Report;

/// Runs the benchmark that the command line asks for, and prints the report.
pub(crate) fn run() -> Result<()> {
    let report = perform(&Arguments::parse())?;
    write!(io::stdout(), "{report}").context("failed to print the report")
}

/// Runs the benchmark.
///
/// # Errors
///
/// If a node ends by itself, a client reads a value that is impossible, or the new node does not hold in
/// the end what the other replicas hold.
pub(crate) fn perform(arguments: &Arguments) -> Result<Report> {
    let runtime = Runtime::new().context("failed to start the runtime")?;
    runtime.block_on(measure(arguments))
}

/// Returns a cluster that holds every key.
async fn filled_nodes(ledger: &Arc<Ledger>, arguments: &Arguments) -> Result<Nodes> {
    let nodes = Nodes::start(arguments).await?;
    if arguments.filled.as_ref().is_some_and(|it| it.exists()) {
        (0..arguments.keys()).for_each(|key| drop(ledger.begin(key, answer::FILLER)));
        return Ok(nodes);
    }
    clients::fill(&nodes, ledger, arguments.keys()).await?;
    let Some(directory) = &arguments.filled else { return Ok(nodes) };
    nodes.until_idle().await?;
    nodes.keep(directory)?;
    Nodes::start(arguments).await
}

async fn measure(arguments: &Arguments) -> Result<Report> {
    let ledger = Arc::new(Ledger::new(clients::CLIENTS, arguments.value_bytes));
    let mut nodes = filled_nodes(&ledger, arguments).await?;
    nodes.until_idle().await?;
    let clients = Clients::start(&nodes, &ledger, arguments).await?;
    tokio::time::sleep(Duration::from_secs(arguments.before_seconds)).await;
    let before = clients.take();
    let joined = joining::join(&mut nodes, &clients, arguments).await?;
    clients.stop().await?;
    nodes.until_equal(arguments.keys()).await?;
    let records = alone::records(&nodes.kill_joining())?;
    let alone = alone::load(&records, arguments.sync, nodes.path())?;
    let bytes = records.iter().map(|(key, record)| key.len() + record.len()).sum();
    Ok(Report { records: records.len(), bytes, joined, alone, before })
}
