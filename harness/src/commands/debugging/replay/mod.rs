//! `schism replay`: runs a saved plan (a suite with all random choices fixed) again, and can count how often each
//! anomaly recurs. The module `exact` replays a QEMU recording instead. The module `crash_state` restarts a program on
//! a *crash state*: the data files that `schism crash-points` saved after a simulated crash.

mod crash_state;
mod exact;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use batch::confidence::{BugRate, ConsecutivePasses};
use batch::{RunOutcome, Seeds};
use checker::{Signature, Verdict};
use clap::Args;
use cluster::network_mode::NetworkMode;
use plan::Plan;
use results::{RunDirectory, shell_word};
use store_cli::{Failure, bail_usage};

use self::crash_state::replay_crash_state;
use self::exact::{ExactArguments, replay_exactly};
use crate::options::reproduction::{RecordedRunKind, missing_state_error};
use crate::options::single_run::{create_run_dir, execute_run};
use crate::options::{
    CheckerOptions, ExecutorOptions, RecordedRun, UnpackLocation, final_exit_code, preflight,
};
use crate::output::{
    FindingsOrigin, Reporter, ResultOptions, SnapshotOptions, exit_code, print_error, print_text,
    program_name, runs_flag, style,
};

/// Arguments of `schism replay`
#[derive(Debug, Args)]
#[command(
    after_help = "Other seeds keep the faults of the plan, and generate different operations.\n\
                  A plan has no variables. To try another setting, edit a copy of it."
)]
#[command(mut_arg("jobs", |arg| arg.default_value("2")))]
pub(crate) struct ReplayArguments {
    /// Run directory, crash state, archive from `schism bundle`, or a plan such as plan.yaml
    plan: PathBuf,
    /// Directory for the new runs
    #[arg(long, value_name = "DIR", default_value = "runs")]
    runs: PathBuf,
    /// Capture the traffic of each node, in pcap/ of the run directory
    #[arg(long)]
    pcap: bool,
    /// Run in QEMU, and keep a recording for --exact
    #[arg(long)]
    record: bool,
    /// How nodes are isolated: network namespaces or userspace relays
    #[arg(long = "network-mode", value_name = "MODE", value_enum, default_value_t)]
    network_mode: NetworkMode,
    /// Runs of each seed; with more than one, count how often each anomaly recurs
    #[arg(long, value_name = "COUNT", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..))]
    times: u16,
    /// The bug's earlier frequency, such as 1/14, to estimate whether passing runs prove a fix
    #[arg(long, value_name = "SHOWN/RUNS")]
    rate: Option<BugRate>,
    /// Internal: the command that reports give for repeating the run; results then go beside the plan
    #[arg(long, hide = true, value_name = "COMMAND")]
    repeat: Option<String>,
    #[command(flatten)]
    execution: ExecutorOptions,
    #[command(flatten)]
    checkers: CheckerOptions,
    #[command(flatten)]
    exact: ExactArguments,
    #[command(flatten)]
    result: ResultOptions,
    #[command(flatten)]
    snapshot: SnapshotOptions,
}

pub(crate) fn replay(arguments: &ReplayArguments) -> Result<u8, Failure> {
    // With `--snapshot`, the findings of the replay are compared with those saved in that file. `--exact` reproduces
    // the recorded history, so its findings are as deterministic as those of a saved history.
    let origin =
        if arguments.exact.exact { FindingsOrigin::SavedHistory } else { FindingsOrigin::NewRun };
    let work =
        arguments.snapshot.with_comparison(origin, |reporter| dispatch_replay(arguments, reporter));
    arguments.result.with_reporter_in("replay", &arguments.runs, work)
}

