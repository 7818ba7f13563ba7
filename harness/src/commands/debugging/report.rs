//! `schism report`: checks a finished run again and rewrites its reports. A *finding* is the result of one checker.
//! The input is a run directory, a bundle (an archived run), or a crash state (the files left by a simulated crash).

use std::path::PathBuf;

use anyhow::Context;
use checker::{Finding, Verdict};
use clap::Args;
use results::batch::Status;
use results::printable::one_line;
use run::checking;
use run::pipeline::{TimeBudget, write_reports};
use store_cli::{Failure, bail_usage};

use crate::options::{CheckerOptions, RecordedRun, UnpackLocation};
use crate::output::{
    FindingsOrigin, Reporter, ResultOptions, SnapshotOptions, buffer_stdout, default_runs_dir,
    exit_code, print_verdict, print_with_report_path, style,
};

/// Arguments of `schism report`
#[derive(Debug, Args)]
#[command(after_help = "A saved violation is kept, even if this check does not find it again.")]
pub(crate) struct ReportArguments {
    /// Run directory, crash state or bundle
    directory: PathBuf,
    /// Execute the checker commands that the run's plan names; only for a run directory that you trust
    #[arg(long)]
    run_checkers: bool,
    #[command(flatten)]
    checkers: CheckerOptions,
    #[command(flatten)]
    result: ResultOptions,
    #[command(flatten)]
    snapshot: SnapshotOptions,
}

pub(crate) fn report(arguments: &ReportArguments) -> Result<u8, Failure> {
    let command = arguments.snapshot.with_comparison(FindingsOrigin::SavedHistory, |reporter| {
        if arguments.snapshot.is_given() {
            // `with_comparison` prints the held output only if the findings differ from those in the `--snapshot` file.
            buffer_stdout();
        }
        let runs_dir = default_runs_dir();
        let recorded =
            RecordedRun::open(&arguments.directory, UnpackLocation::KeepUnder(&runs_dir))?;
        // Tell the masking code this run's secrets, such as passwords, so that the new reports hide them too.
        let scanner = recorded.register_secrets()?;
        let verdict = match recorded.findings_without_history() {
            Some(findings) => report_findings(&recorded, &findings, reporter),
            None => report_history(&recorded, &scanner, arguments, reporter),
        };
        verdict.map(exit_code)
    });
    arguments.result.with_reporter("report", command)
}

fn report_history(
    recorded: &RecordedRun,
    scanner: &results::artifact::SecretScanner,
    arguments: &ReportArguments,
    reporter: &mut Reporter,
) -> Result<Verdict, Failure> {
    let directory = recorded.directory()?;
    // We can mask a secret only if we know its value. Refuse if the history holds one whose value we lack.
    if let Some(name) =
        scanner.unmaskable_secret_in(&directory.history()).map_err(Failure::usage)?
    {
        bail_usage!(
            "the history holds the secret {name}, which new reports would show. Export it, or use `schism check`, \
             which leaves the reports as they are"
        );
    }
    let plan = recorded.load_plan_for_check()?;
    let checker_command = recorded.required_checker_command(&plan);
    if let Some(command) = checker_command.filter(|_| !arguments.run_checkers) {
        let command = one_line(&command.to_string(), /* max_chars */ 2_000);
        bail_usage!(
            "this run is checked by the command {command}; add --run-checkers if you trust it"
        );
    }
    let source = arguments.directory.to_string_lossy(); // The run's path as the user typed it.
    let hint =
        || format!("this run never completed; `schism check {source}` checks what it recorded");
    let mut info = results::load_info(&directory).with_context(hint).map_err(Failure::usage)?;
    if recorded.is_from_bundle() {
        info.repeat = recorded.replay_command(); // The command that reports show for repeating the run.
    }
    let history = checking::read_history(&directory.history()).map_err(Failure::harness)?;
    let time_budget = TimeBudget::start(arguments.checkers.time_budget);
    let mut findings =
        recorded.recheck(&plan, &history, arguments.run_checkers, time_budget.budget())?;
    recorded.merge_saved_violations(&mut findings);
    let summary =
        write_reports(&directory, &info, &plan, &history, &findings).map_err(Failure::harness)?;
    print_verdict(&summary, &findings, &directory, arguments.checkers.verbose)?;
    // If `schism up` ran a user's test command and no workload, `add_run` returns its status, which is the verdict.
    Ok(match reporter.add_run(directory.path(), &source) {
        Some(Status::Passed) => Verdict::Valid,
        Some(Status::Invalid) => Verdict::Invalid,
        _ => summary.verdict,
    })
}

/// Reports saved findings whose history is missing. Only the JUnit file can be written without a history.
fn report_findings(
    recorded: &RecordedRun,
    findings: &[Finding],
    reporter: &mut Reporter,
) -> Result<Verdict, Failure> {
    let (suite, _) = recorded.suite_and_seed()?;
    let path = recorded.directory()?.junit();
    let junit = results::junit_of_findings(&suite, /* duration_ms */ 0, findings);
    let junit = junit.map_err(Failure::harness)?;
    results::write_report(&path, junit.as_bytes()).map_err(Failure::harness)?;
    let text = results::findings_text(findings, /* faults */ &[], style()) + "\n";
    print_with_report_path(&text, &path)?;
    recorded.add_test_case(findings, reporter)
}
