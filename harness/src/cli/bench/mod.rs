//! `schism bench`: measures latencies and throughput of a cluster, and compares them with thresholds.

mod gate;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};

use anyhow::{Result, ensure};
use checker::Verdict;
use clap::Args;
use itertools::Itertools as _;
use procfs::Current as _;
use results::batch::Run;
use results::bench::{Bench, Check, Recording, Step};
use results::{RunInfo, Style};
use store::net::Address;
use workloads::bench::BenchProtocol;

use self::gate::GateArguments;
use super::access::AccessArguments;
use super::input::{seed, suite_text};
use super::result::{Reporter, ResultOptions};
use super::run::until_signal;
use super::{Failure, command_line, exit_code, network, print_error, say, style};
use crate::cluster::network_mode::NetworkMode;
use crate::plan::Plan;
use crate::plan::bench::{Benchmark, Intervals, Options};
use crate::plan::fault::FaultSpec;
use crate::plan::seed::Seed;
use crate::run::bench::{Conclusion, Servers, Session};

const EXAMPLES: &str = "\
Operations are scheduled at the target rate whether or not earlier ones have ended, and latencies
count from the scheduled time, which avoids coordinated omission. No history is checked: `schism run`
does that.

Examples:
  schism bench                                     the bundled store, up to saturation
  schism bench --policy siblings -n 3 -r 1 -w 2    with other quorums, and vector clocks
  schism bench etcd --mix b --rates 1000,2000 --thresholds p99=20ms
  schism bench redis --address 127.0.0.1:6379 --rates closed-loop --pipeline 16
  schism bench etcd --faults --rates 500 --timeout 10s --thresholds recovery=5s
  schism bench --rates 1000 --spike 50000          whether it recovers from overload
  schism bench mine.yaml --baseline old/server --tolerance p99=10%
  schism suites bench > mine.yaml                  a file to edit, for `schism bench mine.yaml`

Exit codes: 0 no threshold or tolerance was missed, 1 one was missed or a node crashed, 2 the
measurement does not decide, 254 wrong usage, 255 the harness failed or was interrupted.";

const NO_THRESHOLDS: &str = "latency and throughput, without --thresholds";

/// Arguments of `schism bench`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BenchArguments {
    /// Benchmark file, or any suite for its cluster, such as redis, etcd or postgres
    #[arg(default_value = "bench")]
    suite: String,
    /// Measure running servers of the suite's kind instead of starting any; this overwrites keys of the keyspace
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', conflicts_with = "network_mode")]
    address: Vec<Address>,
    /// Do not write the records first, because an earlier benchmark left them on the servers at --address
    #[arg(long, requires = "address", conflicts_with = "network_mode")]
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
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    gate: GateArguments,
    #[command(flatten)]
    result: ResultOptions,
}

/// Runs a benchmark, writes its reports, and prints the result.
pub(crate) fn bench(arguments: &BenchArguments) -> Result<u8, Failure> {
    arguments.result.report("bench", |reporter| {
        let run = if arguments.gate.is_given() { gate::run } else { measure };
        run(arguments, prepare(arguments)?, reporter)
    })
}

/// A valid benchmark that is about to run.
struct Prepared {
    /// Its file.
    text: String,
    benchmark: Benchmark,
    plan: Plan,
    info: RunInfo,
    /// The servers at `--address`.
    addresses: Vec<SocketAddr>,
}

fn prepare(arguments: &BenchArguments) -> Result<Prepared, Failure> {
    let text = suite_text(&arguments.suite).map_err(Failure::usage)?;
    let mut options = arguments.options.clone();
    options.is_external = !arguments.address.is_empty();
    let mut benchmark =
        Benchmark::parse(&arguments.suite, &text, &options).map_err(Failure::usage)?;
    let addresses = resolve_servers(arguments, &mut benchmark.protocol).map_err(Failure::usage)?;
    let plan = benchmark.plan(seed(arguments.seed)?).map_err(Failure::usage)?;
    network::check(&plan.suite, arguments.network_mode)?;
    super::profile::warn_about_measurements();
    Ok(Prepared { info: info(arguments, &benchmark, &plan), text, benchmark, plan, addresses })
}

