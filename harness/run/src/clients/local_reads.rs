//! The errors of local reads, and what follows if a client has no such reads.
//!
//! Ordinary reads then take their place. These can show a lost write, but not that replicas agree, so
//! `convergence` is not checked. That is an unmet demand if the suite names it, and otherwise only a note.

use checker::notes::Limits;
use checker::{Budget, Finding, Gap, History, Property, Reason, ReplicaReads};
use plan::Plan;

/// The beginning of the error with which a client declines an operation that it does not support.
pub(crate) const NOT_SUPPORTED: &str = "error 10:";
/// The beginning of the error of a node that has no copy of a key.
pub(crate) const NOT_A_REPLICA: &str = "NOTREPLICA";
/// The version of an ordinary read that stands for a local one.
pub(crate) const INFERRED: &str = "INFERRED from an ordinary read";

/// The version of an ordinary read that an isolated node has answered from its own copy.
pub(crate) const ISOLATED: &str = "isolated read";

const NOT_COMPARED: &str = "the replicas were not compared, because the client has no local reads";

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

/// Returns the note that the client of `keyspace` has no replica reads. `is_demanded`: the suite asks for a
/// checker that needs them.
pub(crate) fn unsupported(keyspace: &str, is_demanded: bool) -> Limits {
    let gap = if is_demanded {
        Reason::NoLocalReads.because(NOT_COMPARED).into()
    } else {
        Gap::scope(format!(
            "{keyspace}: convergence, because the client has no local reads; each `read-replica` was an ordinary read"
        ))
    };
    Limits { no_local_reads: Some(keyspace.to_owned()), ..Limits::from(gap) }
}

/// Returns the keyspaces whose clients have no replica reads.
pub(crate) fn unsupported_keyspaces(history: &History) -> Vec<String> {
    history.notes_of::<Limits>().filter_map(|it| it.no_local_reads).collect()
}

/// Returns an unknown finding for each workload that had to compare its replicas, and could not. One that has
/// no other checker always had to.
pub(crate) fn unchecked_convergence(plan: &Plan, history: &History) -> Vec<Finding> {
    let checks_only_convergence = |keyspace: &str| {
        let mut workloads = plan.suite.workloads.iter().map(|load| &load.workload);
        workloads.find(|it| it.keyspace() == keyspace).is_some_and(|workload| {
            let checkers = workload.checkers(1, &Budget::default());
            let mut needs = checkers.iter().map(|it| it.needs());
            workload.compares_replicas()
                && needs.all(|it| it.replicas == ReplicaReads::AllLocal || it.checks_activity)
        })
    };
    let finding = |Limits { no_local_reads, undecided, .. }| {
        let keyspace = no_local_reads?;
        let detail = if checks_only_convergence(&keyspace) {
            format!("nothing was checked in {keyspace}: {NOT_COMPARED}")
        } else {
            undecided.into_iter().find(|it| it.reason == Reason::NoLocalReads)?.detail
        };
        let why = Reason::NoLocalReads.because(detail);
        let finding = Finding::unknown(Property::Convergence.name(), &why);
        Some(finding.in_keyspace(&keyspace.as_str().into()))
    };
    history.notes_of::<Limits>().filter_map(finding).collect()
}
