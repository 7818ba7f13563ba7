//! `schism bench`: measures the latency and throughput of a cluster at a series of request rates (*steps*), and
//! compares them with thresholds. A missing measurement (a *gap*) makes the verdict unknown unless the user waives it.

mod gate;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};

use anyhow::{Result, ensure};
use bench::definition::{Benchmark, Options, Threshold};
use bench::runner::{BenchChecks, BenchSession, Servers};
use checker::{Gap, Reason, Ruling, WaiverSyntax};
use clap::Args;
use cluster::network_mode::NetworkMode;
use itertools::Itertools as _;
use plan::Plan;
use plan::seed::Seed;
use procfs::Current as _;
use results::batch::Run;
use results::bench::{Bench, Check, Recording, Step};
use results::{RunInfo, Style};
use run::pipeline::{MaskSecretsOnDrop, run_until_signal, setup};
use store_cli::{AccessArguments, Address, Failure};
use workloads::bench::BenchProtocol;

use self::gate::GateArguments;
use crate::options::{
    VariableOptions, WaiveOption, ensure_gaps_waived, preflight, read_suite_text, seed_or_random,
};
use crate::output::profile::{IS_OPTIMIZED, warn_if_unoptimized};
use crate::output::{
    Reporter, ResultOptions, Terminal, command_line, exit_code, print_error,
    print_with_report_path, style,
};

const EXAMPLES: &str = "\
Operations are scheduled at the target rate whether or not earlier ones have ended, and latencies
count from the scheduled time, which avoids coordinated omission. No history is checked: `schism run`
does that.

Examples:
  schism bench                                     the bundled store, up to saturation
  schism bench --policy siblings -n 3 -r 1 -w 2    with other quorums, and vector clocks
  schism bench etcd --no-faults --mix b --rates 1000,2000 --thresholds p99=20ms
  schism bench redis --address 127.0.0.1:6379 --rates closed-loop --pipeline 16
  schism bench etcd --faults --rates 500 --timeout 10s --thresholds recovery=5s
  schism bench --rates 1000 --spike 50000          whether it recovers from overload
  schism bench mine.yaml --baseline old/server --tolerance p99=10%
  schism suites bench > mine.yaml                  a file to edit, for `schism bench mine.yaml`

Exit codes: 0 every threshold and tolerance was met, 1 one was missed or a node crashed, 2 the
measurement has a gap that is not waived, 254 wrong usage or settings that cannot pass, 255 the
harness failed or was interrupted.";

const NO_THRESHOLDS_NOTE: &str = "latency and throughput, without --thresholds";

/// Arguments of `schism bench`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct BenchArguments {
    /// Benchmark file, or any suite for its cluster, such as redis, etcd or postgres
    #[arg(default_value = "bench")]
    suite: String,
    #[command(flatten)]
    variables: VariableOptions,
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
    #[command(flatten)]
    waive: WaiveOption,
}

pub(crate) fn bench(arguments: &BenchArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("bench", |reporter| {
        // The regression gate (`--rounds`, `--baseline`) repeats the benchmark, and compares it with a baseline.
        let run = if arguments.gate.is_given() { gate::run } else { measure };
        run(arguments, prepare(arguments)?, reporter)
    })
}

struct PreparedBenchmark {
    benchmark: Benchmark,
    plan: Plan,
    info: RunInfo,
    addresses: Vec<SocketAddr>, // The servers at `--address`.
}

fn prepare(arguments: &BenchArguments) -> Result<PreparedBenchmark, Failure> {
    let text = read_suite_text(&arguments.suite).map_err(Failure::usage)?;
    let mut options = arguments.options.clone();
    options.is_external = !arguments.address.is_empty();
    options.variables = arguments.variables.values();
    options.is_gate = arguments.gate.is_given();
    let mut benchmark =
        Benchmark::parse(&arguments.suite, &text, &options).map_err(Failure::usage)?;
    benchmark.suite.waive.extend_from_slice(&arguments.waive.waivers);
    let percentiles = benchmark.thresholds.iter().filter_map(Threshold::percentile);
    // Fail now if the rates yield too few samples for these percentiles, because the benchmark could never pass.
    ensure_gaps_waived(benchmark.too_few_samples_gap(percentiles), &benchmark.suite.waive)?;
    let addresses = resolve_servers(arguments, &mut benchmark.protocol).map_err(Failure::usage)?;
    let plan = benchmark.plan(seed_or_random(arguments.seed)?).map_err(Failure::usage)?;
    preflight::check(&plan.suite, arguments.network_mode)?;
    warn_if_unoptimized();
    let info = run_info(arguments, &benchmark, &plan);
    Ok(PreparedBenchmark { benchmark, plan, info, addresses })
}

