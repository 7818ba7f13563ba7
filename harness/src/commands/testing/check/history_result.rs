//! The result of `schism check` for one history, as text, JSON and a test case. A *gap* is something that the checkers
//! could not decide. It makes the verdict unknown, unless a *waiver* (`--waive`) accepts it.

use std::path::Path;

use checker::{FaultWindow, Finding, Gap, Ruling, Verdict, Waiver, WaiverSyntax};
use results::known::KnownOutcome;
use results::printable::one_line;
use results::{Symptom, gaps};
use serde::Serialize;

use super::MESSAGE_CHARS;
use super::selection::SelectedFindings;
use crate::output::{Reporter, style};

/// The result for one history, as `--json` prints it.
#[derive(Serialize)]
pub(super) struct HistoryResult<'a> {
    pub(super) history: &'a Path,
    pub(super) verdict: Verdict,
    pub(super) findings: Vec<Finding>,
    /// The time windows of the faults that the history records.
    #[serde(skip)]
    pub(super) faults: Vec<FaultWindow>,
    /// The distinct failures, if the history was read.
    #[serde(skip)]
    pub(super) symptoms: Option<Vec<Symptom>>,
    /// For each gap, how to close it and how to waive it.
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
    /// Applies `waivers` to the findings, and derives the verdict from the rest.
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

    /// Renders the path, the verdict, the findings and the gaps for a terminal.
    pub(super) fn text(&self) -> String {
        let path = one_line(&self.history.to_string_lossy(), MESSAGE_CHARS);
        let findings = results::findings_text(&self.findings, &self.faults, style());
        let scope = Ruling::of(false, self.not_checked.iter().map(Gap::scope), &[]);
        let scope = gaps::text(&scope, WaiverSyntax::Option, style());
        format!("{path}\n{findings}{}{scope}", if scope.is_empty() { "" } else { "\n" })
    }

    /// Renders the result of `--verify`, whose first finding is named after the certificate's property.
    pub(super) fn verification_text(&self) -> String {
        let (path, property) = (self.history.display(), &self.findings[0].checker);
        let (verdict, gaps) = (self.verdict, self.gaps_text());
        let text =
            format!("The certificate is verified: {path} is {verdict} ({property}).\n{gaps}");
        text.trim_end().to_owned()
    }

    /// Renders the open and waived gaps, for `--verify` and `--normalized`, whose main output omits them.
    pub(super) fn gaps_text(&self) -> String {
        gaps::text(&Ruling::of_findings(&self.findings), WaiverSyntax::Option, style())
    }

    pub(super) fn add_to(&self, reporter: &mut Reporter) {
        // An unreadable file is an error of the command. As a failed test case, a corrected rerun could not clear it.
        if let Some(error) = &self.error {
            let call = &mut reporter.recorder.invocation;
            let errors = call.error.take().into_iter().chain([secrets::mask(error)]);
            call.error = Some(itertools::join(errors, "; "));
            return;
        }
        let mut case =
            reporter.new_case("histories", &self.history.to_string_lossy(), self.verdict);
        match &self.symptoms {
            Some(symptoms) => case.explain_symptoms(&self.findings, symptoms),
            None => case.explain_findings(&self.findings),
        }
        reporter.keep_for_snapshot(&self.findings, self.known.as_ref(), false);
        case.scope.not_checked.extend(self.not_checked.iter().cloned());
        reporter.add(case);
    }
}
