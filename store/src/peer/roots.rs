//! The message with which an exchange of Merkle trees begins: their roots, and what the node may lack.

use super::ranges::KeyRange;

/// See [`Answer::Roots`](super::message::Answer::Roots).
#[derive(Clone, PartialEq, prost::Message)]
pub struct Roots {
    /// The trees in ascending order of their names.
    #[prost(message, repeated, tag = "1")]
    pub trees: Vec<TreeRoot>,
    /// The node has never forgotten a tombstone with a counter above this.
    #[prost(uint64, tag = "2")]
    pub floor: u64,
    /// The ranges in which the node has lost records to corruption.
    #[prost(message, repeated, tag = "3")]
    pub lost: Vec<KeyRange>,
    /// How often it has lost some since its start.
    #[prost(uint64, tag = "4")]
    pub loss_count: u64,
    /// Whether it has yet to catch up, and may lack any record.
    #[prost(bool, tag = "5")]
    pub is_behind: bool,
    /// The longest request deadline, in milliseconds, that any member has reported to the sender.
    #[prost(uint64, tag = "6")]
    pub deadline_ms: u64,
}

/// One tree and its root.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct TreeRoot {
    /// `keyspace/n1,n2,n3`.
    #[prost(string, tag = "1")]
    pub tree: String,
    /// Its root.
    #[prost(fixed64, tag = "2")]
    pub root: u64,
}
