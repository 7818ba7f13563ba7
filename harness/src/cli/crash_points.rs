//! `schism crash-points`: crashes a server before each of its file operations in turn.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use checker::Verdict;
use clap::Args;

use super::execution::{Execution, conclude};
use super::input::load_suite;
use super::{Failure, command_name, exit_code, print_error, say, style};
use crate::cluster::tier::Tier;
use crate::plan::Plan;
use crate::plan::fault::AtOnce;
use crate::plan::fault::{CrashKind, CrashPointSpec, FaultSpec};
use crate::plan::suite::{Suite, validate};
use crate::plan::words::duration;
use crate::trials::crash_points::{Enumeration, NoOperations, Tally, Trial};
use crate::trials::{home, kinds};

const HOW: &str = "\
One run counts a node's file operations. Each point then gets a run of its own, until one fails.
The suite's first `crash-point` supplies the nodes, files and defaults. Other faults are left out.

Examples:
  schism crash-points suite.yaml
  schism crash-points suite.yaml --recovery
  schism crash-points suite.yaml -- ./compact '{{ip}}:{{port}}'

Exit codes: 0 all points tried are valid, 1 one is invalid, 2 one is unknown or was not reached.";

/// Arguments of `schism crash-points`
#[derive(Debug, Args)]
#[command(after_help = HOW, mut_arg("jobs", |it| it.default_value("auto")))]
#[command(mut_arg("seeds", |it| it.default_value("1")))]
pub(crate) struct CrashPointsArguments {
    /// A suite with an external target: a file, or the name of an embedded one
    suite: String,
    /// Enumerate the operations during this command, such as a compaction
    #[arg(last = true)]
    command: Vec<String>,
    /// Enumerate the operations after a crash and restart
    #[arg(long, conflicts_with = "command")]
    recovery: bool,
    /// How the node crashes [default: the suite's, else power-loss]
    #[arg(long, value_name = "KIND", value_enum)]
    by: Option<CrashKind>,
    /// Occurrences to try of each operation on each kind of file [default: 100 with a command, else 5]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u64).range(1..))]
    depth: Option<u64>,
    /// Time in which the node must reach a point [default: the suite's `lasting`, else 2s]
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    window: Option<Duration>,
    #[command(flatten)]
    execution: Execution,
    /// Directory for the runs that are not valid
    #[arg(long, value_name = "DIR", default_value = "runs/crash-points")]
    runs: PathBuf,
}

impl CrashPointsArguments {
    /// Returns the suite with one `crash-point` as its only fault.
    fn suite(&self) -> Result<Suite, Failure> {
        let mut suite = load_suite(&self.suite)?;
        let own = suite.faults.drain(..).find_map(|fault| match fault {
            FaultSpec::CrashPoint(spec) => Some(spec),
            _ => None,
        });
        let lasting = Duration::from_secs(2);
        let mut spec = own.unwrap_or(CrashPointSpec { lasting, ..CrashPointSpec::default() });
        if self.recovery || !self.command.is_empty() {
            (spec.recovery, spec.run) = (self.recovery, self.command.clone());
        }
        spec.by = self.by.or(spec.by).or(Some(CrashKind::PowerLoss));
        spec.lasting = self.window.unwrap_or(spec.lasting);
        (spec.every, spec.after_operations, spec.at_once) = (None, None, AtOnce::One);
        suite.phases.faults = spec.at.get_or_insert_default().saturating_add(spec.lasting);
        (suite.faults, suite.found_by) = (vec![FaultSpec::CrashPoint(spec)], None);
        // A crash may come at any time, so the files of the first start need their fsync too.
        suite.cluster.settle.get_or_insert(false);
        suite.must_recover = suite.expects_recovery();
        validate(&suite).map_err(Failure::usage)?;
        Ok(suite)
    }
}

/// Enumerates the crash points for each seed, and prints the results.
pub(crate) fn crash_points(arguments: &CrashPointsArguments) -> Result<u8, Failure> {
    let (begun, suite, mut tally) = (Instant::now(), arguments.suite()?, Tally::default());
    let executor = arguments.execution.executor(Tier::default())?;
    // A workload repeats its operations, whereas the last ones of a command may matter most.
    let has_command = matches!(&suite.faults[0], FaultSpec::CrashPoint(it) if !it.run.is_empty());
    let depth = arguments.depth.unwrap_or(if has_command { 100 } else { 5 });
    let enumeration = Enumeration { depth, home: home(&arguments.runs), executor };
    let mut result = Ok(());
    for seed in arguments.execution.seeds_from(None)?.iter() {
        print_error(&format!("seed {seed}: counting the file operations of {}", suite.suite));
        result = enumeration.execute(&Plan::resolve(suite.clone(), seed), &mut tally);
        if result.is_err() || tally.verdict() == Verdict::Invalid {
            break;
        }
    }
    let _ = std::fs::remove_dir(&enumeration.home);
    let verdict =
        tally.verdict().max(if result.is_ok() { Verdict::Valid } else { Verdict::Unknown });
    if let Some(worst) = tally.worst() {
        say(&format!("\n{}", tally.table()))?;
        for gap in tally.not_checked() {
            say(style().wrap("Not checked: ", gap).trim_end())?;
        }
        if matches!(&suite.faults[0], FaultSpec::CrashPoint(it) if it.by == Some(CrashKind::Kill)) {
            say("Not checked: missing fsyncs, because a kill loses no write; use --by power-loss")?;
        }
        let (tried, seen) = (tally.trials.len(), tally.seen.values().sum::<u64>());
        say(&format!("Verdict {verdict}; tried {tried} of {seen} in {:.0?}", begun.elapsed()))?;
        if worst.outcome.verdict != Verdict::Valid {
            print_trial(worst)?;
        }
    }
    match result {
        Err(error) if verdict == Verdict::Invalid || error.is::<NoOperations>() => {
            print_error(&format!("stopped early: {error:#}"));
            Ok(exit_code(verdict))
        }
        result => conclude(verdict, result),
    }
}

fn print_trial(Trial { fault, outcome, .. }: &Trial) -> Result<(), Failure> {
    say(&format!("Point   {}", fault.description))?;
    for (name, text) in fault.evidence.iter().filter_map(|(name, it)| Some((name, it.as_str()?))) {
        say(&format!("        {name}: {text}"))?;
    }
    for kind in kinds(&outcome.findings) {
        say(&format!("Anomaly {kind}"))?;
    }
    // An anomaly without operations, such as a crash or an outage, quotes the server.
    let anomalies = outcome.findings.iter().flat_map(|it| &it.anomalies);
    for anomaly in anomalies.filter(|it| it.witness.is_empty()) {
        say(style().wrap("        ", &anomaly.because).trim_end())?;
    }
    for finding in outcome.findings.iter().filter(|it| it.verdict == Verdict::Unknown) {
        say(&format!("Unknown {}: {}", finding.checker, finding.summary))?;
    }
    say(&format!("Report  {}", outcome.directory.join("report.html").display()))?;
    say(&format!("Repeat  {} replay {}", command_name(), results::shell_word(&outcome.directory)))
}