fn dispatch_replay(arguments: &ReplayArguments, reporter: &mut Reporter) -> Result<u8, Failure> {
    let recorded = &RecordedRun::open(&arguments.plan, UnpackLocation::KeepUnder(&arguments.runs))?;
    match &recorded.kind {
        RecordedRunKind::CrashState(None) => Err(missing_state_error()), // An old archive without the data files.
        RecordedRunKind::CrashState(Some(_)) if arguments.record || arguments.exact.exact => {
            bail_usage!("--record and --exact need a run, not a crash state")
        }
        RecordedRunKind::CrashState(Some(state)) => {
            let finding = replay_crash_state(recorded, state, arguments.times)?;
            print_text(&format!("Verdict {}", finding.verdict()))?;
            recorded.add_test_case(&[finding], reporter).map(exit_code)
        }
        RecordedRunKind::Plan | RecordedRunKind::Recording if arguments.exact.exact => {
            let runs = recorded.absolute_path(&arguments.runs)?;
            let _dir_guard = recorded.enter_working_dir()?;
            let ReplayArguments { exact, checkers, .. } = arguments;
            replay_exactly(&recorded.path, &runs, exact, *checkers, reporter)
        }
        RecordedRunKind::Recording => {
            print_error("note: this runs the plan again; --exact replays the recording");
            replay_plan(recorded, arguments, reporter)
        }
        RecordedRunKind::Plan => replay_plan(recorded, arguments, reporter),
    }
}

/// Runs the plan on a new cluster. `repeat` is set only if a parent `schism` process has started this one as part of a
/// batch. It is the command that the reports show for reproducing the run.
fn replay_plan(
    recorded: &RecordedRun,
    arguments: &ReplayArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let ReplayArguments { network_mode, execution, checkers, repeat, record, .. } = arguments;
    let runs = &recorded.absolute_path(&arguments.runs)?;
    let _dir_guard = recorded.enter_working_dir()?;
    let mut plan = recorded.plan()?;
    if let Some(note) = plan.replay_note.take() {
        print_error(&format!("note: {note}"));
    }
    plan.suite.pcap |= arguments.pcap;
    preflight::check(&plan.suite, *network_mode)?;
    if *record {
        preflight::check_recordable(&plan.suite)?;
    }
    let has_batch_option = execution.seeds.is_some() || execution.time_limit.is_some();
    if arguments.times > 1 || arguments.rate.is_some() || has_batch_option {
        let original_anomalies = batch::anomaly_kinds(&recorded.saved_findings());
        return replay_many(&plan, &original_anomalies, runs, arguments, reporter);
    }
    let (directory, runs_arg) = match repeat {
        Some(_) => (open_prepared_run_dir(&recorded.plan_file())?, String::new()),
        None => (create_run_dir(&plan, runs, reporter)?, runs_flag(runs)),
    };
    let repro_command = repeat.clone().filter(|command| !command.is_empty()).unwrap_or_else(|| {
        let command = recorded.replay_command();
        let record = if *record { " --record" } else { "" };
        format!("{command}{record}{runs_arg}{}{}", network_mode.as_argument(), checkers.flags())
    });
    let result = execute_run(&plan, &directory, *network_mode, *record, &repro_command, *checkers);
    reporter.add_run(directory.path(), &arguments.plan.to_string_lossy());
    result
}

/// Opens the run directory that the parent process has prepared around `plan`. Fails if it already has a history.
fn open_prepared_run_dir(plan: &Path) -> Result<RunDirectory, Failure> {
    let directory = RunDirectory::open(plan.parent().unwrap_or(plan)).map_err(Failure::usage)?;
    if !batch::executor::is_child() || directory.history().exists() {
        bail_usage!("--repeat is internal; use --times to repeat a plan");
    }
    Ok(directory)
}

