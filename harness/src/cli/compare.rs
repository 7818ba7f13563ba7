//! `schism compare`: says what differs between two sides, each a run, several runs, or a suite that is run now.

use std::path::{Path, PathBuf};

use anyhow::anyhow;
use checker::Verdict;
use clap::Args;
use itertools::Itertools as _;
use results::align_columns;
use results::batch::{Run, Scope};

use super::execution::{Execution, conclude};
use super::input::{load_suite, suite_text};
use super::result::{Reporter, ResultOptions};
use super::{Failure, exit_code, print_error, say, style};
use crate::cluster::network_mode::NetworkMode;
use crate::plan::bench::{Benchmark, Options};
use crate::trials::compare::{Change, Comparison, FigureChange, PropertyChange, Quantity, Turns};
use crate::trials::executor::Stop;
use crate::trials::subject::{Document, Subject};

const EXAMPLES: &str = "\
Two suites are run alternately, so that both see the machine in the same state. A difference is
reported only if it is statistically significant; all statements about speed together hold with 95 %
confidence, and need at least three runs on each side.

Examples:
  schism compare runs/monday/smoke runs/tuesday/smoke
  schism compare old.yaml new.yaml --seeds 20      two configurations
  schism compare old/etcd new/etcd --suite etcd    two builds of a server
  schism compare monday/sweep/latest runs/sweep/latest

Exit codes: 0 no difference found, or only better; 1 the second side violates properties more often
or is slower; 2 it looks worse, which may be chance, half of its runs are
unknown, a side has under three runs, or the time limit was reached; 254 wrong usage, 255 the harness failed.";

/// Arguments of `schism compare`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |it| it.default_value("1")))]
#[command(mut_arg("seeds", |it| it.default_value("10")))]
pub(crate) struct CompareArguments {
    /// Baseline: the directory of a run, of several, of a benchmark or of a sweep; or a suite or benchmark to run now
    before: String,
    /// What to compare with it, of the same kind
    after: String,
    /// Run this suite or benchmark, with BEFORE and AFTER as two builds of its server: the target's `program`
    #[arg(long)]
    suite: Option<String>,
    #[command(flatten)]
    execution: Execution,
    /// Directory for the runs of suites
    #[arg(long, value_name = "DIR", default_value = "runs/compare", conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    #[command(flatten)]
    result: ResultOptions,
}

/// Compares two sides, and prints what differs.
pub(crate) fn compare(arguments: &CompareArguments) -> Result<u8, Failure> {
    arguments.result.report("compare", |reporter| compare_sides(arguments, reporter))
}

fn compare_sides(arguments: &CompareArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    super::profile::warn_about_measurements();
    let (before, after) = (Path::new(&arguments.before), Path::new(&arguments.after));
    if let Some(suite) = &arguments.suite {
        let subject = load(suite)?;
        let runs = reporter.home(&arguments.runs)?;
        let with = |build, copy| subject.with_build(build, runs.join(copy)).map_err(Failure::usage);
        return run_both(
            [with(before, "before.yaml")?, with(after, "after.yaml")?],
            runs,
            arguments,
            reporter,
        );
    }
    let side = |name: &str| (!Path::new(name).is_dir()).then(|| load(name)).transpose();
    match [side(&arguments.before)?, side(&arguments.after)?] {
        [None, None] => {
            report([before, after], Scope::default(), arguments, reporter).map(exit_code)
        }
        [Some(one), Some(other)] if one.command() == other.command() => {
            run_both([one, other], reporter.home(&arguments.runs)?, arguments, reporter)
        }
        [Some(_), Some(_)] => {
            Err(Failure::usage(anyhow!("only one side is a benchmark, with the key `bench`")))
        }
        _ => Err(Failure::usage(anyhow!(
            "one side has runs already, and the other is a suite: run the suite first, or name two suites"
        ))),
    }
}

