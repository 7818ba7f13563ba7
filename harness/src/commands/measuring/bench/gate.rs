//! `schism bench --rounds`: a performance regression gate. It repeats a benchmark in *rounds*, each on a new cluster,
//! and compares the *candidate* (the build under test) with a baseline. That is either a stored result, or another
//! build whose rounds alternate with the candidate's. A *gap* is a reason why the comparison cannot be decided.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use batch::Seeds;
use batch::subject::{RunSubject, SubjectFile};
use bench::compare::gate::{GateRounds, ROUNDS_MAX, Tolerance};
use bench::compare::{
    AlternatingRuns, BenchRound, RUNS_PER_SIDE_MIN, RunConditions, conditions, read_rounds,
};
use bench::definition::{Benchmark, RateEntry};
use checker::{Ruling, Undecided};
use clap::Args;
use clap::parser::ValueSource;
use itertools::Itertools as _;
use results::batch::Run;
use results::bench::{Gate, Step};
use results::{RunInfo, Style};
use store_cli::Failure;

use super::{
    BenchArguments, NO_THRESHOLDS_NOTE, PreparedBenchmark, describe_machine, interrupted_gap,
    to_test_case,
};
use crate::options::{ExecutorOptions, ensure_gaps_waived};
use crate::output::{
    Reporter, ResultOptions, exit_code, print_error, print_with_report_path, style,
};

const DEFAULT_ROUNDS: u64 = 5;
/// The arguments that are not forwarded to a round's child process, because the executor sets them itself.
const NOT_FORWARDED: [&str; 5] = ["suite", "set", "seed", "runs", "network_mode"];

#[derive(Debug, Args)]
#[command(next_help_heading = "Regression gate")]
pub(super) struct GateArguments {
    /// Repeat the benchmark so many times, each on a new cluster [default with --baseline: 5]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(RUNS_PER_SIDE_MIN as u64..=ROUNDS_MAX as u64))]
    rounds: Option<u64>,
    /// What to compare with: the result directory of a passed `bench --rounds`, or another build of the server
    #[arg(long, value_name = "PATH")]
    baseline: Option<PathBuf>,
    /// How much worse a metric may be, such as p99=20%,throughput=5%. A percentage alone applies to p50 and p99, or to
    /// throughput with `--rates closed-loop`, where each reply triggers the next request [default: 10%]
    #[arg(long, value_delimiter = ',', requires = "baseline")]
    tolerance: Vec<Tolerance>,
    /// The build to measure, in place of the target's `program`
    #[arg(long, value_name = "PATH", conflicts_with = "address")]
    candidate: Option<PathBuf>,
}

impl GateArguments {
    pub(super) fn is_given(&self) -> bool {
        self.rounds.is_some() || self.baseline.is_some() || self.candidate.is_some()
    }

    /// Rejects options that do not fit the benchmark. A benchmark has one *step* for each request rate, and a *ramp*
    /// chooses its rates as it goes. Faults or a *spike* (a brief overload) divide a step into *periods*.
    fn validate(&self, benchmark: &Benchmark, has_address: bool) -> Result<()> {
        ensure!(
            !benchmark.rates.contains(&RateEntry::Ramp),
            "rounds need the same steps each time: give --rates, such as 1000 or closed-loop, instead of a ramp"
        );
        ensure!(
            benchmark.has_faults_or_spike() || !self.tolerance.iter().any(Tolerance::needs_periods),
            "--tolerance: periods need faults or a spike"
        );
        for path in [&self.baseline, &self.candidate].into_iter().flatten() {
            // If the nodes run on remote hosts, a build's path refers to those hosts, and need not exist here.
            let may_be_remote = !benchmark.suite.cluster.hosts.is_empty();
            ensure!(path.exists() || may_be_remote, "{} does not exist", path.display());
        }
        ensure!(
            !has_address || self.baseline.as_ref().is_none_or(|path| path.is_dir()),
            "with --address, the baseline must be a stored result"
        );
        Ok(())
    }

