//! Why a change did not begin. Each message names the way out.

use super::ballots::DECISION;
use crate::client::command::ClusterChangeCommand;
use crate::cluster::map::Refusal;
use crate::cluster::ring::NodeId;

#[derive(Debug, thiserror::Error)]
pub(in crate::node) enum ChangeError {
    #[error(transparent)]
    Refused(#[from] Refusal),
    #[error("{0}")]
    Invalid(String),
    #[error("the last change has not settled yet: `schism store members` shows what it waits for")]
    Unsettled,
    #[error(
        "`{0}` cannot be reached, and every member takes part in a change: start it, remove it \
         with `schism store remove`, or start another node with `replaces: {0}`"
    )]
    Away(NodeId),
    #[error(
        "only {able} of {all} members can vote, and more than half must: start the others (one with a new \
         disk votes once it has reached all), or if any are lost, remove them from the files and run \
         `schism store recover`"
    )]
    NoMajority { able: usize, all: usize },
    #[error(
        "`{0}` is up: decommission it with `schism store leave`, or wait until it is marked down"
    )]
    Alive(NodeId),
    #[error(
        "members would be removed that may hold the only copies of acknowledged writes in \
         keyspace `{0}`. If they are lost, run `schism store remove` with `--accept-loss` \
         (ACCEPT-LOSS in KV.CHANGE), or add `accept-loss: true` to the file of the replacement"
    )]
    Loss(String),
    #[error(
        "the key `{0}` has a value, which this change would make unreadable: delete such keys first (`schism \
         store export` saves them), or drop their keyspace with `--accept-loss`"
    )]
    NotEmpty(String),
    #[error("failed to use the data directory: {0}")]
    Storage(String),
    #[error("another change was decided at the same time")]
    Overtaken,
    #[error(
        "{} within {} s: more than half of the members must agree",
        ClusterChangeCommand::UNDECIDED,
        DECISION.as_secs()
    )]
    Undecided,
}

impl ChangeError {
    /// Whether the same change may be possible later.
    pub(super) fn may_pass(&self) -> bool {
        match self {
            ChangeError::Refused(why) => matches!(why, Refusal::UnderWay(_)),
            ChangeError::Invalid(_) | ChangeError::Loss(_) | ChangeError::NotEmpty(_) => false,
            _ => true,
        }
    }
}
