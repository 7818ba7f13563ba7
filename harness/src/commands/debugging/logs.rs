//! `schism logs`: prints the logs of all nodes in time order, merged with the run's faults and operations.

use std::io::{self, BufWriter, Write};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use checker::{Finding, History};
use clap::Args;
use results::RunDirectory;
use results::events::{Filter, OutputFormat, RunEvents};
use run::checking::read_history;
use store_cli::Failure;

use crate::output::{ResultFormat, print_error};

const HELP: &str = "\
Times are seconds since the history began, and negative while the cluster starts. Lines are marked:
  |  log line    !  log line that is unusual for this run    *  fault, process or leader    >  operation
  ~  gossip, hint, repair or sibling in the bundled store

Examples:
  schism logs runs/etcd/latest --counterexample
  schism logs runs/etcd/latest --node n1 --from 12.5 --to 14
  schism logs runs/etcd/latest --trace > trace.json";

/// Arguments of `schism logs`
#[derive(Debug, Args)]
#[command(after_help = HELP)]
pub(crate) struct LogsArguments {
    /// Run directory
    run: PathBuf,
    /// Show the time and operations of the report's first counterexample, or of the one with this number
    #[arg(long, value_name = "NUMBER", num_args = 0..=1, default_missing_value = "1")]
    counterexample: Option<NonZeroUsize>,
    /// Show the time and operations of this key, such as register:3
    #[arg(long)]
    key: Option<String>,
    /// Show the operations of all clients too
    #[arg(long)]
    operations: bool,
    /// Show only these nodes, separated by commas
    #[arg(long, value_delimiter = ',')]
    node: Vec<String>,
    /// Begin at this time, such as 12.5 or 12500ms
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    from: Option<i64>,
    /// End at this time
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
    to: Option<i64>,
    /// Output format; both JSON formats print one object per line for each event
    #[arg(long, value_enum, value_name = "FORMAT", default_value_t, conflicts_with_all = ["json", "trace"])]
    output: ResultFormat,
    /// Short for --output json
    #[arg(long)]
    json: bool,
    /// Print a trace for Perfetto, with all operations
    #[arg(long, conflicts_with = "json")]
    trace: bool,
}

/// Parses seconds (`12.5`) or a duration (`500ms`), which may be negative, into nanoseconds.
fn parse_time(text: &str) -> Result<i64, String> {
    let (sign, magnitude) = text.strip_prefix('-').map_or((1, text), |rest| (-1, rest));
    let seconds = magnitude.parse().ok().and_then(|it| Duration::try_from_secs_f64(it).ok());
    let time = seconds.map_or_else(|| plan::words::duration(magnitude), Ok)?;
    Ok(sign * i64::try_from(time.as_nanos()).unwrap_or(i64::MAX))
}

pub(crate) fn logs(arguments: &LogsArguments) -> Result<u8, Failure> {
    // A run directory that is meant for sharing lacks the files with secrets. Prefer its complete copy, if one exists.
    let run = RunDirectory::open(&results::artifact::with_withheld_files(&arguments.run))
        .map_err(Failure::usage)?;
    // The scanner is unused: creating it registers the run's secrets, so that the printed operations mask them.
    results::artifact::SecretScanner::new(run.path()).map_err(Failure::usage)?;
    // A cluster that did not start has logs, but no history.
    let history = match read_history(&run.history()) {
        Err(error) if run.events().exists() => {
            print_error(&format!("warning: faults and operations are not shown: {error:#}"));
            History::from_events(Vec::new()).map_err(Failure::usage)?
        }
        history => history.map_err(Failure::usage)?,
    };
    let events = RunEvents::load(&run, &history)
        .with_context(|| format!("failed to read {}", run.events().display()))
        .map_err(Failure::usage)?;
    let filter = arguments.filter(&run, &history, &events).map_err(Failure::usage)?;
    if !events.has_log_times() {
        print_error(
            "note: this run has not recorded the times of its logs; read them in nodes/*/node.log",
        );
    }
    for log in events.changed_logs() {
        print_error(&format!(
            "warning: {} has changed since its times were recorded, so they may be wrong",
            log.display()
        ));
    }
    let format = match arguments.output {
        _ if arguments.trace => OutputFormat::Trace,
        ResultFormat::Text if !arguments.json => OutputFormat::Text,
        _ => OutputFormat::Json,
    };
    let mut out = BufWriter::new(io::stdout().lock());
    let written = match events.write(&filter, format, &mut out).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.context("failed to write to standard output"),
    };
    written.map(|()| 0).map_err(Failure::harness)
}

impl LogsArguments {
    fn filter(
        &self,
        run: &RunDirectory,
        history: &History,
        events: &RunEvents<'_>,
    ) -> Result<Filter> {
        ensure!(self.to.is_none() || self.from <= self.to, "--from is after --to");
        let nodes = events.nodes();
        if let Some(node) = self.node.iter().find(|node| !nodes.contains(&node.as_str())) {
            ensure!(nodes.is_empty(), "there is no node {node}; there are {}", nodes.join(", "));
        }
        if let Some(key) = &self.key {
            let first_key = history.operation_refs().find_map(checker::OperationRef::key);
            let example = first_key.unwrap_or("register:0");
            ensure!(
                events.has_key(key),
                "no operation has the key {key}; keys look like {example}"
            );
        }
        let mut filter = Filter::default();
        if let Some(number) = self.counterexample {
            let findings: Vec<Finding> = batch::read_json(&run.findings())?;
            let counterexamples = events.counterexamples(&findings);
            let count = counterexamples.len();
            let missing = || format!("there is no counterexample {number}: the run has {count}");
            let selected = *counterexamples.get(number.get() - 1).with_context(missing)?;
            filter.counterexample = Some(selected.clone());
        }
        (filter.from, filter.to) = (self.from, self.to);
        filter.all_operations = self.operations || self.trace;
        (filter.nodes, filter.key) = (self.node.clone(), self.key.clone());
        Ok(filter)
    }
}
