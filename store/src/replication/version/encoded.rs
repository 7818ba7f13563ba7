//! A record in its encoded form, as it travels between nodes and lies on disk.
//!
//! A record with one value is never decoded on its way: its version and value are read directly
//! from the bytes ([`Plain`]). A record with several values keeps the decoded record beside its
//! bytes. The join of two records usually equals one of them, which is then reused without encoding
//! anything. Each record has exactly one encoding, so equal bytes mean equal records.
//!
//! An encoded record is immutable, so a request shares one among all its calls, its quorum and the
//! reply; a clone only copies a reference.

use std::borrow::Cow;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use xxhash_rust::xxh3::xxh3_64;

use super::format::DecodeError;
use super::plain::Plain;
use super::record::{Kind, Record};
use crate::bug::Bug;

/// A record in its encoded form; clones share the bytes.
#[derive(Clone, Debug)]
pub struct Encoded {
    bytes: Bytes,
    /// The decoded record, unless it is a [`Plain`].
    several: Option<Arc<Record>>,
}

/// How the record is accessed: in its bytes, or decoded.
enum View<'a> {
    One(Plain<'a>),
    Several(&'a Record),
}

impl Encoded {
    /// Encodes `record`.
    pub fn of(record: Record) -> Encoded {
        let bytes = record.encode();
        // A record with one value is kept decoded too if its counter is out of range, which only a
        // faulty node can have caused.
        let several = Plain::read(&bytes).is_none().then(|| Arc::new(record));
        Encoded { bytes, several }
    }

    /// Reads an encoded record; its values are slices of `bytes`.
    ///
    /// # Errors
    ///
    /// If `bytes` are not a valid encoding.
    pub fn read(bytes: Bytes) -> Result<Encoded, DecodeError> {
        let several = match Plain::read(&bytes) {
            Some(_) => None,
            None => Some(Arc::new(Record::decode_shared(&bytes)?)),
        };
        Ok(Encoded { bytes, several })
    }

    /// The decoded record.
    pub fn record(&self) -> Cow<'_, Record> {
        match &self.several {
            Some(record) => Cow::Borrowed(record),
            None => Cow::Owned(self.take_apart()),
        }
    }

    /// Converts into the decoded record.
    pub fn into_record(self) -> Record {
        match self.several {
            Some(record) => Arc::unwrap_or_clone(record),
            None => self.take_apart(),
        }
    }

    fn take_apart(&self) -> Record {
        Record::decode_shared(&self.bytes)
            .expect("the bytes were validated by read, or encoded from a record")
    }

    /// The encoded bytes.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// [`Record::digest`], without encoding the record again.
    pub fn digest(&self) -> u64 {
        xxh3_64(&self.bytes)
    }

    /// [`Record::kind`].
    pub fn kind(&self) -> Kind {
        match self.view() {
            View::One(plain) => plain.kind,
            View::Several(record) => record.kind(),
        }
    }

    /// [`Record::has_value`].
    pub fn has_value(&self) -> bool {
        match self.view() {
            View::One(plain) => plain.value.is_some(),
            View::Several(record) => record.has_value(),
        }
    }

    /// [`Record::counter`].
    pub fn counter(&self) -> Option<u64> {
        match self.view() {
            View::One(plain) => plain.counter(),
            View::Several(record) => record.counter(),
        }
    }

    /// The counter of a register's tag; `None` for other kinds.
    pub fn tag_counter(&self) -> Option<u64> {
        match self.view() {
            View::One(plain) if plain.kind == Kind::Register => Some(plain.time),
            _ => None,
        }
    }

    /// [`Record::greatest`].
    pub fn greatest(&self) -> Option<Bytes> {
        match self.view() {
            View::One(plain) => plain.value.map(|value| self.bytes.slice_ref(value)),
            View::Several(record) => record.greatest(),
        }
    }

    /// The greatest value, unless it has expired. `now_ms` must be from before the record was read,
    /// because the key may have been written again since.
    pub(crate) fn visible(&self, now_ms: u64) -> Option<Bytes> {
        match self.view() {
            View::One(plain) => plain.visible(now_ms).map(|value| self.bytes.slice_ref(value)),
            View::Several(record) => record.greatest(),
        }
    }

    /// [`Encoded::read`] and [`Encoded::visible`], with one pass over `bytes`.
    pub(crate) fn read_visible(bytes: &Bytes, now_ms: u64) -> Result<Option<Bytes>, DecodeError> {
        Ok(match Plain::read(bytes) {
            Some(plain) => plain.visible(now_ms).map(|value| bytes.slice_ref(value)),
            None => Record::decode_shared(bytes)?.greatest(),
        })
    }

    /// The expiry time of its value.
    pub(crate) fn expires_ms(&self) -> Option<u64> {
        match self.view() {
            View::One(plain) => plain.lifetime.expires_ms,
            View::Several(record) => record.lifetime().expires_ms,
        }
    }

    /// Whether a read may return this record as it is, once a quorum is known to have it.
    pub fn is_readable(&self, now_ms: impl FnOnce() -> u64) -> bool {
        match self.several.as_deref() {
            Some(Record::Consensus(acceptor)) => acceptor.is_readable(now_ms()),
            _ => true,
        }
    }

    /// [`Record::join`].
    #[must_use]
    pub fn join(self, other: Encoded) -> Encoded {
        match (self.view(), other.view()) {
            (View::One(mine), View::One(theirs))
                if Bug::TieMixed.is_planted() && mine.time == theirs.time =>
            {
                let mut bytes = BytesMut::new();
                mine.put_mixed(&theirs, &mut bytes);
                Encoded { bytes: bytes.freeze(), several: None }
            }
            (View::One(mine), View::One(theirs)) if mine.is_before(&theirs) => other,
            (View::One(_), View::One(_)) => self,
            _ if self == other => self,
            _ => Encoded::of(self.into_record().join(other.into_record())),
        }
    }

    /// [`Record::join_held`].
    pub fn join_held(mine: Option<Encoded>, theirs: Option<Encoded>) -> Option<Encoded> {
        match (mine, theirs) {
            (Some(mine), Some(theirs)) => Some(mine.join(theirs)),
            (mine, theirs) => mine.or(theirs),
        }
    }

    /// The record read in place; `None` if it has several values.
    pub fn plain(&self) -> Option<Plain<'_>> {
        match self.view() {
            View::One(plain) => Some(plain),
            View::Several(_) => None,
        }
    }

    fn view(&self) -> View<'_> {
        match &self.several {
            Some(record) => View::Several(record),
            None => View::One(
                Plain::read(&self.bytes).expect("a record without a decoded form has one value"),
            ),
        }
    }
}

