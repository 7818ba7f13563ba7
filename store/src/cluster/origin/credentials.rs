//! What two nodes tell each other of their directories, and whether those belong to one cluster.
//!
//! Both sides of a handshake decide from the same two values, so they agree.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Origin, UNKNOWN_ANCESTOR};
use crate::bug::Bug;
use crate::cluster::identity::{Identity, State};
use crate::cluster::ring::NodeId;
use crate::cluster::roster::began_empty;

/// How long a new cluster that has records may still turn out to be a part of an older one.
pub(crate) const REJOIN_PERIOD: Duration = Duration::from_hours(10 * 24);
/// The size of the largest such cluster. More empty disks at once mean that a cluster was rebuilt.
const REJOINING_MEMBERS_MAX: u32 = 2;
/// How many directories a handshake names.
const DIRECTORIES_MAX: usize = 12;
/// How many former members it names.
const DEPARTED_MAX: usize = 24;

/// What a node tells one other node, the receiver, of its data directory.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, prost::Message)]
#[serde(default)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent fields of a message")]
pub struct Credentials {
    #[prost(message, required, tag = "1")]
    pub(crate) origin: Origin,
    /// The random numbers of directories in its cluster. Without an ID, a shared one proves a shared cluster.
    #[prost(fixed64, repeated, tag = "2")]
    pub(crate) directories: Vec<u64>,
    /// The number of the start that created the directory.
    #[prost(uint64, tag = "3")]
    pub(crate) born: u64,
    /// The last start of the receiver that it remembers.
    #[prost(uint64, optional, tag = "4")]
    pub(crate) your_last_boot: Option<u64>,
    /// Whether it has the receiver as a member.
    #[prost(bool, tag = "5")]
    pub(crate) lists_you: bool,
    /// Whether the directory has shared a cluster with a node of the receiver's name.
    #[prost(bool, tag = "6")]
    pub(crate) remembers_you: bool,
    /// The size of its cluster, without members that were only added to its file since.
    #[prost(uint32, tag = "7")]
    pub(crate) members: u32,
    /// Whether any of these members may have had a record.
    #[prost(bool, tag = "8")]
    pub(crate) has_records: bool,
    /// Whether it may be a member of a larger cluster that it knows nothing of.
    #[prost(bool, tag = "9")]
    pub(crate) may_rejoin: bool,
    /// Whether it has caught up with its cluster, and has forgotten nothing since.
    #[prost(bool, tag = "10")]
    pub(crate) is_established: bool,
    /// See [`Identity::restored`].
    #[prost(bool, tag = "11")]
    pub(crate) is_restored: bool,
    /// Some of the members that may know more than it does; empty if there are none.
    #[prost(string, repeated, tag = "12")]
    pub(crate) defers_to: Vec<String>,
    /// Digests of the names of the last members that have left its cluster.
    #[prost(fixed32, repeated, tag = "13")]
    pub(crate) departed: Vec<u32>,
}

/// How the directory of this node relates to that of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Relation {
    /// They belong to one cluster.
    Same,
    /// This node must first adopt the origin of the other.
    Follows,
    /// The other must first adopt the origin of this node.
    Leads,
    /// They belong to different clusters.
    Foreign,
}

impl Credentials {
    /// Describes the directory of `identity` to the node `to`, at a wall-clock time in microseconds.
    pub(crate) fn of(identity: &Identity, to: &NodeId, now_micros: u64) -> Credentials {
        let origin = identity.origin.clone();
        let history = identity.roster.members.get(to);
        let has_records = identity.restored || !identity.roster.used.is_empty();
        let members = identity.topologies.first().map_or(0, |it| it.members.len() as u32);
        let age = Duration::from_micros(now_micros.saturating_sub(identity.born));
        let is_young_and_small = age < REJOIN_PERIOD && members <= REJOINING_MEMBERS_MAX;
        Credentials {
            directories: known_directories(identity, to),
            born: identity.born,
            your_last_boot: history.and_then(|it| it.boots.last().copied()),
            lists_you: identity.topologies.last().is_some_and(|it| it.members.contains_key(to)),
            remembers_you: identity.remembers(to),
            members,
            has_records,
            may_rejoin: origin.is_blank()
                || (origin.may_rejoin && (is_young_and_small || !has_records)),
            is_established: identity.state != State::New
                && !identity.restored
                && !identity.accept_loss,
            is_restored: identity.restored,
            defers_to: Vec::new(),
            departed: last_departed(identity),
            origin,
        }
    }

