//! Messages by which members find out whether one of them may lack acknowledged writes: see
//! [`CatchUp`](crate::replication::catch_up::CatchUp).

use std::collections::BTreeMap;

use super::ranges::KeyRange;

/// See [`Ask::Holdings`](super::message::Ask::Holdings).
#[derive(Clone, PartialEq, prost::Message)]
pub struct TellHoldings {
    /// The asking node's [topologies](crate::cluster::identity::Identity) as YAML, if there are several.
    #[prost(string, tag = "1")]
    pub topologies: String,
    /// How often the topology has changed, as far as the asking node knows.
    #[prost(uint64, tag = "2")]
    pub changes: u64,
    /// How long ago, in milliseconds, the asking node began to need that all others exchange data
    /// with each other; absent if it does not.
    #[prost(uint64, optional, tag = "3")]
    pub exchanges_since_ms: Option<u64>,
    /// Whether to fsync all records before the answer, because the asking node will delete its copies.
    #[prost(bool, tag = "4")]
    pub wants_sync: bool,
}

/// See [`Answer::Holdings`](super::message::Answer::Holdings).
#[derive(Clone, PartialEq, prost::Message)]
pub struct Holdings {
    /// Digest of the topology that the node uses.
    #[prost(fixed64, tag = "1")]
    pub topology: u64,
    /// The number of misplaced records it holds, which their replicas may lack.
    #[prost(uint64, tag = "2")]
    pub misplaced: u64,
    /// The age, in milliseconds, of the oldest hint that a sloppy quorum may have counted as a
    /// copy; absent if there is none.
    #[prost(uint64, optional, tag = "3")]
    pub hint_age_ms: Option<u64>,
    /// Whether it has every acknowledged write of its keys.
    #[prost(bool, tag = "4")]
    pub is_complete: bool,
    /// Whether it knows that every member is complete in this topology and has no misplaced
    /// records.
    #[prost(bool, tag = "5")]
    pub is_settled: bool,
    /// The longest request deadline, in milliseconds, that any member has reported to the sender.
    #[prost(uint64, tag = "6")]
    pub deadline_ms: u64,
    /// How often the topology has changed, as far as it knows.
    #[prost(uint64, tag = "7")]
    pub changes: u64,
    /// Former members, from its [`Identity`](crate::cluster::identity::Identity).
    #[prost(btree_map = "string, uint64", tag = "8")]
    pub departed: BTreeMap<String, u64>,
    /// How long ago, in milliseconds, the oldest of its latest exchanges with each fellow replica
    /// began; absent if one is missing.
    #[prost(uint64, optional, tag = "9")]
    pub exchanges_age_ms: Option<u64>,
    /// How long ago, in milliseconds, it began to use this topology while it worked; absent if it was
    /// started with it.
    #[prost(uint64, optional, tag = "10")]
    pub adopted_ms: Option<u64>,
    /// The ranges in which it has lost records to corruption, misplaced ones included.
    #[prost(message, repeated, tag = "11")]
    pub lost: Vec<KeyRange>,
}
