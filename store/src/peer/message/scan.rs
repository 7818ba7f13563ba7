//! The messages by which a coordinator lists the keys of other nodes for `SCAN`.

use bytes::Bytes;

/// See [`Ask::Scan`](super::Ask::Scan).
#[derive(Clone, PartialEq, prost::Message)]
pub struct ScanRequest {
    #[prost(string, repeated, tag = "1")]
    pub(crate) keyspaces: Vec<String>,
    #[prost(uint32, tag = "2")]
    pub(crate) first_bucket: u32,
    /// The page ends with the bucket that brings a keyspace to this many records.
    #[prost(uint32, tag = "3")]
    pub(crate) count: u32,
    #[prost(bytes = "bytes", tag = "4")]
    pub(crate) pattern: Bytes,
    /// The coordinator's time, by which values count as expired.
    #[prost(uint64, tag = "5")]
    pub(crate) now_ms: u64,
}

/// All matching records of a node from the requested bucket to `last_bucket`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct ScanPage {
    #[prost(uint32, tag = "1")]
    pub(crate) last_bucket: u32,
    #[prost(message, repeated, tag = "2")]
    pub(crate) keys: Vec<ScannedKey>,
    /// Where the node counts for no quorum, because it is no replica or is catching up.
    #[prost(message, repeated, tag = "3")]
    pub(crate) gaps: Vec<ScanGap>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ScannedKey {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) key: Bytes,
    #[prost(fixed64, tag = "2")]
    pub(crate) digest: u64,
    /// Whether the key has a value; `None` if only a proposal can decide that.
    #[prost(bool, optional, tag = "3")]
    pub(crate) exists: Option<bool>,
}

/// An inclusive range of tokens.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct ScanGap {
    #[prost(string, tag = "1")]
    pub(crate) keyspace: String,
    #[prost(fixed64, tag = "2")]
    pub(crate) first: u64,
    #[prost(fixed64, tag = "3")]
    pub(crate) last: u64,
    /// The error that a read there would get.
    #[prost(string, tag = "4")]
    pub(crate) error: String,
}
