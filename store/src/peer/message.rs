//! The messages of the peer protocol: requests between nodes, and their answers.
//!
//! The format is Protobuf, because fields can be added without nodes of different releases
//! misreading each other, and because `bytes` fields are slices of the received frame. Tags are
//! never reused. Records are sent in the encoding in which they are stored, so that a copy has the
//! same bytes on all nodes.

mod gossip;
mod scan;

use bytes::Bytes;

pub use gossip::{Beat, Gossip, WireRumour};
pub(crate) use scan::{ScanGap, ScannedKey};
pub use scan::{ScanPage, ScanRequest};

pub use super::ballots::{AskVote, TellMap, TellVote};
pub use super::copies::{AskCopies, Copies};
pub use super::holdings::{Holdings, TellHoldings};
pub use super::ranges::KeyRange;
pub use super::roots::{Roots, TreeRoot};
pub use super::status::{Introduction, RosterEntry, Status};
pub use super::update::ReplicaUpdate;

/// The refusal of a request that this release does not know.
pub const TOO_OLD: &str = "ERR this node is too old to know what is asked";

/// A request, with the number that its answer must carry.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Request {
    /// Unique among the requests of one connection.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// The request; absent if it is of a newer release and unknown here.
    #[prost(
        oneof = "Ask",
        tags = "2, 3, 4, 5, 6, 7, 8, 9, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30"
    )]
    pub ask: Option<Ask>,
    /// Whether it yields to the requests of clients.
    #[prost(bool, tag = "13")]
    pub is_background: bool,
    /// When it was queued, in milliseconds since the connection was opened; only with a timeout.
    #[prost(uint64, tag = "14")]
    pub sent_ms: u64,
    /// For how long after that a client waits for the answer; 0 if it must be executed however late.
    #[prost(uint64, tag = "15")]
    pub timeout_ms: u64,
}

/// An answer, with the number of its request.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Response {
    /// The number of the request.
    #[prost(uint64, tag = "1")]
    pub id: u64,
    /// The answer.
    #[prost(oneof = "Answer", tags = "2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16")]
    pub answer: Option<Answer>,
}

/// The requests between nodes.
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Ask {
    /// Checks the connection. Answered by `Done`.
    #[prost(message, tag = "2")]
    Ping(Ping),
    /// Returns the node's own copy of a key. Answered by `Record`.
    #[prost(message, tag = "3")]
    Read(ReplicaRead),
    /// Joins a record with the node's own copy. Answered by `Done` when the result is durable.
    #[prost(message, tag = "4")]
    Write(ReplicaWrite),
    /// Coordinates an update of siblings as a primary of its key. Answered by `Updated`.
    #[prost(message, tag = "5")]
    Update(ReplicaUpdate),
    /// Exchanges heartbeats. Answered by `Gossip`.
    #[prost(message, tag = "6")]
    Gossip(Gossip),
    /// Returns the roots of the trees that both nodes share. Answered by `Roots`.
    #[prost(message, tag = "7")]
    Roots(TreeRoots),
    /// Returns the hashes below some nodes of a tree. Answered by `Children`.
    #[prost(message, tag = "8")]
    Children(TreeChildren),
    /// Lists the keys in some buckets of a tree. Answered by `Listing`.
    #[prost(message, tag = "9")]
    List(TreeList),
    /// Returns the node's own copy of a key whose records differ. Answered by `Record`.
    ///
    /// Separate from `Read`, so that both sides can measure the cost of anti-entropy.
    #[prost(message, tag = "20")]
    Fetch(ReplicaRead),
    /// Joins a record with the node's own copy of such a key. Answered by `Done` when the result is
    /// durable.
    #[prost(message, tag = "21")]
    Mend(ReplicaWrite),
    /// Waits until everything that the node has begun is finished and delivered. Answered by
    /// `Calm`.
    #[prost(message, tag = "22")]
    Settle(Settle),
    /// Forgets tombstones that every replica holds. Answered by `Done` when their removal is
    /// durable.
    #[prost(message, tag = "23")]
    Forget(Forget),
    /// Reports records and hints that the node holds for other nodes. Answered by `Holdings`.
    #[prost(message, tag = "24")]
    Holdings(TellHoldings),
    /// Votes on the next map of the cluster. Answered by `Vote`.
    #[prost(message, tag = "25")]
    Vote(AskVote),
    /// Tells which map the node uses, perhaps with a later one. Answered by `Map`.
    #[prost(message, tag = "26")]
    Map(TellMap),
    /// Returns the records below a node of a tree, a page at a time. Answered by `Copies`.
    #[prost(message, tag = "27")]
    Copies(AskCopies),
    /// Votes on a prepare or an accept. Answered by `Record` or `Done` when the vote is durable.
    #[prost(message, tag = "28")]
    Propose(ReplicaWrite),
    /// Lists the keys of some buckets. Answered by `Scan`.
    #[prost(message, tag = "29")]
    Scan(ScanRequest),
    /// Reads the wall clock. Answered by `Time`.
    #[prost(message, tag = "30")]
    Time(()),
}

