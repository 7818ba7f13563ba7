//! What a member tells another of itself: in the handshake, and whenever they compare their maps.

use std::net::SocketAddr;

use crate::cluster::origin::Credentials;
use crate::cluster::roster::{Checkpoint, is_routable};

/// Identifies the process and the data directory of a member.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct Introduction {
    /// The number of its start.
    #[prost(uint64, tag = "1")]
    pub boot: u64,
    /// The checkpoint of its directory.
    #[prost(message, optional, tag = "2")]
    pub checkpoint: Option<Checkpoint>,
    /// The addresses at which it has listened for other nodes, the current one last.
    #[prost(string, repeated, tag = "3")]
    pub addresses: Vec<String>,
    /// The digest of its keyspaces with all their settings.
    #[prost(fixed64, tag = "4")]
    pub keyspaces: u64,
    /// The checkpoints that it remembers of the receiver.
    #[prost(message, repeated, tag = "5")]
    pub your_checkpoints: Vec<Checkpoint>,
    /// The starts that it remembers of the receiver.
    #[prost(uint64, repeated, tag = "6")]
    pub your_boots: Vec<u64>,
    /// The start before this one that its directory knows; absent if it does not rely on that.
    #[prost(uint64, optional, tag = "7")]
    pub previous_boot: Option<u64>,
    /// Whether its directory is new, and its keyspaces may be those of an outdated file.
    #[prost(bool, tag = "8")]
    pub is_unproven: bool,
    /// The latest format of records that it can read.
    #[prost(uint32, tag = "9")]
    pub record_format: u32,
    /// The rights of its clients without a password, one bit for each. Only in handshakes.
    #[prost(uint32, optional, tag = "10")]
    pub anonymous_rights: Option<u32>,
    /// The cluster of its directory; absent if it has no directory yet.
    #[prost(message, optional, boxed, tag = "11")]
    pub credentials: Option<Box<Credentials>>,
}

impl Introduction {
    /// Whether the member trusts a directory that has missed one of these starts.
    pub(crate) fn has_missed(&self, boots: &[u64]) -> bool {
        self.previous_boot
            .is_some_and(|previous| boots.iter().any(|it| previous < *it && *it < self.boot))
    }

    /// The address at which the member listens for other nodes, if they can dial it.
    pub(crate) fn peer(&self) -> Option<SocketAddr> {
        self.addresses.last()?.parse().ok().filter(is_routable)
    }
}

/// The state of a member.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct Status {
    /// Its process and data directory.
    #[prost(message, required, tag = "1")]
    pub introduction: Introduction,
    /// The address at which it listens for clients.
    #[prost(string, tag = "2")]
    pub client: String,
    /// The keyspaces of which it knows that any member has had a record.
    #[prost(string, repeated, tag = "3")]
    pub used: Vec<String>,
    /// The digest of the keyspaces that an edit of its file asks for, while the cluster has others.
    #[prost(fixed64, optional, tag = "4")]
    pub pending_edit: Option<u64>,
    /// Its votes on the next map as YAML; empty if there are none.
    #[prost(string, tag = "5")]
    pub votes: String,
    /// Whether it does not vote, because it may have lost votes.
    #[prost(bool, tag = "6")]
    pub abstains: bool,
    /// Whether its directory is new or restored, and has not caught up.
    #[prost(bool, tag = "7")]
    pub has_lost_disk: bool,
    /// What it must do before the next step of a change, in words; empty if nothing.
    #[prost(string, tag = "8")]
    pub backlog: String,
    /// What it remembers of the other members, for a receiver that has a new disk or cannot reach them.
    #[prost(message, repeated, tag = "9")]
    pub roster: Vec<RosterEntry>,
    /// The latest directory format that it can read.
    #[prost(uint32, tag = "10")]
    pub format: u32,
}

/// A [`MemberHistory`](crate::cluster::roster::MemberHistory) on the wire.
#[derive(Clone, PartialEq, prost::Message)]
#[non_exhaustive]
pub struct RosterEntry {
    /// The member.
    #[prost(string, tag = "1")]
    pub node: String,
    /// The addresses at which it has listened for other nodes.
    #[prost(string, repeated, tag = "2")]
    pub addresses: Vec<String>,
    /// The highest checkpoint of each of its directories.
    #[prost(message, repeated, tag = "3")]
    pub checkpoints: Vec<Checkpoint>,
}
