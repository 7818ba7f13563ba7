//! Measures what the harness itself costs: `cargo bench -p schism --bench price`.
//!
//! Figures are medians unless stated otherwise:
//!
//! - How long five nodes take to start and stop: the network alone; until all nodes answer; until
//!   all have caught up with each other (a new node first waits for one request deadline); and
//!   until they are stopped.
//! - How long it takes to cut thirty nodes off from each other, and to heal that.
//! - What namespaces, virtual cables and filters add to the latency of a node. The same nodes run
//!   with the same configuration in the network of a run and on the loopback of this sandbox. Both
//!   get the same load, in turns for each request, and their latencies are compared. This is done
//!   with an fsync for each write, which is the default of suites, and with an fsync at intervals,
//!   so that the fsync does not hide the cost of the network. Both clusters are restarted for each
//!   round, because some random properties of a process last for its lifetime.
//!
//! The program also serves as its own node, as `schism` does. To measure another build of `schism`,
//! set `SCHISM_PROGRAM` to its path.

#![expect(clippy::print_stdout, reason = "what a benchmark prints is its result")]

mod commands;

use std::net::SocketAddr;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use cluster::Cluster;
use cluster::network::fabric::Fabric;
use commands::process::{Process, command};
use futures_util::future::try_join_all;
use plan::Plan;
use plan::grudge::Grudge;
use plan::seed::Seed;
use plan::suite::Suite;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use results::RunDirectory;
use sandbox::isolation;
use workloads::connection::Connection;

const PROGRAM: &str = "SCHISM_PROGRAM";
const SUITE: &str = "
suite: price
cluster:
  nodes: 5
  sync: SYNC
  keyspaces:
    register: { policy: register, n: 3, r: 2, w: 2 }
workloads:
  - workload: { register: { keyspace: register } }
    clients: 1
phases: { warm-up: 0s, faults: 1s, recovery: 0s, quiesce: 1s }
faults: []
";
const NODES: u8 = 5;
const PATIENCE: Duration = Duration::from_secs(10);
/// Mean pause between a reply and the next request, long enough that requests do not queue in the
/// nodes.
const PAUSE: Duration = Duration::from_millis(3);

/// How often each measurement is repeated.
struct Rounds {
    lives: usize,
    cuts: usize,
    loads: usize,
    requests: usize,
}

fn main() -> Result<ExitCode> {
    let arguments: Vec<String> = std::env::args().collect();
    if arguments.get(1).is_some_and(|first| first == "node" || first == "store") {
        if let Some(program) = std::env::var_os(PROGRAM) {
            return Err(Command::new(program).args(&arguments[1..]).exec().into());
        }
        return Ok(harness::api::run_cli().into());
    }
    // When run as a test, it only checks that the benchmark works.
    let is_bench = arguments.iter().any(|argument| argument == "--bench");
    let rounds = if is_bench {
        Rounds { lives: 21, cuts: 101, loads: 21, requests: 500 }
    } else {
        Rounds { lives: 1, cuts: 1, loads: 1, requests: 5 }
    };
    isolation::enter()?;
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build()?;
    let scratch = tempfile::tempdir()?;
    runtime.block_on(async {
        cuts(&rounds).await?;
        lives(&rounds, scratch.path()).await?;
        loads(&rounds, "always", scratch.path()).await?;
        loads(&rounds, "100ms", scratch.path()).await
    })?;
    Ok(ExitCode::SUCCESS)
}

/// Returns a plan of five nodes with this sync mode: `always`, which is the default of suites, or
/// an interval.
fn plan(sync: &str) -> Result<Plan> {
    let suite = Suite::parse("price", &SUITE.replace("SYNC", sync))
        .map_err(|mistake| anyhow!("{mistake}"))?;
    Ok(Plan::resolve(suite, 1))
}

fn directory(scratch: &Path) -> Result<RunDirectory> {
    Ok(RunDirectory::create(scratch, "price", jiff::Timestamp::now(), 1)?)
}

