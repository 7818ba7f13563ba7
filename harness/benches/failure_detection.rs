//! Measures how soon a killed node is believed down, and how often a working one is, with nodes as
//! processes in network namespaces.
//!
//! ```text
//! cargo bench -p schism --bench failure_detection
//! cargo bench -p schism --bench failure_detection -- --nodes 50 --interval-ms 100,250 --loss 0.05
//! ```
//!
//! Times are those of the nodes' logs. `cargo bench -p store --bench failure_detection` simulates larger
//! clusters. The program also serves as its own node, as `schism` does. To measure another
//! build of `schism`, set `SCHISM_PROGRAM` to its path.

#![expect(clippy::print_stdout, reason = "what a benchmark prints is its result")]

use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use clap::Parser;
use cluster::Cluster;
use jiff::Timestamp;
use plan::Plan;
use plan::fault::ImpairAct;
use plan::grudge::Grudge;
use plan::impairment::Impairment;
use plan::suite::Suite;
use results::RunDirectory;
use sandbox::isolation;
use tokio::time::sleep;

const PROGRAM: &str = "SCHISM_PROGRAM";
const SUITE: &str = "
suite: failure-detection
cluster:
  nodes: 5
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 1
phases: { warm-up: 0s, faults: 1s, recovery: 0s, quiesce: 1s }
faults: []
";
/// How long the others may take to notice a failure, or that the node is back.
const PATIENCE: Duration = Duration::from_secs(30);
const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Measures how soon and how reliably failures are detected.
#[derive(Parser)]
struct Arguments {
    /// Sizes of the cluster.
    #[arg(long, value_delimiter = ',', default_value = "5,20")]
    nodes: Vec<usize>,
    /// Shares of packets that are lost.
    #[arg(long, value_delimiter = ',', default_value = "0,0.05,0.2")]
    loss: Vec<f64>,
    /// Intervals in milliseconds at which nodes tell others whom they have heard of.
    #[arg(long, value_delimiter = ',', default_value = "100")]
    interval_ms: Vec<u64>,
    /// The number of nodes killed for each row, one after the other.
    #[arg(long, default_value_t = 10)]
    kills: usize,
    /// Seconds without a failure, in which every node that is believed down is a false positive.
    #[arg(long, default_value_t = 30)]
    calm: u64,
    /// Passed by `cargo bench`.
    #[arg(long, hide = true)]
    bench: bool,
}

