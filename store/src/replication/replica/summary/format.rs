//! The stored form of a summary: protobuf messages in entries of the engine.
//!
//! ```text
//! "m" "summary"  -> Head
//! "c" number     -> Chunk, for each number from `first_chunk` to before `next_chunk`
//! ```
//!
//! The first chunk has all buckets with records, and each later one replaces some. A summary of another
//! [`VERSION`] is ignored and replaced. So is one whose head has an outdated `boot`.

/// The version of these messages.
pub(super) const VERSION: u32 = 1;

/// Says which chunks are current, and what they cover.
#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Head {
    #[prost(uint32, tag = "1")]
    pub(super) version: u32,
    /// The start of the node that wrote it.
    #[prost(uint64, tag = "2")]
    pub(super) boot: u64,
    /// A digest of the names and kinds of the keyspaces, which all records are known to match.
    #[prost(fixed64, tag = "3")]
    pub(super) keyspaces: u64,
    /// The chunks cover the engine's batches up to this one.
    #[prost(uint64, tag = "4")]
    pub(super) sequence: u64,
    #[prost(uint64, tag = "5")]
    pub(super) first_chunk: u64,
    #[prost(uint64, tag = "6")]
    pub(super) next_chunk: u64,
    /// The chunks have nothing of the batches after this one.
    #[prost(uint64, tag = "7")]
    pub(super) last_sequence: u64,
}

/// The state of some buckets.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Chunk {
    #[prost(message, repeated, tag = "1")]
    pub(super) keyspaces: Vec<KeyspaceState>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct KeyspaceState {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(message, repeated, tag = "2")]
    pub(super) buckets: Vec<BucketState>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct BucketState {
    #[prost(uint32, tag = "1")]
    pub(super) bucket: u32,
    /// Whether a write was in flight, so that the other fields may be outdated.
    #[prost(bool, tag = "2")]
    pub(super) is_uncertain: bool,
    /// Its hash in each tree that it is divided between; empty if all are zero.
    #[prost(fixed64, repeated, tag = "3")]
    pub(super) hashes: Vec<u64>,
    /// The digest of that division.
    #[prost(fixed64, tag = "4")]
    pub(super) division: u64,
    #[prost(int32, tag = "5")]
    pub(super) live: i32,
    #[prost(int32, tag = "6")]
    pub(super) tombstones: i32,
    #[prost(int32, tag = "7")]
    pub(super) expiring: i32,
    /// No value expires before this time, in seconds since 1970.
    #[prost(uint32, optional, tag = "8")]
    pub(super) earliest_secs: Option<u32>,
}
