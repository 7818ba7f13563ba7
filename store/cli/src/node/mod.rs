//! `schism node`: runs one node of the store, for a cluster of the harness or alone for `redis-cli`.

mod allocator;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context;
use clap::Args;
use store::clock::Clock;
use store::storage::lsm::vfs::Vfs;
use tokio::runtime::{Builder, Runtime};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use crate::host::host;
use crate::node_config::NodeIdentity;
use crate::{Failure, bail_usage};

/// With the value 1, acts as `insecure: true`. A run may start earlier releases, which refuse that key.
pub const INSECURE_VARIABLE: &str = "SCHISM_INSECURE";
/// Names the file for a node's events. A node of an earlier release ignores a variable, and would refuse an option.
pub const EVENTS_VARIABLE: &str = "SCHISM_STORE_EVENTS";
/// Names the file for a node's request traces.
pub const TRACES_VARIABLE: &str = "SCHISM_STORE_TRACES";

/// What a test harness provides to inject faults into a node, and to measure its coverage.
pub trait TestHooks {
    /// The environment variable that names the file for coverage marks.
    const MARKS_VARIABLE: &str;

    /// Returns a wall clock whose skew the file `control` sets.
    fn skewed_clock(control: &Path) -> io::Result<Arc<dyn Clock>>;

    /// Returns a file system for the directory `data`, whose faults the directory `control` sets.
    fn faulty_disk(data: &Path, control: &Path) -> io::Result<Arc<dyn Vfs>>;
}

/// Arguments of `schism node`
#[derive(Debug, Args)]
pub struct NodeArguments {
    /// Configuration of the node (YAML); without it, the node is alone and holds all keys
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    #[command(flatten)]
    identity: NodeIdentity,
    /// Address for clients of a single node. It has no password, so an address beyond loopback needs `SCHISM_INSECURE=1`
    #[arg(
        long,
        value_name = "ADDRESS",
        default_value = "127.0.0.1:6379",
        conflicts_with = "config"
    )]
    listen: SocketAddr,
    /// Data directory of a single node
    #[arg(long, value_name = "DIR", default_value = "schism-data", conflicts_with = "config")]
    data: PathBuf,
    /// When a single node syncs writes: `always` before their acknowledgement, at an interval such as 100ms, or `never`
    #[arg(long, value_name = "SYNC", default_value = "always", conflicts_with = "config")]
    sync: store::Sync,
    /// Address for `GET /metrics` (Prometheus), `/health` and `/ready` of a single node; off if omitted
    #[arg(long, value_name = "ADDRESS", conflicts_with = "config")]
    metrics: Option<SocketAddr>,
    /// Threads that serve requests. One is fastest if nodes and clients share few cores, because it needs no handover
    /// between threads
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..))]
    threads: u8,
    /// For clock faults: file that controls the skew of the node's wall clock
    #[arg(long, value_name = "FILE")]
    clock: Option<PathBuf>,
    /// For disk faults: control directory that makes the disk fail, fill up or slow down, and
    /// counts the effects. The node then also records which writes a power loss would discard
    #[arg(long, value_name = "DIR")]
    disk_faults: Option<PathBuf>,
    /// For tests of the harness: plant this bug (see `schism bugs`)
    #[arg(long, value_name = "NAME")]
    bug: Option<store::Bug>,
    /// For `schism store up`: shut down when standard input closes
    #[arg(long, hide = true)]
    supervised: bool,
    /// Found a new cluster, and never rejoin a former one through a node that the file does not list. Give it to every
    /// node on its first start
    #[arg(long, requires = "config")]
    new_cluster: bool,
}

/// Runs the node until SIGTERM or SIGINT.
pub fn run_node<H: TestHooks>(arguments: &NodeArguments) -> Result<u8, Failure> {
    allocator::restart_with_tunables();
    require_planted_bugs(arguments.bug.is_some())?;
    let mut config = match &arguments.config {
        Some(path) => store::Config {
            is_new_cluster: arguments.new_cluster,
            ..arguments.identity.read_config(path)?
        },
        None => single_node_config(arguments),
    };
    config.insecure |= std::env::var_os(INSECURE_VARIABLE).is_some_and(|it| it == "1");
    let filter = log_filter(&std::env::var("SCHISM_LOG").unwrap_or_else(|_| "info".to_owned()));
    let format = tracing_subscriber::fmt::layer().with_writer(io::stderr).with_ansi(false);
    tracing_subscriber::registry().with(filter).with(format).init();
    if let Some(bug) = arguments.bug {
        bug.plant();
    }
    if let Some(path) = std::env::var_os(H::MARKS_VARIABLE) {
        let recorded = store::mark::record_to(path.as_ref());
        recorded
            .with_context(|| format!("failed to open {}", path.display()))
            .map_err(Failure::usage)?;
    }
    start_recording(EVENTS_VARIABLE, store::events::record_events_to);
    start_recording(TRACES_VARIABLE, store::events::record_traces_to);
    if arguments.supervised {
        std::thread::spawn(|| {
            let _ = io::copy(&mut io::stdin(), &mut io::sink());
            nix::sys::signal::raise(nix::sys::signal::SIGTERM)
        });
    }
    let machine = machine::<H>(arguments, &config)?;
    runtime(arguments.threads)?.block_on(async {
        ignore_hangups();
        let node = store::Node::start_on(machine, config).await.map_err(|error| match error {
            store::StartError::Config(_) => Failure::usage(error),
            _ => Failure::harness(error),
        })?;
        node.run_until(stop_signal()).await.map_err(Failure::harness)
    })?;
    store::mark::finish();
    Ok(0)
}

