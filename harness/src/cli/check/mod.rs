//! `schism check`: checks recorded histories and renders their reports, without a cluster.

mod arguments;
mod exporting;
mod history_result;
mod keeping;
mod names;
mod reading;
mod source;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::Context;
use checker::{Finding, Format, History, HistoryError, Property, Terms, Verdict};
use clap::Args;
use results::known::KnownOutcome;
use results::printable::one_line;
use results::{RunDirectory, RunInfo};

pub(crate) use self::arguments::CheckArguments;
use self::history_result::HistoryResult;
use self::reading::Reading;
use self::source::Source;
use super::reproduction::Reproduction;
use super::result::Reporter;
use super::snapshot::Origin;
use super::{Failure, WRONG_USAGE, exit_code, print_error, say, style};
use crate::cli::time_budget::TimeBudget;
use crate::plan::Plan;
use crate::plan::words::duration_or_seconds;
use crate::run::judge;
use crate::run::progress::status_line;

const TIME_BUDGET: Duration = Duration::from_mins(1);

/// Largest number of characters of a path or an error that is printed.
const MESSAGE_CHARS: usize = 2_000;

/// The warning for a history that is only sound in the order of its times.
const BY_TIMES: &str = "timestamps contradict the line order, as when the logs of several clients are \
    concatenated: checked in timestamp order";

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
        let judged = match check_one(path, arguments) {
            Ok(judged) => judged,
            Err(failure) if failure.code == WRONG_USAGE => unread(path, &failure),
            Err(failure) => return Err(failure),
        };
        if arguments.normalized && judged.error.is_none() {
            let findings = results::NormalizedFindings::v1(&judged.findings);
            say(&serde_json::to_string_pretty(&findings).map_err(Failure::harness)?)?;
        } else if !arguments.result.json && arguments.verify.is_none() && judged.error.is_none() {
            say(&one_line(&path.to_string_lossy(), MESSAGE_CHARS))?;
            say(&results::findings_text(&judged.findings, &judged.faults, style()))?;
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

/// Prints `failure`, and returns the result for a history that was not judged because of it.
fn unread<'a>(path: &'a Path, failure: &Failure) -> HistoryResult<'a> {
    let told = failure.to_string();
    // The error for a history quotes it, while that for a plan has several lines of its own.
    if failure.error.is::<HistoryError>() {
        print_error(&one_line(&told, MESSAGE_CHARS));
    } else {
        print_error(&told);
    }
    let error = told.strip_prefix("error: ").unwrap_or(&told).to_owned();
    HistoryResult { error: Some(error), ..HistoryResult::of(path, Verdict::Unknown, Vec::new()) }
}

fn check_one<'a>(path: &'a Path, arguments: &CheckArguments) -> Result<HistoryResult<'a>, Failure> {
    let source = Source::at(path).map_err(Failure::usage)?;
    if !arguments.needs_history()
        && let Some(findings) = source.run.as_ref().and_then(Reproduction::findings_without_history)
    {
        let verdict = worst(&findings);
        return Ok(HistoryResult { findings, ..HistoryResult::of(path, verdict, Vec::new()) });
    }
    if let Some(export) = &arguments.export {
        ensure_not_overwritten(&source, export).map_err(Failure::usage)?;
    }
    let (format, tuples) = (arguments.format.map(Format::from), arguments.tuples.into());
    let mut reading = reading::read(&source.files, format, tuples).map_err(Failure::usage)?;
    reading.history = arguments.prepare(reading.history, source.run.is_some());
    let mut warnings = reading.history.warnings().to_vec();
    warnings.extend(
        source.unread.iter().map(|file| format!("{} is empty or was not read", file.display())),
    );
    let warn = |warning: &str| print_error(&format!("warning: {}: {warning}", path.display()));
    for warning in &warnings {
        warn(warning);
    }
    if let Some(certificate) = &arguments.verify {
        let (promise, verdict) =
            keeping::verified(&reading.history, certificate).map_err(Failure::usage)?;
        say(&format!("The certificate is verified: {} is {verdict} ({promise}).", path.display()))?;
        return Ok(HistoryResult::of(path, verdict, warnings));
    }
    let (began, budget) = (Instant::now(), arguments.judge.start());
    let terms = arguments.terms(budget.budget());
    let judge = |history: &History| findings(source.run.as_ref(), history, arguments, &terms);
    let mut findings = judge(&reading.history)?;
    if worst(&findings) == Verdict::Invalid && reading.history.times_go_back() {
        // What is broken in the order of the lines may be whole in that of the times.
        let sorted = reading::sorted(&source.files, format, tuples).map_err(Failure::usage)?;
        let sorted =
            Reading { history: arguments.prepare(sorted.history, source.run.is_some()), ..sorted };
        let by_times = judge(&sorted.history)?;
        if worst(&by_times) != Verdict::Invalid {
            (reading, findings) = (sorted, by_times);
            warn(BY_TIMES);
            warnings.push(BY_TIMES.to_owned());
        }
    }
    let took = began.elapsed();
    keep(&reading.history, &findings, arguments, &terms)?;
    if arguments.stats {
        print_error(&stats(&reading, took));
    }
    let verdict = worst(&findings);
    if verdict == Verdict::Invalid
        && let Some(mixed) = checker::mixed_types(&reading.history)
    {
        warn(&mixed);
        warnings.push(mixed);
    }
    let faults = reading.history.faults();
    let not_checked = results::batch::Scope::gaps_in(&reading.history);
    let plan = source.run.as_ref().and_then(|run| run.recorded_plan().ok());
    let known =
        plan.and_then(|it| KnownOutcome::of_run(&it.suite.known_failures, &findings, false));
    Ok(HistoryResult {
        symptoms: Some(results::Symptom::all(&findings, Some(&reading.history), None)),
        findings,
        faults,
        not_checked,
        known,
        ..HistoryResult::of(path, verdict, warnings)
    })
}