    /// Whether `node` was a member of its cluster, and is none now.
    pub(crate) fn has_seen_leave(&self, node: &str) -> bool {
        self.departed.contains(&name_digest(node))
    }

    /// Compares this node's credentials with those that `other` has made for it.
    pub(crate) fn relation_to(&self, other: &Credentials) -> Relation {
        if self.matches(other) || Bug::AnyCluster.is_planted() {
            Relation::Same
        } else if self.follows(other) {
            Relation::Follows
        } else if other.follows(self) {
            Relation::Leads
        } else {
            Relation::Foreign
        }
    }

    fn matches(&self, other: &Credentials) -> bool {
        if self.origin.has_id() || other.origin.has_id() {
            return self.origin.id == other.origin.id;
        }
        if self.origin.is_blank() || other.origin.is_blank() {
            return self.origin.is_blank() && other.origin.is_blank();
        }
        let is_untraceable = |it: &Credentials| it.origin.ancestor == Some(UNKNOWN_ANCESTOR);
        self.shares_directory_with(other) || is_untraceable(self) || is_untraceable(other)
    }

    fn follows(&self, other: &Credentials) -> bool {
        if other.origin.is_blank() {
            false
        } else if self.origin.has_id() {
            let has_forgotten = other.remembers_you && !self.remembers_you;
            other.origin.former_id == self.origin.id
                || (self.may_rejoin && has_forgotten && self.may_be_new_disk_in(other))
        } else {
            self.shares_directory_with(other)
                || (self.origin.is_blank() && self.may_be_new_disk_in(other))
        }
    }

    /// Two empty directories can meet, and then join different clusters. So once a directory has a
    /// known ancestor, only those that did not begin empty count, unless the ancestor itself did.
    fn shares_directory_with(&self, other: &Credentials) -> bool {
        let has_ancestor = self.origin.ancestor.is_some_and(|it| it != UNKNOWN_ANCESTOR);
        let has_empty_ancestor =
            [self, other].iter().any(|it| it.origin.ancestor.is_some_and(began_empty));
        let mut shared = self.directories.iter().filter(|it| other.directories.contains(it));
        shared.any(|&it| !has_ancestor || has_empty_ancestor || !began_empty(it))
    }

    /// Whether this directory can have replaced the one that its node had in the cluster of `other`.
    fn may_be_new_disk_in(&self, other: &Credentials) -> bool {
        // Neither has run with a namesake of the other while that existed.
        let is_newer =
            Some(self.born) > other.your_last_boot && Some(other.born) > self.your_last_boot;
        // An outdated file lacks the members that came later, and not the founders.
        let may_have_outdated_file =
            self.may_rejoin && (self.members == 1 || Some(self.members) >= other.origin.founders);
        (is_newer || !self.has_records) && (self.lists_you || may_have_outdated_file)
    }
}

/// Returns the directories that `identity` knows, beginning with those that `to` is most likely to know.
fn known_directories(identity: &Identity, to: &NodeId) -> Vec<u64> {
    let members = &identity.roster.members;
    let of_receiver = members.get(to).into_iter().flat_map(|it| &it.checkpoints);
    let oldest = members.values().filter_map(|it| it.checkpoints.first());
    let checkpoints = identity.checkpoint.iter().chain(of_receiver).chain(oldest);
    let ancestor = identity.origin.ancestor;
    let mut directories = Vec::new();
    for directory in ancestor.into_iter().chain(checkpoints.map(|it| it.directory)) {
        if directory != UNKNOWN_ANCESTOR
            && directories.len() < DIRECTORIES_MAX
            && !directories.contains(&directory)
        {
            directories.push(directory);
        }
    }
    directories
}

fn last_departed(identity: &Identity) -> Vec<u32> {
    let mut departed = Vec::from_iter(&identity.departed);
    departed.sort_by_key(|(_, since)| std::cmp::Reverse(**since));
    let dead = identity.map.iter().flat_map(|map| &map.dead);
    let is_back =
        |node: &NodeId| identity.topologies.last().is_some_and(|it| it.members.contains_key(node));
    let departed = departed.into_iter().map(|(node, _)| node).filter(|node| !is_back(node));
    dead.chain(departed).take(DEPARTED_MAX).map(|node| name_digest(node.as_str())).collect()
}

fn name_digest(node: &str) -> u32 {
    xxhash_rust::xxh3::xxh3_64(node.as_bytes()) as u32
}
