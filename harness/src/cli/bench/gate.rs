//! `schism bench --rounds`: repeats a benchmark, and compares it with a baseline.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use clap::parser::ValueSource;
use clap::{Args, CommandFactory as _};
use itertools::Itertools as _;
use results::bench::{Bench, Gate, Step};
use results::{RunInfo, Style};

use super::{BenchArguments, Prepared, case};
use crate::cli::execution::Execution;
use crate::cli::result::{Reporter, ResultOptions};
use crate::cli::{Arguments, Failure, exit_code, print_error, say, style};
use crate::plan::bench::{Benchmark, Pace};
use crate::trials::Seeds;
use crate::trials::compare::gate::{ROUNDS_MAX, Rounds, Tolerance};
use crate::trials::compare::{FEWEST_RUNS, Turns, read_benchmarks};
use crate::trials::subject::{Document, Subject};

const DEFAULT_ROUNDS: u64 = 5;
/// The arguments that each round gets in another way.
const NOT_FORWARDED: [&str; 4] = ["suite", "seed", "runs", "network_mode"];

#[derive(Debug, Args)]
#[command(next_help_heading = "Regression gate")]
pub(super) struct GateArguments {
    /// Repeat the benchmark so many times, each on a new cluster [default with --baseline: 5]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(FEWEST_RUNS as u64..=ROUNDS_MAX as u64))]
    rounds: Option<u64>,
    /// Compare with the directory of an earlier --rounds, or with another build of the server, which alternates with this one
    #[arg(long, value_name = "PATH")]
    baseline: Option<PathBuf>,
    /// How much worse a metric may be, such as p99=20%,throughput=5%. A percentage alone applies to p50 and p99, or to
    /// the throughput of a closed loop [default: 10%]
    #[arg(long, value_delimiter = ',', requires = "baseline")]
    tolerance: Vec<Tolerance>,
    /// The build to measure, in place of the target's `program`
    #[arg(long, value_name = "PATH", conflicts_with = "address")]
    candidate: Option<PathBuf>,
    /// Compare with a stored result from another kind of machine
    #[arg(long, requires = "baseline")]
    allow_other_machine: bool,
}

/// The directories and results of the rounds of one side.
type Side = (Vec<PathBuf>, Vec<Bench>);

impl GateArguments {
    pub(super) fn is_given(&self) -> bool {
        self.rounds.is_some() || self.baseline.is_some() || self.candidate.is_some()
    }

    fn check(&self, benchmark: &Benchmark, is_external: bool) -> Result<()> {
        ensure!(
            !benchmark.rates.contains(&Pace::Ramp),
            "rounds need the same steps each time: give --rates, such as 1000 or closed-loop, instead of a ramp"
        );
        ensure!(
            benchmark.has_periods() || !self.tolerance.iter().any(Tolerance::needs_periods),
            "--tolerance: periods need faults or a spike"
        );
        for path in [&self.baseline, &self.candidate].into_iter().flatten() {
            // The builds of servers on hosts are paths there.
            let may_be_remote = !benchmark.suite.cluster.hosts.is_empty();
            ensure!(path.exists() || may_be_remote, "{} does not exist", path.display());
        }
        ensure!(
            !is_external || self.baseline.as_ref().is_none_or(|it| it.is_dir()),
            "with --address, the baseline must be a stored result"
        );
        Ok(())
    }

    fn tolerances(&self) -> &[Tolerance] {
        if self.tolerance.is_empty() { &[Tolerance::DEFAULT] } else { &self.tolerance }
    }

    fn warn_of_short_rounds(&self, benchmark: &Benchmark) {
        let rates = benchmark.rates.iter().filter_map(|it| match it {
            Pace::Rate(rate) => Some(*rate),
            Pace::ClosedLoop | Pace::Ramp => None,
        });
        // Faults and a spike determine the length of a round.
        let is_plain = self.baseline.is_some() && !benchmark.has_periods();
        let Some(rate) = rates.min().filter(|_| is_plain) else { return };
        let operations = (f64::from(rate) * benchmark.duration.as_secs_f64()) as u64;
        for warning in self.tolerances().iter().filter_map(|it| it.lack_of_samples(operations)) {
            print_error(&format!("warning: {warning}"));
        }
    }
}

