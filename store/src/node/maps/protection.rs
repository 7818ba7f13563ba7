//! Keeps a new or restored node from serving a protected cluster's data without a password.
//!
//! Only directories that have yet to catch up are checked, so established members can change `auth` one at a time.

use super::Maps;
use crate::cluster::identity::{Identity, State};
use crate::cluster::ring::NodeId;
use crate::cluster::roster::Checkpoint;
use crate::config::{Config, Right};
use crate::peer::message::Introduction;

pub(super) const UNPROTECTED: &str = "the cluster requires passwords, and this new or restored node would serve its data \
    without one. Copy the section `auth` from the file of a member";

const ALL_RIGHTS: u32 = 0b111;

/// See [`Introduction::anonymous_rights`].
pub(in crate::node) fn anonymous_rights(config: &Config) -> u32 {
    let bits = |right: &Right| match right {
        Right::Read => 0b001,
        Right::Write => 0b010,
        Right::Admin => ALL_RIGHTS,
    };
    config
        .auth
        .as_ref()
        .map_or(ALL_RIGHTS, |it| it.anonymous.iter().map(bits).fold(0, |all, it| all | it))
}

impl Maps {
    /// Whether a node may grant anonymous clients a right that this one does not.
    pub(super) fn may_be_more_open(&self, other: &Introduction) -> bool {
        let rights = other.anonymous_rights.unwrap_or(ALL_RIGHTS);
        rights & !anonymous_rights(&self.file) != 0
    }

    /// Whether `node` has a new or restored directory, and is more open than this established member.
    pub(super) fn is_open_newcomer(&self, node: &NodeId, other: &Introduction) -> bool {
        let history = self.volatile().roster.members.get(node).cloned().unwrap_or_default();
        let is_new = other.is_unproven && !is_among(other.checkpoint, &history.checkpoints);
        let is_distrusted =
            !other.is_unproven && other.credentials.as_ref().is_some_and(|it| !it.is_established);
        (is_new || is_distrusted)
            && self.may_be_more_open(other)
            && !self.identity.read(Identity::is_unproven)
    }

    /// Ends this node if it is such a newcomer to the member `node`, and returns whether it is.
    pub(super) fn end_if_unprotected(&self, node: &NodeId, member: &Introduction) -> bool {
        let own = anonymous_rights(&self.file);
        let is_new = (self.identity.read(Identity::is_unproven)
            || self.has_forgotten(node, member))
            && !is_among(self.identity.read(|it| it.checkpoint), &member.your_checkpoints);
        let is_distrusted = self.identity.read(|it| it.state == State::New && !it.provisional);
        let is_unprotected = member.anonymous_rights.is_some_and(|its| own & !its != 0)
            && !member.is_unproven
            && (is_new || is_distrusted);
        if is_unprotected {
            self.coordinator.peers.declare_outdated(UNPROTECTED.to_owned());
        }
        is_unprotected
    }
}

fn is_among(checkpoint: Option<Checkpoint>, known: &[Checkpoint]) -> bool {
    checkpoint.is_some_and(|own| known.iter().any(|it| it.directory == own.directory))
}
