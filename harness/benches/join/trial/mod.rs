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

use std::io::{self, Write as _};

use anyhow::{Context, Result};
pub(crate) use arguments::Arguments;
use clap::Parser as _;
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
/// If a node ends by itself, a read finds no record, or the new node does not hold in
/// the end what the other replicas hold.
pub(crate) fn perform(arguments: &Arguments) -> Result<Report> {
    crate::commands::block_on(measure(arguments))
}

async fn measure(arguments: &Arguments) -> Result<Report> {
    let mut nodes = Nodes::start(arguments).await?;
    let joined = joining::join(&mut nodes, arguments).await?;
    nodes.until_equal(arguments.keys()).await?;
    let records = alone::records(&nodes.kill_joining())?;
    let alone = alone::load(&records, arguments.sync, nodes.cluster.path())?;
    let bytes = records.iter().map(|(key, record)| key.len() + record.len()).sum();
    Ok(Report { records: records.len(), bytes, joined, alone })
}
