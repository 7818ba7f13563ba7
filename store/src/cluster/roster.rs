//! What a node remembers of the other members: their addresses, starts and checkpoints.
//!
//! A directory that was restored from a copy cannot know what has happened since, but the other members do.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::cluster::ring::NodeId;

/// How many addresses, starts and directories of a member are remembered. They must fit into a handshake.
const REMEMBERED: usize = 4;

/// How far a data directory has got with removing records.
///
/// A copy from before a removal may hold a value whose tombstone is gone, and would bring it back.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, prost::Message)]
#[non_exhaustive]
pub struct Checkpoint {
    /// A random number that the directory shares with its copies.
    #[prost(fixed64, tag = "1")]
    pub directory: u64,
    /// Rises after records were reaped, handed over or dropped. It is durable before members learn of it.
    #[prost(uint64, tag = "2")]
    pub removals: u64,
}

impl Checkpoint {
    /// Returns the checkpoint of a new directory.
    pub fn new(directory: u64) -> Checkpoint {
        Checkpoint { directory, removals: 0 }
    }

    /// Whether a later state of the same directory is among those `seen`.
    pub fn is_behind(&self, seen: &[Checkpoint]) -> bool {
        seen.iter().any(|it| it.directory == self.directory && it.removals > self.removals)
    }
}

/// What a node remembers of the other members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct Roster {
    /// The keyspaces of which any member has had a record.
    pub used: BTreeSet<String>,
    /// The members by name, former ones included.
    pub members: BTreeMap<NodeId, MemberHistory>,
}

impl Roster {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Roster::default()
    }

    /// Returns the address at which to dial `node`, which has the one `listed` in the file or the map.
    ///
    /// An address that the member has left gives way to its latest. Any other stays: it may be a proxy.
    pub(crate) fn address(&self, node: &NodeId, listed: SocketAddr) -> SocketAddr {
        let addresses = self.members.get(node).map_or(&[][..], |it| &it.addresses);
        addresses.last().copied().filter(|_| addresses.contains(&listed)).unwrap_or(listed)
    }
}

/// What a member has reported of itself. In each list, the latest entry is the last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct MemberHistory {
    /// The addresses at which it has listened for other nodes.
    pub addresses: Vec<SocketAddr>,
    /// The numbers of its starts.
    pub boots: Vec<u64>,
    /// The highest checkpoint of each of its directories.
    pub checkpoints: Vec<Checkpoint>,
}

impl MemberHistory {
    /// Records the report of a running member.
    pub fn record(&mut self, boot: u64, checkpoint: Checkpoint) {
        push_latest(&mut self.boots, boot);
        if checkpoint.is_behind(&self.checkpoints) {
            // Reports may overtake each other.
            return;
        }
        let has_removed = checkpoint.removals > 0 && !self.checkpoints.contains(&checkpoint);
        self.checkpoints.retain(|it| it.directory != checkpoint.directory);
        if has_removed {
            // Its earlier disks have missed this removal.
            self.checkpoints.iter_mut().for_each(|it| it.removals = u64::MAX);
        }
        push_latest(&mut self.checkpoints, checkpoint);
    }
}

/// Makes `value` the last entry of `history`, and forgets the oldest of too many.
pub(crate) fn push_latest<T: PartialEq>(history: &mut Vec<T>, value: T) {
    history.retain(|it| *it != value);
    history.push(value);
    history.drain(..history.len().saturating_sub(REMEMBERED));
}

/// Whether other nodes can dial `address` as it is.
pub(crate) fn is_routable(address: &SocketAddr) -> bool {
    !address.ip().is_unspecified() && address.port() != 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_directory_is_behind_once_its_node_has_removed_records_without_it() {
        let at = |directory, removals| Checkpoint { directory, removals };
        let mut history = MemberHistory::default();
        history.record(1, at(7, 2));
        history.record(1, at(7, 1));
        assert!(at(7, 1).is_behind(&history.checkpoints));
        history.record(2, at(8, 0));
        assert!(!at(7, 2).is_behind(&history.checkpoints), "the old disk may still come back");
        history.record(2, at(8, 1));
        assert!(at(7, 2).is_behind(&history.checkpoints));
        assert!(!at(9, 0).is_behind(&history.checkpoints), "an empty disk is always welcome");
    }

    #[test]
    fn a_former_address_is_replaced_and_a_proxy_is_kept() {
        let [old, new, proxy] = [1, 2, 3].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let (mut roster, node) = (Roster::default(), NodeId::new("n2").unwrap());
        roster.members.entry(node.clone()).or_default().addresses = vec![old, new];
        assert_eq!([old, new, proxy].map(|it| roster.address(&node, it)), [new, new, proxy]);
    }
}
