//! Checks the history of a finished run, and writes its reports.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use checker::{Finding, History, Verdict};
use cluster::tasks::spawn_blocking;
use plan::Plan;
use results::{RunDirectory, RunInfo, Summary};
use vm::RunEnd;

use super::{MaskSecretsOnDrop, Pipeline, TimeBudget, run_until_signal};
use crate::checking;
use crate::progress::signals::Interrupted;
use crate::progress::{ProgressDisplay, status_line};

impl Pipeline<'_> {
    /// Checks the history and writes the reports. A run that did not complete is an error, unless it has a violation.
    pub fn check(
        &self,
        run_end: &RunEnd,
        progress: Option<Arc<ProgressDisplay>>,
    ) -> Result<Verdict> {
        let _mask_secrets_on_drop = MaskSecretsOnDrop(self.directory.path(), self.observer);
        let info = self.run_info(run_end)?;
        let (plan, directory) = (self.plan.clone(), self.directory.clone());
        let (command_findings, time_budget) = (run_end.command_findings.clone(), self.time_budget);
        let check = move || {
            match progress {
                Some(progress) => progress.set_phase("checking"),
                None => status_line::update(Duration::ZERO, || "checking".to_owned()),
            }
            let (history, findings) =
                check_history(&directory, &plan, command_findings.as_deref(), time_budget)?;
            anyhow::Ok((write_reports(&directory, &info, &plan, &history, &findings)?, findings))
        };
        // A batch starts each run as a child process, and stops it with a signal. A child should still finish checking,
        // so it does not watch for signals here. The handlers that it installed earlier keep it from being killed.
        let checked = if self.is_child {
            Ok(check())
        } else {
            run_until_signal(async { spawn_blocking(check).await.context("a checker panicked") })
        };
        let (summary, findings) = checked.map_err(|error| self.incomplete_run_error(error))??;
        (self.on_checked)(&summary, &findings)?;
        match &run_end.error {
            // The run ended early. A violation still counts, but any other verdict covers only part of the run.
            Some(signal) if summary.verdict != Verdict::Invalid => {
                let path = self.directory.path().display();
                let text = format!(
                    "{signal}: there is no verdict on the whole run; its files are in {path}"
                );
                Err(stop_error(run_end, text))
            }
            _ => Ok(summary.verdict),
        }
    }

    /// Describes the run for its reports. Fails if it has no history that should be checked.
    fn run_info(&self, run_end: &RunEnd) -> Result<RunInfo> {
        // `origin` is the wall-clock start of the history, if there is a complete history file.
        let started = match (run_end.origin, &run_end.error) {
            // After a signal, the history recorded so far is checked.
            (Some(start), error) if error.is_none() || run_end.is_interrupted => start,
            // Report a violation even if the harness failed later. Otherwise a retry of the run could hide it.
            (Some(start), Some(error)) if self.has_violation(run_end) => {
                self.observer.message(&format!("note: the run did not complete: {error}"));
                start
            }
            (_, error) => {
                let text = error.as_deref().unwrap_or("it has no history");
                return Err(self.incomplete_run_error(stop_error(run_end, text.to_owned())));
            }
        };
        let plan = self.plan;
        Ok(RunInfo {
            suite: plan.suite.suite.clone(),
            seed: plan.seed,
            network_mode: run_end.network_mode.clone(),
            started,
            repeat: self.reproduce_command.to_owned(),
            nodes: plan.suite.node_names(),
            interrupted: run_end.error.is_some(),
            configuration: plan.settings(),
        })
    }

    fn has_violation(&self, run_end: &RunEnd) -> bool {
        let command_findings = run_end.command_findings.as_deref();
        check_history(self.directory, self.plan, command_findings, self.time_budget)
            .is_ok_and(|(_, findings)| findings.iter().any(|it| it.verdict() == Verdict::Invalid))
    }

    fn incomplete_run_error(&self, error: anyhow::Error) -> anyhow::Error {
        status_line::clear();
        let path = self.directory.path().display();
        error.context(format!("the run did not complete; its files are in {path}"))
    }
}

/// Returns `text` as an error. After SIGTERM ("terminated") or another signal, its type is [`Interrupted`].
fn stop_error(run_end: &RunEnd, text: String) -> anyhow::Error {
    match (run_end.is_interrupted, text.starts_with("terminated")) {
        (true, true) => anyhow::Error::new(Interrupted("terminated")).context(text),
        (true, false) => anyhow::Error::new(Interrupted("interrupted")).context(text),
        (false, _) => anyhow::Error::msg(text),
    }
}

/// Reads and checks a history. Also runs the suite's checker commands, unless `command_findings` has their results.
fn check_history(
    directory: &RunDirectory,
    plan: &Plan,
    command_findings: Option<&[Finding]>,
    time_budget: Duration,
) -> Result<(History, Vec<Finding>)> {
    let file = directory.history();
    let history = checking::read_history(&file)?;
    let timer = TimeBudget::start(time_budget);
    let findings =
        checking::check_with_commands(plan, command_findings, &history, &file, timer.budget());
    Ok((history, findings))
}

/// Writes the reports of a run, and returns its summary.
pub fn write_reports(
    directory: &RunDirectory,
    info: &RunInfo,
    plan: &Plan,
    history: &History,
    findings: &[Finding],
) -> Result<Summary> {
    results::render_with_known(directory, info, history, findings, &plan.suite.known_failures)
        .context("failed to write the report")
}