/// Measures cuts of thirty nodes, up to the largest one, which isolates every node.
async fn cuts(rounds: &Rounds) -> Result<()> {
    let names: Vec<String> = (1..=30).map(|number| format!("n{number}")).collect();
    let mut fabric = Fabric::build(&names, Seed(1)).await?;
    for (what, grudge) in [
        ("halves", Grudge::halves(&names[..15], &names[15..])),
        ("each alone", Grudge::shatter(&names)),
    ] {
        let (mut cuts, mut heals) = (Vec::new(), Vec::new());
        for _ in 0..rounds.cuts {
            let start = Instant::now();
            fabric.set_cut(&grudge)?;
            cuts.push(start.elapsed());
            let start = Instant::now();
            fabric.set_cut(&Grudge::none())?;
            heals.push(start.elapsed());
        }
        println!("30 nodes, {what}: cut {}, heal {}", told(cuts), told(heals));
    }
    Ok(())
}

async fn lives(rounds: &Rounds, scratch: &Path) -> Result<()> {
    let plan = plan("always")?;
    let mut times = [(); 4].map(|()| Vec::new());
    for _ in 0..rounds.lives {
        let start = Instant::now();
        let network = Fabric::build(&plan.suite.node_names(), Seed(1)).await?;
        times[0].push(start.elapsed());
        drop(network);
        let start = Instant::now();
        let cluster = Cluster::start_without_events(&plan, &directory(scratch)?).await?;
        times[1].push(start.elapsed());
        cluster.await_caught_up().await?;
        times[2].push(start.elapsed());
        let start = Instant::now();
        cluster.stop().await?;
        times[3].push(start.elapsed());
    }
    let [network, up, ready, down] = times.map(told);
    println!("5 nodes: network {network}, all answer {up}, all ready {ready}, down {down}");
    Ok(())
}

async fn loads(rounds: &Rounds, sync: &str, scratch: &Path) -> Result<()> {
    let plan = plan(sync)?;
    let mut rounds_of_both = Vec::new();
    for round in 0..rounds.loads {
        let directory = directory(scratch)?;
        let home = directory.path().with_extension("bare");
        let cluster = Cluster::start_without_events(&plan, &directory).await?;
        let (bare, servers) = bare(&directory, &home).await?;
        cluster.await_caught_up().await?;
        let apart = cluster.addresses().into_values();
        let pairs: Vec<[SocketAddr; 2]> = apart.zip(bare).map(Into::into).collect();
        rounds_of_both.push(answers(&pairs, round as u64, rounds.requests).await?);
        drop(servers);
        cluster.stop().await?;
    }
    println!("5 nodes, sync {sync}:");
    compare(&rounds_of_both);
    Ok(())
}

/// How a request was answered.
#[derive(Clone, Copy)]
struct Answer {
    is_write: bool,
    took: Duration,
}

/// Selects the answers that count for a figure.
type Counts = fn(&Answer) -> bool;

/// Prints percentiles over all rounds, because a single round has too few samples for the 99th.
/// Their uncertainty is estimated by drawing random rounds with replacement.
///
/// Source: Efron, "Bootstrap Methods" (1979). Whole rounds are drawn, because disturbances of a
/// machine last longer than a request.
fn compare(rounds: &[[Vec<Answer>; 2]]) {
    let mut random = ChaCha8Rng::seed_from_u64(1);
    let figures: [(&str, usize, Counts); 3] = [
        ("reads, median", 50, |answer| !answer.is_write),
        ("writes, median", 50, |answer| answer.is_write),
        ("both, 99th percentile", 99, |_| true),
    ];
    for (what, part, counts) in figures {
        let at = |side: usize, drawn: &[usize]| {
            let answers = drawn.iter().flat_map(|&round| &rounds[round][side]);
            let answers = answers.filter(|answer| counts(answer));
            let mut times: Vec<Duration> = answers.map(|answer| answer.took).collect();
            let place = (times.len() - 1) * part / 100;
            *times.select_nth_unstable(place).1
        };
        let ratio = |drawn: &[usize]| at(0, drawn).div_duration_f64(at(1, drawn));
        let all: Vec<usize> = (0..rounds.len()).collect();
        let mut others: Vec<f64> = (0..200)
            .map(|_| {
                ratio(&all.iter().map(|_| random.random_range(0..all.len())).collect::<Vec<_>>())
            })
            .collect();
        others.sort_unstable_by(f64::total_cmp);
        let (low, high) = (others[10], others[189]);
        println!(
            "  {what}: {:.1?} in namespaces, {:.1?} on loopback, ratio {:.3} (nine in ten from {low:.3} to {high:.3})",
            at(0, &all),
            at(1, &all),
            ratio(&all)
        );
    }
}

