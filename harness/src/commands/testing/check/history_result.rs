//! The result of `schism check` for one history, as text, JSON and a JUnit test case. A *finding* is one checker's
//! result. A *gap* is something that it could not decide, which makes the verdict unknown unless `--waive` accepts it.
//! A `Ruling` is a verdict with its gaps. `WaiverSyntax::Option` makes advice name `--waive`, not a suite's key.

use std::path::Path;

use checker::{FaultWindow, Finding, Gap, Ruling, Verdict, Waiver, WaiverSyntax};
use results::known::KnownOutcome;
use results::printable::one_line;
use results::{Symptom, gaps};
use serde::Serialize;

use super::QUOTED_INPUT_CHARS_MAX;
use super::selection::SelectedFindings;
use crate::output::{Reporter, style};

#[derive(Serialize)]
pub(super) struct HistoryResult<'a> {
    pub(super) history: &'a Path,
    pub(super) verdict: Verdict,
    pub(super) findings: Vec<Finding>,
    /// The time windows of the faults that the history records.
    #[serde(skip)]
    pub(super) faults: Vec<FaultWindow>,
    /// The distinct kinds of violations among the findings. `None` if the history's operations were not read.
    #[serde(skip)]
    pub(super) symptoms: Option<Vec<Symptom>>,
    /// For each gap, advice on how to make it decidable, and the `--waive` option that accepts it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) remedies: Vec<String>,
    /// The properties that were not checked, because neither the options nor the run's plan ask for them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) not_checked: Vec<String>,
    /// How the findings match the `known-failures` (expected violations) of the run's suite.
    #[serde(skip)]
    pub(super) known: Option<KnownOutcome>,
    /// What the parser has repaired or skipped in the history's file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) warnings: Vec<String>,
    /// Why the history was not checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) error: Option<String>,
}

impl HistoryResult<'_> {
    /// Marks the gaps that `waivers` accept, and derives the verdict from the violations and the remaining gaps.
    pub(super) fn new<'a>(
        history: &'a Path,
        selected: SelectedFindings,
        waivers: &[Waiver],
    ) -> HistoryResult<'a> {
        let SelectedFindings { mut findings, not_checked } = selected;
        for finding in findings.as_mut_slice() {
            finding.waive(waivers);
        }
        let ruling = Ruling::of_findings(&findings);
        let needs_remedies = !ruling.is_violated && !findings.is_empty();
        let undecided = if needs_remedies { &ruling.undecided[..] } else { &[] };
        HistoryResult {
            history,
            verdict: ruling.verdict(),
            findings,
            faults: Vec::new(),
            symptoms: None,
            remedies: gaps::remedies(undecided, WaiverSyntax::Option),
            known: None,
            not_checked,
            warnings: Vec::new(),
            error: None,
        }
    }

    pub(super) fn text(&self) -> String {
        let path = one_line(&self.history.to_string_lossy(), QUOTED_INPUT_CHARS_MAX);
        let findings = results::findings_text(&self.findings, &self.faults, style());
        // `Gap::scope` marks a check that nobody asked for. It is listed, but does not affect the verdict.
        let skipped = self.not_checked.iter().map(Gap::scope);
        let ruling = Ruling::of(/* is_violated */ false, skipped, /* waivers */ &[]);
        let footer = gaps::text(&ruling, WaiverSyntax::Option, style());
        format!("{path}\n{findings}{}{footer}", if footer.is_empty() { "" } else { "\n" })
    }

    /// Renders the result of `--verify`, which checks a *certificate*: a saved proof of the verdict for one property.
    pub(super) fn verification_text(&self) -> String {
        let (path, property) = (self.history.display(), &self.findings[0].checker);
        let (verdict, gaps) = (self.verdict, self.unknown_reasons_text());
        let assumption = &self.findings[0].summary;
        let text = format!(
            "The certificate is verified: {path} is {verdict} ({property}); {assumption}.\n{gaps}"
        );
        text.trim_end().to_owned()
    }

    /// Renders all gaps, waived or not, for `--verify` and `--normalized` (brief JSON), whose main output omits them.
    pub(super) fn unknown_reasons_text(&self) -> String {
        gaps::text(&Ruling::of_findings(&self.findings), WaiverSyntax::Option, style())
    }

    pub(super) fn add_to(&self, reporter: &mut Reporter) {
        // Report an unreadable file as an error of the command, not as a failed test case. Results of several commands
        // are merged, so a failed case would remain even after a rerun with the correct file.
        if let Some(error) = &self.error {
            let invocation = &mut reporter.recorder.invocation;
            let errors = invocation.error.take().into_iter().chain([secrets::mask(error)]);
            invocation.error = Some(itertools::join(errors, "; "));
            return;
        }
        let mut case =
            reporter.new_case("histories", &self.history.to_string_lossy(), self.verdict);
        match &self.symptoms {
            Some(symptoms) => case.explain_symptoms(&self.findings, symptoms),
            None => case.explain_findings(&self.findings),
        }
        let is_incomplete = false;
        reporter.keep_for_snapshot(&self.findings, self.known.as_ref(), is_incomplete);
        case.scope.not_checked.extend(self.not_checked.iter().cloned());
        reporter.add(case);
    }
}
