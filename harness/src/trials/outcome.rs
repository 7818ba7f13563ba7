//! The result of a run with a verdict, and the kinds of its anomalies.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use checker::{Anomaly, Finding, Verdict};
use results::known::KnownOutcome;

/// The result of a run.
#[derive(Clone, Debug)]
pub(crate) struct Outcome {
    /// Verdict of the run.
    pub(crate) verdict: Verdict,
    /// The findings of each checker.
    pub(crate) findings: Vec<Finding>,
    /// Which of the suite's known failures occurred.
    pub(crate) known: Option<KnownOutcome>,
    /// Number of operations of all clients.
    pub(crate) operations: u64,
    /// Time from the start of the process to its end.
    pub(crate) took: Duration,
    /// The directory of the run.
    pub(crate) directory: PathBuf,
}

/// The kind of an anomaly, by which it is recognised in other runs: its name, and the checker that
/// found it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Kind {
    pub(crate) checker: String,
    pub(crate) anomaly: String,
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", checker::display_name::anomaly(&self.anomaly), self.checker)
    }
}

/// Returns the kinds of anomalies in `findings`, each once, in their order.
pub(crate) fn kinds(findings: &[Finding]) -> Vec<Kind> {
    let mut kinds = Vec::new();
    for finding in findings.iter().filter(|finding| finding.verdict == Verdict::Invalid) {
        for anomaly in &finding.anomalies {
            let kind = Kind { checker: finding.checker.clone(), anomaly: anomaly.name.clone() };
            if !kinds.contains(&kind) {
                kinds.push(kind);
            }
        }
    }
    kinds
}

impl Outcome {
    /// Returns the verdict on everything but the known failures.
    pub(crate) fn conclusion(&self) -> Verdict {
        self.known.as_ref().map_or(self.verdict, |it| it.conclusion)
    }

    /// Returns the findings without the known failures.
    pub(crate) fn unlisted(&self) -> Vec<Finding> {
        self.known.as_ref().map_or_else(|| self.findings.clone(), |it| it.unlisted(&self.findings))
    }

    /// Returns whether an anomaly of this kind was found.
    pub(crate) fn shows(&self, kind: &Kind) -> bool {
        kinds(&self.findings).contains(kind)
    }

    /// Returns whether a node crashed with this [signature](checker::Crashes::signature).
    pub(crate) fn has_crash(&self, signature: &str) -> bool {
        let mut anomalies = self.findings.iter().flat_map(|it| &it.anomalies);
        anomalies.any(|it| checker::Crashes::signature(&it.because).as_deref() == Some(signature))
    }

    /// Returns the anomalies found by the checker `name`.
    pub(crate) fn anomalies_of(&self, name: &str) -> &[Anomaly] {
        let objects = |it: &&Finding| it.checker == name && it.verdict == Verdict::Invalid;
        self.findings.iter().find(objects).map_or(&[], |finding| &finding.anomalies)
    }
}
