//! Runs the same load on several clusters, each of real processes on this machine.
//!
//! ```text
//! cluster: for each round, durability, system (order rotated)
//!    start its servers ── fill ── for each Cell: drive clients ── Figures ──> Tally ──> Markdown
//! single:  the same with one server each and `redis-benchmark` as the only client
//! marks:   our store with and without coverage marks, if `--only` asks for it
//! ```
//!
//! Only one system runs at a time, so that none is affected by the compaction or heartbeats of
//! another. The systems take turns within each round, so that other load on the machine affects all
//! alike. All of them get requests from the same generator: clients in a closed loop, each with its
//! own connection and one request in flight, and every answer is checked. Clients and servers share
//! the cores, so the rates are lower than those of a cluster of machines. The ratios between
//! systems are the result.
//!
//! The guarantees of the other systems differ slightly, and each is used in its fastest comparable
//! mode:
//!
//! | system | a write is answered when | a read |
//! |---|---|---|
//! | ours, register | W = 2 of 3 have it as durable as configured | linearizable |
//! | ours, lww | the same | R = 2 of 3, newest by wall clock |
//! | etcd | 2 of 3 have synced it, whatever the column says; sent to the leader | linearizable |
//! | redis + WAIT 1 | the primary has it as durable as configured, one replica in memory | the primary's own copy |
//!
//! Source: closed loops and percentiles by Gil Tene's `HdrHistogram`; etcd's `tools/benchmark`,
//! which uses the leader (`--target-leader`); `redis-benchmark`.

mod answer;
mod arguments;
mod cell;
mod client;
mod cluster;
mod clusters;
mod drive;
mod durability;
mod etcd;
mod figures;
mod ground;
mod machine;
mod marks;
mod ours;
mod processor;
mod redis;
mod redis_benchmark;
mod resp;
mod server;
mod single;
mod system;
mod tally;

use std::fmt::Write as _;
use std::io::{self, Write as _};

use anyhow::{Context, Result, bail};
use clap::Parser as _;
use tokio::runtime::Runtime;
use tokio::signal::unix::{SignalKind, signal};

pub(crate) use arguments::Arguments;
use arguments::Part;
use machine::Versions;

/// Runs the benchmark that the command line asks for, and prints the report.
pub(crate) fn run() -> Result<()> {
    let report = perform(&Arguments::parse())?;
    io::stdout().write_all(report.as_bytes()).context("failed to print the report")
}

/// Runs the benchmark, and returns the report. An interrupt ends it and all its servers.
pub(crate) fn perform(arguments: &Arguments) -> Result<String> {
    let runtime = Runtime::new().context("failed to start the runtime")?;
    runtime.block_on(async {
        // The servers are owned by this future, so they end with it, for whatever reason it ends.
        tokio::select! {
            report = contest(arguments) => report,
            interrupted = interrupt() => {
                interrupted?;
                bail!("interrupted")
            }
        }
    })
}

async fn contest(arguments: &Arguments) -> Result<String> {
    let versions = Versions::find(arguments.before.as_deref())?;
    let systems = arguments.systems(&versions)?;
    let mut report = format!("{}\n", machine::describe(&versions, &systems)?);
    for part in arguments.parts() {
        let tables = match part {
            Part::Cluster => clusters::run(arguments, &systems).await?,
            Part::Marks => marks::run(arguments, &systems).await?,
            Part::Single => single::run(arguments, &systems, &versions).await?,
        };
        write!(report, "\n{tables}")?;
    }
    Ok(report)
}

async fn interrupt() -> io::Result<()> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    Ok(())
}
