//! The evidence of a crash test on a single server.
//!
//! A crash state may precede the first update, so it is the recording that must have had something to lose.
//! Each state needs final reads, and [`checker::Recovery`] requires that the server served to the end.

use checker::{Budget, Finding, History, Reason};
use workloads::{Datatype, OperationKind, Workload};

use crate::evidence::workload_history::WorkloadHistory;

/// Returns an unknown finding if the check of a state did not end with reads of its data.
pub(crate) fn missing_reads(history: &History) -> Option<Finding> {
    let summary = "the data was not checked, because it could not be read back";
    let reason = Reason::UnansweredFinalReads.because(summary);
    history.start_of_final_reads().is_none().then(|| Finding::unknown("evidence", &reason))
}

/// Returns the index of the event that acknowledges the first update after the `setup` events.
pub fn first_acknowledgement(
    workload: &dyn Workload,
    history: &History,
    setup: usize,
) -> Option<usize> {
    let workload_history = WorkloadHistory::new(workload, history);
    let updates = workload_history.successes().filter(|it| it.kind == OperationKind::Update);
    updates.filter_map(|it| it.operation.completed).filter(|&index| index >= setup).min()
}

/// Whether the checkers of `workload` notice lost updates. An empty bank is as consistent as a used one.
pub fn checks_durability(workload: &dyn Workload) -> bool {
    let checkers = || workload.checkers(1, &Budget::default());
    workload.describe().datatype != Datatype::Transactional
        || checkers().iter().any(|it| it.needs().awaited_data.is_some())
}