fn main() -> Result<ExitCode> {
    if std::env::args().nth(1).is_some_and(|first| first == "node") {
        return match std::env::var_os(PROGRAM) {
            Some(program) => {
                Err(Command::new(program).args(std::env::args().skip(1)).exec().into())
            }
            None => Ok(harness::api::run_cli().into()),
        };
    }
    let mut arguments = Arguments::parse();
    if !arguments.bench {
        // When run as a test, it only checks that the benchmark works.
        (arguments.nodes, arguments.loss) = (vec![3], vec![0.05]);
        (arguments.kills, arguments.calm) = (1, 0);
    }
    isolation::enter()?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    println!(
        "| nodes | interval | loss | down for half of the nodes | for all | false positives |"
    );
    println!("|---|---|---|---|---|---|");
    for &nodes in &arguments.nodes {
        for &interval_ms in &arguments.interval_ms {
            for &loss in &arguments.loss {
                runtime.block_on(measure(nodes, interval_ms, loss, &arguments))?;
            }
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn measure(nodes: usize, interval_ms: u64, loss: f64, arguments: &Arguments) -> Result<()> {
    let mut suite = Suite::parse("failure-detection", SUITE).map_err(|it| anyhow!("{it}"))?;
    suite.cluster.nodes = nodes;
    suite.cluster.gossip_every = Some(Duration::from_millis(interval_ms));
    let plan = Plan::resolve(suite, 1);
    let (names, scratch) = (plan.suite.node_names(), tempfile::tempdir()?);
    let directory = RunDirectory::create(scratch.path(), "detection", Timestamp::now(), 1)?;
    let mut cluster = Cluster::start_without_events(&plan, &directory).await?;
    cluster.await_caught_up().await?;
    if loss > 0.0 {
        let (links, how) = (Grudge::shatter(&names), Impairment { loss, ..Impairment::default() });
        cluster.links().impair(0, &ImpairAct { links, how })?;
    }
    let calm = names.iter().map(|name| Log::from_now(&directory.node(name)));
    let calm = calm.collect::<Result<Vec<_>>>()?;
    sleep(Duration::from_secs(arguments.calm)).await;
    let false_positives = calm.iter().map(Log::count_down).sum::<Result<usize>>()?;
    let mut took = Vec::new();
    for victim in names.iter().cycle().take(arguments.kills) {
        took.extend(kill(&mut cluster, &directory, victim, &names).await?);
    }
    cluster.stop().await?;
    took.sort_unstable();
    let [half, all] =
        [500, 1000].map(|it| results::quantile(&took, it).expect("a node was killed"));
    println!(
        "| {nodes} | {interval_ms} ms | {} % | {:.1} s | {:.1} s | {false_positives} in {} s |",
        loss * 100.0,
        half.as_secs_f64(),
        all.as_secs_f64(),
        arguments.calm
    );
    Ok(())
}

/// Kills a node, and starts it again once all others have noticed. Returns how long each took.
async fn kill(
    cluster: &mut Cluster,
    directory: &RunDirectory,
    victim: &String,
    names: &[String],
) -> Result<Vec<Duration>> {
    let logs = || -> Result<Vec<Log>> {
        let others = names.iter().filter(|name| *name != victim);
        others.map(|other| Log::from_now(&directory.node(other))).collect()
    };
    let (others, killed) = (logs()?, Timestamp::now());
    cluster.kill(std::slice::from_ref(victim)).await?;
    let down = all_noticed(&others, victim, "Down").await?;
    let others = logs()?;
    cluster.restart(std::slice::from_ref(victim)).await?;
    all_noticed(&others, victim, "Up").await?;
    down.into_iter().map(|at| Ok(killed.duration_until(at).try_into()?)).collect()
}

/// Waits until the logs of all others say that `node` is in this state, and returns since when.
async fn all_noticed(others: &[Log], node: &str, state: &str) -> Result<Vec<Timestamp>> {
    let begin = Instant::now();
    loop {
        let noticed = others.iter().map(|log| {
            let changes = log.changes()?;
            Ok(changes.into_iter().find(|(_, who, now)| who == node && now == state))
        });
        let noticed: Vec<_> = noticed.collect::<Result<_>>()?;
        if noticed.iter().all(Option::is_some) {
            return Ok(noticed.into_iter().flatten().map(|(at, ..)| at).collect());
        }
        let missing = noticed.iter().filter(|it| it.is_none()).count();
        ensure!(
            begin.elapsed() < PATIENCE,
            "{missing} nodes did not notice that {node} is {state}"
        );
        sleep(LOOK_AGAIN).await;
    }
}

/// What a node has logged since a certain moment. Reading all of it again and again would slow down the nodes.
struct Log {
    path: PathBuf,
    from: u64,
}

impl Log {
    fn from_now(home: &Path) -> Result<Log> {
        let path = home.join("node.log");
        let from = path.metadata().context("a node has no log")?.len();
        Ok(Log { path, from })
    }

    fn count_down(&self) -> Result<usize> {
        Ok(self.changes()?.iter().filter(|(.., state)| state == "Down").count())
    }

    /// Returns when the node changed its mind about which other one, and its new state.
    fn changes(&self) -> Result<Vec<(Timestamp, String, String)>> {
        let (mut file, mut log) = (File::open(&self.path)?, String::new());
        file.seek(SeekFrom::Start(self.from))?;
        file.read_to_string(&mut log)?;
        let change = |line: &str| {
            let (head, told) = line.split_once("store::peer::gossip: ")?;
            let at: Timestamp = head.split(' ').next()?.parse().ok()?;
            let (node, states) = told.split_once(" was ")?;
            let (_, state) = states.split_once(" and is ")?;
            Some((at, node.to_owned(), state.to_owned()))
        };
        Ok(log.lines().filter_map(change).collect())
    }
}