/// Prints what differs between two directories. The verdict is `Invalid` if the second is worse.
fn report(
    [before, after]: [&Path; 2],
    mut scope: Scope,
    arguments: &CompareArguments,
    reporter: &mut Reporter,
) -> Result<Verdict, Failure> {
    let comparison = Comparison::of_directories(before, after).map_err(Failure::usage)?;
    let verdict = match comparison.worst() {
        Change::None | Change::Better => Verdict::Valid,
        Change::Worse => Verdict::Invalid,
        Change::Unclear => Verdict::Unknown,
    };
    let details = text(&comparison);
    let printed = format!("{details}{}", scope.text(style()));
    let compared = comparison.figures.iter().filter(|it| it.ratio.is_some());
    scope.checked.push("how often properties were violated".to_owned());
    scope.checked.extend(compared.map(|it| format!("{} {}", it.figure.of, it.figure.quantity)));
    scope.not_checked.extend(omissions(&comparison));
    let case = reporter.case(&arguments.after, &format!("against {}", arguments.before), verdict);
    reporter.add(Run { message: headline(&comparison), details, scope, ..case });
    say(printed.trim_end()).map(|()| verdict)
}

/// Loads a suite or a benchmark.
fn load(name: &str) -> Result<Subject, Failure> {
    let Some(text) = suite_text(name).ok().filter(|text| Benchmark::is_in(text)) else {
        return Ok(Subject::new(name, Document::Suite(load_suite(name)?)));
    };
    let benchmark = Benchmark::parse(name, &text, &Options::default()).map_err(Failure::usage)?;
    let file = serde_yaml::from_str(&text).map_err(Failure::usage)?;
    Ok(Subject::new(name, Document::Benchmark(benchmark.suite, file)))
}

/// Runs both sides alternately below `runs`, and compares them.
fn run_both(
    [before, after]: [Subject; 2],
    runs: PathBuf,
    arguments: &CompareArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let seeds = arguments.execution.seeds();
    let (mut done, rounds) = (0, seeds.count());
    if !(3..=1000).contains(&rounds) {
        return Err(Failure::usage(anyhow!("a comparison needs 3 to 1000 seeds, not {rounds}")));
    }
    print_error(&format!("the runs are in {}", runs.display()));
    let turns = Turns {
        before: Some(before),
        after,
        seeds,
        executor: arguments.execution.executor(arguments.network_mode)?,
        runs,
    };
    let result = turns.execute(|| {
        done += 1;
        print_error(&format!("round {done} of {rounds} done"));
    });
    let [before, after] = turns.sides();
    let has_failed = result.as_ref().is_err_and(|it| it.downcast_ref() != Some(&Stop::TimeLimit));
    if has_failed && done > 0 {
        let (before, after) = (before.display(), after.display());
        print_error(&format!("compare the finished rounds: schism compare {before} {after}"));
    }
    conclude(
        if has_failed || done == 0 {
            Verdict::Unknown
        } else {
            report([&before, &after], turns.executor.scope(), arguments, reporter)?
        },
        result,
    )
}

/// Formats a comparison: its result in a sentence, then each promise that was broken, and each figure.
fn text(comparison: &Comparison) -> String {
    let mut text = format!("{}\n", headline(comparison));
    if !comparison.promises.is_empty() {
        let head = ["violated property", "before", "after", ""].map(str::to_owned);
        let rows: Vec<_> =
            [head].into_iter().chain(comparison.promises.iter().map(promise_row)).collect();
        let examples =
            comparison.promises.iter().map(|it| format!("  such as {}\n", it.example.display()));
        text.push('\n');
        for (line, example) in
            align_columns("", &rows, 1..3).lines().zip([String::new()].into_iter().chain(examples))
        {
            text.extend([line, "\n", &example]);
        }
    }
    if !comparison.figures.is_empty() {
        let head =
            ["median of the runs", "before", "after", "ratio (interval)", ""].map(str::to_owned);
        let rows: Vec<_> =
            [head].into_iter().chain(comparison.figures.iter().map(figure_row)).collect();
        text.extend(["\n", &align_columns("", &rows, 1..3)]);
    }
    text
}