impl PartialEq for Encoded {
    fn eq(&self, other: &Encoded) -> bool {
        self.bytes == other.bytes
    }
}

impl Eq for Encoded {}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::replication::version::test_records::{lww, register};
    use crate::replication::version::{Actor, Siblings};

    fn any_record() -> impl Strategy<Value = Record> {
        let value = prop::option::of(prop::sample::select(vec!["a", "b"]));
        let node = prop::sample::select(vec!["n1", "n2"]);
        (0..3u8, 1..4u64, node, value).prop_map(|(kind, counter, node, value)| match kind {
            0 => register(counter, node, 1, value),
            1 => lww(counter, node, 1, value),
            _ => {
                let actor =
                    Actor::new(crate::replication::version::test_records::node(node), counter);
                Record::Siblings(Siblings::new(actor, value.map(Bytes::from)))
            }
        })
    }

    #[test]
    fn a_counter_out_of_all_bounds_is_a_record_and_no_panic() {
        let [last, beyond] =
            [1 << 63, u64::MAX].map(|counter| Encoded::of(register(counter, "n1", 1, Some("a"))));
        assert!(last.has_value() && beyond.has_value());
        assert_eq!(last.clone().join(beyond.clone()), beyond);
        assert_eq!(beyond.clone().join(last), beyond);
        assert!(
            Encoded::read(beyond.bytes().clone()).is_err(),
            "a node must refuse it from another"
        );
        assert!(Encoded::read_visible(beyond.bytes(), 0).is_err());
    }

    proptest! {
        /// Joining encoded records gives the encoding of the joined records.
        #[test]
        fn bytes_follow_their_record(mine in any_record(), theirs in any_record()) {
            let joined = Encoded::of(mine.clone()).join(Encoded::of(theirs.clone()));
            let record = mine.join(theirs);
            prop_assert_eq!(joined.bytes(), &record.encode());
            let read = Encoded::read(joined.bytes().clone()).unwrap();
            prop_assert_eq!(Encoded::read_visible(read.bytes(), 0).unwrap(), read.visible(0));
            for encoded in [joined, read] {
                prop_assert_eq!(encoded.digest(), record.digest());
                prop_assert_eq!(encoded.kind(), record.kind());
                prop_assert_eq!(encoded.has_value(), record.has_value());
                prop_assert_eq!(encoded.counter(), record.counter());
                prop_assert_eq!(encoded.greatest(), record.greatest());
                prop_assert_eq!(encoded.into_record(), record.clone());
            }
        }
    }
}
