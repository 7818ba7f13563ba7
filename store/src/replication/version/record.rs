//! The record of a key on a replica: values and the version that orders them.
//!
//! Every kind of record is a lattice: [`Record::join`] takes the records of two replicas and
//! returns what both hold once they have exchanged them. It is idempotent, commutative and
//! associative, so records may be delivered twice, late and in any order (by a retry, a hint, read
//! repair or anti-entropy), and replicas that have received the same writes hold the same bytes.
//!
//! A deleted key still has a record, with a tombstone as its value. Without one, a replica could
//! not tell a delete it has missed from a write it has missed.
//!
//! Source: Shapiro et al., "Conflict-free Replicated Data Types", SSS 2011 (state-based
//! convergence).

use std::cmp::Ordering;
use std::fmt;

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_64;

use super::branches::Branches;
use super::context::Context;
use super::format::{self, DecodeError};
use super::siblings::Siblings;
use super::stamp::Stamp;
use super::tag::Tag;
use super::{Acceptor, Expiring};
use crate::bug::Bug;
use crate::config::{Causality, Keyspace, Policy};

/// The record of a key on a replica. A value of `None` is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// In a `register` keyspace: the write with the highest tag.
    Register {
        /// The logical time of the write.
        tag: Tag,
        /// The value written.
        value: Option<Bytes>,
    },
    /// In a `siblings` keyspace: every write that no other has superseded.
    Siblings(Siblings),
    /// In a `siblings` keyspace with `causality: server-vector`: every version that no other
    /// version's vector covers.
    Branches(Branches),
    /// In an `lww` keyspace: the write with the latest stamp.
    Lww {
        /// The time of the write by its coordinator's clock.
        stamp: Stamp,
        /// The value written.
        value: Option<Bytes>,
    },
    /// A `Register` or `Lww` whose value has or has had an expiry time.
    Expiring(Box<Expiring>),
    /// In a `consensus` keyspace.
    Consensus(Box<Acceptor>),
}

/// What orders the versions of a record; ascending by the strength of its guarantees.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    /// Stamps.
    Lww,
    /// Tags.
    Register,
    /// Server vectors.
    Branches,
    /// Dots.
    Siblings,
    /// Ballots.
    Consensus,
}

impl Kind {
    /// The kind of record that a keyspace with these `settings` holds.
    pub fn of(settings: &Keyspace) -> Kind {
        match (settings.policy, settings.causality) {
            (Policy::Lww, _) => Kind::Lww,
            (Policy::Consensus, _) => Kind::Consensus,
            (Policy::Register, _) => Kind::Register,
            (Policy::Siblings, Causality::ServerVector) => Kind::Branches,
            (Policy::Siblings, Causality::Dotted) => Kind::Siblings,
        }
    }

    /// Whether records of this kind can hold concurrent values.
    pub(crate) fn has_siblings(self) -> bool {
        matches!(self, Kind::Siblings | Kind::Branches)
    }
}

/// Prints the settings of a keyspace that select this kind.
impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Kind::Lww => "lww",
            Kind::Register => "register",
            Kind::Branches => "siblings with causality server-vector",
            Kind::Siblings => "siblings",
            Kind::Consensus => "consensus",
        })
    }
}

impl Record {
    /// What orders its versions.
    pub fn kind(&self) -> Kind {
        match self {
            Record::Register { .. } => Kind::Register,
            Record::Siblings(_) => Kind::Siblings,
            Record::Branches(_) => Kind::Branches,
            Record::Lww { .. } => Kind::Lww,
            Record::Expiring(it) => it.record.kind(),
            Record::Consensus(_) => Kind::Consensus,
        }
    }

    /// The join: the record that both replicas hold after an exchange.
    ///
    /// Records of different kinds meet only if nodes have different configurations. Their versions
    /// cannot be compared, so the [`Kind`] with the stronger guarantees wins, and all replicas make
    /// the same choice.
    #[must_use]
    pub fn join(self, other: Record) -> Record {
        match (self, other) {
            (Record::Siblings(mine), Record::Siblings(theirs)) => {
                Record::Siblings(mine.join(theirs))
            }
            (Record::Branches(mine), Record::Branches(theirs)) => {
                Record::Branches(mine.join(theirs))
            }
            (Record::Consensus(mine), Record::Consensus(theirs)) => mine.join(*theirs).into(),
            (mine, theirs) if mine.order(&theirs) == Ordering::Less => theirs,
            (mine, _) => mine,
        }
    }

    /// [`Record::join`] for replicas that may have no record.
    pub fn join_held(mine: Option<Record>, theirs: Option<Record>) -> Option<Record> {
        match (mine, theirs) {
            (Some(mine), Some(theirs)) => Some(mine.join(theirs)),
            (mine, theirs) => mine.or(theirs),
        }
    }

    /// Decides which of two records a join keeps. Equal tags mean equal values, because no nonce is
    /// used twice; should that invariant be broken, all replicas keep the greater value.
    pub(super) fn order(&self, other: &Record) -> Ordering {
        let writes = match (self.without_lifetime(), other.without_lifetime()) {
            (
                Record::Register { tag: mine, value: my_value },
                Record::Register { tag: theirs, value: their_value },
            ) => (mine, my_value).cmp(&(theirs, their_value)),
            (
                Record::Lww { stamp: mine, value: my_value },
                Record::Lww { stamp: theirs, value: their_value },
            ) => (mine, my_value).cmp(&(theirs, their_value)),
            _ => self.kind().cmp(&other.kind()),
        };
        writes.then(self.lifetime().cmp(&other.lifetime()))
    }

    /// Encodes the record for disk and network; the format is drawn in `format.rs`.
    pub fn encode(&self) -> Bytes {
        format::encode_record(self)
    }