    fn tolerances(&self) -> &[Tolerance] {
        if self.tolerance.is_empty() { &[Tolerance::DEFAULT] } else { &self.tolerance }
    }

    /// Returns the gaps that are known before the first round. `stored` are the rounds of a stored baseline.
    /// Those are not *paired* with the candidate's (run alternately on one machine), so the machines are compared too.
    fn gaps_before_running(&self, benchmark: &Benchmark, stored: &[BenchRound]) -> Vec<Undecided> {
        let step_names = benchmark.rates.iter().map(|pace| Step::name_of(pace.rate()));
        let planned = RunConditions::planned(&benchmark.description(), Some(describe_machine()))
            .with_rates(step_names);
        let baseline = BenchRound::gate_conditions(stored);
        let mut gaps = conditions::gaps(&baseline, &[planned], /* are_paired */ false);
        let percentiles = self.tolerances().iter().filter_map(Tolerance::percentile);
        gaps.extend(benchmark.too_few_samples_gap(percentiles).filter(|_| self.baseline.is_some()));
        gaps
    }
}

pub(super) fn run(
    arguments: &BenchArguments,
    prepared: PreparedBenchmark,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let (options, benchmark) = (&arguments.gate, &prepared.benchmark);
    options.validate(benchmark, !arguments.address.is_empty()).map_err(Failure::usage)?;
    let stored = options.baseline.as_deref().filter(|path| path.is_dir()).map(read_stored);
    let stored = stored.transpose().map_err(Failure::usage)?.unwrap_or_default();
    ensure_gaps_waived(options.gaps_before_running(benchmark, &stored), &benchmark.suite.waive)?;
    let dir = reporter.create_output_dir(&arguments.runs.join(&prepared.info.suite))?;
    let schedule = plan_rounds(arguments, &prepared, !stored.is_empty(), dir.clone())?;
    // Save the result as interrupted first, so that an aborted command never leaves what looks like a valid baseline.
    let info = RunInfo { interrupted: true, ..prepared.info.clone() };
    let unknown = Ruling::of(/* is_violated */ false, [interrupted_gap()], &[]);
    let mut unfinished = Gate::new(info, /* rounds */ 0, unknown);
    unfinished.baseline = options.baseline.as_ref().map(|path| path.display().to_string());
    unfinished.save(&dir).map_err(Failure::harness)?;
    let (suite, mut completed, count) = (&prepared.info.suite, 0, schedule.seeds.count());
    print_error(&format!("bench   {suite}: {count} rounds in {}", dir.display()));
    let on_round = || {
        completed += 1;
        print_error(&format!("round {completed} of {count} done"));
    };
    schedule.execute(on_round).map_err(Failure::harness)?;
    let [baseline_dir, candidate_dir] = schedule.sides();
    let are_paired = schedule.before.is_some(); // A baseline build ran too.
    let baseline =
        if are_paired { read_rounds(&baseline_dir).map_err(Failure::harness)? } else { stored };
    let candidate = read_rounds(&candidate_dir).map_err(Failure::harness)?;
    let rounds = GateRounds { baseline: &baseline, candidate: &candidate, are_paired };
    let info = measured_info(prepared.info, &candidate[0].bench.run, options);
    let mut gate = rounds.evaluate(options.tolerances(), &benchmark.suite.waive, info);
    gate.baseline = unfinished.baseline;
    // A baseline checks latency and throughput, so drop the remark that they went unchecked for lack of thresholds.
    gate.ruling.not_checked.retain(|note| options.baseline.is_none() || note != NO_THRESHOLDS_NOTE);
    let steps = candidate[0].bench.steps.iter().map(Step::name).collect_vec();
    let [baseline_dirs, candidate_dirs] = [baseline, candidate]
        .map(|side| side.into_iter().map(|round| round.directory).collect_vec());
    gate.write(&dir, &steps, [&baseline_dirs, &candidate_dirs]).map_err(Failure::harness)?;
    let case =
        to_test_case(&gate.run, "rounds", &gate.ruling, &gate.checks, gate.text(Style::PLAIN));
    reporter.add(Run { directory: Some(dir.clone()), ..case });
    print_with_report_path(&format!("\n{}\n", gate.text(style())), &dir.join("report.html"))?;
    Ok(exit_code(gate.ruling.verdict()))
}

