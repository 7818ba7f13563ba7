//! `schism compare`: reports significant differences in violations and performance between two *sides*, before and
//! after. Each side is a directory of finished runs, or a suite or benchmark that is run now. A *gap* is a reason to
//! distrust the comparison. It makes the verdict unknown, unless the user accepts it with a *waiver*.

use std::path::{Path, PathBuf};

use batch::executor::Cancelled;
use batch::subject::{RunSubject, SubjectFile}; // A *subject* is a suite or benchmark, with the build to run.
use bench::compare::text::{comparison_text, headline};
use bench::compare::{AlternatingRuns, Comparison, RunConditions, conditions};
use bench::definition::{Benchmark, Options};
use checker::{Reason, Undecided, Verdict, Waiver, WaiverSyntax};
use clap::Args;
use cluster::network_mode::NetworkMode;
use results::Style;
use results::batch::{Run, Scope};
use store_cli::{Failure, bail_usage};

use crate::options::{
    ExecutorOptions, VariableOptions, WaiveOption, ensure_gaps_waived, final_exit_code, load_suite,
    read_suite_text,
};
use crate::output::profile::warn_if_unoptimized;
use crate::output::{Reporter, ResultOptions, exit_code, print_error, print_text, style};

const EXAMPLES: &str = "\
Two suites are run alternately, so that both see the machine in the same state. A difference is
reported only if it is statistically significant; all statements about speed together hold with 95 %
confidence, and need at least three runs on each side. The sides need the same load, and the first
one must have passed.

Examples:
  schism compare runs/monday/smoke runs/tuesday/smoke
  schism compare old.yaml new.yaml --seeds 20      two configurations
  schism compare old/etcd new/etcd --suite etcd    two builds of a server
  schism compare monday/sweep/latest runs/sweep/latest

Exit codes: 0 no difference found, or only better; 1 the second side violates properties more often
or is slower; 2 a gap is not waived, such as another load, an unknown run, or a difference that may
be chance; 254 wrong usage or suites with different loads, 255 the harness failed.";

/// Arguments of `schism compare`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |arg| arg.default_value("1")))]
#[command(mut_arg("seeds", |arg| arg.default_value("10")))]
pub(crate) struct CompareArguments {
    /// Baseline: a directory with the results of runs, a benchmark or a sweep; or a suite or benchmark to run now
    before: String,
    /// Candidate, of the same kind as BEFORE
    after: String,
    /// Run this suite or benchmark with two builds of its server: BEFORE and AFTER replace the target's `program`
    #[arg(long)]
    suite: Option<String>,
    #[command(flatten)]
    variables: VariableOptions,
    #[command(flatten)]
    execution: ExecutorOptions,
    /// Directory for the runs of suites
    #[arg(long, value_name = "DIR", default_value = "runs/compare", conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    result: ResultOptions,
    #[command(flatten)]
    waive: WaiveOption,
}

pub(crate) fn compare(arguments: &CompareArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("compare", |reporter| compare_sides(arguments, reporter))
}

fn compare_sides(arguments: &CompareArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    warn_if_unoptimized();
    let (before, after) = (Path::new(&arguments.before), Path::new(&arguments.after));
    if let Some(suite) = &arguments.suite {
        let (subject, _) = load_side(suite, arguments)?;
        let runs = reporter.create_output_dir(&arguments.runs)?;
        let with_build =
            |build, file| subject.with_build(build, runs.join(file)).map_err(Failure::usage);
        let subjects = [with_build(before, "before.yaml")?, with_build(after, "after.yaml")?];
        return run_alternately(subjects, runs, arguments, reporter);
    }
    let load =
        |name: &str| (!Path::new(name).is_dir()).then(|| load_side(name, arguments)).transpose();
    match [load(&arguments.before)?, load(&arguments.after)?] {
        [None, None] if !arguments.variables.values().is_empty() => {
            bail_usage!("--set needs suites, but both sides have runs already")
        }
        // Both sides are directories of finished runs, so this command makes no runs of its own.
        [None, None] => {
            let (no_runs, waivers) = ((Scope::default(), None), &arguments.waive.waivers);
            report_comparison([before, after], no_runs, waivers, arguments, reporter).map(exit_code)
        }
        // Two suites or two benchmarks, which take turns (are *paired*). `old` and `new` are their run conditions.
        [Some((before, old)), Some((after, new))] if before.subcommand() == after.subcommand() => {
            let gaps = conditions::gaps(&[old], &[new], /* are_paired */ true);
            ensure_gaps_waived(gaps, &waivers(&after, arguments))?;
            let runs = reporter.create_output_dir(&arguments.runs)?;
            run_alternately([before, after], runs, arguments, reporter)
        }
        [Some(_), Some(_)] => bail_usage!("only one side is a benchmark, with the key `bench`"),
        _ => bail_usage!(
            "one side has runs already, and the other is a suite: run the suite first, or name two suites"
        ),
    }
}

