//! Why a change cannot begin, and what an operator can do instead.

use super::Phase;
use crate::cluster::ring::NodeId;
use crate::config::Level;

/// Why a change cannot begin.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Another change is under way.
    #[error(
        "another change is under way (phase `{0}`): `schism store members` shows what it waits for, \
         and `schism store cancel` undoes it"
    )]
    UnderWay(Phase),
    /// There is no such member.
    #[error("`{0}` is not a member")]
    Unknown(NodeId),
    /// There is a member of this name.
    #[error("`{0}` is a member already")]
    Known(String),
    /// The change would leave too few members that hold keys.
    #[error(
        "keyspace `{keyspace}` has {n} replicas, and only {members} members{place} would hold keys: \
         add a member, or lower `n` with `schism store keyspace alter`; replace a dead member by starting a \
         node with `join: true` and `replaces:`"
    )]
    TooFew {
        /// A keyspace with more replicas.
        keyspace: String,
        /// The number of its replicas.
        n: usize,
        /// The number of members with a weight after the change, in the largest data centre.
        members: usize,
        /// ` of one data centre` if there are several.
        place: &'static str,
    },
    /// The change would leave a keyspace with replicas for which its quorums are not made.
    #[error(
        "keyspace `{keyspace}` has {replicas} replicas of each key then, and reads with r: {r} would miss \
         writes with w: {w}: give it r: QUORUM and w: QUORUM first, with `schism store keyspace alter`"
    )]
    Apart {
        /// The keyspace.
        keyspace: String,
        /// The number of replicas in all data centres after the change.
        replicas: usize,
        /// The replies a read waits for.
        r: Level,
        /// The acknowledgements a write waits for.
        w: Level,
    },
    /// All members but the new one name their data centre.
    #[error(
        "all members name their data centre, and `{0}` does not: add `datacentre:` to its entry"
    )]
    Nowhere(String),
    /// The member has this weight already.
    #[error("`{0}` has the weight {1} already")]
    Same(NodeId, u32),
    /// No change is under way.
    #[error("no change is under way")]
    Nothing,
    /// The change has only to finish.
    #[error("all keys have moved already: make the opposite change once this one is complete")]
    Late,
    /// The member was declared dead before.
    #[error("`{0}` was declared dead already")]
    Dead(NodeId),
    /// The dead member has a replacement.
    #[error("`{1}` replaces `{0}` already: if it has failed too, write `replaces: {1}`")]
    Replaced(NodeId, NodeId),
    /// The change is being undone.
    #[error("the change was cancelled already")]
    Cancelled,
    /// Records of a keyspace are being deleted.
    #[error("the old records of keyspace `{0}` are being deleted already: wait for the change")]
    Purging(String),
}