/// Formats the result in a sentence, followed by a line for each thing that was not compared.
pub(super) fn headline(comparison: &Comparison) -> String {
    let result = match comparison.worst() {
        Change::None => "No difference found",
        Change::Better => "Better",
        Change::Worse => "Worse",
        Change::Unclear if comparison.lacks_verdicts() => {
            "Unknown: half or more of the second side's runs are unknown"
        }
        Change::Unclear if comparison.promises.iter().any(|it| it.change == Change::Unclear) => {
            "Unknown: a property was violated more often, which may be chance; compare more runs"
        }
        Change::Unclear if comparison.lacks_runs() => "Unknown: too few runs",
        Change::Unclear => {
            "Unknown: a figure looks much worse, but the runs vary too much; compare more runs"
        }
    };
    let [before, after] = comparison.runs;
    let sentence = format!("{result} (runs: {before} before, {after} after).");
    omissions(comparison).fold(sentence, |text, line| text + "\n" + &line)
}

/// Returns a sentence for each thing that was not compared.
fn omissions(comparison: &Comparison) -> impl Iterator<Item = String> {
    let speed = "Speed was not compared: that needs at least three runs on each side, because runs of the same suite \
                 differ, too.";
    let latencies = "Latencies were left out: only some runs measured them from the scheduled start of operations.";
    let cells = comparison.unmatched_cells;
    let sentences = [
        comparison.lacks_runs().then(|| speed.to_owned()),
        missing_figures(comparison),
        (cells > 0).then(|| format!("Cells that only one sweep has were left out: {cells}.")),
        comparison.lacks_latencies.then(|| latencies.to_owned()),
    ];
    sentences.into_iter().flatten()
}

fn missing_figures(comparison: &Comparison) -> Option<String> {
    const SHOWN: usize = 6;
    let mut names =
        comparison.missing_figures.iter().map(|it| format!("{} {}", it.of, it.quantity));
    let shown = names.by_ref().take(SHOWN).join(", ");
    let more = if names.len() > 0 { format!(" and {} more", names.len()) } else { String::new() };
    (!shown.is_empty()).then(|| {
        format!("Figures that some run lacks were left out: {shown}{more}. A p99 needs 1,000 operations in each run.")
    })
}

fn promise_row(
    PropertyChange { promise, broken, runs, change, .. }: &PropertyChange,
) -> [String; 4] {
    let [before, after] = [0, 1].map(|side| format!("{} of {}", broken[side], runs[side]));
    let change = match change {
        Change::None => "",
        Change::Better => "violated less often",
        Change::Unclear => "not significant",
        Change::Worse => "violated more often",
    };
    [promise.replace('\n', " "), before, after, change.to_owned()]
}

/// Formats the name of a figure, and its medians before and after.
pub(super) fn figure_cells(of: &FigureChange) -> [String; 3] {
    let name = format!("{} {}", of.figure.of, of.figure.quantity);
    let [before, after] = of.medians.map(|value| match of.figure.quantity {
        Quantity::Throughput => format!("{value:.0}"),
        Quantity::Answered => format!("{value:.1} %"),
        Quantity::Median | Quantity::P99 => format!("{:.2} ms", value / 1e3),
    });
    [name, before, after]
}

fn figure_row(of: &FigureChange) -> [String; 5] {
    let [name, before, after] = figure_cells(of);
    let ratio = of.ratio.map_or_else(String::new, |ratio| {
        format!("{:.2} ({:.2} to {:.2})", ratio.value, ratio.low, ratio.high)
    });
    let change = match of.change {
        Change::Worse => "worse",
        Change::Better => "better",
        Change::Unclear if of.ratio.is_some() => "not significant",
        Change::None | Change::Unclear => "",
    };
    [name, before, after, ratio, change.to_owned()]
}
