//! The interface of a checker.

use super::finding::Finding;
use super::obligation::Obligation;
use crate::history::History;
use crate::notes::RoundKind;

/// Checks a history against one property. Deterministic: the same history gives the same finding.
///
/// The provided methods tell the harness how to end a run, and a wrapper should forward them.
pub trait Checker: Send + Sync {
    /// The name of this checker in suites, findings and reports.
    fn name(&self) -> &'static str;
    /// Checks `history` and returns the finding.
    fn check(&self, history: &History) -> Finding;
    /// Returns the data that it expects at the end of a run, and that a correct database may return
    /// late. The harness repeats its reads while that data is missing. By default there is none.
    fn awaited_data(&self) -> Option<AwaitedData> {
        None
    }
    /// Whether `finding`, which is not valid, shows nothing worse than missing data. If so, a drain
    /// is repeated, and an interruption of the repeated reads makes the finding unknown. By default
    /// this is true if the checker has [`awaited_data`](Checker::awaited_data).
    fn is_missing_data(&self, _finding: &Finding) -> bool {
        self.awaited_data().is_some()
    }
    /// Whether its verdict is unknown unless every replica answers the final replica reads. The
    /// harness then also waits for followers. False by default.
    fn needs_all_replicas(&self) -> bool {
        false
    }
    /// Whether it checks that enough operations succeeded, so that its workload needs no other such
    /// check. False by default.
    fn checks_activity(&self) -> bool {
        false
    }
    /// Returns its obligation for each key that the rounds of one `kind` have read. With `None` it has
    /// none there, or only the one that [`awaited_data`](Checker::awaited_data) implies.
    #[doc(hidden)]
    fn obligations(&self, _history: &History, _kind: RoundKind) -> Option<Vec<Obligation>> {
        None
    }
    /// Whether it checks linearizability, whose counterexamples can be checked again in isolation.
    #[doc(hidden)]
    fn checks_linearizability(&self) -> bool {
        false
    }
}

/// The data that a [`Checker`] expects at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AwaitedData {
    /// Messages that the drain consumes, as from a queue. The nodes of the workload's placement are
    /// drained first, and the others only if messages are missing.
    Messages,
    /// Records that the drain leaves in place, as in a log. Every node is drained.
    Records,
    /// Writes that the final transactions must show.
    Writes,
    /// Elements that the reads of clients must show. Ordinary final reads are then recorded as `read`.
    Elements,
}