fn measure(
    arguments: &BenchArguments,
    prepared: Prepared,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let Prepared { benchmark, plan, mut info, addresses, .. } = prepared;
    let origin = tokio::time::Instant::now();
    let directory = reporter.run_directory(&arguments.runs, &info.suite, plan.seed)?;
    print_error(&format!("bench   {}: {}", info.suite, info.nodes.join(" ")));
    let _seal = super::withhold::SealOnDrop(directory.path());
    let mut not_checked = benchmark.not_checked.clone();
    not_checked.extend(benchmark.thresholds.is_empty().then(|| NO_THRESHOLDS.to_owned()));
    let avoids_replicas =
        benchmark.speaks.needs_primary() && (!arguments.skip_load || benchmark.has_writes());
    let (steps, measured) = mpsc::channel();
    let session = Session {
        benchmark,
        skip_load: arguments.skip_load,
        seed: Seed(plan.seed),
        origin,
        report: print_error,
        steps,
    };
    let conclusion = if arguments.address.is_empty() {
        info.network_mode = network::enter(&plan, arguments.network_mode)?;
        until_signal(session.on_cluster(&plan, &directory))
    } else {
        let nodes = info.nodes.iter().cloned().zip(addresses).collect();
        until_signal(session.on_servers(Servers { nodes, avoids_replicas }))
    };
    let recordings: Vec<Recording> = measured.try_iter().collect();
    let bench = result(info, conclusion.as_ref().ok(), &recordings, not_checked);
    if !recordings.is_empty() {
        if !bench.run.interrupted {
            let case = case(&bench.run, "thresholds", &bench.checks, &bench.not_checked);
            let directory = Some(directory.path().to_owned());
            reporter.add(Run { directory, details: bench.text(Style::PLAIN), ..case });
        }
        bench.write(&directory, &recordings).map_err(Failure::harness)?;
        say(&format!("\n{}\nReport  {}", bench.text(style()), directory.report_html().display()))?;
    }
    conclusion.map(|_| exit_code(bench.verdict)).map_err(Failure::harness)
}

fn worst(checks: &[Check]) -> Verdict {
    checks.iter().map(|it| it.verdict).max().unwrap_or(Verdict::Valid)
}

/// Returns the checks of a complete benchmark as the case of a result.
fn case(info: &RunInfo, name: &str, checks: &[Check], not_checked: &[String]) -> Run {
    let checks_except =
        |verdict| checks.iter().filter(move |it| it.verdict != verdict).map(|it| &it.summary);
    let mut case = Run {
        case: Some(name.to_owned()),
        message: checks_except(Verdict::Valid).join(" "),
        ..Run::new(&info.suite, info.seed, worst(checks).into(), &info.repeat)
    };
    case.scope.checked =
        checks_except(Verdict::Unknown).map(|it| it.trim_end_matches('.').to_owned()).collect();
    case.scope.not_checked = not_checked.to_vec();
    case
}

/// Sums up a benchmark. Without a `conclusion` it did not reach its end.
fn result(
    info: RunInfo,
    conclusion: Option<&Conclusion>,
    recordings: &[Recording],
    mut not_checked: Vec<String>,
) -> Bench {
    not_checked.extend(conclusion.iter().flat_map(|it| it.not_checked.iter().cloned()));
    Bench {
        format: Bench::FORMAT,
        run: RunInfo { interrupted: conclusion.is_none(), ..info },
        verdict: conclusion.map_or(Verdict::Unknown, |it| worst(&it.checks)),
        checks: conclusion.map(|it| it.checks.clone()).unwrap_or_default(),
        steps: recordings.iter().map(Step::of).collect(),
        not_checked,
        machine: Some(machine()),
    }
}