fn measure(
    arguments: &BenchArguments,
    prepared: PreparedBenchmark,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let PreparedBenchmark { benchmark, plan, mut info, addresses } = prepared;
    let started_at = tokio::time::Instant::now();
    let directory = reporter.create_run_dir(&arguments.runs, &info.suite, plan.seed)?;
    print_error(&format!("bench   {}: {}", info.suite, info.nodes.join(" ")));
    let _mask_logs_on_drop = MaskSecretsOnDrop(directory.path(), &Terminal);
    let omitted = omissions(&benchmark);
    // If only the primary accepts writes and the benchmark writes anything, clients must not use its replicas.
    let avoids_replicas = benchmark.client_protocol.needs_primary()
        && (!arguments.skip_load || benchmark.has_writes());
    let (step_sender, received_steps) = mpsc::channel();
    let session = BenchSession {
        benchmark,
        skip_load: arguments.skip_load,
        seed: Seed(plan.seed),
        latency_log_start: started_at,
        show_progress: print_error,
        finished_steps: step_sender,
    };
    let result = if arguments.address.is_empty() {
        info.network_mode =
            setup::enter(&plan, arguments.network_mode, &Terminal).map_err(Failure::harness)?;
        run_until_signal(session.run_on_cluster(&plan, &directory))
    } else {
        let nodes = info.nodes.iter().cloned().zip(addresses).collect();
        run_until_signal(session.run_on_servers(Servers { nodes, avoids_replicas }))
    };
    let recordings: Vec<Recording> = received_steps.try_iter().collect();
    let (mut conclusion, error) = match result {
        Ok(conclusion) => (conclusion, None),
        Err(error) => {
            (BenchChecks { checks: Vec::new(), gaps: vec![interrupted_gap()] }, Some(error))
        }
    };
    conclusion.gaps.splice(..0, omitted);
    let bench = Bench {
        format: Bench::FORMAT,
        run: RunInfo { interrupted: error.is_some(), ..info },
        ruling: conclusion.ruling(&plan.suite.waive),
        checks: conclusion.checks,
        steps: recordings.iter().map(Step::of).collect(),
        machine: Some(describe_machine()),
    };
    if !recordings.is_empty() {
        if !bench.run.interrupted {
            let details = bench.text(Style::PLAIN);
            let case =
                to_test_case(&bench.run, "thresholds", &bench.ruling, &bench.checks, details);
            reporter.add(Run { directory: Some(directory.path().to_owned()), ..case });
        }
        bench.write(&directory, &recordings).map_err(Failure::harness)?;
        print_with_report_path(&format!("\n{}\n", bench.text(style())), &directory.report_html())?;
    }
    error.map_or(Ok(exit_code(bench.ruling.verdict())), |error| Err(Failure::harness(error)))
}

/// Converts the verdict (`ruling`) of a benchmark or regression gate into a test case for the JUnit and JSON reports.
fn to_test_case(
    info: &RunInfo,
    name: &str,
    ruling: &Ruling,
    checks: &[Check],
    details: String,
) -> Run {
    let mut case = Run {
        case: Some(name.to_owned()),
        message: checks.iter().filter(|check| !check.is_met).map(|check| &check.summary).join(" "),
        ..Run::new(&info.suite, info.seed, ruling.verdict().into(), &info.repeat)
    };
    case.apply_ruling(ruling, WaiverSyntax::Option);
    case.scope.checked =
        checks.iter().map(|check| check.summary.trim_end_matches('.').to_owned()).collect();
    Run { details, ..case }
}

fn interrupted_gap() -> Gap {
    Reason::Interrupted.because("the benchmark did not reach its end").into()
}

/// Lists what this benchmark does not test by design. Reports mention these gaps, but the verdict ignores them.
fn omissions(benchmark: &Benchmark) -> Vec<Gap> {
    let faults = benchmark.omits_faults.then_some("the suite's faults, without --faults");
    let thresholds = benchmark.thresholds.is_empty().then_some(NO_THRESHOLDS_NOTE);
    faults.into_iter().chain(thresholds).map(Gap::scope).collect()
}

/// Describes the CPUs and the build profile, which determine whether two measurements are comparable.
fn describe_machine() -> String {
    let processors = procfs::CpuInfo::current().ok();
    let field = |name: &str| processors.as_ref()?.get_field(0, name);
    // Virtual machines may report one model name for several CPU generations, so the model numbers are added.
    let numbers = ["cpu family", "model", "CPU implementer", "CPU part"];
    let numbers = numbers.into_iter().filter_map(field).join("/");
    let name = field("model name").unwrap_or(std::env::consts::ARCH);
    let count = std::thread::available_parallelism().map_or(0, usize::from);
    let build = if IS_OPTIMIZED { "" } else { ", with an unoptimized schism" };
    format!("{count} × {name} ({numbers}){build}")
}

fn run_info(arguments: &BenchArguments, benchmark: &Benchmark, plan: &Plan) -> RunInfo {
    let mut configuration = benchmark.description();
    let mut nodes = arguments.address.iter().map(ToString::to_string).collect::<Vec<_>>();
    if nodes.is_empty() {
        nodes = plan.suite.member_names();
        let cluster = &plan.suite.cluster;
        let keyspace = plan.settings().remove(&benchmark.keyspace);
        let settings = keyspace.map(|settings| format!("{settings}, sync {}", cluster.sync));
        configuration
            .insert("target".to_owned(), settings.unwrap_or_else(|| cluster.target_name()));
    }
    if !benchmark.unused_settings.is_empty() {
        configuration.insert("unused".to_owned(), benchmark.unused_settings.join(", "));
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

/// Resolves `--address`, and makes `protocol` use any TLS settings and password.
fn resolve_servers(
    arguments: &BenchArguments,
    protocol: &mut BenchProtocol,
) -> Result<Vec<SocketAddr>> {
    let BenchArguments { address: addresses, access, .. } = arguments;
    let servers = addresses.iter().map(|address| Ok(address.resolve_blocking()?[0]));
    let servers = servers.collect::<Result<Vec<_>>>()?;
    if servers.is_empty() || !matches!(protocol, BenchProtocol::Resp | BenchProtocol::Siblings(_)) {
        ensure!(
            *access == AccessArguments::default(),
            "--tls-ca, --user and --password-file need the --address of the bundled store or Redis"
        );
    } else {
        let options = access.options()?;
        let endpoints = addresses.iter().map(|address| options.endpoint(address.clone()));
        let endpoints = Arc::new(servers.iter().copied().zip(endpoints).collect());
        *protocol = match protocol {
            BenchProtocol::Siblings(_) => BenchProtocol::Siblings(endpoints),
            _ => BenchProtocol::RespAt(endpoints),
        };
    }
    Ok(servers)
}
