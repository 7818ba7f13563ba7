//! What a node remembers of the other members: their addresses, starts and checkpoints.
//!
//! A directory that was restored from a copy cannot know what has happened since, but the other members do.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::cluster::ring::NodeId;

/// How many addresses, starts and directories of a member are remembered. They must fit into a handshake.
const REMEMBERED: usize = 6;
/// The bits that are set in the number of each directory that began with a blank origin.
const BEGAN_EMPTY: u64 = 0xffff << 48;

/// How far a data directory has got with removing records.
///
/// A copy from before a removal may hold a value whose tombstone is gone, and would bring it back.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, prost::Message)]
#[non_exhaustive]
pub struct Checkpoint {
    /// A random number that the directory shares with its copies.
    #[prost(fixed64, tag = "1")]
    pub directory: u64,
    /// Rises before tombstones are reaped, and after records were removed. It is durable before members learn of it.
    #[prost(uint64, tag = "2")]
    pub removals: u64,
}

impl Checkpoint {
    /// Returns the checkpoint of a new directory.
    pub fn new(directory: u64) -> Checkpoint {
        Checkpoint { directory, removals: 0 }
    }

    /// Returns the checkpoint of a directory that begins empty, and may still join any cluster.
    pub(crate) fn of_empty_directory(random: u64) -> Checkpoint {
        Checkpoint::new(random | BEGAN_EMPTY)
    }

    /// Whether a later state of the same directory is among those `seen`.
    pub fn is_behind(&self, seen: &[Checkpoint]) -> bool {
        seen.iter().any(|it| it.directory == self.directory && it.removals > self.removals)
    }
}

/// Whether the number of a `directory` is from [`Checkpoint::of_empty_directory`].
pub(crate) fn began_empty(directory: u64) -> bool {
    directory & BEGAN_EMPTY == BEGAN_EMPTY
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
    /// The digests of the keyspaces of those members that disagree with this node.
    #[serde(rename = "other-keyspaces", skip_serializing_if = "BTreeSet::is_empty")]
    pub other_keyspaces: BTreeSet<u64>,
}

impl Roster {
    pub(crate) fn is_empty(&self) -> bool {
        *self == Roster::default()
    }

    /// The addresses at which to dial `node` in turn, which has the one `listed` in the file or the map.
    ///
    /// If it has ever listened there, it may have moved. Otherwise that may be a proxy, which is not bypassed.
    pub(crate) fn addresses_of(&self, node: &str, listed: SocketAddr) -> Vec<SocketAddr> {
        let history = self.members.iter().find(|(name, _)| name.as_str() == node);
        let history = history.map(|(_, it)| &it.addresses).filter(|it| it.contains(&listed));
        history.map_or_else(|| vec![listed], |it| it.iter().rev().copied().collect())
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
    /// Adds what a third member remembers, which may be older than what is known here.
    pub fn merge(&mut self, addresses: &[SocketAddr], checkpoints: &[Checkpoint]) {
        for address in addresses.iter().rev() {
            if self.addresses.len() < REMEMBERED && !self.addresses.contains(address) {
                self.addresses.insert(0, *address);
            }
        }
        for checkpoint in checkpoints.iter().rev() {
            if let Some(known) =
                self.checkpoints.iter_mut().find(|it| it.directory == checkpoint.directory)
            {
                known.removals = known.removals.max(checkpoint.removals);
            } else if self.checkpoints.len() < REMEMBERED {
                self.checkpoints.insert(0, *checkpoint);
            }
        }
    }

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

/// Makes `value` the last entry of `history`, and forgets an old one of too many. The first stays,
/// because files may still list the first address.
pub(crate) fn push_latest<T: PartialEq>(history: &mut Vec<T>, value: T) {
    history.retain(|it| *it != value);
    history.push(value);
    if history.len() > REMEMBERED {
        history.remove(1);
    }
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
        let mut on_new_disk = MemberHistory::default();
        on_new_disk.merge(&[], &history.checkpoints);
        assert_eq!(on_new_disk.checkpoints, history.checkpoints);
    }

    #[test]
    fn a_member_is_dialled_at_all_its_addresses_unless_it_has_a_proxy() {
        let [old, new, proxy] = [1, 2, 3].map(|port| SocketAddr::from(([127, 0, 0, 1], port)));
        let (mut roster, node) = (Roster::default(), NodeId::new("n2").unwrap());
        roster.members.entry(node).or_default().addresses = vec![old, new];
        assert_eq!(
            [old, proxy].map(|it| roster.addresses_of("n2", it)),
            [vec![new, old], vec![proxy]]
        );
    }
}