/// Starts the nodes of `directory` a second time, on loopback and with their own disks.
async fn bare(directory: &RunDirectory, home: &Path) -> Result<(Vec<SocketAddr>, Process)> {
    std::fs::create_dir_all(home)?;
    let mut nodes = Vec::new();
    for number in 1..=NODES {
        let config = directory.node(&format!("n{number}")).join("node.yaml");
        let mut config = std::fs::read_to_string(config)?;
        for member in 1..=NODES {
            for port in [7000, 7001] {
                let (there, here) =
                    (format!("10.66.0.{member}:{port}"), port + 10 * u16::from(member));
                config = config.replace(&there, &format!("127.0.0.1:{here}"));
            }
        }
        let there = directory.path().to_str().context("a path without a name")?;
        let config = config.replace(there, home.to_str().context("a path without a name")?);
        let path = home.join(format!("n{number}.yaml"));
        std::fs::write(&path, config)?;
        nodes.push(SocketAddr::from(([127, 0, 0, 1], 7000 + 10 * u16::from(number))));
    }
    Ok((nodes, Process::store_up(&mut command(std::env::current_exe()?), home).await?))
}

/// Sends the same requests to both nodes of each pair, with one client for each pair. Returns the
/// answers of both sides.
async fn answers(
    pairs: &[[SocketAddr; 2]],
    round: u64,
    requests: usize,
) -> Result<[Vec<Answer>; 2]> {
    // Separate tasks, because parts of one task would all wake together.
    let clients = pairs.iter().enumerate().map(|(client, &pair)| {
        tokio::spawn(converse(
            client,
            pair,
            Seed(round).stream(&format!("client/{client}")),
            requests,
        ))
    });
    let mut all = [Vec::new(), Vec::new()];
    for answers in try_join_all(clients).await? {
        all.iter_mut().zip(answers?).for_each(|(all, answers)| all.extend(answers));
    }
    Ok(all)
}

/// Sends writes and reads to both nodes in turns, so that other load on the machine affects both
/// alike. The order is random for each request, because a write leaves background work for the
/// nodes. The pauses are random too, because periodic work of the nodes could otherwise affect only
/// one side.
async fn converse(
    client: usize,
    [one, other]: [SocketAddr; 2],
    mut random: ChaCha8Rng,
    requests: usize,
) -> Result<[Vec<Answer>; 2]> {
    let mut sides =
        [Connection::open(one, PATIENCE).await?, Connection::open(other, PATIENCE).await?];
    let mut answers = [Vec::new(), Vec::new()];
    for number in 0..requests {
        let key = format!("register:{client}-{}", number / 2 % 50);
        let is_write = number % 2 == 0;
        let request = if is_write { vec!["SET", &key, "value"] } else { vec!["GET", &key] };
        let first = random.random_range(0..2);
        for side in [first, 1 - first] {
            tokio::time::sleep(PAUSE.mul_f64(2.0 * random.random::<f64>())).await;
            let start = Instant::now();
            let reply = sides[side].request(&request).await;
            reply.map_err(|trouble| anyhow!("{trouble}"))?;
            answers[side].push(Answer { is_write, took: start.elapsed() });
        }
    }
    Ok(answers)
}

/// Formats the median and the 90th percentile.
fn told(mut times: Vec<Duration>) -> String {
    times.sort_unstable();
    let at = |per_mille| results::quantile(&times, per_mille).expect("a time was measured");
    format!("{:.1?} (nine in ten {:.1?})", at(500), at(900))
}
