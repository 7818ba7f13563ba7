//! Messages of `KV.BACKUP`, the command by which the backup tools work with a node.
//!
//! Its arguments, concatenated, are a [`Request`]; its reply is one bulk string. Both are protobuf:
//! add fields, and never reuse a number.

use bytes::Bytes;
use prost::{Message, Oneof};

use crate::peer::message::KeyRange;
use crate::replication::version::Kind;

/// A page of a scan, or a batch of writes, ends with the entry that brings it to this size.
pub(crate) const PAGE_BYTES: usize = 256 << 10;
/// The most keys in a batch of writes, all of which share one request deadline.
pub(crate) const BATCH_KEYS: usize = 512;

#[derive(Clone, Message)]
pub(crate) struct Request {
    #[prost(oneof = "Operation", tags = "1, 2, 3, 4, 5, 6, 7")]
    pub(crate) operation: Option<Operation>,
}

/// A backup calls `Begin Freeze Confirm Scan* End`; numbers identify its session on the node.
#[derive(Clone, Oneof)]
pub(crate) enum Operation {
    /// Replies with a [`Description`].
    #[prost(message, tag = "1")]
    Describe(()),
    /// Pauses tombstone reaping and takes the first snapshot. Replies with a session number.
    #[prost(message, tag = "2")]
    Begin(()),
    /// Takes the second snapshot.
    #[prost(uint64, tag = "3")]
    Freeze(u64),
    /// Resumes tombstone reaping. Replies with a [`Description`].
    #[prost(uint64, tag = "4")]
    Confirm(u64),
    /// Replies with a [`Page`].
    #[prost(message, tag = "5")]
    Scan(Scan),
    /// Releases the snapshots.
    #[prost(uint64, tag = "6")]
    End(u64),
    /// Replies with the number of keys that kept another value.
    #[prost(message, tag = "7")]
    Load(Load),
}

/// A node and its view of the cluster.
#[derive(Clone, Message)]
pub(crate) struct Description {
    #[prost(string, tag = "1")]
    pub(crate) cluster: String,
    #[prost(string, tag = "2")]
    pub(crate) node: String,
    /// Equal on nodes that use the same map and place all keys alike.
    #[prost(uint64, tag = "3")]
    pub(crate) placement_digest: u64,
    /// Whether the node lacks no records and has none to hand over.
    #[prost(bool, tag = "4")]
    pub(crate) is_settled: bool,
    /// Names and client addresses of the members that were not declared dead.
    #[prost(btree_map = "string, string", tag = "5")]
    pub(crate) members: std::collections::BTreeMap<String, String>,
    #[prost(message, repeated, tag = "6")]
    pub(crate) keyspaces: Vec<KeyspaceDescription>,
    #[prost(uint64, tag = "7")]
    pub(crate) pair_bytes: u64,
    /// The approximate number of records on the node, tombstones included.
    #[prost(uint64, tag = "8")]
    pub(crate) records: u64,
    /// The keyspaces that are being added or dropped, or get another policy.
    #[prost(string, repeated, tag = "9")]
    pub(crate) closed_keyspaces: Vec<String>,
    /// A hash of the names and kinds of the keyspaces.
    #[prost(uint64, optional, tag = "10")]
    pub(crate) keyspaces_digest: Option<u64>,
    /// The node's wall clock in milliseconds since 1970. Keys that expire are loaded only if it is present.
    #[prost(uint64, optional, tag = "11")]
    pub(crate) now_ms: Option<u64>,
}

#[derive(Clone, Message)]
pub(crate) struct KeyspaceDescription {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    /// See [`kind_number`].
    #[prost(uint32, tag = "2")]
    pub(crate) kind: u32,
    /// The fewest nodes that hold a write acknowledged with the keyspace's `w`.
    #[prost(uint64, tag = "3")]
    pub(crate) write_copies: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) max_siblings: u64,
}

/// Reads records or hints, whichever lie at the storage key `from`.
#[derive(Clone, Message)]
pub(crate) struct Scan {
    #[prost(uint64, tag = "1")]
    pub(crate) session: u64,
    /// 0 for the first snapshot, 1 for the second.
    #[prost(uint32, tag = "2")]
    pub(crate) snapshot: u32,
    #[prost(bytes = "bytes", tag = "3")]
    pub(crate) from: Bytes,
}

#[derive(Clone, Message)]
pub(crate) struct Page {
    #[prost(message, repeated, tag = "1")]
    pub(crate) records: Vec<StoredRecord>,
    /// Where the next page begins; `None` after the last.
    #[prost(bytes = "bytes", optional, tag = "2")]
    pub(crate) next: Option<Bytes>,
    /// On the last page, the ranges in which corruption has taken entries.
    #[prost(message, repeated, tag = "3")]
    pub(crate) lost: Vec<KeyRange>,
}

#[derive(Clone, Message)]
pub(crate) struct StoredRecord {
    /// The storage key; for a hint, the one under which its owner stores the record.
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) place: Bytes,
    #[prost(bytes = "bytes", tag = "2")]
    pub(crate) record: Bytes,
}

/// Writes keys of an archive to all their replicas.
#[derive(Clone, Message)]
pub(crate) struct Load {
    /// Identifies the archive.
    #[prost(uint64, tag = "1")]
    pub(crate) archive: u64,
    /// Whether the keys may have records, so that each must be read first.
    #[prost(bool, tag = "2")]
    pub(crate) reads_first: bool,
    #[prost(message, repeated, tag = "3")]
    pub(crate) keys: Vec<KeyValues>,
    /// That of the [`Description`] against which the keys were checked. A node with another refuses them.
    #[prost(uint64, optional, tag = "4")]
    pub(crate) keyspaces_digest: Option<u64>,
    /// Whether the values that are read first are replaced.
    #[prost(bool, tag = "5")]
    pub(crate) replaces: bool,
}

/// Also part of the archive format.
#[derive(Clone, Message)]
pub(crate) struct KeyValues {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(bytes = "bytes", repeated, tag = "2")]
    pub(crate) values: Vec<Bytes>,
    #[prost(uint64, optional, tag = "3")]
    pub(crate) expires_ms: Option<u64>,
}

/// The number of a kind in messages and archives.
pub(crate) fn kind_number(kind: Kind) -> u32 {
    match kind {
        Kind::Register => 1,
        Kind::Siblings => 2,
        Kind::Lww => 3,
        Kind::Branches => 4,
        Kind::Consensus => 5,
    }
}

/// The inverse of [`kind_number`].
pub(super) fn kind_of(number: u32) -> Option<Kind> {
    let kinds = [Kind::Register, Kind::Siblings, Kind::Lww, Kind::Branches, Kind::Consensus];
    kinds.into_iter().find(|kind| kind_number(*kind) == number)
}
