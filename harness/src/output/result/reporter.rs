//! Creates a command's output directory, collects its test cases, and finally writes its reports and exit code.
//!
//! A *case* is one entry in the JUnit and JSON reports: a run, a checked history or a benchmark. All have the type
//! `Run`. A case's `scope` lists what was and was not checked. The `recorder` keeps the cases in `invocation.runs`, and
//! saves them in the directory given with `--results`, or else beside the command's other output.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow};
use batch::executor::{Cancelled, read_results, signal_count};
use batch::runs::{BatchRecorder, InvocationEnd, ensure_no_results_named};
use checker::{Finding, Verdict};
use jiff::Timestamp;
use results::RunDirectory;
use results::batch::{Report, Run, Scope, Status};
use results::known::KnownOutcome;
use run::pipeline::format_error_chain;
use run::progress::signals::Interrupted;
use store_cli::{Failure, WRONG_USAGE};

use super::output::conclusion_exit_code;
use super::{CollectedFindings, ResultFormat, ResultOptions};
use crate::output::{
    command_line, console, exit_code, github, invocation, print_error, print_text, style,
};

pub(crate) struct Reporter {
    command: String,
    command_line: String,
    output: ResultFormat,
    /// Whether this is a child process whose parent reports the result, so that nothing is written or printed.
    is_silent: bool,
    pub(crate) recorder: BatchRecorder,
    /// The checkers' findings so far, if `--snapshot` will compare them with a saved file.
    pub(crate) collected: Option<CollectedFindings>,
    last_run_markdown: Option<String>,
    /// Overrides the exit code. `schism up` uses it to pass on the exit code of the user's command.
    pub(crate) exit_code: Option<u8>,
}

impl Reporter {
    pub(super) fn start(
        command: &str,
        options: &ResultOptions,
        is_silent: bool,
    ) -> Result<Reporter, Failure> {
        let output = options.output();
        if output != ResultFormat::Text {
            console::reserve_stdout_for_json();
        }
        let mut recorder = BatchRecorder::new(&invocation::quote(std::env::args_os().skip(1)));
        if let Some(directory) = &options.results {
            recorder.use_results_dir(directory).map_err(Failure::usage)?;
        }
        Ok(Reporter {
            command: command.to_owned(),
            command_line: command_line(),
            output,
            is_silent,
            recorder,
            last_run_markdown: None,
            exit_code: None,
            collected: None,
        })
    }

    /// Creates the directory for the command's files: in `--results`, or else below `runs` and linked as `latest`.
    pub(crate) fn create_output_dir(&mut self, runs: &Path) -> Result<PathBuf, Failure> {
        let create = |dir: &Path| {
            let message = || format!("failed to create {}", dir.display());
            fs::create_dir_all(dir).with_context(message).map_err(Failure::usage)
        };
        if let Some(results) = self.recorder.results_dir() {
            ensure_no_results_named(results, &self.command).map_err(Failure::usage)?;
            let dir = results.join(&self.command);
            return create(&dir).map(|()| dir);
        }
        let dir = batch::timestamped_dir(runs);
        create(&dir)?;
        self.write_results_to(&dir)?;
        results::mark_as_latest(&dir).map_err(Failure::usage)?;
        Ok(dir)
    }

    /// Creates the directory of the command's only run: in `--results`, or else below `runs`.
    pub(crate) fn create_run_dir(
        &mut self,
        runs: &Path,
        suite: &str,
        seed: u64,
    ) -> Result<RunDirectory, Failure> {
        if self.recorder.results_dir().is_some() {
            return RunDirectory::open(&self.create_output_dir(runs)?).map_err(Failure::usage);
        }
        let directory =
            RunDirectory::create(runs, suite, Timestamp::now(), seed).map_err(|error| {
                Failure::usage(anyhow!("{error} (--runs DIR keeps runs elsewhere)"))
            })?;
        self.write_results_to(directory.path())?;
        Ok(directory)
    }

    /// Makes the reporter write its result files into `directory`, beside the command's other output.
    pub(crate) fn write_results_to(&mut self, directory: &Path) -> Result<(), Failure> {
        if self.is_silent {
            return Ok(());
        }
        self.recorder.use_output_dir(directory).map_err(Failure::usage)
    }

