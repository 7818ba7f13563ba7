//! Runs `schism crash-points` on a live cluster, and prints the results. A first run counts the nodes' file operations.
//! Each operation is a *crash point*. A *trial* is a further run that crashes a node at one point. It may try several
//! *states*, which are the disk contents that the crash could leave. *Known* failures are those that the suite expects.

use std::time::Instant;

use batch::{RunOutcome, anomaly_kinds};
use checker::{Verdict, WaiverSyntax};
use faults::crash_point::{CrashKind, CrashPoint};
use plan::Plan;
use plan::suite::Suite;
use results::batch::{Run, Scope};
use results::gaps::remedies_text;
use search::crash_points::live::{
    CrashPointEnumeration, CrashTrial, LiveCrashResults, NoFileOperations,
};
use store_cli::Failure;

use super::CrashPointsArguments;
use crate::options::final_exit_code;
use crate::output::{Reporter, exit_code, print_error, print_text, program_name, style};

/// Runs the trials for each seed until one has a violation. Prints the results, and returns the exit code.
pub(super) fn enumerate(
    arguments: &CrashPointsArguments,
    suite: &Suite,
    enumeration: &CrashPointEnumeration,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    let (start, mut totals) = (Instant::now(), LiveCrashResults::default());
    let mut result = Ok(());
    for seed in arguments.execution.seeds().iter() {
        print_error(&format!("seed {seed}: counting the file operations of {}", suite.suite));
        result = enumeration.execute(&Plan::resolve(suite.clone(), seed), &mut totals);
        if result.is_err() || totals.verdict() == Verdict::Invalid {
            break;
        }
    }
    // After an error the verdict cannot be Valid. Verdicts are ordered Valid < Unknown < Invalid.
    let verdict =
        if result.is_ok() { totals.verdict() } else { totals.verdict().max(Verdict::Unknown) };
    if let Some(worst) = totals.worst() {
        let mut scope = enumeration.executor.scope(); // What was and was not checked.
        // The executor's list of skipped checks includes attempts that were retried. Use the trials' list instead.
        scope.not_checked = totals.not_checked().into_iter().cloned().collect();
        let crash_options = suite.faults[0].options::<CrashPoint>(); // The first fault is the crash.
        if crash_options.and_then(|options| options.by) == Some(CrashKind::Kill) {
            let note = "missing fsyncs, because a kill loses no write; use --by power-loss";
            scope.not_checked.push(note.to_owned());
        }
        add_cases(&totals, &suite.suite, scope.clone(), reporter);
        print_text(format!("\n{}\n{}", totals.table(), scope.text(style())).trim_end())?;
        let known = totals.known();
        let may_be_incomplete = verdict != Verdict::Valid; // `--snapshot` saves the findings of the worst trial.
        reporter.keep_for_snapshot(&worst.outcome.findings, known.as_ref(), may_be_incomplete);
        for line in known.iter().flat_map(results::known::KnownOutcome::lines) {
            print_text(style().wrap("", &line).trim_end())?;
        }
        // A known failure shows in the printed verdict, but does not change the exit code.
        let has_known_failure = known.is_some_and(|known| known.occurred().next().is_some());
        let shown_verdict = if has_known_failure { Verdict::Invalid } else { verdict };
        let (tried, points) = (totals.trials.len(), totals.operation_counts.values().sum::<u64>());
        let states: usize = totals.trials.iter().map(|trial| trial.states_tried).sum();
        print_text(&format!(
            "Verdict {shown_verdict}; tried {tried} of {points} points with {states} states in {:.0?}",
            start.elapsed()
        ))?;
        if worst.outcome.verdict_ignoring_known() != Verdict::Valid {
            print_trial(worst)?;
        }
    }
    match result {
        Err(error) if verdict == Verdict::Invalid || error.is::<NoFileOperations>() => {
            print_error(&format!("stopped early: {error:#}"));
            Ok(exit_code(verdict))
        }
        result => final_exit_code(verdict, result),
    }
}

/// Adds entries (*cases*) to the reports: one for each trial that was not valid, and one with the summary table.
fn add_cases(totals: &LiveCrashResults, suite: &str, mut scope: Scope, reporter: &mut Reporter) {
    for CrashTrial { fault, outcome, .. } in &totals.trials {
        if outcome.verdict_ignoring_known() != Verdict::Valid {
            let mut case =
                reporter.new_case(suite, &fault.description, outcome.verdict_ignoring_known());
            case.explain_symptoms(&outcome.unexpected_findings(), &outcome.symptoms);
            let directory = Some(outcome.directory.clone());
            reporter.add(Run { directory, repeat: replay_command(outcome), ..case });
        }
    }
    let (tried, points) = (totals.trials.len(), totals.operation_counts.values().sum::<u64>());
    scope.checked.push(format!("{tried} of {points} crash points"));
    let mut case = reporter.new_summary_case(suite, &totals.table(), scope);
    case.set_known(totals.known().as_ref());
    reporter.add(case);
}

fn replay_command(outcome: &RunOutcome) -> String {
    format!("{} replay {}", program_name(), results::shell_word(&outcome.directory))
}

fn print_trial(CrashTrial { fault, outcome, .. }: &CrashTrial) -> Result<(), Failure> {
    print_text(&format!("Point   {}", fault.description))?;
    for (name, value) in &fault.evidence {
        let Some(text) = value.as_str() else { continue };
        print_text(&format!("        {name}: {text}"))?;
    }
    for kind in anomaly_kinds(&outcome.findings) {
        print_text(&format!("Anomaly {kind}"))?;
    }
    // A crash or an outage has no counterexample (`witness`), so print the server's own message (`because`).
    let anomalies = outcome.findings.iter().flat_map(|finding| &finding.anomalies);
    for anomaly in anomalies.filter(|anomaly| anomaly.witness.is_empty()) {
        print_text(style().wrap("        ", &anomaly.because).trim_end())?;
    }
    for finding in outcome.findings.iter().filter(|finding| finding.verdict() == Verdict::Unknown) {
        print_text(&format!("Unknown {}: {}", finding.checker, finding.summary_with_reasons()))?;
        // Advise how to get a verdict. Waivers are shown as keys of the suite file.
        print_text(remedies_text(&finding.undecided, WaiverSyntax::Key, style()).trim())?;
    }
    if let Some(known_failure_yaml) = results::known::suggest(&outcome.unexpected_findings()) {
        print_text(known_failure_yaml.trim_end())?;
    }
    print_text(&format!("Report  {}", outcome.directory.join("report.html").display()))?;
    print_text(&format!("Repeat  {}", replay_command(outcome)))
}
