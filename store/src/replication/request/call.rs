//! The calls that a request makes to nodes, and its other actions.

use bytes::Bytes;
use smallvec::SmallVec;

use super::Failure;
use crate::cluster::ring::NodeId;
use crate::config::Level;
use crate::replication::version::{Context, Encoded};

/// A call to one node, which may be the coordinator itself.
#[derive(Clone, Debug, PartialEq)]
pub enum Call {
    /// Read the node's own copy; the reply is [`Reply::Same`] if its digest is `known`.
    Read {
        /// The digest of the coordinator's copy, if it has one.
        known: Option<u64>,
    },
    /// Read the record that the node holds as a stand-in for `owner`.
    ReadHeld {
        /// The primary that is replaced.
        owner: NodeId,
    },
    /// Join this record with the node's own copy, and reply when the result is durable.
    Store(Encoded),
    /// Keep this record as a hint for `owner`, and reply when it is durable.
    Hold {
        /// The primary that is replaced.
        owner: NodeId,
        /// The record to keep.
        record: Encoded,
    },
    /// Assign a new dot to this write, and reply when it is durable. Sent only to the coordinator
    /// itself.
    Update {
        /// The causal history that the client has read.
        context: Context,
        /// The new value; `None` deletes.
        value: Option<Bytes>,
    },
    /// Coordinate this write as a primary of its key.
    Forward {
        /// The causal history that the client has read.
        context: Context,
        /// The new value; `None` deletes.
        value: Option<Bytes>,
        /// The acknowledgements to wait for.
        w: Level,
    },
    /// [Vote](crate::replication::consensus::vote) on this prepare or accept.
    Propose(Encoded),
}

/// The reply of a node.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// To [`Call::Read`] and [`Call::ReadHeld`]: the record of the key, if there is one.
    Copy(Option<Encoded>),
    /// To [`Call::Read`]: the node has no record, and has forgotten no tombstone with a counter
    /// above `floor`.
    Nothing {
        /// See [`Replica`](crate::replication::replica::Replica).
        floor: u64,
    },
    /// To [`Call::Read`]: the digest of the node's copy equals the known one.
    Same,
    /// To [`Call::Store`] and [`Call::Hold`]: the record is durable.
    Done,
    /// To [`Call::Update`]: the node's copy with the new value, durable, and the context for the
    /// client's next write, which covers no sibling that the client has not read.
    Updated(Encoded, Context),
    /// To [`Call::Forward`]: the context after the write.
    Forwarded(Context),
}

/// Identifies a call of a request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CallId {
    /// The node that is called.
    pub to: NodeId,
    /// The purpose of the call.
    pub purpose: Purpose,
}

/// The purpose of a call.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// Read phase: a primary's copy.
    Read,
    /// Read phase: a stand-in's hint for this primary.
    ReadFor(NodeId),
    /// Assign a dot on this node.
    Update,
    /// Let a primary coordinate the write.
    Forward,
    /// Write phase: store on a primary.
    Store,
    /// Write phase: keep a hint on a stand-in for this primary.
    HoldFor(NodeId),
    /// Read repair of a replica with an older record.
    Repair,
}

/// An action that a request asks its coordinator to execute.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// Call a node, and pass the result to [`Request::hear`](super::Request::hear) exactly once:
    /// the reply, or an error. A call without an answer by the deadline ends with an error.
    Call(CallId, Call),
    /// Answer the client. Issued exactly once.
    Answer(Result<Outcome, Failure>),
    /// Keep a hint on this node until its owner has the record.
    Hint {
        /// The replica that missed the write.
        owner: NodeId,
        /// The record.
        record: Encoded,
    },
    /// Call [`Request::wake`](super::Request::wake) with this value after the delay it stands for.
    /// Replaces an earlier timer that has not fired.
    Wake(Patience),
    /// Increment the metric of this event.
    Count(Event),
}

/// Actions in the order in which to execute them; usually one.
pub type Actions = SmallVec<Action, 1>;

/// How long to wait before a request asks more nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// Longer than almost every reply takes; then spared replicas are asked too.
    Hedge,
    /// Longer than any healthy node takes; then silent replicas get a stand-in.
    StandIn,
}

/// An event that metrics count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A register read wrote back its result before it replied.
    WroteBack,
    /// Read repair updated a replica.
    Repaired,
    /// An update of siblings was forwarded to a primary.
    Forwarded,
    /// A stand-in replaced a primary.
    StoodIn,
    /// A hedged read asked a replica that was spared at first.
    Hedged,
}

/// The result of a successful request.
#[derive(Clone, Debug, PartialEq)]
pub enum Outcome {
    /// The join of a read quorum; `None` if no replica has a record.
    Read(Option<Encoded>),
    /// The context after the write.
    Written(Context),
}
