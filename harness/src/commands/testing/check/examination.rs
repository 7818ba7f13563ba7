//! Reads and checks one history for `schism check`, and guards against wrong verdicts from doubtful input: truncated
//! files, ignored fields, or timestamps that contradict the line order. Such a doubt becomes a warning, an error, or a
//! *gap*: a reason why the verdict is unknown unless the user waives it.

use std::collections::HashMap;
use std::path::Path;
use std::time::Instant;

use checker::{
    CheckSettings, Finding, Format, Function, History, Order, Property, Reason, Ruling, Undecided,
};
use itertools::Itertools as _;
use results::known::KnownOutcome;
use results::printable::one_line;
use run::pipeline::TimeBudget;
use store_cli::{Failure, OutputGuard, bail_usage};

use super::arguments::CheckArguments;
use super::history_result::HistoryResult;
use super::reading::{self, TimedHistory};
use super::selection::{self, SelectedFindings};
use super::source::HistorySource;
use super::{QUOTED_INPUT_CHARS_MAX, certificate, exporting, pictures};
use crate::options::RecordedRun;
use crate::output::print_error;

/// The checker name of the finding that reports the gaps caused by input files.
const INPUT_FINDING: &str = "input";

/// The warning for a history that has a violation in line order, but none in timestamp order.
const TIMESTAMP_ORDER_WARNING: &str = "timestamps contradict the line order, as when the logs of several clients are \
    concatenated: checked in timestamp order";

struct HistoryCheck<'a> {
    path: &'a Path,
    source: &'a HistorySource,
    /// The saved run that the history belongs to, if any. Its plan decides which checkers apply.
    run: Option<&'a RecordedRun>,
    arguments: &'a CheckArguments,
    /// Keeps output files from overwriting the input files.
    guard: OutputGuard,
    warnings: Vec<String>,
    gaps: Vec<Undecided>,
    /// What the report lists as not checked. Unlike `gaps`, these do not change the verdict.
    not_checked: Vec<String>,
}

pub(super) fn check_history<'a>(
    path: &'a Path,
    arguments: &CheckArguments,
) -> Result<HistoryResult<'a>, Failure> {
    let source = HistorySource::find(path).map_err(Failure::usage)?;
    let needs_plan = arguments.named_properties.is_empty();
    // If the user names the properties to check, a saved run that lacks its plan is checked as a bare history.
    let run = source.run.as_ref().filter(|run| needs_plan || run.plan_file().exists());
    if let Some(option) = run.and(arguments.option_conflicting_with_plan()) {
        bail_usage!(
            "{option} does not apply to {}, because its plan decides that; name its history.jsonl to check \
             that without the plan",
            path.display()
        );
    }
    let waivers = &arguments.waive.waivers;
    // A run may lack its history, for example because the file held secrets. Then report its saved findings.
    if !arguments.needs_history()
        && let Some(findings) = run.and_then(RecordedRun::findings_without_history)
    {
        let selected = selection::select_properties(findings, &arguments.properties());
        return Ok(HistoryResult::new(path, selected.map_err(Failure::usage)?, waivers));
    }
    let mut check = HistoryCheck {
        path,
        source: &source,
        run,
        arguments,
        guard: OutputGuard::new(source.files.iter().chain(&source.ignored_files)),
        warnings: Vec::new(),
        gaps: Vec::new(),
        not_checked: Vec::new(),
    };
    let (history, selected) = check.read_and_check()?;
    let plan = run.and_then(|run| run.load_plan_for_check().ok());
    let all_waivers = plan.iter().flat_map(|plan| &plan.suite.waive).chain(waivers);
    let result = HistoryResult::new(path, selected, &all_waivers.cloned().collect_vec());
    // `known_failures` are the bugs that the suite expects. A *symptom* groups the anomalies that look like one bug.
    let known_failures = plan.as_ref().map(|plan| &plan.suite.known_failures);
    let symptoms = results::Symptom::all(&result.findings, Some(&history), /* known */ None);
    Ok(HistoryResult {
        symptoms: Some(symptoms),
        faults: history.faults(),
        known: known_failures.and_then(|known| {
            KnownOutcome::of_run(known, &result.findings, /* is_interrupted */ false)
        }),
        warnings: check.warnings,
        ..result
    })
}

