//! Tells an update that is gone everywhere from one that only some nodes miss.

use std::collections::{BTreeMap, BTreeSet};

use checker::{History, Operation};
use serde::{Deserialize, Serialize};

use super::reads::{Reads, nodes, stored};

/// Which nodes missed an acknowledged update.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Extent {
    /// Whether this describes the final reads of each node, and not the reads of clients.
    pub(super) is_final: bool,
    pub(super) missed_by: BTreeSet<String>,
    /// The nodes that returned the update after the first bad read.
    pub(super) returned_by: BTreeSet<String>,
    /// The nodes that answered no read before the key was overwritten.
    pub(super) unread: BTreeSet<String>,
}

impl Extent {
    /// Compares the last replica read of each node.
    pub(super) fn at_end(operations: &[&Operation], reads: &Reads<'_>) -> Extent {
        let replica_reads = operations.iter().filter(|it| !it.is_coordinated());
        let last: BTreeMap<_, _> = replica_reads.map(|it| (&it.node, it.invoked)).collect();
        let is_last = |it: &&&Operation| last.get(&it.node) == Some(&it.invoked);
        let is_replica =
            |it: &&&Operation| !it.error.as_ref().is_some_and(|it| it.starts_with("NOTREPLICA"));
        let replicas = nodes(operations.iter().filter(is_last).filter(is_replica));
        let missed_by = nodes(reads.bad.iter().filter(is_last));
        Extent::new(true, &replicas, missed_by, nodes(reads.good.iter().filter(is_last)))
    }

    /// Compares the reads from `first_bad` until the next acknowledged overwrite.
    pub(super) fn after(
        first_bad: &Operation,
        operations: &[&Operation],
        reads: &Reads<'_>,
        history: &History,
    ) -> Extent {
        let mut earlier_values = BTreeSet::new();
        let mut end = usize::MAX;
        for update in operations {
            let Some(value) = stored(update) else { continue };
            if update.completed.is_some_and(|line| line < first_bad.invoked) {
                earlier_values.insert(value.number());
            } else if update.invoked > first_bad.invoked {
                end = end.min(update.acknowledged().unwrap_or(end));
            }
        }
        let is_in_time = |it: &&&Operation| (first_bad.invoked..end).contains(&it.invoked);
        // A newer value does not show whether the node had the missed one.
        let is_not_newer = |it: &&&Operation| {
            it.reply()
                .is_some_and(|it| it.elements().is_some() || earlier_values.contains(&it.number()))
        };
        let later = reads.good.iter().filter(|it| first_bad.precedes(it));
        let returned_by = nodes(later.filter(is_in_time).filter(is_not_newer));
        let missed_by = nodes(reads.bad.iter().filter(is_in_time));
        // A node that got no request for this key may still have the update.
        let mut all = BTreeSet::new();
        // Collecting would first sort the names of all operations.
        all.extend(history.operation_refs().filter_map(checker::OperationRef::node));
        Extent::new(false, &all.into_iter().map(str::to_owned).collect(), missed_by, returned_by)
    }

    fn new(
        is_final: bool,
        all: &BTreeSet<String>,
        missed_by: BTreeSet<String>,
        returned_by: BTreeSet<String>,
    ) -> Extent {
        let unread = &(all - &missed_by) - &returned_by;
        Extent { is_final, missed_by, returned_by, unread }
    }

    /// Whether every node missed the update for good. One read of a single server may just be stale.
    pub(super) fn is_everywhere(&self) -> bool {
        self.returned_by.is_empty()
            && self.unread.is_empty()
            && (self.is_final || self.missed_by.len() > 1)
    }

    /// Whether some node returned the update, and never missed it.
    pub(super) fn is_partial(&self) -> bool {
        !self.returned_by.is_subset(&self.missed_by)
    }
}
