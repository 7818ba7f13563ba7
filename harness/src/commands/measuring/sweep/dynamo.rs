//! `schism sweep dynamo`: measures how the quorum sizes R and W of a Dynamo-style store trade availability and latency
//! against staleness and lost updates, and recommends settings. The *subject* is the target or suite to measure.

use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};
use checker::Verdict;
use clap::Args;
use clap::builder::ArgPredicate;
use itertools::Itertools as _;
use plan::registry;
use plan::suite::EmbeddedSuite;
use results::Style;
use results::batch::{Run, Scope};
use results::sweep::dynamo::Tradeoffs;
use store_cli::Failure;
use sweep::{DynamoOptions, Measurements, SweepSubject};

use super::{RunnerOptions, add_cases, read_file};
use crate::options::{VariableOptions, final_exit_code};
use crate::output::{Reporter, ResultOptions, print_error, print_with_report_path, style};

/// The suite name in the JUnit and JSON reports.
const SUITE: &str = "dynamo";

const EXAMPLES: &str = "\
The page shows who is served during faults, latency against staleness, how soon reads are fresh,
and what a shopping cart loses. Each seed of the bundled store takes about two minutes.

Examples:
  schism sweep dynamo
  schism sweep dynamo cassandra                           ONE, QUORUM and ALL on a ready-made target
  schism sweep dynamo suite.yaml                          a suite with the variables r and w
  schism sweep dynamo --datacentres 3,2 --wan 30ms        local and global quorums
  schism sweep dynamo --delay 1ms --tail 2ms              faster links
  schism sweep dynamo --fault partition --seeds 1         a first look

Exit codes: 0 the measurements are complete, 1 a property that theory guarantees was violated,
2 a property is unknown, or runs or samples are missing, 254 wrong usage,
255 the harness failed or was interrupted.";

/// Arguments of `schism sweep dynamo`
#[derive(Debug, Args)]
#[command(after_help = EXAMPLES, mut_arg("jobs", |arg| arg.default_value("1")))]
#[command(mut_arg("seeds", |arg| {
    let one_seed = ["subject", "target"].map(|name| (name, ArgPredicate::IsPresent, "1"));
    arg.default_value("2").default_value_ifs(one_seed)
}))]
pub(super) struct DynamoArguments {
    /// The database to measure: a built-in target, or a suite in which R and W can be set. If given, --seeds defaults to 1 [default: the bundled store]
    #[arg(value_name = "TARGET|SUITE")]
    subject: Option<PathBuf>,
    /// A built-in target to measure, even if a file has the same name
    #[arg(long, conflicts_with = "subject")]
    target: Option<String>,
    #[command(flatten)]
    variables: VariableOptions,
    #[command(flatten)]
    runner: RunnerOptions,
    #[command(flatten)]
    table: DynamoOptions, // The options that choose the experiments.
    #[command(flatten)]
    result: ResultOptions,
}

pub(super) fn sweep(arguments: &DynamoArguments) -> Result<u8, Failure> {
    arguments.result.with_reporter("sweep", |reporter| measure(arguments, reporter))
}

fn measure(arguments: &DynamoArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    let subject = subject(arguments).map_err(Failure::usage)?;
    // `grid` has the suites to run, one for each configuration. `setup` describes them for the report.
    let (setup, grid) = arguments.table.plan_experiments(&subject).map_err(Failure::usage)?;
    let runner = arguments.runner.prepare(reporter)?;
    let dir = &runner.output_dir;
    let (Measurements { sweep, samples }, result) = runner.execute(&grid, print_error);
    if sweep.runs == 0 {
        return final_exit_code(Verdict::Unknown, result);
    }
    let verdict = add_cases(reporter, SUITE, &sweep, dir); // Reports each cell of the grid as a test case.
    let tradeoffs = Tradeoffs::measure(&setup, &sweep, &samples, dir).map_err(Failure::harness)?;
    tradeoffs.write(&sweep, &samples, dir).map_err(Failure::harness)?;
    // Report a test case named `recommendations`. Its verdict is Unknown if a measurement that they need is missing.
    let missing = tradeoffs.gaps();
    let reasons = missing.iter().map(|it| checker::Reason::NotExercised.because(it)).collect_vec();
    let completeness = Verdict::of(/* is_violated */ false, &reasons);
    let case = reporter.new_case(SUITE, "recommendations", completeness);
    reporter.add(Run { message: missing.join(" "), ..case }); // A `Run` is one test case of the report.
    let scope = deduplicate(runner.executor.scope());
    reporter.add_summary_case(SUITE, &tradeoffs.text(Style::PLAIN), &scope);
    let text = format!("\n{}\n{}", tradeoffs.text(style()), scope.text(style()));
    print_with_report_path(&text, &dir.join("report.html"))?;
    final_exit_code(verdict.max(completeness), result)
}

/// Resolves `TARGET|SUITE`. A file takes precedence over a target of the same name, but a directory does not.
/// A name that is neither a file nor a target may be that of a suite that is embedded in the binary.
fn subject(arguments: &DynamoArguments) -> Result<SweepSubject> {
    let file = arguments.subject.as_deref();
    let name = file.map(|path| path.display().to_string()).or(arguments.target.clone());
    let name = name.unwrap_or_else(|| "schism".to_owned()); // The target name of the bundled store.
    let targets = registry::target_names();
    let is_target = targets.contains(&name);
    let is_user_suite = |file: &&Path| {
        file.exists() && !(is_target && file.is_dir())
            || !is_target && EmbeddedSuite::named(&name).is_some()
    };
    let values = arguments.variables.values();
    if let Some(file) = file.filter(is_user_suite) {
        return Ok(SweepSubject::from_suite(&name, &read_file(file)?).with_variables(values));
    }
    let known = targets.join(", ");
    ensure!(is_target, "there is no file or target `{name}`; the targets are {known}");
    ensure!(values.is_empty(), "--set needs a suite, not a target");
    Ok(SweepSubject::from_target(&name))
}

/// A `Scope` lists the checked and unchecked properties once per keyspace. This keeps one entry for each property.
/// An entry begins with the property's name, and its details follow in parentheses or after a colon.
fn deduplicate(mut scope: Scope) -> Scope {
    let text_before =
        |separator: &str, text: &str| text.split(separator).next().unwrap_or(text).to_owned();
    scope.checked = scope.checked.iter().map(|item| text_before(" (", item)).unique().collect();
    scope.not_checked =
        scope.not_checked.into_iter().unique_by(|item| text_before(": ", item)).collect();
    scope
}
