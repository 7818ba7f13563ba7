//! The interface of a target whose members can change while it runs.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use workloads::BoxFuture;

use super::NodeContext;

/// The admin commands behind the faults `join`, `leave`, `remove` and `replace`.
///
/// The harness starts a joining node with an empty directory, and again whenever it exits with an error.
/// It repeats a request through one member after the other until a [`View`] shows the change.
pub trait MembershipApi: Send + Sync {
    /// Returns the members as `node` sees them.
    fn view<'a>(&'a self, node: &'a NodeContext, timeout: Duration) -> BoxFuture<'a, Result<View>>;

    /// Asks the member `via` to begin `change`.
    fn request<'a>(
        &'a self,
        via: &'a NodeContext,
        change: &'a Change,
        timeout: Duration,
    ) -> BoxFuture<'a, Result<(), ChangeError>>;

    /// Whether a former member must exit by itself. Otherwise the harness kills it.
    fn exits_when_removed(&self) -> bool {
        false
    }
}

/// The members of a cluster as one node sees them.
#[derive(Clone, Debug, Default)]
pub struct View {
    /// Rises with each change or step of one. The harness trusts the view with the highest.
    pub epoch: u64,
    /// All members by name, also those that are joining or leaving.
    pub members: BTreeMap<String, Member>,
    /// The name of the current step, if a change is in progress.
    pub phase: Option<String>,
    /// What the node must still do for the last change, to follow its name: `has yet to copy 3 shards`.
    pub backlog: Option<String>,
    /// The bytes that the node has received from other replicas since its start.
    pub received_bytes: u64,
    /// Whether the target has no epochs. Views are then compared by their members.
    pub lacks_epoch: bool,
}

impl View {
    /// Returns a view of `members` without a change in progress.
    pub fn new(epoch: u64, members: impl IntoIterator<Item = String>) -> View {
        let members = members.into_iter().map(|name| (name, Member::default())).collect();
        View { epoch, members, ..View::default() }
    }

    /// Whether both views list the same names, in whatever state.
    pub fn has_same_members(&self, other: &View) -> bool {
        self.members.keys().eq(other.members.keys())
    }

    /// Whether `name` is listed, even as joining or leaving.
    pub fn has_member(&self, name: &str) -> bool {
        self.members.contains_key(name)
    }
}

/// One member in a [`View`].
#[derive(Clone, Debug, Default)]
pub struct Member {
    /// Whether the change in progress removes it.
    pub is_leaving: bool,
    /// Whether its removal was accepted, although that may wait for another change.
    pub is_dead: bool,
    /// Whether the failure detector has yet to mark it down. Its removal waits until then.
    pub is_marked_up: bool,
    /// Its weight after the change in progress, if members have weights.
    pub weight: Option<u32>,
    /// The fraction of all keys of which it is the first replica, if that is known.
    pub share: Option<f64>,
    /// The member whose place on the ring it has taken.
    pub token_seed: Option<String>,
}

/// A change of one member, `node`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Change {
    /// It was started to join, possibly as the node that `replaces` a dead member.
    Join { node: String, replaces: Option<String> },
    /// It is running, and can hand over its data.
    Leave { node: String },
    /// It is unreachable. With `accept_loss` it must go even if it has the only copies of some data.
    Remove { node: String, accept_loss: bool },
    /// It gets another `weight`.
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
    pub fn is_in(&self, view: &View) -> bool {
        let staying = |name: &String| view.members.get(name).filter(|it| !it.is_leaving);
        match self {
            Change::Join { node, replaces } => {
                staying(node).is_some() && replaces.as_ref().and_then(staying).is_none()
            }
            Change::Leave { node } => staying(node).is_none(),
            Change::Remove { node, .. } => staying(node).is_none_or(|it| it.is_dead),
            Change::Reweigh { node, weight } => {
                staying(node).is_some_and(|it| it.weight == Some(*weight))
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
    /// The members may still decide on the change.
    #[error("{0}")]
    Indeterminate(String),
}
