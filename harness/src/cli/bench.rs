//! `schism bench`: measures latencies and throughput of a cluster, and compares them with thresholds.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};

use anyhow::{Result, ensure};
use checker::Verdict;
use clap::Args;
use itertools::Itertools as _;
use results::batch::{Run, Scope};
use results::bench::{Bench, Check, Recording, Step};
use results::{RunInfo, Style};
use store::net::Address;
use workloads::bench::Protocol;

use super::access::AccessArguments;
use super::input::{seed, suite_text};
use super::result::{Reporter, ResultOptions};
use super::run::until_signal;
use super::{Failure, command_line, exit_code, ground, print_error, say, style};
use crate::cluster::tier::Tier;
use crate::plan::Plan;
use crate::plan::bench::{Benchmark, Intervals, Options};
use crate::plan::seed::Seed;
use crate::run::bench::Session;

const EXAMPLES: &str = "\
Operations are scheduled at the target rate whether or not earlier ones have ended, and latencies
count from the scheduled time, which avoids coordinated omission. No faults are injected and no
history is checked: `schism run` does that.

Examples:
  schism bench                                     the bundled store, up to saturation
  schism bench --policy siblings -n 3 -r 1 -w 2    with other quorums, and vector clocks
  schism bench etcd --mix b --rates 1000,2000 --thresholds p99=20ms
  schism bench redis --address 127.0.0.1:6379 --rates closed-loop --pipeline 16
  schism suites bench > mine.yaml                  a file to edit, for `schism bench mine.yaml`

Exit codes: 0 no threshold was missed, 1 one was missed or a node crashed, 2 too few samples to
decide, 254 wrong usage, 255 the harness failed or was interrupted.";

/// Arguments of `schism bench`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BenchArguments {
    /// Benchmark file, or any suite for its cluster, such as redis, etcd or postgres
    #[arg(default_value = "bench")]
    suite: String,
    /// Measure running servers of the suite's kind instead of starting any; this overwrites keys of the keyspace
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', conflicts_with = "tier")]
    address: Vec<Address>,
    /// Do not write the records first, because an earlier benchmark left them on the servers at --address
    #[arg(long, requires = "address", conflicts_with = "tier")]
    skip_load: bool,
    #[command(flatten)]
    access: AccessArguments,
    /// Random seed; generated if omitted
    #[arg(long)]
    seed: Option<u64>,
    /// Directory for results; each benchmark gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = "runs/bench", conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(
        long = "network-mode",
        visible_alias = "tier",
        value_name = "MODE",
        value_enum,
        default_value_t
    )]
    tier: Tier,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    result: ResultOptions,
}

/// Runs a benchmark, writes its reports, and prints the result.
pub(crate) fn bench(arguments: &BenchArguments) -> Result<u8, Failure> {
    arguments.result.report("bench", |reporter| measure(arguments, reporter))
}

fn measure(arguments: &BenchArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    let text = suite_text(&arguments.suite).map_err(Failure::usage)?;
    let mut options = arguments.options.clone();
    options.is_external = !arguments.address.is_empty();
    let mut benchmark =
        Benchmark::parse(&arguments.suite, &text, &options).map_err(Failure::usage)?;
    let servers = resolve_servers(arguments, &mut benchmark.protocol).map_err(Failure::usage)?;
    let plan = Plan::resolve(benchmark.suite.clone(), seed(arguments.seed)?);
    ground::check(&plan.suite, arguments.tier)?;
    let (mut info, origin) = (info(arguments, &benchmark, &plan), tokio::time::Instant::now());
    let directory = reporter.run_directory(&arguments.runs, &info.suite, plan.seed)?;
    super::profile::warn_about_measurements();
    print_error(&format!("bench   {}: {}", info.suite, info.nodes.join(" ")));
    let _seal = super::withhold::SealOnDrop(directory.path());
    let has_thresholds = !benchmark.thresholds.is_empty();
    let (steps, measured) = mpsc::channel();
    let session = Session {
        benchmark,
        skip_load: arguments.skip_load,
        seed: Seed(plan.seed),
        origin,
        report: print_error,
        steps,
    };
    let checks = if arguments.address.is_empty() {
        info.tier = ground::enter(&plan, arguments.tier)?;
        until_signal(session.on_cluster(&plan, &directory))
    } else {
        until_signal(session.on_servers(servers))
    };
    let recordings: Vec<Recording> = measured.try_iter().collect();
    let bench = result(info, checks.as_deref().ok(), &recordings);
    if !recordings.is_empty() {
        let mut scope = Scope::default();
        if !bench.run.interrupted {
            let case = case(&bench, has_thresholds);
            scope.not_checked.clone_from(&case.scope.not_checked);
            reporter.add(Run { directory: Some(directory.path().to_owned()), ..case });
        }
        bench.write(&directory, &recordings).map_err(Failure::harness)?;
        say(&format!(
            "\n{}\n{}Report  {}",
            bench.text(style()),
            scope.text(style()),
            directory.report_html().display()
        ))?;
    }
    checks.map(|_| exit_code(bench.verdict)).map_err(Failure::harness)
}

