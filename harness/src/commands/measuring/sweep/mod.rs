//! `schism sweep`: runs a grid of configurations and faults, and writes an HTML report that compares the
//! configurations. A *cell* is one configuration under one fault. A *gap* is a reason why a run's verdict is unknown.
//! A `Table` lists configurations and faults, and can be saved as a YAML *table file*. A `Grid` holds its cells.

mod dynamo;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use batch::executor::read_results;
use checker::{Reason, Undecided, Verdict, WaiverSyntax};
use clap::{Args, Subcommand};
use cluster::network_mode::NetworkMode;
use itertools::Itertools as _;
use plan::suite::{EmbeddedSuite, SuiteError};
use plan::words::duration_or_seconds;
use results::Style;
use results::batch::Run;
use results::gaps::{remedies, remedies_text};
use results::sweep::{Cell, PropertyVerdict, Sweep};
use store_cli::Failure;
use sweep::{Axes, Fault, FaultSelection, Grid, Measurements, SweepRunner, Table, Variation, vary};

use crate::options::{ExecutorOptions, VariableOptions, WaiveOption, final_exit_code};
use crate::output::profile::warn_if_unoptimized;
use crate::output::{
    Reporter, ResultOptions, command_line, print_error, print_verbatim, print_with_report_path,
    style,
};

const EXAMPLES: &str = "\
The page shows for each configuration under each fault: observed and predicted properties,
availability on each side, latencies and staleness. A run of the bundled store takes about 5 s.

Examples:
  schism sweep dynamo                                     which R and W, and at what latency?
  schism sweep --n 3 --r 1,2,3 --w 1,2,3 --fault partition
  schism sweep --quorum strict,sloppy                     all R and W under four faults
  schism sweep suite.yaml --vary r=1,2,3                  any suite that uses \"{{r}}\"
  schism sweep --target etcd --client etcd,etcd-serializable --fault partition
  schism sweep --r 2 --w 2 --print > mine.yaml            a file to edit, and pass to `schism sweep`

Exit codes: 0 the page is written, 1 a property that theory guarantees was violated, 2 a property is
unknown, a cell fails even without its fault, or the time limit was reached, 254 wrong usage,
255 the harness failed or was interrupted.";

/// Arguments of `schism sweep`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |arg| arg.default_value("1")))]
#[command(mut_arg("seeds", |arg| arg.default_value("3")))]
#[command(args_conflicts_with_subcommands = true, disable_help_subcommand = true)]
#[command(mut_arg("set", |arg| arg.requires("file").conflicts_with_all(["Axes", "print"])))]
pub(crate) struct SweepArguments {
    /// A suite, or a table file as --print writes it; if omitted, every combination of --n, --r, --w, etc. runs
    #[arg(conflicts_with = "Axes")]
    file: Option<PathBuf>,
    /// Values for a variable of the suite, such as r=1,2,3; repeat it to run every combination
    #[arg(long, value_name = "NAME=VALUES", requires = "file", conflicts_with_all = ["Axes", "print"])]
    vary: Vec<Variation>,
    #[command(flatten)]
    variables: VariableOptions,
    /// Faults, separated by commas [default: the file's, else partition,delay,kill,pause]
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    fault: Vec<Fault>,
    /// Duration of each fault, and minimum fault-free time measured before it [default: 2.5s; external targets: 6s]
    #[arg(long, value_name = "DURATION", value_parser = duration_or_seconds)]
    lasting: Option<Duration>,
    /// Print the configurations as a table file, and run nothing. Pass --fault and --lasting when you run that file
    #[arg(long, visible_alias = "dry-run", conflicts_with_all = ["file", "fault", "lasting", "ResultOptions"])]
    print: bool,
    #[command(flatten)]
    runner: RunnerOptions,
    #[command(flatten)]
    axes: Axes, // Options such as `--r 1,2`. Each combination of their values is one configuration.
    #[command(flatten)]
    result: ResultOptions,
    #[command(subcommand)]
    built_in: Option<BuiltInSweep>,
}

#[derive(Debug, Subcommand)]
enum BuiltInSweep {
    /// Measure the trade-offs of Dynamo-style quorums, and recommend configurations
    Dynamo(Box<dynamo::DynamoArguments>),
}

#[derive(Debug, Args)]
struct RunnerOptions {
    #[command(flatten)]
    execution: ExecutorOptions,
    #[command(flatten)]
    waive: WaiveOption,
    /// Directory for sweeps; each gets a directory of its own below it
    #[arg(long, value_name = "DIR", default_value = "runs/sweep", conflicts_with = "results")]
    runs: PathBuf,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
}

impl RunnerOptions {
    /// Creates the sweep's directory, and starts its time limit.
    fn prepare(&self, reporter: &mut Reporter) -> Result<SweepRunner, Failure> {
        warn_if_unoptimized();
        let runner = SweepRunner {
            seeds: self.execution.seeds(),
            output_dir: reporter.create_output_dir(&self.runs)?,
            executor: self.execution.executor(self.network_mode)?.with_waivers(&self.waive.waivers),
            reproduce_command: command_line(),
        };
        print_error(&format!("the runs are in {}", runner.output_dir.display()));
        Ok(runner)
    }
}

