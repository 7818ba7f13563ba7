//! The interface of a checker.

use super::finding::Finding;
use super::needs::Needs;
use crate::history::History;

/// Checks a history against one property. Deterministic: the same history gives the same finding.
pub trait Checker: Send + Sync {
    /// The name of this checker in suites, findings and reports.
    fn name(&self) -> &'static str;
    /// Checks `history` and returns the finding.
    fn check(&self, history: &History) -> Finding;
    /// Returns what it needs from the end of a run: by default nothing. A wrapper should forward it.
    fn needs(&self) -> Needs {
        Needs::default()
    }
}
