//! What a request is to do, and the records that its write creates.

use bytes::Bytes;

use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::replication::quorum::WriteQuorum;
use crate::replication::version::{Context, Encoded, Lifetime, Nonce, Record, Stamp, Tag};

/// The operation that the client requests.
#[derive(Clone, Debug)]
pub enum Goal {
    /// Read the join of a quorum.
    Read,
    /// A write.
    Write(Write),
    /// Continue a write that has its version already: other nodes may have received the record, and
    /// those counted in the quorum have acknowledged it. See
    /// [`Broadcast`](crate::replication::coordinator::Broadcast).
    Again(Encoded, WriteQuorum),
    /// A `register` or `lww` write that expires at this time, in milliseconds since 1970.
    WriteUntil(Write, u64),
    /// Read the join of a quorum, and give its value another [`Lifetime`]. The outcome is that of the read.
    Expire {
        /// The new expiry time.
        expires_ms: Option<u64>,
        /// A value that has expired by this time stays expired.
        now_ms: u64,
    },
    /// A `register` write whose tag exceeds this counter, even if its read phase finds only lower ones.
    WriteAbove(Write, u64),
}

impl Goal {
    /// The write that still needs a version, if any.
    pub fn write(&self) -> Option<&Write> {
        match self {
            Goal::Write(write) | Goal::WriteUntil(write, _) | Goal::WriteAbove(write, _) => {
                Some(write)
            }
            _ => None,
        }
    }

    /// The highest counter known to a write whose read phase has `found` this one.
    pub(crate) fn highest_counter(&self, found: u64) -> u64 {
        if let Goal::WriteAbove(_, counter) = self { found.max(*counter) } else { found }
    }

    /// Adds the expiry time of this goal's write to its `record`.
    pub fn add_expiry(&self, record: Encoded) -> Encoded {
        let Goal::WriteUntil(_, expires_ms) = self else { return record };
        Encoded::of(record.into_record().with_lifetime(Lifetime::until(Some(*expires_ms))))
    }
}

/// A write, with everything that its version may need.
#[derive(Clone, Debug)]
pub struct Write {
    /// The new value; `None` deletes.
    pub value: Option<Bytes>,
    /// The causal history that the client has read; only for `siblings` keyspaces.
    pub context: Context,
    /// Tells this write from all others of the node.
    pub nonce: Nonce,
    /// Microseconds since 1970 by this node's wall clock.
    pub wall_micros: u64,
}

impl Write {
    /// The record of an `lww` keyspace, with the time of this node's clock.
    pub fn stamped(&self, me: &NodeId) -> Encoded {
        let stamp = Stamp { wall_micros: self.wall_micros, node: me.clone(), nonce: self.nonce };
        Encoded::of(Record::Lww { stamp, value: self.value.clone() })
    }

    /// The record of a register whose read phase found `highest` as the highest counter.
    pub fn tagged(&self, me: &NodeId, highest: u64) -> Encoded {
        let highest = counter_to_exceed(highest, self.nonce, self.wall_micros);
        let tag = Tag::above(highest, me.clone(), self.nonce);
        Encoded::of(Record::Register { tag, value: self.value.clone() })
    }
}

/// The counter that the tag of a new write must exceed: the `highest` one found or the start of the
/// node (see [`Tag`]), unless a bug is planted.
pub(crate) fn counter_to_exceed(highest: u64, nonce: Nonce, wall_micros: u64) -> u64 {
    if Bug::TagByWallClock.is_planted() {
        wall_micros
    } else if Bug::TagFromMemory.is_planted() {
        nonce.sequence
    } else {
        highest.max(Tag::counter_at(nonce.epoch))
    }
}
