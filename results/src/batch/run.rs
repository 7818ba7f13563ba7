//! One run of a batch, or one case of another command, as its record and its reports show it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use checker::{Finding, Ruling, Verdict, WaiverSyntax};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};

use super::groups::fingerprint;
use super::{MESSAGE_CHARS, NAME_CHARS, Scope, Status};
use crate::counterexample::explanation;
use crate::known::KnownOutcome;
use crate::report::verdict_text::{AS_JSON, in_full};
use crate::run::command::CommandResult;
use crate::run::exercised::Exercised;
use crate::run::phrases;
use crate::run::summary::Summary;
use crate::run::symptom::Symptom;
use crate::text::plain::{Style, shorten};
use crate::text::{gaps, quantity, wording};

/// Largest number of characters of the findings and witnesses of a run.
const DETAILS_CHARS: usize = 8_000;
/// Largest number of distinct failures of a run that are listed.
const ANOMALIES_MAX: usize = 20;

/// A run that was started, or a case: a part of another command's result, such as a cell of a sweep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Run {
    /// Name of the suite.
    pub suite: String,
    /// Random seed. It is 0 for a case without one.
    pub seed: u64,
    /// What became of the run.
    pub status: Status,
    /// Why the run is not valid, in a sentence or two.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// The findings that are not valid, with their first witnesses, as plain text.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub details: String,
    /// Time from the start of its process to the end, in milliseconds.
    #[serde(default)]
    pub duration_ms: u64,
    /// The file of the suite, unless it is embedded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The run directory, if it is kept. A relative path starts at the working directory of the command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<PathBuf>,
    /// The command that repeats the run.
    pub repeat: String,
    /// What the run has exercised, if it was checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub exercised: Option<Exercised>,
    /// The command, such as `sweep`, unless it is `run`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
    /// The name of a case. A run is named after its seed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub case: Option<String>,
    /// Equal for the runs of a suite that failed in the same way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fingerprint: Option<String>,
    /// Its first distinct failures, with the known ones last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub anomalies: Vec<Symptom>,
    /// The names of the [reasons](checker::Reason) for which something is undecided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<String>,
    /// The unknown attempts before this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub retried: Vec<Run>,
    /// What the status covers.
    #[serde(flatten)]
    pub scope: Scope,
}

impl Run {
    /// Name of the file in a run directory with all that its process printed.
    pub const OUTPUT: &str = "output.log";

    /// Returns a run without a message, duration, file or directory.
    pub fn new(suite: &str, seed: u64, status: Status, repeat: &str) -> Run {
        let (suite, repeat) = (suite.to_owned(), repeat.to_owned());
        let (message, details) = (String::new(), String::new());
        Run {
            suite,
            seed,
            status,
            message,
            details,
            duration_ms: 0,
            file: None,
            directory: None,
            repeat,
            exercised: None,
            command: None,
            case: None,
            fingerprint: None,
            anomalies: Vec::new(),
            reasons: Vec::new(),
            retried: Vec::new(),
            scope: Scope::default(),
        }
    }

    /// Returns the case of the user's command in a run of `schism up`, if it had one.
    pub fn of_command(summary: &Summary, findings: &[Finding]) -> Option<Run> {
        let command = summary.command.as_ref()?;
        let info = &summary.run;
        let status = match command.verdict() {
            Verdict::Valid => Status::Passed,
            verdict => verdict.into(),
        };
        let mut case = Run::new(&info.suite, info.seed, status, &info.repeat);
        case.case = Some(command.name());
        if !command.has_passed() {
            case.message = command.sentence();
        }
        if summary.sole_command().is_some() {
            case.duration_ms = summary.duration_ms;
            case.scope.waived = Ruling::of_findings(findings).waived;
            case.scope.not_checked.clone_from(&summary.not_checked);
            case.scope
                .not_checked
                .push(format!("{}, because no workload ran", CommandResult::NOT_CHECKED));
        }
        Some(case)
    }

