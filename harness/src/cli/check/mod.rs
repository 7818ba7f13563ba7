//! `schism check`: checks recorded histories and renders their reports, without a cluster.

mod arguments;
mod certificate;
mod examination;
mod exporting;
mod history_result;
mod names;
mod pictures;
mod reading;
mod selection;
mod source;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use checker::{Finding, History, HistoryError, Verdict};
use clap::Args;
use results::printable::one_line;
use results::{RunDirectory, RunInfo};
use store_cli::{Failure, WRONG_USAGE};

pub(crate) use self::arguments::CheckArguments;
use self::history_result::HistoryResult;
use self::selection::Selected;
use self::source::Source;
use super::result::Reporter;
use super::snapshot::Origin;
use super::{exit_code, print_error, say, style};
use crate::cli::failure::failure_text;
use crate::cli::time_budget::TimeBudget;
use crate::plan::Plan;
use crate::plan::words::duration_or_seconds;
use crate::run::judge;
use crate::run::progress::status_line;

const TIME_BUDGET: Duration = Duration::from_mins(1);

/// Largest number of characters of a path or an error that is printed.
const MESSAGE_CHARS: usize = 2_000;

/// Options of every command that checks a history.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct JudgeArguments {
    /// Time limit for checks that search for an order of the operations, per history. What is undecided by then is
    /// unknown (exit code 2); violations found by then count. 0s skips the searches
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = duration_or_seconds)]
    time_budget: Duration,
    /// Print every checker's result, including the harness's checks of itself
    #[arg(short, long)]
    verbose: bool,
}

impl Default for JudgeArguments {
    fn default() -> JudgeArguments {
        JudgeArguments { time_budget: TIME_BUDGET, verbose: false }
    }
}

impl JudgeArguments {
    /// Returns the time limit.
    pub(crate) fn time_budget(self) -> Duration {
        self.time_budget
    }

    /// Starts the time limit.
    pub(super) fn start(self) -> TimeBudget {
        TimeBudget::start(self.time_budget)
    }

    /// Returns the options for the command that repeats a run, or nothing for the defaults.
    pub(crate) fn words(self) -> String {
        if self.time_budget == TIME_BUDGET {
            return String::new();
        }
        format!(" --time-budget {}ms", self.time_budget.as_millis())
    }
}

/// Judges each history, and returns the exit code of the worst verdict. If a history cannot be read, the others are
/// still judged, and the exit code is [`WRONG_USAGE`].
pub(crate) fn check(arguments: &CheckArguments) -> Result<u8, Failure> {
    let histories = &arguments.histories;
    arguments.result.without_json_flag().report("check", |reporter| {
        arguments.validate().map_err(Failure::usage)?;
        let Some(snapshots) = arguments.snapshot.directory() else {
            let work = |reporter: &mut Reporter| check_all(histories, arguments, reporter);
            return arguments.snapshot.after(Origin::Recorded, work)(reporter);
        };
        snapshots.check_all(histories, Source::is_at, reporter, |path, reporter| {
            check_all(&[path.to_owned()], arguments, reporter)
        })
    })
}

fn check_all(
    paths: &[PathBuf],
    arguments: &CheckArguments,
    reporter: &mut Reporter,
) -> Result<u8, Failure> {
    if arguments.snapshot.is_given() && !arguments.normalized && !arguments.result.json {
        super::console::hold_text();
    }
    let mut all = Vec::new();
    for path in paths {
        let judged = match examination::examine(path, arguments) {
            Ok(judged) => judged,
            Err(failure) if failure.code == WRONG_USAGE => unread(path, &failure),
            Err(failure) => return Err(failure),
        };
        if judged.error.is_none() && !arguments.result.json {
            print_result(&judged, arguments)?;
        }
        judged.add_to(reporter);
        all.push(judged);
    }
    if arguments.result.json {
        say(&serde_json::to_string_pretty(&all).map_err(Failure::harness)?)?;
    }
    if all.iter().any(|judged| judged.error.is_some()) {
        return Ok(WRONG_USAGE);
    }
    Ok(exit_code(Verdict::worst(all.iter().map(|judged| judged.verdict))))
}

fn print_result(result: &HistoryResult<'_>, arguments: &CheckArguments) -> Result<(), Failure> {
    if arguments.verify.is_some() {
        return say(&result.verification_text());
    }
    if !arguments.normalized {
        return say(&result.text());
    }
    let gaps = result.gaps_text();
    if !gaps.is_empty() {
        print_error(gaps.trim_end());
    }
    let findings = results::NormalizedFindings::v1(&result.findings);
    say(&serde_json::to_string_pretty(&findings).map_err(Failure::harness)?)
}

/// Prints `failure`, and returns the result for a history that was not judged because of it.
fn unread<'a>(path: &'a Path, failure: &Failure) -> HistoryResult<'a> {
    let told = failure_text(failure);
    // The error for a history quotes it, while that for a plan has several lines of its own.
    if failure.error.is::<HistoryError>() {
        print_error(&one_line(&told, MESSAGE_CHARS));
    } else {
        print_error(&told);
    }
    let error = told.strip_prefix("error: ").unwrap_or(&told).to_owned();
    HistoryResult { error: Some(error), ..HistoryResult::of(path, Selected::default(), &[]) }
}

/// Judges the history of a run, writes the reports, and prints the verdict.
/// This executes the plan's checker commands unless their findings are given.
pub(crate) fn judge_and_render(
    directory: &RunDirectory,
    info: &RunInfo,
    plan: &Plan,
    command_findings: Option<&[Finding]>,
    arguments: JudgeArguments,
) -> Result<Verdict, Failure> {
    let history = judge::read_history(&directory.history()).map_err(Failure::harness)?;
    let findings = judge::check_with_commands(
        plan,
        command_findings,
        &history,
        &directory.history(),
        arguments.start().budget(),
    );
    render(directory, info, plan, &history, &findings, arguments)
}

/// Writes the reports of a run, and prints its verdict.
pub(super) fn render(
    directory: &RunDirectory,
    info: &RunInfo,
    plan: &Plan,
    history: &History,
    findings: &[Finding],
    arguments: JudgeArguments,
) -> Result<Verdict, Failure> {
    let summary =
        results::render_with_known(directory, info, history, findings, &plan.suite.known_failures)
            .context("failed to write the report")
            .map_err(Failure::harness)?;
    status_line::clear();
    let render =
        if arguments.verbose { results::verdict_text } else { results::brief_verdict_text };
    say(&render(&summary, findings, &directory.report_html(), style()))?;
    Ok(summary.verdict)
}

/// Returns whether the history of a run can be read and has a violation. Writes and prints nothing, but
/// executes the plan's checker commands.
pub(crate) fn is_invalid(
    directory: &RunDirectory,
    plan: &Plan,
    command_findings: Option<&[Finding]>,
    arguments: JudgeArguments,
) -> bool {
    judge::read_history(&directory.history()).is_ok_and(|history| {
        let findings = judge::check_with_commands(
            plan,
            command_findings,
            &history,
            &directory.history(),
            arguments.start().budget(),
        );
        findings.iter().any(|finding| finding.verdict() == Verdict::Invalid)
    })
}
