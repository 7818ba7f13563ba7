//! Runs the same load on several clusters, each of real processes on this machine.
//!
//! ```text
//! cluster: for each round, sync mode, load, system ── `schism bench` ── Figures ──> Tally ──> Markdown
//! single:  one server of each system, with and without pipelining
//! marks:   our store with and without coverage marks, if `--only` asks for it
//! ```
//!
//! Only one system runs at a time, so that none is affected by the compaction or heartbeats of
//! another. The systems take turns within each round, so that other load on the machine affects all
//! alike. Each measurement is a closed loop on a new cluster. Clients and servers share the cores, so
//! the rates are lower than those of a cluster of machines. The ratios between systems are the result.
//!
//! The guarantees of the other systems differ slightly:
//!
//! | system | a write is answered when | a read |
//! |---|---|---|
//! | ours, register | W = 2 of 3 have it as durable as configured | linearizable |
//! | ours, lww | the same | R = 2 of 3, newest by wall clock |
//! | etcd | 2 of 3 have synced it, whatever the column says | linearizable |
//! | redis + WAIT 1 | the primary has it as durable as configured, one replica in memory | the primary's own copy |

mod arguments;
mod cell;
mod durability;
mod figures;
mod machine;
mod marks;
mod system;
mod tally;
mod throughput;

use std::fmt::Write as _;
use std::io::{self, Write as _};

use anyhow::{Context, Result};
pub(crate) use arguments::Arguments;
use arguments::Part;
use clap::Parser as _;
use machine::Versions;

/// Runs the benchmark that the command line asks for, and prints the report.
pub(crate) fn run() -> Result<()> {
    let report = perform(&Arguments::parse())?;
    io::stdout().write_all(report.as_bytes()).context("failed to print the report")
}

/// Runs the benchmark, and returns the report. An interrupt ends it and all its servers.
pub(crate) fn perform(arguments: &Arguments) -> Result<String> {
    crate::commands::block_on(compare(arguments))
}

async fn compare(arguments: &Arguments) -> Result<String> {
    let versions = Versions::find(arguments.before.as_deref())?;
    let systems = arguments.systems(&versions)?;
    let mut report = format!("{}\n", machine::describe(&versions, &systems)?);
    for part in arguments.parts() {
        let tables = match part {
            Part::Cluster => throughput::three_nodes(arguments, &systems).await?,
            Part::Marks => marks::run(arguments, &systems).await?,
            Part::Single => throughput::one_node(arguments, &systems).await?,
        };
        write!(report, "\n{tables}")?;
    }
    Ok(report)
}
