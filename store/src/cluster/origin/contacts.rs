//! What the handshakes since a node's start have shown: whether its directory is the foreign one, and
//! whether a restored one is admitted.
//!
//! A copy may hold keys that were deleted since, and its file may lack passwords. Only a member that
//! remembers the time after the copy can tell. An empty or restored member finds nothing wrong, so its
//! approval counts only together with that of all others.

use std::collections::{BTreeMap, BTreeSet};

use super::credentials::{Credentials, Relation};

/// How many names a handshake has in [`Credentials::defers_to`]. A full list may be incomplete.
const DEFERS_TO_MAX: usize = 4;

/// The last handshake with each node, by name.
#[derive(Debug, Default)]
pub(crate) struct Contacts {
    related: BTreeMap<String, Credentials>,
    foreign: BTreeMap<String, Credentials>,
    /// The members that have checked this node's restored directory, and have no objection.
    approvals: BTreeMap<String, Credentials>,
    has_met_own_cluster: bool,
}

impl Contacts {
    /// Records a handshake.
    pub(crate) fn record(&mut self, node: &str, credentials: &Credentials, relation: Relation) {
        if relation == Relation::Foreign {
            self.related.remove(node);
            self.approvals.remove(node);
            self.foreign.insert(node.to_owned(), credentials.clone());
        } else {
            self.has_met_own_cluster = true;
            self.foreign.remove(node);
            self.related.insert(node.to_owned(), credentials.clone());
        }
    }

    /// The last credentials of `node`.
    pub(crate) fn last(&self, node: &str) -> Option<&Credentials> {
        self.related.get(node).or(self.foreign.get(node))
    }

    pub(crate) fn is_related(&self, node: &str) -> bool {
        self.related.contains_key(node)
    }

    pub(crate) fn is_foreign(&self, node: &str) -> bool {
        self.foreign.contains_key(node)
    }

    /// Whether more than half of a number of `nodes` are established in other clusters, and none was in
    /// this one. Empty nodes do not count, so that they cannot drive out the node that has the data.
    pub(crate) fn is_outnumbered(&self, nodes: usize) -> bool {
        let established = self.foreign.values().filter(|it| it.is_established).count();
        !self.has_met_own_cluster && established * 2 > nodes
    }

    /// Returns [`Credentials::defers_to`] of a node that is not established, and has these other `members`.
    pub(crate) fn defers_to(&self, members: &BTreeSet<String>) -> Vec<String> {
        let may_know_more =
            |node: &&String| self.related.get(*node).is_none_or(|it| it.is_established);
        members.iter().filter(may_know_more).take(DEFERS_TO_MAX).cloned().collect()
    }

    pub(crate) fn record_approval(&mut self, member: &str, credentials: &Credentials) {
        self.approvals.insert(member.to_owned(), credentials.clone());
    }

    /// Whether a member has approved that remembers this node, and has forgotten nothing.
    pub(crate) fn has_witness(&self) -> bool {
        self.approvals.values().any(|it| it.is_established && it.your_last_boot.is_some())
    }

    /// Returns the nodes whose approval a restored directory still needs; none if it is admitted. An old
    /// copy may not know all `members`, so it also needs those that the others know, unless they have left.
    pub(crate) fn missing_approvals(
        &self,
        members: &BTreeSet<String>,
        has_left: impl Fn(&str) -> bool,
    ) -> BTreeSet<String> {
        if self.has_witness() {
            return BTreeSet::new();
        }
        let has_approved = |node: &String| {
            self.approvals.get(node).is_some_and(|it| it.defers_to.len() < DEFERS_TO_MAX)
        };
        let named = self.approvals.values().flat_map(|it| &it.defers_to).filter(|it| !has_left(it));
        members.iter().chain(named).filter(|it| !has_approved(it)).cloned().collect()
    }
}