    /// Sets the scope of a checked run and, unless it is valid, the message and the details.
    pub fn explain(&mut self, summary: &Summary, findings: &[Finding]) {
        self.scope = Scope::of(summary, findings);
        self.exercised.clone_from(&summary.exercised);
        self.describe(findings, Some(summary));
        self.identify(findings, &summary.anomalies);
        if summary.run.interrupted {
            self.message = shorten(&phrases::meaning_of_run(summary, findings), MESSAGE_CHARS);
            if summary.verdict != Verdict::Invalid {
                // Many checkers say only that the end of the run is missing.
                self.details.clear();
                self.fingerprint = None;
            }
        }
    }

    /// Sets the scope, the message and the details from findings that belong to no run.
    pub fn explain_findings(&mut self, findings: &[Finding]) {
        self.explain_symptoms(findings, &Symptom::all(findings, None, None));
    }

    /// Does what [`Run::explain_findings`] does, with the `symptoms` that a history adds facts to.
    pub fn explain_symptoms(&mut self, findings: &[Finding], symptoms: &[Symptom]) {
        self.scope = Scope::of_findings(findings);
        self.describe(findings, None);
        self.identify(findings, symptoms);
    }

    /// Takes the status, the reasons and the gaps from `ruling`. Unless there is a violation, which the caller
    /// describes, it also sets the message and the details.
    pub fn apply_ruling(&mut self, ruling: &Ruling, syntax: WaiverSyntax) {
        self.status = ruling.verdict().into();
        self.reasons = ruling
            .undecided
            .iter()
            .map(|it| it.reason)
            .sorted()
            .dedup()
            .map(|it| it.to_string())
            .collect();
        self.scope.not_checked.clone_from(&ruling.not_checked);
        self.scope.waived.clone_from(&ruling.waived);
        if self.status == Status::Unknown {
            self.message = shorten(&ruling.undecided.iter().join("; "), MESSAGE_CHARS);
            self.details = gaps::remedies(&ruling.undecided, syntax).join("\n");
        }
    }

    /// Applies the suite's known failures to an [explained](Run::explain) run: only what they do not list fails it.
    pub fn apply_known_failures(&mut self, summary: &Summary, findings: &[Finding]) {
        if let Some(known) = &summary.known
            && self.status == Status::Invalid
            && known.occurred().next().is_some()
        {
            self.status = known.conclusion.into();
            let unlisted = known.unexpected_findings(findings);
            self.describe(&unlisted, Some(summary));
            self.identify(&unlisted, &summary.anomalies);
            if summary.run.interrupted && self.status != Status::Invalid {
                self.status = Status::CutShort;
                self.message = "The run was interrupted after only known failures.".into();
            }
        }
        self.set_known(summary.known.as_ref());
        let entries = crate::known::suggest(&summary.unlisted(findings));
        self.details.extend(entries.map(|it| format!("\n\n{}", it.trim_end())));
    }

    /// Records the known failures. A valid run in which one occurred becomes [`Status::Known`].
    pub fn set_known(&mut self, known: Option<&KnownOutcome>) {
        self.scope.known = known.cloned();
        if self.status == Status::Valid && self.scope.known_failures().next().is_some() {
            self.status = Status::Known;
        }
    }

    /// Sets the message and the details from the worst of `findings`.
    fn describe(&mut self, findings: &[Finding], run: Option<&Summary>) {
        let (faults, contexts) = run.map_or_default(|it| (&*it.faults, &*it.contexts));
        let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
        if verdict == Verdict::Valid {
            self.message.clear();
            self.details.clear();
            return;
        }
        let worst: Vec<_> = findings.iter().filter(|it| it.verdict() == verdict).cloned().collect();
        let mut message = explanation::meaning(verdict, findings, faults)
            + &explanation::extent(findings, faults, contexts);
        if let Some(first) = worst.first().filter(|it| it.anomalies.is_empty()) {
            message =
                format!("{message} {}: {}", wording::checker(first), first.summary_with_reasons());
        }
        let syntax = run.map_or(WaiverSyntax::Option, Summary::waiver_syntax);
        let text = in_full(&worst, faults, contexts, AS_JSON, syntax, Style::PLAIN);
        self.message = shorten(&message, MESSAGE_CHARS);
        self.details = shorten(text.trim_end(), DETAILS_CHARS);
    }