impl HistoryCheck<'_> {
    fn read_and_check(&mut self) -> Result<(History, SelectedFindings), Failure> {
        if let Some(path) = &self.arguments.certificate {
            certificate::ensure_safe_to_write(&self.guard, path).map_err(Failure::usage)?;
        }
        let mut timed = self.read(Order::Recorded).map_err(Failure::usage)?; // In line order.
        self.record_input_problems(&timed.history);
        // A *certificate* is a saved proof of a verdict. With `--verify`, it is checked in place of a new search.
        let mut selected = if let Some(path) = &self.arguments.verify {
            certificate::verify(&timed.history, path, self.run).map_err(Failure::usage)?
        } else {
            self.check(&mut timed)?
        };
        if let Some(first) = self.gaps.first() {
            let finding = Finding::unknown(INPUT_FINDING, first);
            selected.findings.push(finding.with_undecided(self.gaps.clone()));
        }
        selected.not_checked.append(&mut self.not_checked);
        selected.not_checked.extend(results::batch::Scope::not_checked_in(&timed.history));
        Ok((timed.history, selected))
    }

    fn read(&self, order: Order) -> anyhow::Result<TimedHistory> {
        let CheckArguments { format, tuples, .. } = *self.arguments;
        let timed =
            reading::read(order, &self.source.files, format.map(Format::from), tuples.into())?;
        let history = self.arguments.normalize_history(timed.history, self.run.is_some());
        Ok(TimedHistory { history, ..timed })
    }

    fn warn(&mut self, warning: String) {
        let line = format!("warning: {}: {warning}", self.path.display());
        print_error(&one_line(&line, QUOTED_INPUT_CHARS_MAX));
        self.warnings.push(warning);
    }

    fn record_input_problems(&mut self, history: &History) {
        let input = history.input();
        input.warnings.iter().for_each(|warning| self.warn(warning.clone()));
        self.gaps.extend(input.truncation.iter().map(|why| Reason::IncompleteHistory.because(why)));
        let source = self.source;
        // A report of etcd's robustness tests has several files per client. If one with events is unread, it is a gap.
        for file in &source.ignored_files {
            let warning = format!("{} is empty or was not read", file.display());
            if self.path.is_dir() && HistorySource::is_etcd_event_file(file) {
                self.gaps.push(Reason::IncompleteHistory.because(&warning));
            } else {
                self.not_checked.push(file.display().to_string());
            }
            self.warn(warning);
        }
    }

    fn check(&mut self, timed: &mut TimedHistory) -> Result<SelectedFindings, Failure> {
        let (start, budget) =
            (Instant::now(), TimeBudget::start(self.arguments.checkers.time_budget));
        let settings = self.arguments.checker_settings(budget.budget());
        let mut selected = selection::check(self.run, &timed.history, self.arguments, &settings)?;
        if timed.history.times_go_back() {
            self.check_in_time_order(timed, &mut selected, &settings)?;
        }
        let duration = start.elapsed();
        if self.run.is_none() && is_violated(&selected) {
            self.reject_ambiguous_fields(&timed.history)?;
        }
        if is_violated(&selected)
            && let Some(warning) = checker::mixed_types(&timed.history)
        {
            self.warn(warning);
        }
        self.not_checked.extend(self.unchecked_cas_note(&timed.history, &selected));
        self.write_files(&timed.history, &mut selected, &settings).map_err(Failure::usage)?;
        if self.arguments.stats {
            print_error(&timed.stats(duration));
        }
        Ok(selected)
    }

    /// Checks the history again in timestamp order. A violation counts only if both orders have one. If only line order
    /// has one, the sorted history and its findings replace `timed` and `selected`.
    fn check_in_time_order(
        &mut self,
        timed: &mut TimedHistory,
        selected: &mut SelectedFindings,
        settings: &CheckSettings,
    ) -> Result<(), Failure> {
        let not_checked = "the order of the timestamps, which contradicts that of the lines";
        if !is_violated(selected) && !may_be_concatenated(&timed.history) {
            self.not_checked.push(not_checked.to_owned());
            return Ok(());
        }
        let sorted = match self.read(Order::Times) {
            Ok(sorted) => sorted,
            Err(error) if is_violated(selected) => {
                return Err(Failure::usage(error.context(
                    "the history has a violation in line order, but its timestamps contradict that order, as when \
                     the logs of several clients are concatenated",
                )));
            }
            Err(_) if reading::can_reread(&self.source.files) => {
                self.not_checked.push(not_checked.to_owned());
                return Ok(());
            }
            Err(error) => {
                let reason = format!("timestamps contradict the line order: {error}");
                self.gaps.push(Reason::AmbiguousOrder.because(reason));
                return Ok(());
            }
        };
        let in_time_order = selection::check(self.run, &sorted.history, self.arguments, settings)?;
        let anomaly = in_time_order.findings.iter().flat_map(|finding| &finding.anomalies).next();
        match (is_violated(selected), anomaly) {
            (true, None) => {
                (*timed, *selected) = (sorted, in_time_order);
                self.warn(TIMESTAMP_ORDER_WARNING.to_owned());
            }
            (false, Some(anomaly)) => self.gaps.push(Reason::AmbiguousOrder.because(format!(
                "the history has no violation in line order, but one in timestamp order: {}",
                anomaly.name
            ))),
            _ => {}
        }
        Ok(())
    }

    /// Fails if a field that the parser has ignored may explain the violation. Otherwise warns about ignored fields.
    fn reject_ambiguous_fields(&mut self, history: &History) -> Result<(), Failure> {
        let (input, files) = (history.input(), &self.source.files);
        let fields = if input.has_unexamined_fields && reading::can_reread(files) {
            let reader = reading::open(files).map_err(Failure::usage)?;
            checker::format::ignored_fields(reader).map_err(Failure::usage)?
        } else {
            input.ignored_fields.clone()
        };
        let quote = |name: &str| format!("`{}`", one_line(name, 100));
        let ambiguous = fields.iter().filter(|field| field.is_ambiguous);
        if let Some(field) = ambiguous.min_by_key(|field| field.line) {
            bail_usage!(
                "{} would be invalid, but its field {} (first on line {}) is ignored, and may hold the outcome, result \
                 or key of an operation. Record that as docs/reference/histories.md says, or remove the field",
                self.path.display(),
                quote(&field.name),
                field.line
            );
        }
        let ignored = fields.iter().filter(|field| field.name != "index");
        let names = ignored.map(|field| quote(&field.name)).join(", ");
        if !names.is_empty() {
            self.warn(format!("these fields were ignored: {names}"));
        }
        Ok(())
    }

    /// Returns a "not checked" note if the linearizability check has ignored failed compare-and-sets.
    fn unchecked_cas_note(&self, history: &History, selected: &SelectedFindings) -> Option<String> {
        let ledger = history.ledger();
        let is_failed_cas = |op| *ledger.function(op) == Function::Cas && ledger.was_declined(op);
        let mut checkers = selected.findings.iter().map(|finding| &finding.checker);
        let is_skipped = self.run.is_none()
            && !self.arguments.failed_cas_observes
            && checkers.any(|name| *name == Property::Linearizability.name())
            && ledger.functions().contains(&Function::Cas)
            && ledger.entries().iter().any(is_failed_cas);
        let note =
            "whether each failed compare-and-set found another value (--failed-cas-observes)";
        is_skipped.then(|| note.to_owned())
    }

    fn write_files(
        &self,
        history: &History,
        selected: &mut SelectedFindings,
        settings: &CheckSettings,
    ) -> anyhow::Result<()> {
        let arguments = self.arguments;
        if let Some(path) = &arguments.export {
            exporting::export(history, path, &self.guard)?;
        }
        if let Some(path) = &arguments.certificate {
            // An export may have created the file meanwhile.
            certificate::ensure_safe_to_write(&self.guard, path)?;
            let property =
                arguments.certified_property()?.unwrap_or_else(|| checker::usual_property(history));
            let property = property.applied_to(history);
            let gap = certificate::issue(history, property, settings, &selected.findings, path)?;
            selected.findings.extend(gap);
        }
        if let Some(directory) = &arguments.pictures {
            let drawn = pictures::draw(history, &selected.findings, directory, &self.guard)?;
            print_error(&format!("{drawn} drawn into {}", directory.display()));
        }
        Ok(())
    }
}

fn is_violated(selected: &SelectedFindings) -> bool {
    Ruling::of_findings(&selected.findings).is_violated
}

/// Whether `history` may be a concatenation of client logs: at some line, it splits into parts that share no process.
fn may_be_concatenated(history: &History) -> bool {
    let entries = history.ledger().entries();
    let last: HashMap<_, _> = entries.iter().map(|op| (op.process, op.invoked)).collect();
    let mut latest_invocation = 0;
    entries.iter().tuple_windows().any(|(entry, next)| {
        latest_invocation = last[&entry.process].max(latest_invocation);
        latest_invocation < next.invoked
    })
}
