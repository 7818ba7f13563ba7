//! The messages of the failure detector.

/// See [`Ask::Gossip`](super::Ask::Gossip).
#[derive(Clone, PartialEq, prost::Message)]
pub struct Gossip {
    /// Heartbeats that the sender knows, besides those of its rumours.
    #[prost(message, repeated, tag = "1")]
    pub digest: Vec<Beat>,
    /// Rumours that the receiver may lack.
    #[prost(message, repeated, tag = "2")]
    pub rumours: Vec<WireRumour>,
    /// The reading of the sender's clock for deletes.
    #[prost(uint64, tag = "3")]
    pub tag_clock: u64,
}

/// A heartbeat of a node.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct Beat {
    /// The node.
    #[prost(string, tag = "1")]
    pub node: String,
    /// Identifies the start of the node.
    #[prost(uint64, tag = "2")]
    pub epoch: u64,
    /// Ticks since that start.
    #[prost(uint64, tag = "3")]
    pub counter: u64,
}

/// A rumour of the membership.
#[derive(Clone, PartialEq, prost::Message)]
pub struct WireRumour {
    /// The node that made the statement, with its heartbeat at that time.
    #[prost(message, required, tag = "1")]
    pub of: Beat,
    /// The members it suspects, each with the last heartbeat it knew.
    #[prost(message, repeated, tag = "2")]
    pub suspects: Vec<Beat>,
}