/// Describes what decides the speed of this machine, and of the generator on it.
fn machine() -> String {
    let processors = procfs::CpuInfo::current().ok();
    let field = |name: &str| processors.as_ref()?.get_field(0, name);
    // A virtual machine may have the same name for several generations.
    let numbers = ["cpu family", "model", "CPU implementer", "CPU part"]
        .into_iter()
        .filter_map(field)
        .join("/");
    let name = field("model name").unwrap_or(std::env::consts::ARCH);
    let count = std::thread::available_parallelism().map_or(0, usize::from);
    let build = if super::profile::IS_OPTIMIZED { "" } else { ", with an unoptimized schism" };
    format!("{count} × {name} ({numbers}){build}")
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
    if !benchmark.unused.is_empty() {
        configuration.insert("unused".to_owned(), benchmark.unused.join(", "));
    }
    let seed = arguments.seed.is_none().then(|| format!(" --seed {}", plan.seed));
    RunInfo {
        suite: plan.suite.suite.clone(),
        seed: plan.seed,
        network_mode: "not started by schism".to_owned(),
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
        BenchProtocol::Registers(_) => "one integer".to_owned(),
        _ => format!("{} bytes", benchmark.value_bytes),
    };
    let arrivals = if benchmark.arrivals == Intervals::Poisson { ", Poisson arrivals" } else { "" };
    let contexts = match benchmark.protocol {
        BenchProtocol::Siblings(_) => "; each write first reads its context",
        _ => "",
    };
    let described = [
        ("connections", format!("{connections}, with at most {pipeline} in flight on each")),
        ("load", format!("{mix} on {records} records of {values}, {distribution}{contexts}")),
        ("steps", format!("{duration:?} after {}s of warm-up{arrivals}", warm_up.as_secs_f64())),
    ];
    let timeout = ("timeout", format!("{:?}", benchmark.timeout));
    let spike = benchmark.spike.map(|it| {
        ("spike", format!("{}/s from {:?} to {:?}", it.rate, it.span().start, it.span().end))
    });
    let all = described
        .into_iter()
        .chain([timeout])
        .chain(spike)
        .chain(faults(benchmark).map(|it| ("faults", it)));
    all.map(|(name, text)| (name.to_owned(), text)).collect()
}

/// Names the faults, with a checksum of their settings, by which a stored baseline is compared.
fn faults(benchmark: &Benchmark) -> Option<String> {
    let suite = &benchmark.suite;
    let kinds = suite.faults.iter().map(FaultSpec::kind).unique().join(", ");
    let settings =
        serde_json::to_vec(&(&suite.faults, &suite.phases)).ok().filter(|_| !kinds.is_empty())?;
    let checksum = settings
        .iter()
        .fold(0_u32, |sum, byte| sum.wrapping_mul(31).wrapping_add(u32::from(*byte)));
    Some(format!("{kinds} (settings {checksum:08x})"))
}

/// Resolves `--address`, and makes `protocol` use any TLS settings and password.
fn resolve_servers(
    arguments: &BenchArguments,
    protocol: &mut BenchProtocol,
) -> Result<Vec<SocketAddr>> {
    let BenchArguments { address: addresses, access, .. } = arguments;
    let servers = addresses.iter().map(|it| Ok(it.resolve_blocking()?[0]));
    let servers = servers.collect::<Result<Vec<_>>>()?;
    if servers.is_empty() || !matches!(protocol, BenchProtocol::Resp | BenchProtocol::Siblings(_)) {
        ensure!(
            *access == AccessArguments::default(),
            "--tls-ca, --user and --password-file need the --address of the bundled store or Redis"
        );
    } else {
        let options = access.options()?;
        let endpoints = addresses.iter().map(|it| options.endpoint(it.clone()));
        let endpoints = Arc::new(servers.iter().copied().zip(endpoints).collect());
        *protocol = match protocol {
            BenchProtocol::Siblings(_) => BenchProtocol::Siblings(endpoints),
            _ => BenchProtocol::RespAt(endpoints),
        };
    }
    Ok(servers)
}
