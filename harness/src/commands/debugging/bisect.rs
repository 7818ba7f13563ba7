//! `schism bisect`: binary search for the first build of a server on which a suite or plan has a violation. It first
//! confirms that `--good` is valid and `--bad` is invalid. Builds with an unknown verdict are skipped.

use std::path::PathBuf;

use anyhow::anyhow;
use batch::Seeds;
use batch::executor::Cancelled;
use batch::subject::{RunSubject, SubjectFile};
use checker::Verdict;
use clap::Args;
use cluster::network_mode::NetworkMode;
use itertools::chain;
use results::batch::Run;
use search::bisect::{BuildResult, first_bad};
use store_cli::{Failure, bail_usage};

use crate::options::{ExecutorOptions, VariableOptions, final_exit_code, load_suite, read_plan};
use crate::output::{
    Reporter, ResultOptions, default_runs_dir, exit_code, print_error, print_text, style,
};

const EXAMPLES: &str = "\
A build is the `program` of the suite's target; for the bundled store it is a schism binary. It is
bad if any run is invalid, and good if all runs complete and most are valid. Others are skipped.

Examples:
  schism bisect etcd-single --good 3.4.23/etcd --bad 3.4.3/etcd 3.4.16/etcd
  schism bisect smallest.yaml --good old/schism --bad new/schism

Exit codes: 0 the first bad build was found, 2 builds without a verdict or the time limit leave it
open, 254 wrong usage, or --good is bad or --bad is good, 255 one of those two cannot be run.";

/// Arguments of `schism bisect`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |arg| arg.default_value("2")))]
#[command(mut_arg("seeds", |arg| arg.conflicts_with("seed")))]
pub(crate) struct BisectArguments {
    /// Suite (file or name of an embedded one), or a plan to replay
    what: String,
    #[command(flatten)]
    variables: VariableOptions,
    /// Executable of a build without the violation
    #[arg(long, value_name = "BUILD")]
    good: PathBuf,
    /// Executable of a later build with the violation
    #[arg(long, value_name = "BUILD")]
    bad: PathBuf,
    /// Executables of the builds between them, in order from good to bad
    between: Vec<PathBuf>,
    /// Random seed, if a suite is run
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Runs of each build with each seed
    #[arg(long, value_name = "COUNT", default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..))]
    times: u8,
    #[command(flatten)]
    execution: ExecutorOptions,
    /// Keep the runs below this directory; without it and --results, they are removed
    #[arg(long, value_name = "DIR", conflicts_with = "results")]
    runs: Option<PathBuf>,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    result: ResultOptions,
}

pub(crate) fn bisect(arguments: &BisectArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("bisect", |reporter| find_build(arguments, reporter))
}

fn find_build(arguments: &BisectArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    // The argument is a plan (a saved run with all its random choices) if it parses as one, and otherwise a suite.
    let values = arguments.variables.values();
    let document = match read_plan(arguments.what.as_ref()) {
        Ok(_) if arguments.execution.seeds.is_some() => {
            bail_usage!("a plan has its own seed: use --times, not --seeds");
        }
        Ok(_) if !values.is_empty() => bail_usage!("--set needs a suite, not a plan"),
        Ok(plan) => SubjectFile::Plan(plan),
        Err(_) => SubjectFile::Suite(load_suite(&arguments.what, &values)?),
    };
    match search(&RunSubject::new(&arguments.what, values, document), arguments, reporter) {
        Err(failure) if failure.error.is::<Cancelled>() => {
            final_exit_code(Verdict::Unknown, Err(failure.error))
        }
        result => result,
    }
}

fn search(
    subject: &RunSubject,
    arguments: &BisectArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let BisectArguments { good, between, bad, execution, times, .. } = arguments;
    let builds: Vec<_> = chain!([good], between, [bad]).collect();
    let (executor, bad_index) = (execution.executor(arguments.network_mode)?, builds.len() - 1);
    let seeds = execution.seeds.unwrap_or(Seeds::single(arguments.seed));
    let runs_dir = arguments.runs.clone().unwrap_or_else(|| default_runs_dir().join("bisect"));
    let keeps_runs = arguments.runs.is_some() || arguments.result.results.is_some();
    let kept_dir = keeps_runs.then_some(reporter.create_output_dir(&runs_dir)?);
    let test_build = |index: usize| {
        let scratch = tempfile::TempDir::with_prefix("schism-bisect-").map_err(Failure::harness)?;
        let parent = kept_dir.as_deref().unwrap_or(scratch.path());
        let dir = parent.join(format!("build-{}", index + 1));
        let with_build =
            subject.with_build(builds[index], dir.join("build.yaml")).map_err(Failure::usage)?;
        let result = BuildResult::run_build(&with_build, seeds, *times, &executor, &dir)
            .map_err(Failure::harness)?;
        print_error(&format!("{}: {result}", builds[index].display()));
        Ok(result)
    };
    for (index, expected) in [(0, Verdict::Valid), (bad_index, Verdict::Invalid)] {
        let (result, build) = (test_build(index)?, builds[index].display());
        match result.verdict() {
            verdict if verdict == expected => {}
            Verdict::Invalid => bail_usage!("{build} is not good: it shows a violation"),
            Verdict::Valid => bail_usage!("{build} is not bad in these runs; raise --times"),
            Verdict::Unknown if result.errors.is_empty() => {
                let error =
                    anyhow!("{build} is neither good nor bad; --runs DIR keeps its reports");
                return Err(Failure { code: exit_code(Verdict::Unknown), error });
            }
            Verdict::Unknown => {
                let error = anyhow!("{build} cannot be run; --runs DIR keeps its logs");
                return Err(Failure::harness(error));
            }
        }
    }
    let verdict_of_build = |index| test_build(index).map(|result| result.verdict());
    let candidates = &builds[first_bad(bad_index, verdict_of_build)?];
    let answer = if let [first] = candidates {
        format!("{} is the first bad build", first.display())
    } else {
        let head = "Builds without a verdict were skipped. The first bad build is one of:";
        let names = itertools::join(candidates.iter().map(|build| build.display()), "\n  ");
        format!("{head}\n  {names}")
    };
    // The verdict rates the search itself: it is valid (exit code 0) with one candidate, and unknown (2) with several.
    let ambiguity = (candidates.len() > 1).then(|| checker::Reason::NotExercised.because(&answer));
    let verdict = Verdict::of(/* is_violated */ false, ambiguity.as_slice());
    let scope = executor.scope(); // Lists what the runs have and have not checked.
    print_error(scope.text(style()).trim_end());
    let junit_case = reporter.new_case(&arguments.what, "first bad build", verdict);
    let (message, details) = (answer.clone(), answer.clone());
    reporter.add(Run { message, details, directory: kept_dir, scope, ..junit_case });
    print_text(&answer).map(|()| exit_code(verdict))
}
