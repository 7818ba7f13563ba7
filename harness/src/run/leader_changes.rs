//! Counts how often the leader changes from the start of the faults on, for the report.

use std::collections::VecDeque;

use anyhow::Result;
use results::events::Journal;
use serde_json::json;

use super::Conductor;
use crate::cluster::leadership;

/// The leaders at the start of the faults, and the journal of later ones.
pub(super) struct LeaderChanges {
    journal: Journal,
    initial: Vec<String>,
}

impl LeaderChanges {
    pub(super) fn new(journal: &Journal) -> LeaderChanges {
        LeaderChanges { journal: journal.clone(), initial: Vec::new() }
    }

    /// Forgets the elections so far.
    pub(super) fn start(&mut self, nodes: Vec<String>) {
        self.journal.take_new_leaders();
        self.initial = nodes.into_iter().filter(|node| self.journal.leads(node)).collect();
    }
}

impl Conductor<'_> {
    /// Records the number of changes, if any leader was seen.
    pub(super) async fn record_leader_changes(&self) -> Result<()> {
        if !self.cluster.watches_leaders() {
            return Ok(());
        }
        // An expensive `leader` check is polled seldom, and may not have seen the last election.
        leadership::ask(self.cluster.probes()).await;
        let LeaderChanges { journal, initial } = &self.leaders;
        let later = journal.take_new_leaders();
        if initial.is_empty() && later.is_empty() {
            return Ok(());
        }
        let changes = self.cluster.groups.iter().map(|group| {
            let [initial, later] =
                [initial, &later].map(|all| all.iter().filter(|node| group.contains(node)));
            count(initial.collect(), later)
        });
        self.nemesis.event("leaders", &json!({"changes": changes.sum::<u64>()}))
    }
}

/// Counts the claims by which a node replaces one of a group's `leaders`.
fn count<T: PartialEq>(mut leaders: VecDeque<T>, claims: impl Iterator<Item = T>) -> u64 {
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
            assert_eq!(count(initial.chars().collect(), claims.chars()), changes, "{claims}");
        }
    }
}
