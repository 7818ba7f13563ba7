//! `schism matrix`: runs a table of store configurations (rows) under faults (columns). Each cell is a suite, with
//! predictions of which consistency properties hold. The command fails if the runs contradict a prediction.

use std::path::PathBuf;
use std::time::Instant;

use anyhow::Context;
use checker::Verdict;
use clap::Args;
use itertools::Itertools as _;
use results::UPGRADE_HELP;
use results::batch::Run;
use results::sweep::Heading;
use store_cli::{Failure, bail_usage};
use sweep::matrix::{DEFAULT_TABLE, describe_mismatches, render, run_cells};
use sweep::{Cell, CellTally, Grid, Table};

use crate::options::final_exit_code;
use crate::options::search::SearchOptions;
use crate::output::{Reporter, print_error, print_text, print_verbatim, style};

const EXAMPLES: &str = "\
Rows are configurations, columns are faults. Each cell predicts which properties hold and which are
violated. Runs of cells that match their prediction are removed.

Examples:
  schism matrix                                    the whole table, in some minutes
  schism matrix --row abd --seeds 20               a row that must never show a violation
  schism matrix --row lww --column clock --print   print the suite of one cell for `schism run`

Exit codes: 0 every cell is as predicted, 1 some are not, 2 runs could not decide or the time
limit was reached, 255 the harness failed.";

/// Arguments of `schism matrix`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("runs", |arg| arg.default_value("runs/matrix")))]
#[command(mut_arg("seeds", |arg| arg.default_value("3")))]
pub(crate) struct MatrixArguments {
    /// File with predictions of your own; if omitted, the built-in ci/suites/matrix.yaml
    file: Option<PathBuf>,
    /// Run only this row; may be repeated
    #[arg(long, value_name = "ROW")]
    row: Vec<String>,
    /// Run only this column; may be repeated
    #[arg(long, value_name = "COLUMN")]
    column: Vec<String>,
    /// Print the suites of the cells, and run nothing
    #[arg(long, visible_alias = "dry-run", conflicts_with = "ResultOptions")]
    print: bool,
    #[command(flatten)]
    search: SearchOptions,
}

pub(crate) fn matrix(arguments: &MatrixArguments) -> Result<u8, Failure> {
    if arguments.print {
        let (matrix, indexes) = select(arguments)?;
        return print_suites(indexes.iter().map(|&index| &matrix.cells[index]));
    }
    arguments.search.result.with_reporter("matrix", |reporter| test_cells(arguments, reporter))
}

/// Returns the table, and the indexes of the cells that `--row` and `--column` select.
fn select(arguments: &MatrixArguments) -> Result<(Grid, Vec<usize>), Failure> {
    let matrix = read_table(arguments).map_err(Failure::usage)?;
    let MatrixArguments { row: rows, column: columns, .. } = arguments;
    require_known(rows, &matrix.configurations, "row")?;
    require_known(columns, &matrix.faults, "column")?;
    let selects = |names: &[String], name: &String| names.is_empty() || names.contains(name);
    let is_selected =
        |cell: &Cell| selects(rows, &cell.configuration) && selects(columns, &cell.fault);
    let indexes = matrix.cells.iter().positions(is_selected).collect();
    Ok((matrix, indexes))
}

fn test_cells(arguments: &MatrixArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    let (matrix, mut indexes) = select(arguments)?;
    let file_name = arguments.file.as_ref().map_or_default(|file| file.display().to_string());
    indexes.retain(|&index| !matrix.cells[index].predictions.is_empty());
    if indexes.is_empty() {
        bail_usage!(
            "these cells predict nothing, so there is nothing to test; `--print` prints their suites for `schism run`"
        );
    }
    let started = Instant::now();
    let batch = arguments.search.start(reporter)?;
    // A tally counts the verdicts of one cell's runs. Its `agreement` is Valid if they confirm the cell's predictions.
    let (tallies, run_result) = run_cells(&batch, &matrix, &indexes, print_error);
    // The reporter writes result files, such as JUnit XML. Each cell becomes one test case in them.
    for tally in tallies.values() {
        let cell = tally.cell;
        reporter.add(Run {
            message: describe_mismatches(tally).join("\n"),
            duration_ms: tally.total_time.as_millis() as u64,
            directory: Some(batch.runs_dir.join(&cell.suite.suite)).filter(|dir| dir.exists()),
            ..reporter.new_case(&file_name, &cell.title(), tally.agreement())
        });
    }
    let text = render(&matrix, &tallies);
    let scope = batch.executor.scope(); // What the runs did and did not check.
    reporter.add_summary_case(&file_name, &text, &scope);
    print_text(format!("{text}\n{}", scope.text(style())).trim_end())?;
    let verdict = Verdict::worst(tallies.values().map(CellTally::agreement));
    let location = if verdict == Verdict::Valid || tallies.is_empty() {
        String::new()
    } else {
        format!("; runs that differ from the prediction are in {}", batch.runs_dir.display())
    };
    let runs: u64 = tallies.values().map(CellTally::run_count).sum();
    let plural = if tallies.len() == 1 { "" } else { "s" };
    let (cells, took) = (tallies.len(), started.elapsed());
    print_error(&format!("\n{cells} cell{plural}, {runs} runs in {took:.0?}{location}"));
    final_exit_code(verdict, run_result)
}

fn read_table(arguments: &MatrixArguments) -> anyhow::Result<Grid> {
    let Some(file) = &arguments.file else {
        return Table::parse("matrix.yaml", DEFAULT_TABLE)?.to_predicted_grid();
    };
    let name = file.display().to_string();
    let text = decoding::read_text(file).with_context(|| format!("failed to read {name}"))?;
    Table::parse(&name, &text)?.to_predicted_grid()
}

fn require_known(names: &[String], headings: &[Heading], kind: &str) -> Result<(), Failure> {
    let known: Vec<&str> = headings.iter().map(|heading| heading.name.as_str()).collect();
    if let Some(name) = names.iter().find(|name| !known.contains(&name.as_str())) {
        let known = known.join(", ");
        bail_usage!("there is no {kind} `{name}`; available: {known}\nhelp: {UPGRADE_HELP}");
    }
    Ok(())
}

fn print_suites<'m>(cells: impl Iterator<Item = &'m Cell>) -> Result<u8, Failure> {
    for (index, cell) in cells.enumerate() {
        let text = serde_yaml::to_string(&cell.suite);
        let text = text.context("failed to write a suite").map_err(Failure::harness)?;
        print_verbatim(&format!("{}{}", if index == 0 { "" } else { "---\n" }, text.trim_end()))?;
    }
    Ok(0)
}