    /// Returns a new case whose repro command is this command line. The caller fills it in and calls [`Reporter::add`].
    pub(crate) fn new_case(&self, suite: &str, name: &str, verdict: Verdict) -> Run {
        let run = Run::new(suite, 0, verdict.into(), &self.command_line);
        Run { case: Some(name.to_owned()), ..run }
    }

    /// Adds a case that summarizes all runs with the table `text` and their `scope`. Does nothing if there are no runs.
    pub(crate) fn add_summary_case(&mut self, suite: &str, text: &str, scope: &Scope) {
        if !self.recorder.invocation.runs.is_empty() {
            self.add(self.new_summary_case(suite, text, scope.clone()));
        }
    }

    /// Returns a summary case. It is always valid, because the other cases carry the failures.
    pub(crate) fn new_summary_case(&self, suite: &str, text: &str, scope: Scope) -> Run {
        let case = self.new_case(suite, "coverage", Verdict::of(/* is_violated */ false, &[]));
        Run { details: text.to_owned(), scope, ..case }
    }

    /// Keeps findings for `--snapshot`. `known` tells which of them the suite lists as expected failures.
    pub(crate) fn keep_for_snapshot(
        &mut self,
        findings: &[Finding],
        known: Option<&KnownOutcome>,
        is_incomplete: bool,
    ) {
        if let Some(collected) = &mut self.collected {
            collected.add(findings, known);
            collected.is_incomplete |= is_incomplete;
        }
    }

    pub(crate) fn add(&mut self, run: Run) {
        let command = (self.command != "run").then(|| self.command.clone());
        self.recorder.add(Run { command, ..run });
    }

    /// Adds the run in `directory` as a case, and returns its status, or `None` if it has no results. `source` is its
    /// suite or plan, as the user named it.
    ///
    /// Only the commands `run` and `up` tolerate the failures that a suite lists as known. If `up` ran a user's test
    /// command, that becomes a second case. If no workload ran, it is the only case.
    pub(crate) fn add_run(&mut self, directory: &Path, source: &str) -> Option<Status> {
        let is_wanted = !self.is_silent || self.collected.is_some();
        let (summary, findings) = is_wanted.then(|| read_results(directory))??;
        let info = &summary.run;
        self.keep_for_snapshot(&findings, summary.known.as_ref(), info.interrupted);
        let is_interrupted = info.interrupted && summary.verdict != Verdict::Invalid;
        let status = if is_interrupted { Status::CutShort } else { summary.verdict.into() };
        let mut run = Run {
            duration_ms: summary.duration_ms,
            file: github::suite_path_in_repo(source),
            directory: Some(directory.to_owned()),
            ..Run::new(&info.suite, info.seed, status, &info.repeat)
        };
        run.explain(&summary, &findings);
        if matches!(self.command.as_str(), "run" | "up") {
            run.apply_known_failures(&summary, &findings);
        }
        self.last_run_markdown = Some(results::markdown(&summary, &findings));
        let mut cases = Vec::from_iter(Run::of_command(&summary, &findings));
        for case in &mut cases {
            case.directory.clone_from(&run.directory);
            if summary.sole_command().is_some() {
                case.scope.known.clone_from(&run.scope.known);
            }
        }
        if summary.sole_command().is_none() {
            cases.insert(0, run);
        }
        let status = cases[0].status;
        for case in cases {
            self.add(case);
        }
        Some(status)
    }

    /// Returns a line for each `--waive` or `waive` entry that has kept a case from being unknown.
    pub(crate) fn waivers_used(&self) -> Vec<String> {
        let mut all = Scope::default();
        self.recorder.invocation.runs.iter().for_each(|run| all.merge(&run.scope));
        results::gaps::waived(&all.waived)
    }

