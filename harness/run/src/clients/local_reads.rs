//! Handles clients that cannot do *local reads*, which return one replica's own copy of a key (`read-replica`).
//!
//! The harness then sends ordinary reads. These can show a lost write, but not that replicas agree (*convergence*). If
//! the suite asks for that check, the verdict is Unknown; otherwise the report lists it as not checked. Both cases are
//! recorded in a `Limits` *note*: a history event that says what the run could not check. Its field `no_local_reads`
//! names the affected *keyspace* (the keys of one workload). A `Gap` is one unchecked thing in such a note. A gap with
//! a `Reason` makes the verdict Unknown, while one made by `Gap::scope` is only listed.

use checker::notes::Limits;
use checker::{Budget, Finding, Gap, History, Property, Reason, ReplicaReads};
use plan::Plan;

/// The prefix of the error with which a client declines an operation: Maelstrom's code for "not supported".
pub(crate) const NOT_SUPPORTED: &str = "error 10:";
/// The prefix of the error of a node that is not a replica of the key.
pub(crate) const NOT_A_REPLICA: &str = "NOTREPLICA";
/// The value of a read's `version` field in the history if it was an ordinary read, sent in place of a local read.
pub(crate) const INFERRED_VERSION: &str = "INFERRED from an ordinary read";

/// The `version` field of an ordinary read of a partitioned node, which can only have returned its own copy.
pub(crate) const ISOLATED_READ_VERSION: &str = "isolated read";

const NOT_COMPARED: &str = "the replicas were not compared, because the client has no local reads";

/// Returns a note that disables the convergence check of `keyspace`. It is for the case that more nodes answered local
/// reads than a key has `replicas`. An empty answer may then come from a node that does not own the key.
pub(crate) fn unknown_replicas_note(
    keyspace: &str,
    answering_nodes: usize,
    replicas: usize,
) -> Limits {
    let cause = format!(
        "{answering_nodes} nodes answered the local reads of a key in {keyspace}, but the target has `replicas: {replicas}`"
    );
    Limits {
        no_local_reads: Some(keyspace.to_owned()),
        not_checked: vec![format!("{keyspace}: convergence, because its replicas are not known")],
        undecided: vec![Reason::ReplicaCount.because(cause)],
        ..Limits::default()
    }
}

/// Returns a note that `keyspace` has no local reads. If the suite requires them, the note makes the verdict Unknown.
pub(crate) fn unsupported_note(keyspace: &str, is_required: bool) -> Limits {
    let limitation: Gap = if is_required {
        Reason::NoLocalReads.because(NOT_COMPARED).into()
    } else {
        Gap::scope(format!(
            "{keyspace}: convergence, because the client has no local reads; each `read-replica` was an ordinary read"
        ))
    };
    Limits { no_local_reads: Some(keyspace.to_owned()), ..Limits::from(limitation) }
}

/// Returns the keyspaces whose local reads are missing or unusable, according to the notes in `history`.
pub(crate) fn unsupported_keyspaces(history: &History) -> Vec<String> {
    history.notes_of::<Limits>().filter_map(|note| note.no_local_reads).collect()
}

/// Returns an Unknown finding for each workload that lacks local reads but needs them. It needs them if the suite
/// requires the convergence check, or if each checker uses local reads or only counts successes (`checks_activity`).
pub(crate) fn unchecked_convergence(plan: &Plan, history: &History) -> Vec<Finding> {
    let checks_only_convergence = |keyspace: &str| {
        let mut workloads = plan.suite.workloads.iter().map(|config| &config.workload);
        workloads.find(|workload| workload.keyspace() == keyspace).is_some_and(|workload| {
            let checkers = workload.checkers(/* replicas */ 1, &Budget::default());
            let mut needs = checkers.iter().map(|checker| checker.needs());
            workload.compares_replicas()
                && needs.all(|it| it.replicas == ReplicaReads::AllLocal || it.checks_activity)
        })
    };
    let finding = |Limits { no_local_reads, undecided, .. }| {
        let keyspace = no_local_reads?;
        let detail = if checks_only_convergence(&keyspace) {
            format!("nothing was checked in {keyspace}: {NOT_COMPARED}")
        } else {
            undecided.into_iter().find(|gap| gap.reason == Reason::NoLocalReads)?.detail
        };
        let why = Reason::NoLocalReads.because(detail);
        let finding = Finding::unknown(Property::Convergence.name(), &why);
        Some(finding.in_keyspace(&keyspace.as_str().into()))
    };
    history.notes_of::<Limits>().filter_map(finding).collect()
}
