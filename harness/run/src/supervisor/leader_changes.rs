//! Counts the leader changes since the faults began, for the report. The `Journal` is the cluster's log of events. The
//! harness polls the nodes for their roles, and adds each new leader that it sees to the journal.

use std::collections::VecDeque;

use checker::notes::Leaders;
use cluster::{Cluster, leadership};
use results::events::Journal;

/// The leaders at the start of the faults, and the journal of later ones.
pub(crate) struct LeaderChanges {
    journal: Journal,
    initial: Vec<String>,
}

impl LeaderChanges {
    pub(crate) fn new(journal: &Journal) -> LeaderChanges {
        LeaderChanges { journal: journal.clone(), initial: Vec::new() }
    }

    /// Starts counting when the faults begin: discards earlier elections, and remembers which of `nodes` lead now.
    pub(crate) fn start(&mut self, nodes: Vec<String>) {
        self.journal.take_new_leaders();
        self.initial = nodes.into_iter().filter(|node| self.journal.leads(node)).collect();
    }

    /// Returns the number of leader changes as an entry for the run's history, or `None` if no leader was ever seen.
    pub(crate) async fn summarize(&self, cluster: &Cluster) -> Option<Leaders> {
        if !cluster.watches_leaders() {
            return None;
        }
        // Poll once more, which updates the journal. Costly role queries run rarely, and may have missed an election.
        leadership::query_roles(cluster.probes()).await;
        let LeaderChanges { journal, initial } = self;
        let later = journal.take_new_leaders();
        if initial.is_empty() && later.is_empty() {
            return None;
        }
        let changes = cluster.tested_groups.iter().map(|group| {
            let [initial, later] =
                [initial, &later].map(|all| all.iter().filter(|node| group.contains(node)));
            count_changes(initial.collect(), later)
        });
        Some(Leaders { changes: changes.sum() })
    }
}

/// Counts the `claims` (nodes seen to lead, in order) that replace one of the current `leaders`. A sharded cluster has
/// several leaders at once, and we assume that a new one replaces the oldest.
fn count_changes<T: PartialEq>(mut leaders: VecDeque<T>, claims: impl Iterator<Item = T>) -> u64 {
    let mut changes = 0;
    for node in claims {
        if !leaders.contains(&node) {
            changes += u64::from(leaders.pop_front().is_some());
            leaders.push_back(node);
        }
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neither_a_first_leader_nor_a_reelected_one_is_a_change() {
        for (initial, claims, changes) in
            [("a", "aa", 0), ("", "a", 0), ("a", "bba", 2), ("ab", "bac", 1)]
        {
            assert_eq!(
                count_changes(initial.chars().collect(), claims.chars()),
                changes,
                "{claims}"
            );
        }
    }
}