fn waivers(after: &RunSubject, arguments: &CompareArguments) -> Vec<Waiver> {
    [&after.suite().waive[..], &arguments.waive.waivers].concat()
}

/// Compares two directories of runs, and prints and records the result. If this command has made the runs, `scope`
/// lists what they checked and left unchecked, and `interruption` says why they stopped early.
fn report_comparison(
    [before, after]: [&Path; 2],
    (mut scope, interruption): (Scope, Option<Undecided>),
    waivers: &[Waiver],
    arguments: &CompareArguments,
    reporter: &mut Reporter,
) -> Result<Verdict, Failure> {
    let mut comparison = Comparison::from_directories(before, after).map_err(Failure::usage)?;
    comparison.unknown_reasons.extend(interruption);
    let mut ruling = comparison.ruling(waivers);
    ruling.not_checked.append(&mut scope.not_checked);
    // `ruling` (the verdict with its reasons) already lists the waived gaps, which must not be printed twice.
    scope.waived.clear();
    let scope_text = scope.text(style());
    // Result files, such as the JUnit report, show the comparison as one test case, whose type is `Run`.
    let case_name = format!("against {}", arguments.before);
    let case = reporter.new_case(&arguments.after, &case_name, ruling.verdict());
    let mut case = Run { message: headline(&comparison, &ruling), ..case };
    case.apply_ruling(&ruling, WaiverSyntax::Option);
    case.scope.checked = scope.checked;
    case.scope.known = scope.known; // The failures that the suite lists as known.
    let compared = comparison.metrics.iter().filter(|metric| metric.ratio.is_some());
    case.scope.checked.push("how often properties were violated".to_owned());
    let metrics =
        compared.map(|change| format!("{} {}", change.metric.subject, change.metric.statistic));
    case.scope.checked.extend(metrics);
    reporter.add(Run { details: comparison_text(&comparison, &ruling, Style::PLAIN), ..case });
    print_text((comparison_text(&comparison, &ruling, style()) + &scope_text).trim_end())
        .map(|()| ruling.verdict())
}

/// Loads a suite or benchmark, with the conditions (such as its workload) that must match for a fair comparison.
fn load_side(
    name: &str,
    arguments: &CompareArguments,
) -> Result<(RunSubject, RunConditions), Failure> {
    let values = arguments.variables.values();
    let Some(text) = read_suite_text(name).ok().filter(|text| Benchmark::is_benchmark_file(text))
    else {
        let suite = load_suite(name, &values)?;
        let conditions = RunConditions::from_suite(&suite);
        return Ok((RunSubject::new(name, values, SubjectFile::Suite(suite)), conditions));
    };
    let mut options = Options::default();
    options.variables.clone_from(&values);
    let benchmark = Benchmark::parse(name, &text, &options).map_err(Failure::usage)?;
    let conditions = RunConditions::planned(&benchmark.description(), /* machine */ None);
    Ok((
        RunSubject::new(name, values, SubjectFile::Benchmark(benchmark.suite, benchmark.file)),
        conditions,
    ))
}

fn run_alternately(
    [before, after]: [RunSubject; 2],
    runs: PathBuf,
    arguments: &CompareArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let seeds = arguments.execution.seeds();
    let (mut completed, rounds) = (0, seeds.count());
    if !(3..=1000).contains(&rounds) {
        bail_usage!("a comparison needs 3 to 1000 seeds, not {rounds}");
    }
    print_error(&format!("the runs are in {}", runs.display()));
    let executor = arguments.execution.executor(arguments.network_mode)?;
    let schedule = AlternatingRuns { before: Some(before), after, seeds, executor, runs };
    let result = schedule.execute(|| {
        completed += 1;
        print_error(&format!("round {completed} of {rounds} done"));
    });
    let [before, after] = schedule.sides();
    let has_failed =
        result.as_ref().is_err_and(|error| error.downcast_ref() != Some(&Cancelled::TimeLimit));
    if has_failed && completed > 0 {
        let (before, after) = (before.display(), after.display());
        print_error(&format!("compare the finished rounds: schism compare {before} {after}"));
    }
    let interruption = result.is_err().then(|| {
        Reason::Interrupted.because(format!(
            "the time limit ended the comparison after {completed} of {rounds} rounds"
        ))
    });
    if has_failed || completed == 0 {
        return final_exit_code(Verdict::Unknown, result);
    }
    let (runs, waivers) =
        ((schedule.executor.scope(), interruption), waivers(&schedule.after, arguments));
    let verdict = report_comparison([&before, &after], runs, &waivers, arguments, reporter)?;
    final_exit_code(verdict, result)
}
