//! The errors of local reads, and what follows if a client has no such reads.
//!
//! Ordinary reads then take their place. These can show a lost write, but not that replicas agree, so
//! `convergence` is not checked.

use checker::notes::Limits;
use checker::{Budget, History, Reason};

use crate::plan::Plan;

/// The beginning of the error with which a client declines an operation that it does not support.
pub(crate) const NOT_SUPPORTED: &str = "error 10:";
/// The beginning of the error of a node that has no copy of a key.
pub(crate) const NOT_A_REPLICA: &str = "NOTREPLICA";
/// The version of an ordinary read that stands for a local one.
pub(crate) const INFERRED: &str = "INFERRED from an ordinary read";

/// The version of an ordinary read that an isolated node has answered from its own copy.
pub(crate) const ISOLATED: &str = "isolated read";

/// Returns the note that withdraws the local reads of `keyspace`, because `copies` nodes have answered for a
/// key with fewer `replicas`. An empty answer may then come from a node that does not own the key.
pub(crate) fn unowned_answers(keyspace: &str, copies: usize, replicas: usize) -> Limits {
    let cause = format!(
        "{copies} nodes answered the local reads of a key in {keyspace}, but the target has `replicas: {replicas}`"
    );
    Limits {
        no_local_reads: Some(keyspace.to_owned()),
        not_checked: vec![format!("{keyspace}: convergence, because its replicas are not known")],
        undecided: vec![Reason::ReplicaCount.because(cause)],
        ..Limits::default()
    }
}

/// Returns the note that the client of `keyspace` has no replica reads.
pub(crate) fn unsupported(keyspace: &str) -> Limits {
    let gap = format!(
        "{keyspace}: convergence, because the client has no local reads; each `read-replica` was an ordinary read"
    );
    Limits {
        no_local_reads: Some(keyspace.to_owned()),
        not_checked: vec![gap],
        ..Limits::default()
    }
}

/// Returns the keyspaces whose clients have no replica reads.
pub(crate) fn unsupported_keyspaces(history: &History) -> Vec<String> {
    history.notes_of::<Limits>().filter_map(|it| it.no_local_reads).collect()
}

/// Describes a workload that has no checker left, because its only one needs replica reads.
pub(crate) fn unchecked_workload(plan: &Plan, history: &History) -> Option<String> {
    let unsupported = unsupported_keyspaces(history);
    let workload = plan.suite.workloads.iter().map(|load| &load.workload).find(|workload| {
        let checkers = workload.checkers(1, &Budget::default());
        unsupported.iter().any(|it| it == workload.keyspace())
            && checkers.iter().any(|it| it.name() == "convergence")
            && checkers.iter().all(|it| it.name() == "convergence" || it.checks_activity())
    })?;
    Some(format!(
        "nothing was checked in {}, because `convergence` needs local reads. Implement \
         `read_replica` in the client, or add `lost-writes` to the workload's `checkers`",
        workload.keyspace()
    ))
}