/// The answers between nodes.
#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Answer {
    /// The request was executed, and its effect is durable.
    #[prost(message, tag = "2")]
    Done(Done),
    /// The request was refused.
    #[prost(message, tag = "3")]
    Refused(Refused),
    /// The requested copy.
    #[prost(message, tag = "4")]
    Record(OwnCopy),
    /// The update of siblings was acknowledged by its quorum.
    #[prost(message, tag = "5")]
    Updated(Updated),
    /// The rumours that the asking node lacks.
    #[prost(message, tag = "6")]
    Gossip(Gossip),
    /// The roots of the shared trees.
    #[prost(message, tag = "7")]
    Roots(Roots),
    /// The hashes below the requested tree nodes.
    #[prost(message, tag = "8")]
    Children(Children),
    /// The keys of the requested buckets.
    #[prost(message, tag = "9")]
    Listing(Listing),
    /// The node has settled.
    #[prost(message, tag = "10")]
    Calm(Calm),
    /// The records and hints that the node holds for other nodes.
    #[prost(message, tag = "11")]
    Holdings(Holdings),
    /// The node's vote.
    #[prost(message, tag = "12")]
    Vote(TellVote),
    /// The map that the node uses, if the asking node has an earlier one.
    #[prost(message, tag = "13")]
    Map(TellMap),
    /// A page of records.
    #[prost(message, tag = "14")]
    Copies(Copies),
    /// A page of keys.
    #[prost(message, tag = "15")]
    Scan(ScanPage),
    /// Milliseconds since 1970.
    #[prost(uint64, tag = "16")]
    Time(u64),
}

/// See [`Ask::Ping`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Ping {}

/// See [`Ask::Read`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct ReplicaRead {
    /// The key as clients write it, with its keyspace.
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    /// Digest of the asking node's copy, so that an equal one need not be sent. Absent if it has
    /// none.
    #[prost(fixed64, optional, tag = "2")]
    pub known: Option<u64>,
    /// If present, the node returns its hints for this owner instead of its own copy.
    #[prost(string, optional, tag = "3")]
    pub held_for: Option<String>,
    /// For [`Ask::Fetch`]: the asking node's record with empty values. An older record is left out.
    #[prost(bytes = "bytes", optional, tag = "4")]
    pub outline: Option<Bytes>,
}

/// See [`Ask::Write`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct ReplicaWrite {
    /// The key as clients write it, with its keyspace.
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    /// The record as it is stored.
    #[prost(bytes = "bytes", tag = "2")]
    pub record: Bytes,
    /// If present, the node keeps the record as a hint for this owner instead of joining it with
    /// its own copy.
    #[prost(string, optional, tag = "3")]
    pub held_for: Option<String>,
    /// For [`Ask::Mend`]: see [`TreeChildren::may_defer`].
    #[prost(bool, tag = "4")]
    pub may_defer: bool,
}

/// See [`Ask::Roots`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct TreeRoots {}

/// See [`Ask::Children`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct TreeChildren {
    /// The name of the tree.
    #[prost(string, tag = "1")]
    pub tree: String,
    /// The level of the tree nodes; 0 is the root.
    #[prost(uint32, tag = "2")]
    pub level: u32,
    /// The positions of the tree nodes in their level, from 0.
    #[prost(uint32, repeated, tag = "3")]
    pub indices: Vec<u32>,
    /// Whether the exchange may be refused while another source repairs the node.
    #[prost(bool, tag = "4")]
    pub may_defer: bool,
}

/// See [`Ask::List`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct TreeList {
    /// The name of the tree.
    #[prost(string, tag = "1")]
    pub tree: String,
    /// The buckets, in ascending order.
    #[prost(uint32, repeated, tag = "2")]
    pub buckets: Vec<u32>,
    /// List only keys after this one; absent for all.
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub after: Option<Bytes>,
    /// Whether the exchange may be refused while another source repairs the node.
    #[prost(bool, tag = "4")]
    pub may_defer: bool,
}

