//! How an identity records the admission of a copy, and what it can tell of the origins of others.

use super::{Identity, State};
use crate::cluster::origin::{Credentials, RestoredCopy};
use crate::cluster::ring::NodeId;

impl Identity {
    /// Admits a restored directory whose age no member could check. Empty nodes inherit that doubt.
    pub(crate) fn admit_without_witness(&mut self) {
        if std::mem::take(&mut self.restored)
            && let Some(checkpoint) = self.copied_at.or(self.checkpoint)
        {
            let node = self.node.to_string();
            self.origin.restored_from = Some(RestoredCopy { node, boot: self.boot, checkpoint });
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
