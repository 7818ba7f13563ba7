//! Decides whether a crash test of a single server tested anything. Such a test records a run, and restarts the server
//! on each *crash state*: the disk contents that a crash at some point of the run could have left. The recorded run
//! must contain an acknowledged update, but an early state need not. After each restart, the data must be read back
//! (the *final reads*). That the restarted server stays available is checked separately, by [`checker::Recovery`].

use checker::{Budget, Finding, History, Reason};
use workloads::{Datatype, OperationKind, Workload};

use crate::evidence::workload_history::WorkloadHistory;

/// Returns an Unknown finding if the data of a crash state was never read back.
pub(crate) fn missing_reads(history: &History) -> Option<Finding> {
    let summary = "the data was not checked, because it could not be read back";
    let reason = Reason::UnansweredFinalReads.because(summary);
    history.start_of_final_reads().is_none().then(|| Finding::unknown("evidence", &reason))
}

/// Returns the index in `history` of the first event that acknowledges an update, skipping `setup_events` events.
pub fn first_acknowledgement(
    workload: &dyn Workload,
    history: &History,
    setup_events: usize,
) -> Option<usize> {
    let workload_history = WorkloadHistory::new(workload, history);
    let updates = workload_history.successes().filter(|it| it.kind == OperationKind::Update);
    updates.filter_map(|update| update.operation.completed()).filter(|&at| at >= setup_events).min()
}

/// Whether the checkers of `workload` notice lost updates. A transactional workload may not: a bank that lost all
/// transfers still balances. It counts only if one of its checkers expects acknowledged data in the final reads.
pub fn checks_durability(workload: &dyn Workload) -> bool {
    let checkers = || workload.checkers(1, &Budget::default());
    workload.describe().datatype != Datatype::Transactional
        || checkers().iter().any(|checker| checker.needs().awaited_data.is_some())
}
