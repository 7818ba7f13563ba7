//! `schism sweep`: runs configurations under faults, and writes a page from which to choose one.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use checker::Verdict;
use clap::Args;
use results::sweep::Sweep;

use super::execution::{Execution, conclude};
use super::{Failure, command_line, print_error, say, style, text_file};
use crate::cluster::tier::Tier;
use crate::plan::words::duration;
use crate::trials::home;
use crate::trials::sweep::{Axes, Fault, Faults, Runner, Table};

const EXAMPLES: &str = "\
The page shows for each configuration under each fault: observed and predicted properties,
availability on each side, latencies and staleness. A run of the bundled store takes about 5 s.

Examples:
  schism sweep --n 3 --r 1,2,3 --w 1,2,3 --fault partition
  schism sweep --quorum strict,sloppy                     all R and W under four faults
  schism sweep --target etcd --client etcd,etcd-serializable --fault partition
  schism sweep --r 2 --w 2 --print > mine.yaml            a file to edit, and pass to `schism sweep`

Exit codes: 0 the page is written, 1 a property that theory guarantees was violated, 2 a property is
undecided or the time limit was reached, 254 wrong usage, 255 the harness failed or was interrupted.";

/// Arguments of `schism sweep`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |it| it.default_value("1")))]
#[command(mut_arg("seeds", |it| it.default_value("3")))]
pub(crate) struct SweepArguments {
    /// Table with configurations and faults of your own; if omitted, the options below are combined
    #[arg(conflicts_with = "Axes")]
    file: Option<PathBuf>,
    /// Faults, separated by commas [default: the table's, else partition,delay,kill,pause]
    #[arg(long, value_enum, value_delimiter = ',')]
    fault: Vec<Fault>,
    /// How long each of these faults lasts, and the least time measured before it [default: 2.5s; for external targets 6s]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    lasting: Option<Duration>,
    #[command(flatten)]
    execution: Execution,
    /// First seed, if --seeds is a count [default: 1]
    #[arg(long, value_name = "SEED")]
    first_seed: Option<u64>,
    /// Print the configurations as a table file, and run nothing
    #[arg(long, conflicts_with_all = ["file", "fault", "lasting"])]
    print: bool,
    /// Directory for sweeps; each gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = "runs/sweep")]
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
    axes: Axes,
}

/// Runs all cells, writes the reports, and prints the verdicts.
pub(crate) fn sweep(arguments: &SweepArguments) -> Result<u8, Failure> {
    let table = table(arguments).map_err(Failure::usage)?;
    let faults = Faults { kinds: arguments.fault.clone(), lasting: arguments.lasting };
    let grid = table.compose(&faults).map_err(Failure::usage)?;
    if arguments.print {
        super::say_verbatim(serde_yaml::to_string(&table).map_err(Failure::harness)?.trim_end())?;
        return Ok(0);
    }
    super::profile::warn_about_measurements();
    let runner = Runner {
        seeds: arguments.execution.seeds_from(arguments.first_seed)?,
        home: home(&arguments.runs),
        executor: arguments.execution.executor(arguments.tier)?,
        repeat: command_line(),
    };
    print_error(&format!("the runs are in {}", runner.home.display()));
    let (sweep, ended) = runner.execute(&grid, print_error);
    if sweep.runs > 0 {
        sweep.write(&runner.home).map_err(Failure::harness)?;
        results::mark_as_latest(&runner.home).map_err(Failure::harness)?;
        let page = runner.home.join("report.html");
        say(&format!("\n{}\nReport  {}", sweep.text(style()), page.display()))?;
    }
    conclude(verdict(&sweep), ended)
}

fn table(arguments: &SweepArguments) -> Result<Table> {
    let Some(file) = &arguments.file else { return Table::of(&arguments.axes) };
    let name = file.display().to_string();
    let text = text_file::read(file).with_context(|| format!("failed to read {name}"))?;
    Ok(Table::parse(&name, &text)?)
}

/// Returns the verdict on the whole sweep. Weak configurations are there to break promises, so that is no failure.
fn verdict(sweep: &Sweep) -> Verdict {
    let promises = sweep.cells.iter().flat_map(|cell| &cell.promises);
    let failures = promises.filter(|it| it.contradicts_theory() || it.verdict == Verdict::Unknown);
    failures.map(|promise| promise.verdict).max().unwrap_or(Verdict::Valid)
}