    /// Sets the fields that say what has failed.
    fn identify(&mut self, findings: &[Finding], symptoms: &[Symptom]) {
        let verdict = Verdict::worst(findings.iter().map(Finding::verdict));
        let worst: Vec<_> = findings.iter().filter(|it| it.verdict() == verdict).cloned().collect();
        let unlisted = symptoms.iter().filter(|it| !it.known).map(|it| &it.signature);
        self.fingerprint = (verdict != Verdict::Valid).then(|| fingerprint(unlisted, &worst));
        self.anomalies = symptoms.iter().take(ANOMALIES_MAX).cloned().collect();
        let reasons: BTreeSet<_> = findings.iter().flat_map(Finding::reasons).collect();
        self.reasons = reasons.iter().map(ToString::to_string).collect();
    }

    /// Whether it has passed, but only in a retry.
    pub fn is_flaky(&self) -> bool {
        self.status.is_success() && !self.retried.is_empty()
    }

    /// Says why it was retried: `2 unknown attempts: fault-without-effect`.
    pub fn retries(&self) -> Option<String> {
        let reasons = self.retried.iter().flat_map(|it| &it.reasons).unique().join(", ");
        let attempts = quantity::counted(self.retried.len() as u64, "unknown attempt");
        (!self.retried.is_empty()).then(|| format!("{attempts}: {reasons}"))
    }

    /// Names what was tested: `smoke`, or `bench smoke`.
    pub fn subject(&self) -> String {
        match &self.command {
            None => self.suite.clone(),
            Some(command) if self.suite.is_empty() => command.clone(),
            Some(command) => format!("{command} {}", self.suite),
        }
    }

    /// Names the run among those of its subject: `seed 7`.
    pub(super) fn name(&self) -> String {
        self.case
            .as_ref()
            .map_or_else(|| format!("seed {}", self.seed), |it| shorten(it, NAME_CHARS))
    }

    /// Names the run: `smoke, seed 7`.
    pub fn title(&self) -> String {
        format!("{}, {}", shorten(&self.subject(), NAME_CHARS), self.name())
    }

    /// Returns the result in a line: `valid      smoke, seed 7 (31.0 s)`.
    pub fn line(&self) -> String {
        let took = quantity::duration(self.duration_ms);
        let retries = self.retries().map_or_default(|it| format!(", after {it}"));
        format!("{:<9}  {} ({took}){retries}", self.status.word(), self.title())
    }

    /// Returns the message, in a limited length.
    pub(super) fn short_message(&self) -> String {
        shorten(&self.message, MESSAGE_CHARS)
    }

    /// Returns the details, in a limited length.
    pub(super) fn short_details(&self) -> String {
        shorten(&self.details, DETAILS_CHARS)
    }

    /// Returns the file that tells how far the run got, if the run was not completed and is kept.
    pub(super) fn output(&self) -> Option<PathBuf> {
        let is_incomplete = matches!(self.status, Status::Error | Status::CutShort);
        self.directory.as_ref().filter(|_| is_incomplete).map(|path| path.join(Run::OUTPUT))
    }

    /// Returns the message, the details if asked for, the files that are kept, and last the command that repeats the run.
    pub fn failure_text(&self, with_details: bool) -> String {
        let is_detailed = with_details && !self.details.is_empty();
        let details = is_detailed.then(|| format!("\n{}\n", self.short_details()));
        let files = self.directory.as_ref().map(|path| format!("Files   {}", path.display()));
        let output = self.output().map(|path| format!("Output  {}", path.display()));
        let repeat = format!("Repeat  {}", self.repeat);
        let lines = [Some(self.short_message()), details, files, output, Some(repeat)];
        let text = lines.into_iter().flatten().collect::<Vec<_>>().join("\n");
        crate::text::plain::replace_control_characters(&text)
    }
}