/// Runs all rounds, writes the reports, and prints the result.
pub(super) fn run(
    arguments: &BenchArguments,
    prepared: Prepared,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let options = &arguments.gate;
    options.check(&prepared.benchmark, !arguments.address.is_empty()).map_err(Failure::usage)?;
    options.warn_of_short_rounds(&prepared.benchmark);
    let stored = options.baseline.as_deref().filter(|it| it.is_dir()).map(read_stored);
    let stored = stored.transpose().map_err(Failure::usage)?;
    let home = reporter.home(&arguments.runs.join(&prepared.info.suite))?;
    let turns = turns(arguments, &prepared, stored.is_some(), home.clone())?;
    let count = turns.seeds.count();
    let mut done = 0;
    print_error(&format!("bench   {}: {count} rounds in {}", prepared.info.suite, home.display()));
    let executed = turns.execute(|| {
        done += 1;
        print_error(&format!("round {done} of {count} done"));
    });
    executed.map_err(Failure::harness)?;
    let read = |side: &PathBuf| {
        Ok::<Side, _>(read_benchmarks(side).map_err(Failure::harness)?.into_iter().unzip())
    };
    let [before, after] = turns.sides();
    let baseline = if turns.before.is_some() { read(&before)? } else { stored.unwrap_or_default() };
    let candidate = read(&after)?;
    let rounds = Rounds {
        baseline: &baseline.1,
        candidate: &candidate.1,
        are_pairs: turns.before.is_some(),
        allows_other_machine: options.allow_other_machine,
    };
    let gate = judge(&rounds, options, prepared.info);
    let steps = candidate.1[0].steps.iter().map(Step::name).collect_vec();
    gate.write(&home, &steps, [&baseline.0, &candidate.0]).map_err(Failure::harness)?;
    let mut run = case(&gate.run, "rounds", &gate.checks, &gate.not_checked);
    run.details = gate.text(Style::PLAIN);
    run.directory = Some(home.clone());
    reporter.add(run);
    say(&format!("\n{}\nReport  {}", gate.text(style()), home.join("report.html").display()))?;
    Ok(exit_code(gate.verdict))
}

/// Reads the rounds of an earlier result, without those of its own baseline.
fn read_stored(path: &Path) -> Result<Side> {
    let mut rounds = read_benchmarks(path)?;
    let top = path.canonicalize()?;
    rounds.retain(|(directory, _)| !Turns::is_baseline_below(directory, &top));
    ensure!(
        rounds.len() >= FEWEST_RUNS,
        "a stored baseline needs at least {FEWEST_RUNS} finished rounds, and {} has {}: make one with --rounds",
        path.display(),
        rounds.len()
    );
    Ok(rounds.into_iter().unzip())
}

fn turns(
    arguments: &BenchArguments,
    prepared: &Prepared,
    has_stored: bool,
    home: PathBuf,
) -> Result<Turns, Failure> {
    let options = &arguments.gate;
    let file = serde_yaml::from_str(&prepared.text).map_err(Failure::usage)?;
    let document = Document::Benchmark(prepared.benchmark.suite.clone(), file);
    let subject = Subject::new(&arguments.suite, document)
        .with_options(forwarded_options().map_err(Failure::harness)?);
    let with_build =
        |build: &PathBuf, copy| subject.with_build(build, home.join(copy)).map_err(Failure::usage);
    let before =
        options.baseline.as_ref().filter(|_| !has_stored).map(|it| with_build(it, "before.yaml"));
    let after = options.candidate.as_ref().map(|it| with_build(it, "after.yaml"));
    let mut executor = Execution::default().executor(arguments.network_mode)?;
    executor.jobs = Some(1);
    Ok(Turns {
        before: before.transpose()?,
        after: after.transpose()?.unwrap_or_else(|| subject.clone()),
        seeds: Seeds::counted(prepared.info.seed, options.rounds.unwrap_or(DEFAULT_ROUNDS)),
        executor,
        runs: home,
    })
}

/// Returns the options on this command line that describe the load and the servers.
fn forwarded_options() -> Result<Vec<OsString>> {
    let command = Arguments::command();
    let matches = command.clone().try_get_matches()?;
    let (bench, matches) = command
        .find_subcommand("bench")
        .zip(matches.subcommand_matches("bench"))
        .context("the command is not `bench`")?;
    let own = ResultOptions::augment_args(GateArguments::augment_args(clap::Command::new("own")));
    let mut words = Vec::new();
    for argument in bench.get_arguments() {
        let id = argument.get_id().as_str();
        let is_own = NOT_FORWARDED.contains(&id) || own.get_arguments().any(|it| it.get_id() == id);
        let is_given = !is_own && matches.value_source(id) == Some(ValueSource::CommandLine);
        let name = argument
            .get_long()
            .map(|it| format!("--{it}"))
            .or(argument.get_short().map(|it| format!("-{it}")));
        let Some(name) = name.filter(|_| is_given) else { continue };
        if !argument.get_action().takes_values() {
            words.push(name.into());
            continue;
        }
        for value in matches.get_raw(id).into_iter().flatten() {
            let mut word = OsString::from(format!("{name}="));
            word.push(value);
            words.push(word);
        }
    }
    Ok(words)
}

fn judge(rounds: &Rounds<'_>, options: &GateArguments, info: RunInfo) -> Gate {
    let (metrics, checks) = rounds.judge(options.tolerances());
    let network_mode = rounds.candidate[0].run.network_mode.clone();
    let mut gate = Gate::new(RunInfo { network_mode, ..info }, rounds.candidate.len(), checks);
    gate.metrics = metrics;
    gate.baseline = options.baseline.as_ref().map(|it| it.display().to_string());
    let gaps = rounds.candidate.iter().flat_map(|it| &it.not_checked).unique();
    gate.not_checked =
        gaps.filter(|it| gate.baseline.is_none() || *it != super::NO_THRESHOLDS).cloned().collect();
    gate
}
