//! `schism compare`: says what differs between two sides, each a run, several runs, or a suite that is run now.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use clap::Args;

use super::{Failure, bench, print_error, run, say};
use crate::cluster::tier::Tier;
use crate::plan::bench::{Benchmark, Options};
use crate::trials;
use crate::trials::compare::{Change, Comparison, FigureChange, PromiseChange, Quantity, Turns};

const EXAMPLES: &str = "\
Two suites are run alternately, so that both see the machine in the same state. A difference is
reported only if chance would hardly produce it; all statements about speed together hold with 95 %
confidence, and need at least three runs on each side.

Examples:
  schism compare runs/monday/smoke runs/tuesday/smoke
  schism compare old.yaml new.yaml --rounds 20     two builds of a server, or two configurations
  schism compare monday/sweep/latest runs/sweep/latest

Exit codes: 0 no difference found, or only better; 1 the second side breaks promises more often
or is slower; 2 it broke a promise more often, which may be chance; 254 wrong usage,
255 the harness failed.";

/// Arguments of `schism compare`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct CompareArguments {
    /// Baseline: the directory of a run, of several, of a benchmark or of a sweep; or a suite or benchmark to run now
    before: String,
    /// What to compare with it, of the same kind
    after: String,
    /// How often each suite is run
    #[arg(long, value_name = "COUNT", default_value_t = 10, value_parser = clap::value_parser!(u64).range(3..=1000))]
    rounds: u64,
    /// Random seed of the first round; the next rounds count up from it
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    first_seed: u64,
    /// Directory for the runs of suites
    #[arg(long, value_name = "DIR", default_value = "runs/compare")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long, value_enum, default_value_t)]
    tier: Tier,
}

/// Compares two sides, and prints what differs.
pub(crate) fn compare(arguments: &CompareArguments) -> Result<u8, Failure> {
    super::profile::warn_about_measurements();
    let names = [&arguments.before, &arguments.after];
    let [before, after] = match [command(names[0])?, command(names[1])?] {
        [None, None] => names.map(PathBuf::from),
        [Some(one), Some(other)] if one == other => run_both(one, arguments)?,
        [Some(_), Some(_)] => {
            return Err(Failure::usage(anyhow::anyhow!(
                "only one side is a benchmark, with the key `bench`"
            )));
        }
        _ => {
            let message = "one side has runs already, and the other is a suite: run the suite first, or name two suites";
            return Err(Failure::usage(anyhow::anyhow!(message)));
        }
    };
    let comparison = Comparison::of_directories(&before, &after).map_err(Failure::usage)?;
    say(text(&comparison).trim_end())?;
    Ok(match comparison.worst() {
        Change::None | Change::Better => 0,
        Change::Worse => 1,
        Change::Unclear => 2,
    })
}

/// Validates a side. Returns the command that runs it, or `None` if it is a directory with results.
fn command(name: &str) -> Result<Option<&'static str>, Failure> {
    if Path::new(name).is_dir() {
        return Ok(None);
    }
    let Some(text) = bench::read(name).ok().filter(|text| Benchmark::is_in(text)) else {
        return run::load_suite(name).map(|_| Some("run"));
    };
    Benchmark::parse(name, &text, &Options::default())
        .map(|_| Some("bench"))
        .map_err(Failure::usage)
}

/// Runs both suites alternately. Returns the directory of each.
fn run_both(command: &'static str, arguments: &CompareArguments) -> Result<[PathBuf; 2], Failure> {
    let turns = Turns {
        command,
        suites: [&arguments.before, &arguments.after].map(Clone::clone),
        rounds: arguments.rounds,
        first_seed: arguments.first_seed,
        words: arguments.tier.words().split_whitespace().map(str::to_owned).collect(),
        runs: trials::home(&arguments.runs),
    };
    print_error(&format!("the runs are in {}", turns.runs.display()));
    let told = |round| print_error(&format!("round {round} of {} done", arguments.rounds));
    let [before, after] = turns.sides();
    turns.carry_out(told).map_err(|error| {
        let (before, after) = (before.display(), after.display());
        print_error(&format!("compare the finished rounds: schism compare {before} {after}"));
        Failure::harness(error)
    })?;
    Ok([before, after])
}

/// Formats a comparison: its result in a sentence, then each promise that was broken, and each figure.
fn text(comparison: &Comparison) -> String {
    let promises = comparison.promises.iter().map(|it| it.promise.chars().count());
    let figures = comparison.figures.iter().map(|it| it.figure.of.chars().count() + " ok/s".len());
    let (wide, narrow) = (promises.fold(44, usize::max), figures.fold(32, usize::max));
    let mut text = format!("{}\n", headline(comparison));
    if !comparison.promises.is_empty() {
        write!(text, "\n{:wide$}  {:>10}  {:>10}\n", "broken promise", "before", "after")
            .expect(IN_MEMORY);
    }
    for PromiseChange { promise, broken, runs, example, change } in &comparison.promises {
        let [before, after] = [0, 1].map(|side| format!("{} of {}", broken[side], runs[side]));
        let line = format!("{promise:wide$}  {before:>10}  {after:>10}  {}", of_promise(*change));
        writeln!(text, "{}", line.trim_end()).expect(IN_MEMORY);
        writeln!(text, "  such as {}", example.display()).expect(IN_MEMORY);
    }
    if !comparison.figures.is_empty() {
        let head = ["median of the runs", "before", "after", "ratio (interval)"];
        writeln!(text, "\n{:narrow$}  {:>10}  {:>10}  {}", head[0], head[1], head[2], head[3])
            .expect(IN_MEMORY);
    }
    for figure in &comparison.figures {
        writeln!(text, "{}", of_figure(figure, narrow)).expect(IN_MEMORY);
    }
    text
}

const IN_MEMORY: &str = "writing to a string cannot fail";

/// Formats the result in a sentence, followed by a line for each thing that was not compared.
pub(super) fn headline(comparison: &Comparison) -> String {
    let result = match comparison.worst() {
        Change::None => "No difference found",
        Change::Better => "Better",
        Change::Worse => "Worse",
        Change::Unclear => {
            "Unclear: a promise was broken more often, which may be chance; compare more runs"
        }
    };
    let [before, after] = comparison.runs;
    let mut text = format!("{result} (runs: {before} before, {after} after).");
    if comparison.figures.iter().any(|it| it.ratio.is_none()) {
        text += "\nSpeed was not compared: that needs at least three runs on each side, because runs of the same suite \
                 differ, too.";
    }
    if comparison.unmatched_cells > 0 {
        write!(
            text,
            "\nCells that only one sweep has were left out: {}.",
            comparison.unmatched_cells
        )
        .expect(IN_MEMORY);
    }
    if comparison.lacks_latencies {
        text += "\nLatencies were left out: only some runs measured them from when operations were due.";
    }
    text
}

fn of_promise(change: Change) -> &'static str {
    match change {
        Change::None => "",
        Change::Better => "kept more often",
        Change::Unclear => "maybe chance",
        Change::Worse => "broken more often",
    }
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

fn of_figure(of: &FigureChange, width: usize) -> String {
    let [name, before, after] = figure_cells(of);
    let ratio = of.ratio.map_or_else(String::new, |ratio| {
        format!("{:.2} ({:.2} to {:.2})", ratio.value, ratio.low, ratio.high)
    });
    let change = match of.change {
        Change::Worse => "  worse",
        Change::Better => "  better",
        Change::None | Change::Unclear => "",
    };
    format!("{name:width$}  {before:>10}  {after:>10}  {ratio}{change}").trim_end().to_owned()
}
