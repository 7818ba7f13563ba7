//! Messages by which members agree on the next map of the cluster, and learn of it: see
//! [`agreement`](crate::cluster::agreement).

use super::status::Status;

/// See [`Ask::Vote`](super::message::Ask::Vote).
#[derive(Clone, PartialEq, prost::Message)]
pub struct AskVote {
    /// The epoch of the map that is to be decided.
    #[prost(uint64, tag = "1")]
    pub epoch: u64,
    /// The round of the ballot.
    #[prost(uint64, tag = "2")]
    pub round: u64,
    /// The map to accept, as YAML; absent in the question to prepare.
    #[prost(string, optional, tag = "3")]
    pub map: Option<String>,
    /// Digest of the topology that the asking node uses.
    #[prost(fixed64, tag = "4")]
    pub topology: u64,
}

/// See [`Answer::Vote`](super::message::Answer::Vote).
#[derive(Clone, PartialEq, prost::Message)]
pub struct TellVote {
    /// Whether the node takes part in the ballot, or has accepted the map.
    #[prost(bool, tag = "1")]
    pub is_granted: bool,
    /// The round of the ballot in which it accepted `map`, or of the higher ballot it has promised.
    #[prost(uint64, tag = "2")]
    pub round: u64,
    /// The proposer of that ballot.
    #[prost(string, tag = "3")]
    pub by: String,
    /// The map that it accepted before, as YAML.
    #[prost(string, optional, tag = "4")]
    pub map: Option<String>,
}

/// See [`Ask::Map`](super::message::Ask::Map), and [`Answer::Map`](super::message::Answer::Map).
#[derive(Clone, PartialEq, prost::Message)]
pub struct TellMap {
    /// The epoch of the map that the sender uses.
    #[prost(uint64, tag = "1")]
    pub epoch: u64,
    /// A decided map that the receiver may lack, as YAML.
    #[prost(string, optional, tag = "2")]
    pub map: Option<String>,
    /// The state of the sender.
    #[prost(message, optional, boxed, tag = "3")]
    pub status: Option<Box<Status>>,
    /// In a request: keyspaces in which to look for a value. Those that are being purged are emptied
    /// before the answer.
    #[prost(string, repeated, tag = "4")]
    pub must_be_empty: Vec<String>,
    /// In the answer to that: a key that has a value, printable.
    #[prost(string, optional, tag = "5")]
    pub found_key: Option<String>,
    /// In a request: whether to store a checkpoint and report it to all members before the answer.
    #[prost(bool, tag = "6")]
    pub wants_checkpoint: bool,
}