pub(crate) fn sweep(arguments: &SweepArguments) -> Result<u8, Failure> {
    if let Some(BuiltInSweep::Dynamo(arguments)) = &arguments.built_in {
        return dynamo::sweep(arguments);
    }
    let faults = FaultSelection { kinds: arguments.fault.clone(), lasting: arguments.lasting };
    if arguments.print {
        let table = arguments.axes.table().map_err(Failure::usage)?;
        // The grid is built only to validate the table.
        table.to_grid(&faults).map_err(Failure::usage)?;
        print_verbatim(serde_yaml::to_string(&table).map_err(Failure::harness)?.trim_end())?;
        return Ok(0);
    }
    arguments.result.with_reporter("sweep", |reporter| run_cells(arguments, &faults, reporter))
}

fn run_cells(
    arguments: &SweepArguments,
    faults: &FaultSelection,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let grid = grid(arguments, faults).map_err(Failure::usage)?;
    let runner = arguments.runner.prepare(reporter)?;
    let (Measurements { sweep, samples }, result) = runner.execute(&grid, print_error);
    let name = arguments.file.as_ref().map_or_default(|file| file.display().to_string());
    let verdict = add_cases(reporter, &name, &sweep, &runner.output_dir);
    if sweep.runs > 0 {
        let checked_scope = runner.executor.scope(); // What the runs did and did not check.
        let policies = grid.describe_policies(); // A sentence that names the conflict-resolution policies.
        let render = |style: Style| match policies.as_str() {
            "" => sweep.text(style),
            policies => format!("{}\n{}", sweep.text(style), style.wrap(/* indent */ "", policies)),
        };
        reporter.add_summary_case(&name, &render(Style::PLAIN), &checked_scope);
        sweep.write_with(&runner.output_dir, &policies, &samples).map_err(Failure::harness)?;
        let text = format!("\n{}\n{}", render(style()), checked_scope.text(style()));
        print_with_report_path(&text, &runner.output_dir.join("report.html"))?;
    }
    final_exit_code(verdict, result)
}

/// Reports each cell as one test case (as in JUnit output), and returns the worst verdict.
fn add_cases(reporter: &mut Reporter, name: &str, sweep: &Sweep, output_dir: &Path) -> Verdict {
    let mut all_gaps = Vec::new();
    for cell in &sweep.cells {
        let title = format!("{}, {}", sweep.row_name(cell), cell.fault);
        let (directory, verdict) = (output_dir.join(&cell.worst_run), verdict(cell));
        let is_unknown = verdict == Verdict::Unknown;
        let gaps = if is_unknown { undecided_reasons(cell, output_dir) } else { Vec::new() };
        let lines = gaps.iter().map(ToString::to_string);
        let details = lines.chain(remedies(&gaps, WaiverSyntax::Option)).unique().join("\n");
        reporter.add(Run {
            message: explain_failure(cell),
            details,
            directory: Some(directory),
            ..reporter.new_case(name, &title, verdict)
        });
        all_gaps.extend(gaps);
    }
    if !all_gaps.is_empty() {
        print_error(remedies_text(&all_gaps, WaiverSyntax::Option, style()).trim_end());
    }
    Verdict::worst(sweep.cells.iter().map(verdict))
}

fn undecided_reasons(cell: &Cell, output_dir: &Path) -> Vec<Undecided> {
    let runs = cell.runs.iter().filter_map(|run| read_results(&output_dir.join(run)));
    runs.flat_map(|(_, findings)| findings).flat_map(|finding| finding.undecided).collect()
}

fn grid(arguments: &SweepArguments, faults: &FaultSelection) -> Result<Grid> {
    let Some(file) = &arguments.file else { return arguments.axes.table()?.to_grid(faults) };
    let name = file.display().to_string();
    ensure!(name != "dynamo" || file.exists(), "options must follow `schism sweep dynamo`");
    let text = read_file(file)?;
    let document: serde_yaml::Value =
        yaml::parse(&text).map_err(|error| SuiteError::syntax(&name, &text, &error))?;
    let has = |key: &str| document.get(key).is_some();
    let values = arguments.variables.values();
    if !has("rows") && (has("suite") || has("cluster")) {
        return vary(&name, &text, &values, &arguments.vary, faults);
    }
    ensure!(arguments.vary.is_empty(), "--vary needs a suite, which {name} is not");
    ensure!(values.is_empty(), "--set needs a suite, which {name} is not");
    Table::parse(&name, &text)?.to_grid(faults)
}

fn read_file(file: &Path) -> Result<String> {
    let name = file.display().to_string();
    match EmbeddedSuite::named(&name) {
        Some(suite) if !file.is_file() => Ok(suite.text.to_owned()),
        _ => decoding::read_text(file).with_context(|| format!("failed to read {name}")),
    }
}

/// Returns a cell's verdict. Weak configurations are expected to show anomalies, so a violation counts only if theory
/// guarantees the property.
fn verdict(cell: &Cell) -> Verdict {
    let unknown = cell.properties.iter().filter(|property| property.verdict == Verdict::Unknown);
    let unknown = unknown.map(|property| Reason::Unnamed.because(&property.name)).collect_vec();
    Verdict::of(cell.properties.iter().any(PropertyVerdict::contradicts_theory), &unknown)
}

/// Explains why a cell fails. Its baseline is the availability that was measured without the fault.
fn explain_failure(cell: &Cell) -> String {
    let baseline =
        cell.failing_baseline().map(|detail| format!("The baseline already fails: {detail}."));
    let properties = cell.properties.iter().filter_map(|property| {
        let result = match property.verdict {
            Verdict::Invalid if property.is_guaranteed() => {
                "violated, although theory guarantees it"
            }
            Verdict::Invalid if baseline.is_some() => "violated",
            Verdict::Unknown if baseline.is_none() => "unknown",
            _ => return None,
        };
        Some(format!("{} was {result}.", property.name))
    });
    properties.chain(baseline.clone()).join(" ")
}
