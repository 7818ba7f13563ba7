//! A view of an encoded record with one value, read in place.
//!
//! For registers and last-writer-wins keys a replica needs to know only which of two writes is
//! later, and the value. Both can be read from the encoded bytes without allocating. If a key has
//! one replica, a request needs nothing else.
//!
//! Invariant: views are ordered as [`Record::order`](super::Record) orders their records.

use bytes::BufMut;

use super::Lifetime;
use super::format::{self, extended};
use super::record::{self, Kind};
use super::tag::Nonce;
use crate::bug::Bug;
use crate::cluster::ring::NodeId;
use crate::mark::Mark;
use crate::operation::has_expired;

/// An encoded record with one value; the fields stand in the order in which two records are
/// compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Plain<'a> {
    /// [`Kind::Register`] or [`Kind::Lww`].
    pub kind: Kind,
    /// The counter of a tag, or the microseconds of a stamp.
    pub time: u64,
    /// The name of the node that coordinated the write.
    pub node: &'a [u8],
    /// Tells this write from all others of the node.
    pub nonce: Nonce,
    /// The value; `None` is a tombstone.
    pub value: Option<&'a [u8]>,
    /// The expiry time; the default for a tombstone.
    pub lifetime: Lifetime,
}

impl<'a> Plain<'a> {
    /// A write to a register, with the counter of its tag.
    pub fn register(counter: u64, node: &'a [u8], nonce: Nonce, value: Option<&'a [u8]>) -> Self {
        Plain {
            kind: Kind::Register,
            time: counter,
            node,
            nonce,
            value,
            lifetime: Lifetime::default(),
        }
    }

    /// A write to a last-writer-wins key, with the time of its coordinator's clock.
    pub fn lww(wall_micros: u64, node: &'a [u8], nonce: Nonce, value: Option<&'a [u8]>) -> Self {
        Plain {
            kind: Kind::Lww,
            time: wall_micros,
            node,
            nonce,
            value,
            lifetime: Lifetime::default(),
        }
    }

    /// Reads the record encoded in `bytes`. Returns `None` if the record has several values, or if
    /// [`Record::decode`](super::Record::decode) would fail.
    pub fn read(bytes: &'a [u8]) -> Option<Plain<'a>> {
        read(bytes)
    }

    /// The value, unless it has expired.
    pub(super) fn visible(&self, now_ms: u64) -> Option<&'a [u8]> {
        self.value.filter(|_| !has_expired(self.lifetime.expires_ms, now_ms))
    }

    /// Whether `other` wins when the two records are joined.
    #[inline]
    pub(super) fn is_before(&self, other: &Plain<'_>) -> bool {
        Mark::WritersTie.hit_if(|| self.time == other.time && self.nonce != other.nonce);
        Mark::TombstoneBeatsWrite
            .hit_if(|| self.value.is_none() && other.value.is_some() && other.time < self.time);
        if Bug::TieByArrival.is_planted() {
            return (self.kind, self.time) < (other.kind, other.time);
        }
        self < other
    }

    /// Appends the encoding of the join of two records.
    #[inline]
    pub fn put_join(&self, other: &Plain<'_>, out: &mut impl BufMut) {
        if Bug::TieMixed.is_planted() && self.time == other.time {
            return self.put_mixed(other, out);
        }
        if self.is_before(other) { other.put(out) } else { self.put(out) }
    }

    /// Appends the result of [`Bug::TieMixed`]: the later of two writes, with the greater of both
    /// bytes at each place of the value.
    #[cold]
    pub(super) fn put_mixed(&self, other: &Plain<'_>, out: &mut impl BufMut) {
        let value = self.value.zip(other.value).map(|(one, other)| -> Vec<u8> {
            let bytes = 0..one.len().max(other.len());
            bytes.filter_map(|at| one.get(at).max(other.get(at)).copied()).collect()
        });
        Plain { value: value.as_deref(), ..*self.max(other) }.put(out);
    }

    /// [`Record::counter`](super::Record::counter).
    pub fn counter(&self) -> Option<u64> {
        match self.kind {
            Kind::Register => record::honest(self.time),
            _ => record::honest(0),
        }
    }

    /// The length of the encoding in bytes.
    pub fn encoded_bytes(&self) -> usize {
        let lifetime = if self.has_lifetime() { extended::LIFETIME_BYTES } else { 0 };
        2 + 24 + 1 + self.node.len() + 1 + self.value.map_or(0, |value| 4 + value.len()) + lifetime
    }

