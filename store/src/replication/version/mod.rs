//! Versions: which of two writes is later, which writes are concurrent, and what remains when
//! replicas join.
//!
//! A [`Record`] is what a replica holds of a key. The policy of the keyspace chooses its version: a
//! [`Tag`] (logical time of a register), [`Siblings`] (dotted version vectors) or a [`Stamp`] (the
//! coordinator's wall clock). [`Branches`] (server vectors) exist to show which problem dots solve.
//! Records of any kind [join](Record::join), and replication, read repair and anti-entropy need no
//! other operation. The primary that receives a client's [`Write`] to siblings numbers it.

mod acceptor;
mod branches;
mod context;
mod converted;
mod dot;
mod encoded;
mod fallback_actors;
mod format;
mod lifetime;
mod plain;
mod record;
mod siblings;
mod stamp;
mod tag;
#[cfg(test)]
pub(crate) mod test_histories;
#[cfg(test)]
pub(crate) mod test_records;
mod vector;
mod vector_clock;
mod write;

pub use acceptor::Acceptor;
pub use branches::{Branch, Branches};
pub use context::{Context, ContextError};
pub use dot::{Actor, Dot};
pub use encoded::Encoded;
#[doc(hidden)]
pub use fallback_actors::FallbackActors;
pub use format::DecodeError;
pub(crate) use format::extended::FORMAT as LATEST_RECORD_FORMAT;
pub use lifetime::{Expiring, Lifetime};
pub use plain::Plain;
pub use record::{Kind, Record};
pub use siblings::Siblings;
pub use stamp::Stamp;
pub use tag::{Nonce, Tag};
pub use vector::VersionVector;
pub use vector_clock::VectorClock;
pub use write::{RECORD_BYTES, SiblingLimit, Write, Written};
