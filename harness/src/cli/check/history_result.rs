//! The result of `schism check` for one history.

use std::path::Path;

use checker::{FaultWindow, Finding, Verdict};
use results::Symptom;
use results::known::KnownOutcome;
use serde::Serialize;

use crate::cli::result::Reporter;

/// The result for one history, as `--json` prints it.
#[derive(Serialize)]
pub(super) struct HistoryResult<'a> {
    pub(super) history: &'a Path,
    pub(super) verdict: Verdict,
    pub(super) findings: Vec<Finding>,
    /// The faults that the history names.
    #[serde(skip)]
    pub(super) faults: Vec<FaultWindow>,
    /// The distinct failures, if the history was read.
    #[serde(skip)]
    pub(super) symptoms: Option<Vec<Symptom>>,
    /// The limits that a run has recorded.
    #[serde(skip)]
    pub(super) not_checked: Vec<String>,
    /// How the findings match the known failures of a run.
    #[serde(skip)]
    pub(super) known: Option<KnownOutcome>,
    /// What was repaired or skipped in its file.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) warnings: Vec<String>,
    /// Why the history was not checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) error: Option<String>,
}

impl HistoryResult<'_> {
    pub(super) fn of(history: &Path, verdict: Verdict, warnings: Vec<String>) -> HistoryResult<'_> {
        HistoryResult {
            history,
            verdict,
            findings: Vec::new(),
            faults: Vec::new(),
            symptoms: None,
            known: None,
            not_checked: Vec::new(),
            warnings,
            error: None,
        }
    }

    pub(super) fn add_to(&self, reporter: &mut Reporter) {
        // An unread file is no case, because no retry could clear that.
        if let Some(error) = &self.error {
            let call = &mut reporter.recorder.call;
            let errors = call.error.take().into_iter().chain([secrets::mask(error)]);
            call.error = Some(itertools::join(errors, "; "));
            return;
        }
        let mut case = reporter.case("histories", &self.history.to_string_lossy(), self.verdict);
        match &self.symptoms {
            Some(symptoms) => case.explain_symptoms(&self.findings, symptoms),
            None => case.explain_findings(&self.findings),
        }
        reporter.collect(&self.findings, self.known.as_ref(), false);
        case.scope.not_checked.extend(self.not_checked.iter().cloned());
        reporter.add(case);
    }
}
