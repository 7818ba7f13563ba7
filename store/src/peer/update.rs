//! The message that asks another node to coordinate an update of siblings.

use bytes::Bytes;

use crate::config::Level;

/// See [`Ask::Update`](super::message::Ask::Update).
#[derive(Clone, PartialEq, prost::Message)]
pub struct ReplicaUpdate {
    /// The key as clients write it, with its keyspace.
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    /// The causal history that the client has read, in encoded form; empty for none.
    #[prost(bytes = "bytes", tag = "2")]
    pub context: Bytes,
    /// The new value; absent to delete.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub value: Option<Bytes>,
    /// The number of acknowledgements to wait for.
    #[prost(uint32, tag = "4")]
    pub w: u32,
    /// The time left before the asking node's deadline, in milliseconds. A duration, because clocks
    /// differ.
    #[prost(uint64, tag = "5")]
    pub left_ms: u64,
    /// The name of the level, if it is not a number. It then overrides `w`.
    #[prost(string, tag = "6")]
    pub level: String,
}

impl ReplicaUpdate {
    /// The acknowledgements to wait for.
    pub fn level(&self) -> Level {
        self.level.parse().unwrap_or(Level::Count(self.w as usize))
    }
}