/// Runs `plan` repeatedly, and prints how often each anomaly appeared, also if the runs stop early.
fn replay_many(
    plan: &Plan,
    original_anomalies: &[Signature],
    runs: &Path,
    arguments: &ReplayArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let mut executor = arguments
        .execution
        .executor_with_grace_period(arguments.network_mode, arguments.checkers)?;
    executor.run_options.extend(arguments.record.then(|| "--record".to_owned()));
    let runs = reporter.create_output_dir(&runs.join("replays"))?;
    let seeds = arguments.execution.seeds.unwrap_or(Seeds::single(plan.seed));
    let tasks = itertools::iproduct!(0..arguments.times, seeds.iter()).enumerate();
    let (mut outcomes, total) = (Vec::new(), tasks.size_hint().0);
    let work = |&(index, (_, seed)): &(usize, (u16, u64))| {
        executor.run_plan(&Plan { seed, ..plan.clone() }, &runs.join((index + 1).to_string()))
    };
    let result = executor.for_each(tasks, work, |_, outcome| {
        if arguments.record && outcome.verdict == Verdict::Invalid {
            let command =
                format!("{} replay --exact {}", program_name(), shell_word(&outcome.directory));
            print_text(&format!("Recorded a failure: {command}"))
                .map_err(|failure| failure.error)?;
        }
        reporter.add_run(&outcome.directory, &arguments.plan.to_string_lossy());
        outcomes.push(outcome);
        if outcomes.len() < total {
            print_error(&format!("{} of {total} runs done", outcomes.len()));
        }
        Ok(())
    });
    reporter.keep_for_snapshot(&[], None, result.is_err());
    if !outcomes.is_empty() {
        if result.is_err() {
            print_text(&format!("Interrupted after {} of {total} runs.", outcomes.len()))?;
        }
        print_text(&format_counts(&outcomes, original_anomalies))?;
        reporter.waivers_used().iter().try_for_each(|line| print_text(line))?;
        let count = outcomes.iter().filter(|run| run.verdict == Verdict::Valid).count();
        if count > 0 && outcomes.iter().all(|run| run.verdict != Verdict::Invalid) {
            let passes = ConsecutivePasses { count, rate: arguments.rate };
            print_text(style().wrap("", &passes.to_string()).trim_end())?;
        }
        print_text(&format!("\nThe runs are in {}", runs.display()))?;
    }
    match Verdict::worst(outcomes.iter().map(|outcome| outcome.verdict)) {
        // One violation makes the result invalid, even if the remaining runs were cancelled.
        Verdict::Invalid => Ok(exit_code(Verdict::Invalid)),
        verdict => final_exit_code(verdict, result),
    }
}

/// Formats the number of runs by verdict, and a line for each anomaly with its number of runs. The
/// `original_anomalies` are listed even if none of these runs shows them.
fn format_counts(outcomes: &[RunOutcome], original_anomalies: &[Signature]) -> String {
    let times = outcomes.len();
    let verdicts = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid].map(|verdict| {
        let count = outcomes.iter().filter(|outcome| outcome.verdict == verdict).count();
        (count > 0).then(|| format!("{count} {verdict}"))
    });
    let mut counts: BTreeMap<Signature, usize> =
        original_anomalies.iter().map(|kind| (kind.clone(), 0)).collect();
    for kind in outcomes.iter().flat_map(|outcome| batch::anomaly_kinds(&outcome.findings)) {
        *counts.entry(kind).or_default() += 1;
    }
    let mut lines =
        vec![format!("{times} runs: {}", itertools::join(verdicts.iter().flatten(), ", "))];
    lines.extend(counts.iter().map(|(kind, count)| {
        let comparison = match (original_anomalies.contains(kind), count) {
            (false, _) => "",
            (true, 0) => ", unlike the original run",
            (true, _) => ", as in the original run",
        };
        format!("  {count} of {times}  {kind}{comparison}")
    }));
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use checker::{Anomaly, Finding};

    use super::*;

    #[test]
    fn each_anomaly_is_counted_once_a_run_and_those_that_never_came_back_are_named() {
        let anomaly = |name: &str| Anomaly::named(name, None, Vec::new(), String::new());
        let outcome = |names: &[&str]| {
            let anomalies = names.iter().map(|name| anomaly(name)).collect();
            let finding = Finding::new("linearizability", "").with_anomalies(anomalies);
            RunOutcome {
                verdict: finding.verdict(),
                findings: vec![finding],
                symptoms: Vec::new(),
                operations: 0,
                known_failures: None,
                took: Duration::ZERO,
                directory: "run".into(),
            }
        };
        let kind = |name: &str| Signature::new("linearizability", name);
        let outcomes =
            [outcome(&["stale read", "stale read"]), outcome(&[]), outcome(&["stale read"])];
        insta::assert_snapshot!(format_counts(&outcomes, &[kind("stale read"), kind("lost write")]), @r"
        3 runs: 2 invalid, 1 valid
          0 of 3  lost write (linearizability), unlike the original run
          2 of 3  stale read (linearizability), as in the original run
        ");
    }
}
