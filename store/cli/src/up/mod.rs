//! `schism store up`: runs a local cluster of the bundled store in the foreground.

mod files;
mod log;
mod processes;

use std::path::PathBuf;

use anyhow::{Context, Result, anyhow, bail};
use clap::Args;
use store::config::Level;
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::sleep;

use crate::Failure;
use crate::host::host;
use files::NodeFile;
use processes::{NodeProcess, POLL_INTERVAL};

/// Arguments of `schism store up`
#[derive(Debug, Args)]
#[command(after_help = "\
The first start writes a configuration file for each node to DIR, and later starts use those.
You can edit them, or copy them for `schism node --config`. Data and logs stay in DIR.")]
pub(crate) struct UpArguments {
    /// Directory for the configuration files, data and logs
    #[arg(long, value_name = "DIR", default_value = "schism-cluster")]
    dir: PathBuf,
    /// Number of nodes [default: 3]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..=50))]
    nodes: Option<u16>,
    /// Client port of the first node; the others follow it, and peer ports are 100 higher [default: 7001]
    #[arg(long, value_parser = clap::value_parser!(u16).range(1..=65_385))]
    port: Option<u16>,
    /// Conflict resolution policy [default: consensus]
    #[arg(long, value_parser = ["consensus", "register", "siblings", "lww"])]
    policy: Option<String>,
    /// Replicas of each key [default: 3, or all nodes if they are fewer]
    #[arg(short, long, value_name = "COUNT")]
    n: Option<usize>,
    /// Replies that a read waits for: a number, or a level such as ALL [default: a majority]
    #[arg(short, long, value_name = "LEVEL")]
    r: Option<Level>,
    /// Acknowledgements that a write waits for [default: a majority]
    #[arg(short, long, value_name = "LEVEL")]
    w: Option<Level>,
}

pub(crate) fn up(arguments: &UpArguments) -> Result<u8, Failure> {
    let files = files::prepare(arguments)?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(Failure::harness)?.block_on(run(&files)).map_err(Failure::harness)?;
    // The terminal may have been closed.
    host().print_error(&format!("stopped; the data stays in {}", arguments.dir.display()));
    Ok(0)
}

async fn run(files: &[NodeFile]) -> Result<()> {
    let listen = |kind| signal(kind).context("failed to handle signals");
    let mut interrupt = listen(SignalKind::interrupt())?;
    let (mut terminate, mut hangup) =
        (listen(SignalKind::terminate())?, listen(SignalKind::hangup())?);
    let mut nodes = files.iter().map(NodeProcess::start).collect::<Result<Vec<_>>>()?;
    let result = tokio::select! {
        result = supervise(&mut nodes) => result,
        _ = interrupt.recv() => Ok(()),
        _ = terminate.recv() => Ok(()),
        _ = hangup.recv() => Ok(()),
    };
    processes::stop(&mut nodes).await;
    result
}

/// Reports the start of the cluster, and the exits of its nodes. Returns only if none is left.
async fn supervise(nodes: &mut Vec<NodeProcess<'_>>) -> Result<()> {
    processes::await_start(nodes).await;
    if !nodes.is_empty() {
        host().print(&describe(nodes)).map_err(|failure| anyhow!("error: {:#}", failure.error))?;
    }
    while !nodes.is_empty() {
        sleep(POLL_INTERVAL).await;
        processes::report_exits(nodes);
    }
    bail!("all nodes have exited")
}

fn describe(nodes: &[NodeProcess<'_>]) -> String {
    let mut rows =
        vec![["node", "address", "pid", "configuration", "log"].map(str::to_owned).to_vec()];
    rows.extend(nodes.iter().map(|node| {
        let NodeFile { path, member, .. } = node.file;
        let [path, log] = [path, &node.file.log()].map(|it| it.display().to_string());
        vec![member.node.clone(), member.client.to_string(), node.pid().to_string(), path, log]
    }));
    let (table, port) = (host().align_columns(&rows), nodes[0].file.member.client.port());
    format!(
        "{}\n\nConnect to any node: redis-cli -p {port}\nCtrl-C stops the cluster.",
        table.trim_end()
    )
}