/// See [`Ask::Settle`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Settle {}

/// See [`Ask::Forget`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct Forget {
    /// The name of the tree.
    #[prost(string, tag = "1")]
    pub tree: String,
    /// The tombstones, by key and digest; a key with another record is left unchanged.
    #[prost(message, repeated, tag = "2")]
    pub keys: Vec<KeyHash>,
}

/// See [`Answer::Calm`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Calm {
    /// The number of hints held now.
    #[prost(uint64, tag = "1")]
    pub hints_kept: u64,
    /// The number of hints taken since this node started.
    #[prost(uint64, tag = "2")]
    pub hints_taken: u64,
    /// Identifies the start of this node.
    #[prost(uint64, tag = "3")]
    pub boot: u64,
}

/// See [`Answer::Done`].
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Done {}

/// See [`Answer::Refused`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct Refused {
    /// The message as a client would read it, beginning with one of the store's error words.
    #[prost(string, tag = "1")]
    pub error: String,
}

/// See [`Answer::Record`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct OwnCopy {
    /// The record as it is stored; absent if there is none, or if `same` is set.
    #[prost(bytes = "bytes", optional, tag = "1")]
    pub record: Option<Bytes>,
    /// The record has the digest that the asking node sent, and is left out.
    #[prost(bool, tag = "2")]
    pub same: bool,
    /// If there is no record: the node has never forgotten a tombstone with a counter above this.
    #[prost(uint64, tag = "3")]
    pub floor: u64,
}

/// See [`Answer::Updated`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct Updated {
    /// The context after the update.
    #[prost(bytes = "bytes", tag = "1")]
    pub context: Bytes,
}

/// See [`Answer::Children`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct Children {
    /// The hashes of the children of each requested node, in the order of the request.
    #[prost(fixed64, repeated, tag = "1")]
    pub hashes: Vec<u64>,
}

/// See [`Answer::Listing`].
#[derive(Clone, PartialEq, prost::Message)]
pub struct Listing {
    /// In ascending order of buckets, then of keys.
    #[prost(message, repeated, tag = "1")]
    pub keys: Vec<KeyHash>,
    /// Whether there are more keys after the last of these.
    #[prost(bool, tag = "2")]
    pub more: bool,
}

/// A key and the digest of its record.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct KeyHash {
    /// The key as clients write it.
    #[prost(bytes = "bytes", tag = "1")]
    pub key: Bytes,
    /// Digest of the record as it is stored.
    #[prost(fixed64, tag = "2")]
    pub hash: u64,
}

impl Answer {
    /// The size of the message in bytes.
    pub fn bytes(&self) -> u64 {
        self.encoded_len() as u64
    }

    /// A refusal with this text.
    pub fn refused(error: impl Into<String>) -> Answer {
        Answer::Refused(Refused { error: error.into() })
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;
    use crate::peer::frame::Hello;

    fn hex(message: &impl Message) -> String {
        let digits =
            |byte: &u8| [byte >> 4, byte & 15].map(|digit| char::from_digit(digit.into(), 16));
        message.encode_to_vec().iter().flat_map(digits).flatten().collect()
    }

    #[test]
    fn the_wire_is_the_same_in_every_release() {
        let write =
            ReplicaWrite { key: "k".into(), record: "r".into(), held_for: None, may_defer: false };
        let request = Request { id: 1, ask: Some(Ask::Write(write)), ..Request::default() };
        assert_eq!(
            hex(&request),
            "0801\
                                   22060a016b120172"
        );
        let mend =
            ReplicaWrite { key: "k".into(), record: "r".into(), held_for: None, may_defer: false };
        let request = Request { id: 1, ask: Some(Ask::Mend(mend)), ..Request::default() };
        assert_eq!(hex(&request), "0801aa01060a016b120172");
        let response = Response { id: 1, answer: Some(Answer::Done(Done {})) };
        assert_eq!(hex(&response), "08011200");
        assert_eq!(hex(&Hello::new("c", "n1", "n2")), "0d6d68637310021a016322026e312a026e32");
    }

    #[test]
    fn what_only_a_newer_node_asks_is_seen_to_be_unknown() {
        let unknown = [0x08, 0x01, 0xfa, 0x01, 0x00];
        assert_eq!(
            Request::decode(&unknown[..]),
            Ok(Request { id: 1, ask: None, ..Request::default() })
        );
    }
}
