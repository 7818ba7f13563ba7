//! The interface for adding and removing the members of a running database under test.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use async_trait::async_trait;

use super::NodeContext;

/// The admin commands behind the faults `join`, `leave`, `remove` and `replace`.
///
/// The harness starts a joining node with an empty directory, and restarts it whenever it exits with an error. It calls
/// `request` on one member after another, until the member list that `view` returns shows the change.
#[async_trait]
pub trait MembershipApi: Send + Sync {
    /// Returns the members as `node` sees them.
    async fn view(&self, node: &NodeContext, timeout: Duration) -> Result<MembershipView>;

    /// Asks the member `via` to begin `change`.
    async fn request(
        &self,
        via: &NodeContext,
        change: &Change,
        timeout: Duration,
    ) -> Result<(), ChangeError>;

    /// Whether a former member must exit by itself. Otherwise the harness kills it.
    fn exits_when_removed(&self) -> bool {
        false
    }
}

/// The members of a cluster as one node sees them.
#[derive(Clone, Debug, Default)]
pub struct MembershipView {
    /// The version of the membership, which rises with each step of a change. The harness trusts the highest epoch.
    pub epoch: u64,
    /// All members by name, also those that are joining or leaving.
    pub members: BTreeMap<String, Member>,
    /// The name of the current step, if a change is in progress.
    pub phase: Option<String>,
    /// The node's remaining work for the last change, as words that follow its name: `has yet to copy 3 shards`.
    pub backlog: Option<String>,
    /// The bytes that the node has received from other replicas since its start.
    pub received_bytes: u64,
    /// Whether the database does not version its membership. `epoch` is then ignored, and member lists are compared.
    pub lacks_epoch: bool,
}

impl MembershipView {
    /// Returns a view of `members` without a change in progress.
    pub fn new(epoch: u64, members: impl IntoIterator<Item = String>) -> MembershipView {
        let members = members.into_iter().map(|name| (name, Member::default())).collect();
        MembershipView { epoch, members, ..MembershipView::default() }
    }

    /// Whether both views list the same names, in whatever state.
    pub fn has_same_members(&self, other: &MembershipView) -> bool {
        self.members.keys().eq(other.members.keys())
    }

    /// Whether `name` is listed, even as joining or leaving.
    pub fn has_member(&self, name: &str) -> bool {
        self.members.contains_key(name)
    }
}

/// One member in a [`MembershipView`].
#[derive(Clone, Debug, Default)]
pub struct Member {
    /// Whether the change in progress removes it.
    pub is_leaving: bool,
    /// Whether the cluster has accepted its forced removal, which may still be queued behind another change.
    pub is_dead: bool,
    /// Whether the failure detector still considers it up. A forced removal waits until it is marked down.
    pub is_marked_up: bool,
    /// Its weight (share of the hash ring) after the change in progress, if members have weights.
    pub weight: Option<u32>,
    /// The fraction of all keys of which it is the first replica, if that is known.
    pub share: Option<f64>,
    /// Ring positions are hashes of a name. If this member took over another's positions, this holds that other name.
    pub token_seed: Option<String>,
}

/// A membership change. Each variant affects the one member that its field `node` names.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Change {
    /// Adds `node`, which is already started, possibly in place of the dead member `replaces`.
    Join { node: String, replaces: Option<String> },
    /// Decommissions `node`, which is running and can hand over its data.
    Leave { node: String },
    /// Removes the unreachable `node` by force; with `accept_loss`, even if it has the only copy of some data.
    Remove { node: String, accept_loss: bool },
    /// Sets the `weight` of `node`.
    Reweigh { node: String, weight: u32 },
}

impl Change {
    /// Returns the member that changes.
    pub fn node(&self) -> &str {
        let (Change::Join { node, .. }
        | Change::Leave { node }
        | Change::Remove { node, .. }
        | Change::Reweigh { node, .. }) = self;
        node
    }

    /// Whether this change has begun in `view`, or is complete.
    pub fn has_begun_in(&self, view: &MembershipView) -> bool {
        let staying = |name: &String| view.members.get(name).filter(|member| !member.is_leaving);
        match self {
            Change::Join { node, replaces } => {
                staying(node).is_some() && replaces.as_ref().and_then(staying).is_none()
            }
            Change::Leave { node } => staying(node).is_none(),
            Change::Remove { node, .. } => staying(node).is_none_or(|member| member.is_dead),
            Change::Reweigh { node, weight } => {
                staying(node).is_some_and(|member| member.weight == Some(*weight))
            }
        }
    }
}

/// Why a member did not confirm a change.
#[derive(Debug, thiserror::Error)]
pub enum ChangeError {
    /// The request had no effect, and never will.
    #[error("{0}")]
    Refused(String),
    /// The outcome is unknown: the change may still take effect.
    #[error("{0}")]
    Indeterminate(String),
}