    /// Decodes a record without copying: its values are slices of `bytes`, and keep all of `bytes`
    /// in memory.
    pub fn decode_shared(bytes: &Bytes) -> Result<Record, DecodeError> {
        format::decode_shared(bytes)
    }

    /// Decodes a record.
    pub fn decode(bytes: &[u8]) -> Result<Record, DecodeError> {
        format::decode_record(bytes)
    }

    /// The version as stable printable text without spaces: equal text means the same version.
    pub fn version(&self) -> String {
        match self {
            Record::Register { tag, .. } => format!("tag={tag}"),
            Record::Siblings(siblings) => format!("dots={siblings}"),
            Record::Branches(branches) => format!("vectors={branches}"),
            Record::Lww { stamp, .. } => format!("stamp={stamp}"),
            Record::Expiring(it) => {
                let (write, expires_ms) =
                    (it.record.version(), it.lifetime.expires_ms.unwrap_or(0));
                format!("{write},expires={expires_ms}/{}", it.lifetime.revision)
            }
            Record::Consensus(acceptor) => acceptor.to_string(),
        }
    }

    /// The values a reader sees, in ascending order: none if the key is deleted, several only for
    /// siblings.
    pub fn values(&self) -> Vec<Bytes> {
        match self {
            Record::Siblings(siblings) => siblings.values(),
            Record::Branches(branches) => branches.values(),
            single => single.greatest().into_iter().collect(),
        }
    }

    /// Whether the key is deleted: no value is left.
    pub fn is_tombstone(&self) -> bool {
        !self.has_value()
    }

    /// The floor to remember if this record is forgotten: its highest counter, above which the next
    /// write of its key must count. Returns `None` if the record cannot be forgotten. This is so
    /// for server vectors, which count only from the versions held, and for a counter that only a
    /// forged context can have caused: as a floor it would leave all other keys too few counters
    /// that a context can carry.
    pub fn counter(&self) -> Option<u64> {
        let counter = match self {
            Record::Register { tag, .. } => tag.counter,
            Record::Siblings(siblings) => siblings.counter(),
            // The next write has a later stamp by its coordinator's clock.
            Record::Lww { .. } => 0,
            Record::Branches(_) => return None,
            Record::Expiring(it) => it.record.counter()?,
            Record::Consensus(acceptor) => acceptor.counter(),
        };
        honest(counter)
    }

    /// The greatest value a reader sees.
    pub fn greatest(&self) -> Option<Bytes> {
        match self {
            Record::Register { value, .. } | Record::Lww { value, .. } => value.clone(),
            Record::Siblings(_) | Record::Branches(_) => self.values().pop(),
            Record::Expiring(it) => it.record.greatest(),
            Record::Consensus(acceptor) => acceptor.item.as_ref().map(|it| it.value.clone()),
        }
    }

    /// Whether it has any value, which may have expired.
    pub fn has_value(&self) -> bool {
        match self {
            Record::Register { value, .. } | Record::Lww { value, .. } => value.is_some(),
            Record::Siblings(siblings) if Bug::LiveSiblingReaped.is_planted() => {
                !siblings.is_empty() && siblings.live().all(|(_, value)| value.is_some())
            }
            Record::Siblings(_) | Record::Branches(_) => !self.values().is_empty(),
            Record::Expiring(_) => true,
            Record::Consensus(acceptor) => acceptor.item.is_some(),
        }
    }

    /// The number of concurrent values, tombstones included.
    pub fn siblings(&self) -> usize {
        match self {
            Record::Siblings(siblings) => siblings.len(),
            Record::Branches(branches) => branches.len(),
            _ => 1,
        }
    }

    /// The context that a client must send to supersede these values; empty if the kind needs none.
    pub fn context(&self) -> Context {
        match self {
            Record::Siblings(siblings) => siblings.context(),
            Record::Branches(branches) => branches.context(),
            _ => Context::default(),
        }
    }

    /// The tag of a register's write; `None` for other kinds.
    pub fn tag(&self) -> Option<&Tag> {
        match self.without_lifetime() {
            Record::Register { tag, .. } => Some(tag),
            _ => None,
        }
    }

    /// The record with empty values, from which another replica can tell whether its own is older. `None`
    /// for kinds whose versions do not tell that.
    pub(crate) fn outline(self) -> Option<Record> {
        let empty = |value: Option<Bytes>| value.map(|_| Bytes::new());
        let lifetime = self.lifetime();
        match self {
            Record::Register { tag, value } => Some(Record::Register { tag, value: empty(value) }),
            Record::Lww { stamp, value } => Some(Record::Lww { stamp, value: empty(value) }),
            Record::Expiring(it) => Some(it.record.outline()?.with_lifetime(lifetime)),
            Record::Siblings(siblings) => Some(Record::Siblings(siblings.outline())),
            Record::Consensus(mut acceptor) => {
                acceptor.item.iter_mut().for_each(|item| item.value = Bytes::new());
                Some(Record::Consensus(acceptor))
            }
            Record::Branches(_) => None,
        }
    }

    /// Whether a replica whose record has this [outline](Record::outline) would learn nothing from this one.
    pub(crate) fn adds_nothing_to(self, outline: &Record) -> bool {
        self.outline().is_some_and(|own| own != *outline && own.join(outline.clone()) == *outline)
    }

    /// `xxh3_64` of the encoding: equal on replicas with equal records.
    pub fn digest(&self) -> u64 {
        xxh3_64(&self.encode())
    }
}

/// Returns the counter if a record with it may be forgotten: there must be room above it for all
/// later writes.
pub(super) fn honest(counter: u64) -> Option<u64> {
    (counter < 1 << 62).then_some(counter)
}

#[cfg(test)]
mod tests;