/// Returns a complete benchmark as the case of a result.
fn case(bench: &Bench, has_thresholds: bool) -> Run {
    let RunInfo { suite, seed, repeat, .. } = &bench.run;
    let checks_except =
        |verdict| bench.checks.iter().filter(move |it| it.verdict != verdict).map(|it| &it.summary);
    let mut case = Run {
        case: Some("thresholds".to_owned()),
        message: checks_except(Verdict::Valid).join(" "),
        details: bench.text(Style::PLAIN),
        ..Run::new(suite, *seed, bench.verdict.into(), repeat)
    };
    case.scope.checked =
        checks_except(Verdict::Unknown).map(|it| it.trim_end_matches('.').to_owned()).collect();
    if !has_thresholds {
        case.scope.not_checked.push("latency and throughput, without --thresholds".to_owned());
    }
    case
}

/// Sums up a benchmark. Without `checks` it did not reach its end.
fn result(info: RunInfo, checks: Option<&[Check]>, recordings: &[Recording]) -> Bench {
    let worst =
        |checks: &[Check]| checks.iter().map(|it| it.verdict).max().unwrap_or(Verdict::Valid);
    Bench {
        format: Bench::FORMAT,
        run: RunInfo { interrupted: checks.is_none(), ..info },
        verdict: checks.map_or(Verdict::Unknown, worst),
        checks: checks.unwrap_or_default().to_vec(),
        steps: recordings.iter().map(Step::of).collect(),
    }
}

fn info(arguments: &BenchArguments, benchmark: &Benchmark, plan: &Plan) -> RunInfo {
    let mut configuration = load(benchmark);
    let mut nodes = arguments.address.iter().map(ToString::to_string).collect::<Vec<_>>();
    if nodes.is_empty() {
        nodes = plan.suite.member_names();
        let cluster = &plan.suite.cluster;
        let keyspace = cluster.database().settings(plan).remove(&benchmark.keyspace);
        let target = keyspace
            .map_or_else(|| cluster.target_name(), |it| format!("{it}, sync {}", cluster.sync));
        configuration.insert("target".to_owned(), target);
    }
    let seed = arguments.seed.is_none().then(|| format!(" --seed {}", plan.seed));
    RunInfo {
        suite: plan.suite.suite.clone(),
        seed: plan.seed,
        tier: "not started by schism".to_owned(),
        started: jiff::Timestamp::now(),
        repeat: command_line() + &seed.unwrap_or_default(),
        nodes,
        interrupted: false,
        configuration,
    }
}

/// Describes the load for the head of the reports.
fn load(benchmark: &Benchmark) -> BTreeMap<String, String> {
    let Benchmark { mix, distribution, records, connections, pipeline, warm_up, duration, .. } =
        benchmark;
    let values = match benchmark.protocol {
        Protocol::Registers(_) => "one integer".to_owned(),
        _ => format!("{} bytes", benchmark.value_bytes),
    };
    let arrivals = if benchmark.arrivals == Intervals::Poisson { ", Poisson arrivals" } else { "" };
    let contexts = match benchmark.protocol {
        Protocol::Siblings(_) => "; each write first reads its context",
        _ => "",
    };
    let described = [
        ("connections", format!("{connections}, with at most {pipeline} in flight on each")),
        ("load", format!("{mix} on {records} records of {values}, {distribution}{contexts}")),
        ("steps", format!("{duration:?} after {}s of warm-up{arrivals}", warm_up.as_secs_f64())),
    ];
    described.map(|(name, text)| (name.to_owned(), text)).into()
}

/// Resolves `--address`, and makes `protocol` use any TLS settings and password.
fn resolve_servers(arguments: &BenchArguments, protocol: &mut Protocol) -> Result<Vec<SocketAddr>> {
    let BenchArguments { address: addresses, access, .. } = arguments;
    let servers = addresses.iter().map(|it| Ok(it.resolve_blocking()?[0]));
    let servers = servers.collect::<Result<Vec<_>>>()?;
    if servers.is_empty() || !matches!(protocol, Protocol::Resp | Protocol::Siblings(_)) {
        ensure!(
            *access == AccessArguments::default(),
            "--tls-ca, --user and --password-file need the --address of the bundled store or Redis"
        );
    } else {
        let options = access.options()?;
        let endpoints = addresses.iter().map(|it| options.endpoint(it.clone()));
        let endpoints = Arc::new(servers.iter().copied().zip(endpoints).collect());
        *protocol = match protocol {
            Protocol::Siblings(_) => Protocol::Siblings(endpoints),
            _ => Protocol::RespAt(endpoints),
        };
    }
    Ok(servers)
}
