//! Decides whether a crash test of a single server tested anything. Such a test records a run, and restarts the server
//! on each "crash state": disk contents that a crash at some point could have left. A state may precede the first
//! update, so only the recording as a whole needs an acknowledged update. But each state needs final reads, and
//! [`checker::Recovery`] requires that the server stayed available to the end.

use checker::{Budget, Finding, History, Reason};
use workloads::{Datatype, OperationKind, Workload};

use crate::evidence::workload_history::WorkloadHistory;

/// Returns an Unknown finding if the data of a crash state was never read back.
pub(crate) fn missing_reads(history: &History) -> Option<Finding> {
    let summary = "the data was not checked, because it could not be read back";
    let reason = Reason::UnansweredFinalReads.because(summary);
    history.start_of_final_reads().is_none().then(|| Finding::unknown("evidence", &reason))
}

/// Returns the index of the event that acknowledges the first update, not counting the first `setup` events.
pub fn first_acknowledgement(
    workload: &dyn Workload,
    history: &History,
    setup: usize,
) -> Option<usize> {
    let workload_history = WorkloadHistory::new(workload, history);
    let updates = workload_history.successes().filter(|it| it.kind == OperationKind::Update);
    updates.filter_map(|update| update.operation.completed).filter(|&index| index >= setup).min()
}

/// Whether the checkers of `workload` notice lost updates. A bank that lost all transfers still balances, for example.
pub fn checks_durability(workload: &dyn Workload) -> bool {
    let checkers = || workload.checkers(1, &Budget::default());
    workload.describe().datatype != Datatype::Transactional
        || checkers().iter().any(|checker| checker.needs().awaited_data.is_some())
}