    fn has_lifetime(&self) -> bool {
        self.value.is_some() && self.lifetime != Lifetime::default()
    }

    /// Appends the encoding to `out`.
    pub fn put(&self, out: &mut impl BufMut) {
        out.put_u8(if self.has_lifetime() { extended::FORMAT } else { format::FORMAT });
        out.put_u8(if self.kind == Kind::Register { format::REGISTER } else { format::LWW });
        out.put_u64_le(self.time);
        out.put_u64_le(self.nonce.epoch);
        out.put_u64_le(self.nonce.sequence);
        format::put_name(out, self.node);
        format::put_value(out, self.value);
        if self.has_lifetime() {
            extended::put_lifetime(out, self.lifetime);
        }
    }
}

/// Reads the fields at their fixed offsets instead of decoding them one by one, because each
/// request does this several times.
fn read(bytes: &[u8]) -> Option<Plain<'_>> {
    let ([format, kind, numbers @ .., name_bytes], rest) = bytes.split_first_chunk::<27>()?;
    let kind = match *kind {
        format::REGISTER => Kind::Register,
        format::LWW => Kind::Lww,
        _ => return None,
    };
    let (rest, lifetime) = match *format {
        format::FORMAT => (rest, Lifetime::default()),
        extended::FORMAT => {
            rest.split_last_chunk().map(|(rest, it)| (rest, extended::read_lifetime(it)))?
        }
        _ => return None,
    };
    let number = |at: usize| {
        let bytes = numbers[at..at + 8].try_into().expect("the range has eight bytes");
        u64::from_le_bytes(bytes)
    };
    let (node, rest) = rest.split_at_checked(usize::from(*name_bytes))?;
    let value = match rest.split_first()? {
        (0, []) => None,
        (1, rest) => {
            let (value_bytes, value) = rest.split_first_chunk()?;
            (u32::from_le_bytes(*value_bytes) as usize == value.len()).then_some(())?;
            Some(value)
        }
        _ => return None,
    };
    let time = number(0);
    let is_in_range = kind == Kind::Lww || (1..=format::COUNTER_MAX).contains(&time);
    let nonce = Nonce { epoch: number(8), sequence: number(16) };
    let plain = Plain { kind, time, node, nonce, value, lifetime };
    let is_canonical = *format == format::FORMAT || plain.has_lifetime();
    (is_in_range && is_canonical && NodeId::is_name(node)).then_some(plain)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::replication::version::test_records::{lww, register};
    use crate::replication::version::{Actor, Record, Siblings};

    fn any_plain() -> impl Strategy<Value = Record> {
        let value = prop::option::of(prop::sample::select(vec!["", "a", "ab"]));
        let node = prop::sample::select(vec!["n1", "n10", "n2"]);
        (any::<bool>(), 1..4_u64, node, 1..3_u64, value).prop_map(
            |(is_register, time, node, nonce, value)| {
                let make = if is_register { register } else { lww };
                make(time, node, nonce, value)
            },
        )
    }

    proptest! {
        #[test]
        fn what_lies_there_is_the_record(one in any_plain(), other in any_plain()) {
            let (bytes, others) = (one.encode(), other.encode());
            let (plain, its) = (Plain::read(&bytes).unwrap(), Plain::read(&others).unwrap());
            prop_assert_eq!(plain.cmp(&its), one.order(&other));
            let value = one.greatest();
            prop_assert_eq!(plain.value, value.as_deref());
            let mut out = Vec::new();
            plain.put(&mut out);
            prop_assert_eq!(plain.encoded_bytes(), out.len());
            prop_assert_eq!(out, bytes);
        }

        #[test]
        fn what_is_cut_or_longer_is_none(record in any_plain(), cut in 0..60_usize) {
            let mut bytes = record.encode().to_vec();
            let cut = cut % bytes.len();
            prop_assert_eq!(Plain::read(&bytes[..cut]), None);
            bytes.push(0);
            prop_assert_eq!(Plain::read(&bytes), None);
        }
    }

    #[test]
    fn siblings_are_not_plain() {
        let actor = Actor::new("n1".parse().unwrap(), 1);
        let siblings = Record::Siblings(Siblings::new(actor, Some("v".into())));
        assert_eq!(Plain::read(&siblings.encode()), None);
    }
}