/// Updates `planned` with the configuration that a `round` really used, which differs with `--candidate`.
fn measured_info(planned: RunInfo, round: &RunInfo, options: &GateArguments) -> RunInfo {
    let mut configuration = round.configuration.clone();
    let candidate = options.candidate.as_ref().map(|path| path.display().to_string());
    configuration.extend(candidate.map(|path| ("candidate".to_owned(), path)));
    RunInfo { network_mode: round.network_mode.clone(), configuration, ..planned }
}

/// Reads a stored baseline: the candidate rounds of an earlier `--rounds` result.
fn read_stored(path: &Path) -> Result<Vec<BenchRound>> {
    let rounds = read_rounds(path)?;
    ensure!(
        rounds.len() >= RUNS_PER_SIDE_MIN,
        "a stored baseline needs at least {RUNS_PER_SIDE_MIN} finished rounds, and {} has {}: make one with --rounds",
        path.display(),
        rounds.len()
    );
    Ok(rounds)
}

fn plan_rounds(
    arguments: &BenchArguments,
    prepared: &PreparedBenchmark,
    has_stored: bool,
    dir: PathBuf,
) -> Result<AlternatingRuns, Failure> {
    let options = &arguments.gate;
    let file = prepared.benchmark.file.clone();
    let document = SubjectFile::Benchmark(prepared.benchmark.suite.clone(), file);
    let subject = RunSubject::new(&arguments.suite, arguments.variables.values(), document)
        .with_options(forwarded_options().map_err(Failure::harness)?);
    let with_build =
        |build: &PathBuf, copy| subject.with_build(build, dir.join(copy)).map_err(Failure::usage);
    let baseline = options.baseline.as_ref().filter(|_| !has_stored);
    let before = baseline.map(|build| with_build(build, "before.yaml"));
    let after = options.candidate.as_ref().map(|build| with_build(build, "after.yaml"));
    let mut executor = ExecutorOptions::default().executor(arguments.network_mode)?;
    executor.jobs = Some(1);
    Ok(AlternatingRuns {
        before: before.transpose()?,
        after: after.transpose()?.unwrap_or_else(|| subject.clone()),
        seeds: Seeds::starting_at(prepared.info.seed, options.rounds.unwrap_or(DEFAULT_ROUNDS)),
        executor,
        runs: dir,
    })
}

/// Returns the workload and server options of this command line, to pass them on to each round's child process.
fn forwarded_options() -> Result<Vec<OsString>> {
    let bench = BenchArguments::augment_args(clap::Command::new("bench"));
    let command = clap::Command::new("schism").subcommand(bench);
    let matches = command.clone().try_get_matches()?;
    let found = command.find_subcommand("bench").zip(matches.subcommand_matches("bench"));
    let (bench, matches) = found.context("the command is not `bench`")?;
    let excluded =
        ResultOptions::augment_args(GateArguments::augment_args(clap::Command::new("own")));
    let mut flags = Vec::new();
    for argument in bench.get_arguments() {
        let id = argument.get_id().as_str();
        let is_excluded =
            NOT_FORWARDED.contains(&id) || excluded.get_arguments().any(|arg| arg.get_id() == id);
        let is_given = !is_excluded && matches.value_source(id) == Some(ValueSource::CommandLine);
        let long = argument.get_long().map(|long| format!("--{long}"));
        let short = argument.get_short().map(|short| format!("-{short}"));
        let Some(name) = long.or(short).filter(|_| is_given) else { continue };
        if !argument.get_action().takes_values() {
            flags.push(name.into());
            continue;
        }
        for value in matches.get_raw(id).into_iter().flatten() {
            let mut flag = OsString::from(format!("{name}="));
            flag.push(value);
            flags.push(flag);
        }
    }
    Ok(flags)
}