/// Fails if a planted bug `is_needed`, and this build has none.
pub fn require_planted_bugs(is_needed: bool) -> Result<(), Failure> {
    if store::Bug::AVAILABLE || !is_needed {
        return Ok(());
    }
    let why =
        "this build has no planted bugs: use one with the default Cargo feature `planted-bugs`";
    bail_usage!(why)
}

/// Starts a recording if `variable` names a file. After a failure the node still runs, or it would count as crashed.
fn start_recording(variable: &str, start: fn(&Path) -> io::Result<()>) {
    if let Some(path) = std::env::var_os(variable)
        && let Err(error) = start(path.as_ref())
    {
        host().print_error(&format!("warning: not recording to {}: {error}", path.display()));
    }
}

/// Parses levels such as `debug` or `warn,store::peer=trace`. Anything else means `info`.
fn log_filter(directives: &str) -> Targets {
    let parsed = directives.trim_matches(',').parse();
    parsed.unwrap_or_else(|_| Targets::new().with_default(LevelFilter::INFO))
}

/// Returns the clock and disk for the node: those of the system, or ones that faults control.
fn machine<H: TestHooks>(
    arguments: &NodeArguments,
    config: &store::Config,
) -> Result<store::Machine, Failure> {
    let mut machine = store::Machine::default();
    if let Some(path) = &arguments.clock {
        let clock = H::skewed_clock(path)
            .with_context(|| format!("failed to open the clock control file {}", path.display()));
        machine.clock = clock.map_err(Failure::usage)?;
    }
    if let Some(control) = &arguments.disk_faults {
        let disk = H::faulty_disk(&config.data, control);
        let disk = disk.with_context(|| format!("failed to open {}", config.data.display()));
        machine.disk = disk.map_err(Failure::harness)?;
    }
    Ok(machine)
}

fn runtime(threads: u8) -> Result<Runtime, Failure> {
    let runtime = match threads {
        // A thread that sleeps as soon as it is idle is woken for nearly each request, and preempts the clients and
        // nodes that share its core. While it yields instead, requests collect without a wake-up.
        1 => Builder::new_current_thread()
            .on_thread_park(std::thread::yield_now)
            .enable_all()
            .build(),
        _ => Builder::new_multi_thread().worker_threads(threads.into()).enable_all().build(),
    };
    runtime.context("failed to start the runtime").map_err(Failure::harness)
}

/// Returns the configuration of a cluster with one node, for `redis-cli` and other clients.
fn single_node_config(arguments: &NodeArguments) -> store::Config {
    // No other node knows this port.
    let peer = SocketAddr::new(Ipv4Addr::LOCALHOST.into(), 0);
    let member = store::Member::new("n1", arguments.listen, peer);
    store::Config {
        cluster: "single".to_owned(),
        node: "n1".to_owned(),
        data: arguments.data.clone(),
        sync: arguments.sync,
        members: vec![member],
        keyspaces: BTreeMap::new(),
        default: None,
        metrics: arguments.metrics,
        limits: store::Limits::default(),
        join: false,
        replaces: None,
        accept_loss: false,
        is_new_cluster: false,
        listen: store::config::Listen::default(),
        insecure: false,
        auth: None,
        tls: store::config::Tls::default(),
    }
}

/// Log rotation and closed terminals send SIGHUP, which would otherwise kill the node.
fn ignore_hangups() {
    let Ok(mut hangups) = signal(SignalKind::hangup()) else { return };
    tokio::spawn(async move {
        while hangups.recv().await.is_some() {
            host()
                .print_error("SIGHUP is ignored: restart the node to read its configuration again");
        }
    });
}

async fn stop_signal() {
    let (Ok(mut interrupt), Ok(mut terminate)) =
        (signal(SignalKind::interrupt()), signal(SignalKind::terminate()))
    else {
        // Without handlers a signal kills this process, which is better than a node that stops at once.
        return std::future::pending().await;
    };
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_level_can_be_set_for_all_modules_and_for_one() {
        assert_eq!(log_filter("debug,").default_level(), Some(LevelFilter::DEBUG));
        assert_eq!(log_filter("store=loud").default_level(), Some(LevelFilter::INFO));
        let filter = log_filter("warn,store::peer=trace");
        assert!(filter.iter().eq([("store::peer", LevelFilter::TRACE)]), "{filter}");
    }
}