    pub(super) fn finish(mut self, result: Result<u8, Failure>) -> Result<u8, Failure> {
        self.record_exit_status(&result);
        let record = self.recorder.to_record();
        let report = record.report();
        let code = match &result {
            // `check` goes on after a file that it cannot read, and has printed the error.
            Ok(WRONG_USAGE) => WRONG_USAGE,
            Ok(_) => conclusion_exit_code(report.conclusion),
            Err(failure) => failure.code,
        };
        // If the cases give another exit code than the command did, the reports replace its own misleading output.
        let is_overruled = result.as_ref().is_ok_and(|&work_code| work_code != code);
        let code = self.exit_code.filter(|_| result.is_ok()).unwrap_or(code);
        let saved = self.recorder.save_with_reports(|file| is_overruled || !file.exists());
        if let Some(results) = self.recorder.results_dir().filter(|_| code == WRONG_USAGE) {
            // Removes the empty output directory, which would make the corrected command reject `--results` as used.
            let _ = fs::remove_dir(results.join(&self.command));
        }
        match (&self.last_run_markdown, &report.runs[..]) {
            (_, []) if result.is_err() => {}
            (Some(markdown), [_] | [_, Run { status: Status::Passed, .. }]) if !is_overruled => {
                github::publish_run(&report, markdown);
            }
            _ => github::publish_result(&report),
        }
        if !self.recorder.invocation.is_batch() {
            self.print_epilogue(&report, is_overruled)?;
        }
        if saved.is_ok()
            && (self.output != ResultFormat::Text || self.recorder.invocation.is_batch())
        {
            self.output.print_result(&record, &report, self.recorder.directory(), code)?;
        }
        result.and(saved.map_err(Failure::harness)).map(|()| code)
    }

    fn print_epilogue(&self, report: &Report, is_overruled: bool) -> Result<(), Failure> {
        report.runs.iter().for_each(|run| self.output.print_run_ended(run));
        if is_overruled {
            print_text(format!("\n{}", report.text(style())).trim_end())?;
        }
        if let Some(results) = self.recorder.results_dir().filter(|_| !report.runs.is_empty()) {
            print_error(&format!("Result  {}", results.join(Report::MARKDOWN).display()));
        }
        Ok(())
    }

    fn record_exit_status(&mut self, result: &Result<u8, Failure>) {
        let (code, error) = match result {
            Ok(_) if self.recorder.invocation.is_batch() => return,
            Ok(code) => (*code, None),
            Err(failure) => (failure.code, Some(&failure.error)),
        };
        let message = error.map(|error| secrets::mask(&format_error_chain(error)));
        let verdicts = [Verdict::Valid, Verdict::Unknown, Verdict::Invalid];
        let verdict = verdicts.into_iter().find(|&verdict| exit_code(verdict) == code);
        let is_signal = |error: &anyhow::Error| {
            error.is::<Interrupted>() || error.downcast_ref() == Some(&Cancelled::Signal)
        };
        self.recorder.invocation.ending = match verdict {
            _ if signal_count() > 0 || error.is_some_and(is_signal) => InvocationEnd::Interrupted,
            Some(_) => InvocationEnd::Complete,
            None if code == WRONG_USAGE => InvocationEnd::WrongUsage,
            None => InvocationEnd::Failed,
        };
        match verdict {
            Some(verdict) => self.ensure_case_for(verdict, message),
            None => {
                self.recorder.invocation.error = message.or(self.recorder.invocation.error.take());
            }
        }
    }

    /// Adds a case with the command's `verdict` if no case shows it yet, so that the reports agree with the exit code.
    fn ensure_case_for(&mut self, verdict: Verdict, message: Option<String>) {
        let report = self.recorder.to_record().report();
        let (is_shown, default_message) = match verdict {
            Verdict::Valid => (!report.runs.is_empty(), ""),
            Verdict::Unknown => (
                report.runs.iter().any(|run| !run.status.is_success()),
                "The command stopped early or could not decide; see its output.",
            ),
            Verdict::Invalid => {
                (report.totals().of(Status::Invalid) > 0, "The command failed; see its output.")
            }
        };
        if !is_shown {
            let suite = report.runs.first().map_or("", |run| &run.suite);
            let message = message.unwrap_or_else(|| default_message.to_owned());
            self.add(Run { message, ..self.new_case(suite, "exit code", verdict) });
        }
    }
}
