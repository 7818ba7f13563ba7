//! Collects the findings (checker results) of a command. `--snapshot` compares them with a *snapshot*, a golden file.

use checker::Finding;
use clap::ValueEnum;
use results::Snapshot;
use results::known::KnownOutcome;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum SnapshotForm {
    Full,    // Each checker's verdict, and each anomaly with its counterexample.
    Outline, // Only the verdict and the kinds of anomalies.
}

#[derive(Default)]
pub(crate) struct CollectedFindings {
    pub(crate) findings: Vec<Finding>,
    /// How the findings match the suite's `known-failures` (its expected violations).
    known_failures: Option<KnownOutcome>,
    /// Whether a run or a search for bugs stopped early, so that findings may be missing.
    pub(crate) is_incomplete: bool,
}

impl CollectedFindings {
    pub(crate) fn add(&mut self, findings: &[Finding], known: Option<&KnownOutcome>) {
        self.findings.extend_from_slice(findings);
        match (&mut self.known_failures, known) {
            (Some(all), Some(known)) => all.merge(known),
            (None, _) => self.known_failures = known.cloned(),
            (Some(_), None) => {}
        }
    }

    /// Describes the incomplete checks, such as those with an unknown verdict. A new bug that only they could find
    /// would leave the snapshot unchanged. Known failures are ignored.
    pub(crate) fn not_checked(&self) -> Vec<String> {
        match &self.known_failures {
            Some(known) => Snapshot::not_checked(&known.unexpected_findings(&self.findings)),
            None => Snapshot::not_checked(&self.findings),
        }
    }

    pub(crate) fn snapshot(&self, form: SnapshotForm) -> Snapshot {
        match form {
            SnapshotForm::Full => Snapshot::full(&self.findings),
            SnapshotForm::Outline => {
                Snapshot::outline_with_known(&self.findings, self.known_failures.as_ref())
            }
        }
    }
}
