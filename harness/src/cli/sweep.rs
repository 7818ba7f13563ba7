//! `schism sweep`: runs configurations under faults, and writes a page from which to choose one.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result};
use checker::Verdict;
use clap::Args;
use itertools::Itertools as _;
use results::Style;
use results::batch::Run;
use results::sweep::{Cell, Promise};

use super::execution::{Execution, conclude};
use super::result::{Reporter, ResultOptions};
use super::{Failure, command_line, print_error, say, style, text_file};
use crate::cluster::tier::Tier;
use crate::plan::aliases::COLUMNS;
use crate::plan::words::duration_or_seconds;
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
unknown or the time limit was reached, 254 wrong usage, 255 the harness failed or was interrupted.";

/// Arguments of `schism sweep`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |it| it.default_value("1")))]
#[command(mut_arg("seeds", |it| it.default_value("3")))]
pub(crate) struct SweepArguments {
    /// Table with configurations and faults of your own; if omitted, the options below are combined
    #[arg(conflicts_with = "Axes")]
    file: Option<PathBuf>,
    /// Faults, separated by commas [default: the table's, else partition,delay,kill,pause]
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    fault: Vec<Fault>,
    /// How long each of these faults lasts, and the least time measured before it [default: 2.5s; for external targets 6s]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    lasting: Option<Duration>,
    #[command(flatten)]
    execution: Execution,
    /// First seed, if --seeds is a count [default: 1]
    #[arg(long, value_name = "SEED")]
    first_seed: Option<u64>,
    /// Print the configurations as a table file, and run nothing
    #[arg(long, conflicts_with_all = ["file", "fault", "lasting", "ResultOptions"])]
    print: bool,
    /// Directory for sweeps; each gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = "runs/sweep", conflicts_with = "results")]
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
    #[command(flatten)]
    result: ResultOptions,
}

/// Runs all cells, writes the reports, and prints the verdicts.
pub(crate) fn sweep(arguments: &SweepArguments) -> Result<u8, Failure> {
    let faults = Faults { kinds: arguments.fault.clone(), lasting: arguments.lasting };
    if arguments.print {
        let table = table(arguments).map_err(Failure::usage)?;
        table.compose(&faults).map_err(Failure::usage)?;
        super::say_verbatim(serde_yaml::to_string(&table).map_err(Failure::harness)?.trim_end())?;
        return Ok(0);
    }
    arguments.result.report("sweep", |reporter| run_cells(arguments, &faults, reporter))
}

fn run_cells(
    arguments: &SweepArguments,
    faults: &Faults,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let grid = table(arguments).map_err(Failure::usage)?.compose(faults).map_err(Failure::usage)?;
    super::profile::warn_about_measurements();
    let runner = Runner {
        seeds: arguments.execution.seeds_from(arguments.first_seed)?,
        home: reporter.home(&arguments.runs)?,
        executor: arguments.execution.executor(arguments.tier)?,
        repeat: command_line(),
    };
    print_error(&format!("the runs are in {}", runner.home.display()));
    let (sweep, ended) = runner.execute(&grid, print_error);
    let name = arguments.file.as_ref().map(|it| it.display().to_string()).unwrap_or_default();
    for cell in &sweep.cells {
        let title = format!("{}, {}", sweep.row_name(cell), COLUMNS.documented(&cell.fault));
        reporter.add(Run {
            message: failures(cell).map(explain).join(" "),
            directory: Some(runner.home.join(&cell.worst_run)),
            ..reporter.case(&name, &title, verdict(failures(cell)))
        });
    }
    if sweep.runs > 0 {
        let scope = runner.executor.scope();
        reporter.add_table(&name, &sweep.text(Style::PLAIN), &scope);
        sweep.write(&runner.home).map_err(Failure::harness)?;
        let page = runner.home.join("report.html");
        say(&format!(
            "\n{}\n{}Report  {}",
            sweep.text(style()),
            scope.text(style()),
            page.display()
        ))?;
    }
    conclude(verdict(sweep.cells.iter().flat_map(failures)), ended)
}

fn table(arguments: &SweepArguments) -> Result<Table> {
    let Some(file) = &arguments.file else { return Table::of(&arguments.axes) };
    let name = file.display().to_string();
    let text = text_file::read(file).with_context(|| format!("failed to read {name}"))?;
    Ok(Table::parse(&name, &text)?)
}

/// Returns the properties that fail a cell. Weak configurations are there to violate the others.
fn failures(cell: &Cell) -> impl Iterator<Item = &Promise> {
    cell.promises.iter().filter(|it| it.contradicts_theory() || it.verdict == Verdict::Unknown)
}

fn verdict<'p>(failures: impl Iterator<Item = &'p Promise>) -> Verdict {
    failures.map(|it| it.verdict).max().unwrap_or(Verdict::Valid)
}

fn explain(failure: &Promise) -> String {
    if failure.contradicts_theory() {
        format!("{} was violated, although theory guarantees it.", failure.name)
    } else {
        format!("{} was unknown in every run.", failure.name)
    }
}
