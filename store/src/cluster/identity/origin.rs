//! How an identity gets its [`Origin`], and what it can tell of the origins of others.

use super::{Identity, State};
use crate::cluster::origin::{Credentials, Origin, RestoredCopy, UNKNOWN_ANCESTOR};
use crate::cluster::ring::NodeId;

impl Identity {
    /// Gives a directory of an earlier release its origin.
    pub(crate) fn migrate_origin(&mut self) {
        // The lowest, so that empty nodes inherit the same one from whichever member they meet.
        let remembered = self.roster.members.values().flat_map(|it| &it.checkpoints);
        let directories = self.checkpoint.iter().chain(remembered).map(|it| it.directory);
        let lowest = directories.filter(|it| *it != UNKNOWN_ANCESTOR).min();
        let directory = lowest.unwrap_or(UNKNOWN_ANCESTOR);
        let ancestor = (!self.is_unproven()).then_some(directory);
        self.origin.get_or_insert(Origin { ancestor, ..Origin::default() });
    }

    /// Admits a restored directory whose age no member could check. Empty nodes inherit that doubt.
    pub(crate) fn admit_without_witness(&mut self) {
        if std::mem::take(&mut self.restored)
            && let Some(origin) = &mut self.origin
            && let Some(checkpoint) = self.copied_at.or(self.checkpoint)
        {
            let node = self.node.to_string();
            origin.restored_from = Some(RestoredCopy { node, boot: self.boot, checkpoint });
        }
    }

    /// Whether `other` has the records of a copy that is too old, and was admitted without this member.
    pub(crate) fn outdates_source_of(&self, other: &Credentials) -> bool {
        let Some(copy) = &other.origin.restored_from else { return false };
        let history = NodeId::new(&copy.node).ok().and_then(|it| self.roster.members.get(&it));
        let is_outdated = history.is_some_and(|it| {
            it.boots.last().is_some_and(|boot| *boot < copy.boot)
                && copy.checkpoint.is_behind(&it.checkpoints)
        });
        is_outdated && self.state != State::New && other.your_last_boot.is_none()
    }

    /// The current members that this directory has run with.
    pub(crate) fn met_members(&self) -> impl Iterator<Item = &NodeId> {
        let members = self.topologies.last().into_iter().flat_map(|it| it.members.keys());
        members.filter(|node| self.roster.members.get(node).is_some_and(|it| !it.boots.is_empty()))
    }
}