fn worst(findings: &[Finding]) -> Verdict {
    Verdict::worst(findings.iter().map(|finding| finding.verdict()))
}

/// Returns an error if `--export` would overwrite a file that the history is read from.
fn ensure_not_overwritten(source: &Source, export: &Path) -> anyhow::Result<()> {
    let Ok(to) = export.canonicalize() else { return Ok(()) };
    let is_read = |file: &&PathBuf| file.canonicalize().is_ok_and(|from| from == to);
    match source.files.iter().find(is_read) {
        Some(file) => {
            anyhow::bail!("--export would replace {}, which is being read", file.display())
        }
        None => Ok(()),
    }
}

fn findings(
    run: Option<&Reproduction>,
    history: &History,
    arguments: &CheckArguments,
    terms: &Terms,
) -> Result<Vec<Finding>, Failure> {
    if arguments.promises.iter().any(|it| it.is_item_only)
        && checker::Transactions::has_predicate_reads(history)
    {
        return Err(Failure::usage(anyhow::anyhow!(
            "repeatable-read is not checked for predicate reads; use read-committed, snapshot-isolation or serializable"
        )));
    }
    if !arguments.promises.is_empty() {
        // Checkers that search run last, because they may use up the time limit.
        let mut promises: Vec<_> = arguments.promises.iter().map(|it| it.property).collect();
        promises.sort_by_key(|it| matches!(it, Property::Linearizability | Property::Sequential));
        let implied = promises
            .iter()
            .filter_map(|it| checker::selection::implied_checker(history, *it, terms));
        let named = promises.iter().map(|it| it.applied_to(history).checker(terms));
        let judges: Vec<_> = implied.chain(named).collect();
        let mut findings = checker::check_all(history, &judges);
        findings.extend(checker::selection::inactivity(history, &promises));
        findings.extend(checker::CorruptValues::violation(history));
        findings.extend(checker::selection::unchecked_results(history, &promises));
        return Ok(findings);
    }
    if let Some(run) = run {
        return run.recheck(&run.recorded_plan()?, history, arguments.run_checkers, &terms.budget);
    }
    let checkers = checker::for_history(history, terms);
    if !terms.bank.is_unknown() && checkers.iter().all(|it| it.name() != Property::Bank.name()) {
        return Err(Failure::usage(anyhow::anyhow!(arguments::ONLY_BANKS)));
    }
    Ok(checker::check_all(history, &checkers))
}

/// Writes the files that `--export`, `--certificate` and `--pictures` ask for.
fn keep(
    history: &History,
    findings: &[Finding],
    arguments: &CheckArguments,
    terms: &Terms,
) -> Result<(), Failure> {
    if let Some(path) = &arguments.export {
        exporting::export(history, path).map_err(Failure::usage)?;
    }
    if let Some(path) = &arguments.certificate {
        if findings.iter().any(Finding::uses_custom_model) {
            let error = anyhow::anyhow!("no certificate exists for a run with a custom model");
            return Err(Failure::usage(error));
        }
        let promise = arguments.certified().map_err(Failure::usage)?;
        let promise = promise.unwrap_or_else(|| checker::usual_property(history));
        keeping::certify(history, promise.applied_to(history), terms, findings, path)
            .map_err(Failure::usage)?;
    }
    if let Some(directory) = &arguments.pictures {
        let drawn = keeping::draw(history, findings, directory).map_err(Failure::usage)?;
        print_error(&format!("{drawn} drawn into {}", directory.display()));
    }
    Ok(())
}

/// Returns the line for `--stats`:
/// `2000000 operations (167 MB) read in 0.240 s, judged in 0.130 s; at most 178 MB of memory`.
fn stats(reading: &Reading, judged: Duration) -> String {
    let operations = reading.history.ledger().entries().len();
    let megabytes = reading.bytes / 1_000_000;
    let (read, judged) = (reading.took.as_secs_f64(), judged.as_secs_f64());
    let peak = peak_memory().map(|peak| format!("; at most {peak} MB of memory"));
    let peak = peak.unwrap_or_default();
    format!(
        "{operations} operations ({megabytes} MB) read in {read:.3} s, checked in {judged:.3} s{peak}"
    )
}

/// Returns the peak resident memory of this process in megabytes, if the kernel reports it.
fn peak_memory() -> Option<u64> {
    let kilobytes = procfs::process::Process::myself().ok()?.status().ok()?.vmhwm?;
    Some(kilobytes * 1024 / 1_000_000)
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
    let has_result = summary.verdict == Verdict::Invalid || summary.sole_command().is_some();
    if plan.suite.workloads.is_empty() && !has_result {
        let report = directory.report_html();
        say(&format!(
            "Not checked: no workload ran.\n\nReport  {}\nRepeat  {}",
            report.display(),
            info.repeat
        ))?;
        return Ok(summary.verdict);
    }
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
