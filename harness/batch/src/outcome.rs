//! The result of a finished run, as read by commands that make many runs, such as `shrink` and `sweep`.

use std::path::PathBuf;
use std::time::Duration;

use checker::{Anomaly, Finding, Signature, Verdict};
use itertools::Itertools as _;
use results::Symptom;
use results::known::KnownOutcome;

/// The result of a run that has a verdict. A *known failure* is a violation that the suite lists as expected.
#[derive(Clone, Debug)]
pub struct RunOutcome {
    /// The verdict of the run. A known failure counts here like any other violation.
    pub verdict: Verdict,
    /// The findings of each checker.
    pub findings: Vec<Finding>,
    /// The distinct kinds of failure. Each has a *signature* (checker, anomaly type, details) to match it across runs.
    pub symptoms: Vec<Symptom>,
    /// Which known failures occurred, and the verdict without them.
    pub known_failures: Option<KnownOutcome>,
    /// Number of operations of all clients.
    pub operations: u64,
    /// Time from the start of the run's child process to its exit.
    pub took: Duration,
    /// The directory with the run's history and reports.
    pub directory: PathBuf,
}

/// Returns a signature for each distinct pair of checker and anomaly type in `findings`. The details are left empty.
pub fn anomaly_kinds(findings: &[Finding]) -> Vec<Signature> {
    let symptoms = Symptom::all(findings, /* history */ None, /* known failures */ None);
    let signatures = symptoms.into_iter().map(|symptom| symptom.signature);
    signatures.map(|full| Signature::new(&full.checker, &full.anomaly)).unique().collect()
}

impl RunOutcome {
    /// Returns the verdict that remains if the suite's known failures are ignored.
    pub fn verdict_ignoring_known(&self) -> Verdict {
        self.known_failures.as_ref().map_or(self.verdict, |known| known.conclusion)
    }

    /// Returns the findings that remain if the suite's known failures are ignored.
    pub fn unexpected_findings(&self) -> Vec<Finding> {
        let Some(known) = &self.known_failures else { return self.findings.clone() };
        known.unexpected_findings(&self.findings)
    }

    /// Returns the anomalies found by the checker `name`.
    pub fn anomalies_of(&self, name: &str) -> &[Anomaly] {
        let is_violated =
            |finding: &&Finding| finding.checker == name && finding.verdict() == Verdict::Invalid;
        self.findings.iter().find(is_violated).map_or(&[], |finding| &finding.anomalies)
    }
}
